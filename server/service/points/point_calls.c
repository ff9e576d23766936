#include "server/service/points/point_calls.h"

#include "base/scope.h"
#include "server/module.h"
#include "server/service/points/points.h"
#include "server/service/points/shown_readers.h"

enum shoal_err points_admit_queries(struct call *call, struct query_node *const *roots, size_t len,
                                    const struct text_vector *texts)
{
    TRY(text_vectors_may_fill(call, texts));
    TRY(strict_hold_queries(call_strict(call), (const struct query_node *const *)roots, len));
    TRY(text_vectors_fill(call, texts));
    for (size_t i = 0; i < len; i++) {
        TRY(MODULE_HOOK(check_vectors, call, NULL, roots[i]));
    }
    return SHOAL_OK;
}

enum shoal_err points_find(struct call *call, const struct collection *c,
                           const struct query_plan *plan, const struct rerank *rerank,
                           struct points_found *out)
{
    struct query_plan reporting = *plan;
    out->report = (struct query_report){ .has_missing = false };
    reporting.report = &out->report;
    TRY(points_query(call, c, &reporting, &out->answer));
    return points_rerank(call, rerank, &out->answer);
}

enum shoal_err points_rerank(struct call *call, const struct rerank *rerank,
                             struct query_answer *answer)
{
    return rerank->question.len > 0 ? server_module.rerank(call, rerank, answer) : SHOAL_OK;
}

enum shoal_err points_admit_ops(struct call *call, struct op *ops, size_t len,
                                const struct text_vector *texts)
{
    TRY(text_vectors_fill(call, texts));
    for (size_t i = 0; i < len; i++) {
        TRY(points_prepare_op(call, &ops[i]));
    }
    return strict_hold_updates(call_strict(call), ops, len);
}

enum shoal_err points_update(struct call *call, const struct collection *c, struct op *op,
                             const struct text_vector *texts, struct query_written *out)
{
    const enum shoal_err rc = points_admit_ops(call, op, 1, texts);
    return rc == SHOAL_OK ? points_write(call, c, op, 0, out) : rc;
}

/* Spaces that a shard knows before this process does are left out, too. */
uint32_t points_all_spaces(const struct schema *schema)
{
    uint32_t active = 0;
    uint32_t standby = 0;
    const uint32_t hidden = schema_find_standby(schema, &active, &standby) ? 1u << standby : 0;
    const uint32_t spaces = schema_spaces(schema) & ~hidden;
    return spaces != 0 ? spaces : SPACES_ALL;
}

enum shoal_err points_retrieve(struct call *call, const struct collection *c,
                               const struct point_id *ids, size_t len, struct shard_fetch what,
                               struct points_page *out)
{
    const struct strict_read read = { .by_id = true, .cost = len };
    *out = (struct points_page){ .orders = NULL };
    TRY(strict_hold_read(call_strict(call), &read));
    TRY(query_fetch(c, &call->ctx, ids, len, &what, &out->list, &call->why));
    return shown_readers_add(c, call->arena, &out->list);
}

enum shoal_err points_scroll(struct call *call, const struct collection *c,
                             const struct shard_scroll *scroll, const struct shard_order *order,
                             struct points_page *out)
{
    const struct strict_read read = { .limit = scroll->limit, .filter = scroll->filter, .cost = 1 };
    *out = (struct points_page){ .orders = NULL };
    TRY(strict_hold_read(call_strict(call), &read));
    if (order == NULL) {
        TRY(query_scroll(c, &call->ctx, scroll, &out->list, &call->why));
    } else {
        struct query_ordered page = { .len = 0 };
        struct shard_order by = *order;
        by.limit = scroll->limit;
        by.filter = scroll->filter;
        by.what = scroll->what;
        TRY(query_order(c, &call->ctx, &by, &page, &call->why));
        *out = (struct points_page){ .list = { .records = page.records, .len = page.len },
                                     .orders = page.values };
    }
    return shown_readers_add(c, call->arena, &out->list);
}
