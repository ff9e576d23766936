/* Points in the order of a field: every shard's first ones, merged. */
#include "query/fanout.h"
#include "query/query.h"
#include "query/query_read.h"

#include <assert.h>

/* Below zero: what shard a has at its place comes first. */
static int compare(const struct fanout *f, const size_t *place, size_t a, size_t b)
{
    const struct shard_answer *x = &f->calls[a].result;
    const struct shard_answer *y = &f->calls[b].result;
    const int order = order_value_compare(&x->orders[place[a]], &y->orders[place[b]]);
    return order != 0 ? order
                      : point_id_compare(&x->records[place[a]].id, &y->records[place[b]].id);
}

/* The shard whose next record comes first; len when all are used up. */
static size_t first_shard(const struct fanout *f, const size_t *place, bool descending)
{
    size_t best = f->len;
    for (size_t s = 0; s < f->len; s++) {
        if (place[s] == f->calls[s].result.len) {
            continue;
        }
        const int order = best == f->len ? 0 : compare(f, place, s, best);
        if (best == f->len || (descending ? order > 0 : order < 0)) {
            best = s;
        }
    }
    return best;
}

/* Points of one id in several groups may have the same value as well: the first counts. */
static bool is_repeat(const struct query_ordered *page, const struct shard_record *record,
                      const struct order_value *value)
{
    return page->len > 0 && point_id_compare(&page->records[page->len - 1].id, &record->id) == 0 &&
           order_value_compare(&page->values[page->len - 1], value) == 0;
}

static enum shoal_err order(const struct collection *c, const struct query_context *ctx,
                            const struct shard_order *q, struct query_ordered *out,
                            struct errbuf *why)
{
    const struct shard_request request = {
        .kind = SHARD_ORDER,
        .deadline_ns = ctx->deadline_ns,
        .trace_id = ctx->trace_id,
        .order = *q,
    };
    SCOPED(fanout_release) struct fanout f = { 0 };
    TRY(fanout_ask_all(&f, c, ctx, &request));
    TRY(fanout_first_error(&f, why));
    size_t *place = arena_array(ctx->arena, f.len, sizeof(*place));
    out->records = arena_array(ctx->arena, q->limit, sizeof(*out->records));
    out->values = arena_array(ctx->arena, q->limit, sizeof(*out->values));
    if (place == NULL || out->records == NULL || out->values == NULL) {
        return SHOAL_ENOMEM;
    }
    while (out->len < q->limit) {
        const size_t s = first_shard(&f, place, q->descending);
        if (s == f.len) {
            break;
        }
        const struct shard_answer *r = &f.calls[s].result;
        const size_t at = place[s]++;
        if (is_repeat(out, &r->records[at], &r->orders[at])) {
            continue;
        }
        TRY(query__copy_record(ctx, c, s, &r->records[at], &out->records[out->len]));
        out->values[out->len++] = r->orders[at];
    }
    return SHOAL_OK;
}

enum shoal_err query_order(const struct collection *c, const struct query_context *ctx,
                           const struct shard_order *q, struct query_ordered *out,
                           struct errbuf *why)
{
    *out = (struct query_ordered){ 0 };
    if (q->limit == 0) {
        return err_set(why, SHOAL_EVALIDATION, "limit: value 0 invalid, must be 1 or larger");
    }
    struct shard_order bounded = *q;
    bounded.limit = q->limit < OP_POINTS_MAX ? q->limit : OP_POINTS_MAX;
    const enum shoal_err rc = order(c, ctx, &bounded, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (out->len == OP_POINTS_MAX && q->limit > OP_POINTS_MAX) {
        return err_set(
            why, SHOAL_EVALIDATION,
            "limit: value %u invalid, must be %d or smaller, as there are so many; go on "
            "from the last value by start_from",
            q->limit, OP_POINTS_MAX);
    }
    assert(out->len <= q->limit);
    return SHOAL_OK;
}
