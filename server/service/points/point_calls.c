#include "server/service/points/point_calls.h"

#include "base/json/json_read.h"
#include "base/scan.h"
#include "base/scope.h"
#include "query/access_rules.h"
#include "query/readers.h"
#include "server/documents/payload.h"
#include "server/module.h"
#include "server/service/points/points.h"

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
    const enum shoal_err rc = points_query(call, c, &reporting, &out->answer);
    return rc == SHOAL_OK && rerank->question.len > 0
               ? server_module.rerank(call, rerank, &out->answer)
               : rc;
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

/* Shown readers: a point that is read by id or by scrolling shows its document's rule
 * (query/access_rules.h) as `_readers`, or in `_rule_readers` beside another list. So an export, or
 * a client that copies points to another collection, leaves them closed (query/readers.h). */

/* A point stays as it is if no rule closes it. */
static enum shoal_err add_readers(const struct access_rules *rules, struct arena *arena,
                                  struct slice *payload)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice tenant = { 0 };
    struct slice document;
    struct json_value v;
    TRY(json_parse(*payload, &doc, NULL));
    if (!json_get_string(json_root(doc), PAYLOAD_DOCUMENT, &document)) {
        return SHOAL_OK;
    }
    if (json_get(json_root(doc), READERS_TENANT, &v) && json_kind(v) == JSON_STRING) {
        TRY(json_keep(&(struct json_reader){ .arena = arena }, v, &tenant));
    }
    const struct slice object = line_trim(*payload);
    SCOPED(buf_release) struct buf text = buf_make(arena->max);
    size_t lists = json_get(json_root(doc), READERS_MEMBER, &v) ? 1 : 0;
    for (size_t i = 0; i < rules->len; i++) {
        static const char *const before[] = { ",\"" READERS_MEMBER "\":",
                                              ",\"" READERS_OF_RULES "\":[", "," };
        const struct access_rules one = { .entries = &rules->entries[i], .len = 1 };
        const struct slice list = access_rules_readers(&one, tenant, document);
        if (list.len > 0) {
            (void)buf_append(&text, object.data, text.len == 0 ? object.len - 1 : 0);
            (void)buf_append_str(&text, before[lists < 2 ? lists++ : 2]);
            (void)buf_append_slice(&text, slice_is(list, "[]") ? SLICE_LIT(READERS_NOBODY) : list);
        }
    }
    if (text.len == 0) {
        return text.failed;
    }
    (void)buf_append_str(&text, lists > 1 ? "]}" : "}");
    return buf_keep(&text, arena, payload);
}

/* Replaces payloads by longer ones in the arena. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
static enum shoal_err show_readers(const struct collection *c, struct arena *arena,
                                   struct query_records *points)
{
    for (size_t i = 0; c->access_rules != NULL && i < points->len; i++) {
        if (points->records[i].payload.len > 0) {
            TRY(add_readers(c->access_rules, arena, &points->records[i].payload));
        }
    }
    return SHOAL_OK;
}

enum shoal_err points_retrieve(struct call *call, const struct collection *c,
                               const struct point_id *ids, size_t len, struct shard_fetch what,
                               struct points_page *out)
{
    const struct strict_read read = { .by_id = true, .cost = len };
    *out = (struct points_page){ .orders = NULL };
    TRY(strict_hold_read(call_strict(call), &read));
    TRY(query_fetch(c, &call->ctx, ids, len, &what, &out->list, &call->why));
    return show_readers(c, call->arena, &out->list);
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
    return show_readers(c, call->arena, &out->list);
}
