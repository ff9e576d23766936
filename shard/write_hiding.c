#include "shard/write_hiding.h"

#include "base/point/hidden_members.h"
#include "base/scope.h"
#include "shard/filter/filter_lookup.h"
#include "shard/filter/filter_term.h"
#include "shard/hiding.h"
#include "shard/state/marks.h"

/* What a write meets. */
struct hidden_met {
    bool has_drafts, has_expired; /* the shard, for a write by a filter */
    bool *is_expired;             /* each named point */
    uint32_t expired_len;
};

static enum shoal_err look_at_shard(struct postings *p, const struct generation *g, int64_t now_us,
                                    struct hidden_met *out, struct errbuf *why)
{
    struct rows drafts;
    int64_t first_us = 0;
    TRY(marks_drafts(p, &drafts, why));
    TRY(marks_next_expiry(p, MARK_ALWAYS, &first_us, why));
    /* Where drafts come and go, the next may reach the log before this write. */
    out->has_drafts = rows_count(&drafts) > 0 || g->marks.staging > 0;
    out->has_expired = first_us <= now_us;
    return SHOAL_OK;
}

static enum shoal_err look_at_points(struct postings *p, const struct op *op, int64_t now_us,
                                     struct hidden_met *out, struct errbuf *why)
{
    struct rows expired;
    TRY(marks_expired(p, now_us, &expired, why));
    out->expired_len = 0;
    for (uint32_t i = 0; i < op->points_len; i++) {
        struct state_point point;
        const enum shoal_err rc = state_point_get(p->state, p->txn, &op->points[i], &point, why);
        TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc);
        out->is_expired[i] = rc == SHOAL_OK && rows_has(&expired, point.row);
        out->expired_len += out->is_expired[i];
    }
    return SHOAL_OK;
}

static enum shoal_err look(struct shard *s, const struct op *op, int64_t now_us,
                           struct hidden_met *out, struct errbuf *why)
{
    struct shard_view v;
    SCOPED(arena_release) struct arena arena = arena_make(FILTER_LOOKUP_BYTES_MAX);
    TRY(shard__view_begin(s, &v, why));
    struct postings p = { .state = v.state, .txn = v.txn, .arena = &arena };
    const enum shoal_err rc = op->points_len == 0 ? look_at_shard(&p, v.g, now_us, out, why)
                                                  : look_at_points(&p, op, now_us, out, why);
    postings_end(&p);
    shard__view_end(&v);
    return rc;
}

static enum shoal_err narrow_filter(struct shard *s, struct op *op, struct arena *arena,
                                    struct write_hiding *out, struct errbuf *why)
{
    const int64_t now_us = hiding_now_us(s);
    const struct filter *expired = NULL;
    struct hidden_met met = { .is_expired = NULL };
    TRY(look(s, op, now_us, &met, why));
    if (met.has_drafts) {
        TRY(filter_build(WHERE_ALL(WHERE(op->filter), WHERE_EMPTY(HIDES_MEMBER "[]")), arena,
                         &op->filter));
        out->is_changed = true;
    }
    if (met.has_expired && op->kind != OP_DELETE) {
        TRY(shard__expired_filter(now_us, arena, &expired, why));
        TRY(filter_build(WHERE_ALL(WHERE(op->filter), WHERE_NONE(WHERE(expired))), arena,
                         &op->filter));
        out->is_changed = true;
    }
    return out->is_changed ? filter_print(op->filter, arena, &op->filter_json, why) : SHOAL_OK;
}

static enum shoal_err drop_expired(struct op *op, const bool *is_expired, struct arena *arena,
                                   struct write_hiding *out)
{
    const bool has_payloads = op->kind == OP_UPSERT;
    struct point_id *ids = arena_array(arena, op->points_len, sizeof(*ids));
    struct vectors *vectors = arena_array(arena, op->points_len, sizeof(*vectors));
    struct slice *payloads = arena_array(arena, op->points_len, sizeof(*payloads));
    uint32_t len = 0;
    TRY_ALLOC(ids);
    TRY_ALLOC(vectors);
    TRY_ALLOC(payloads);
    for (uint32_t i = 0; i < op->points_len; i++) {
        if (is_expired[i]) {
            out->missed = out->misses ? out->missed : op->points[i];
            out->misses = op->kind != OP_UPSERT;
            continue;
        }
        ids[len] = op->points[i];
        if (op->vectors != NULL) {
            vectors[len] = op->vectors[i];
        }
        if (has_payloads) {
            payloads[len] = op->payloads[i];
        }
        len++;
    }
    op->points = ids;
    op->points_len = len;
    op->vectors = op->vectors != NULL ? vectors : NULL;
    op->payloads = has_payloads ? payloads : op->payloads;
    out->is_changed = true;
    out->is_empty = len == 0;
    return SHOAL_OK;
}

static enum shoal_err adapt_named(struct shard *s, struct op *op, uint64_t deadline_ns,
                                  struct arena *arena, struct write_hiding *out, struct errbuf *why)
{
    static const struct shard_fresh acknowledged = { .latest = true };
    const int64_t now_us = hiding_now_us(s);
    struct hidden_met met = { .is_expired = arena_array(arena, op->points_len, sizeof(bool)) };
    uint64_t seen = 0;
    TRY_ALLOC(met.is_expired);
    if (shard_expiry_bound(s) > now_us || shard_first_expiry(s) > now_us) {
        return SHOAL_OK;
    }
    TRY(look(s, op, now_us, &met, why));
    if (met.expired_len > 0) { /* A write that is not applied yet may have renewed them. */
        TRY(shard_catch_up(s, &acknowledged, deadline_ns, &seen, why));
        TRY(look(s, op, now_us, &met, why));
    }
    if (met.expired_len == 0) {
        return SHOAL_OK;
    }
    return op->kind == OP_UPSERT && op->mode != OP_MODE_UPDATE
               ? shard__delete_expired(s, op->points, op->points_len, now_us, deadline_ns, why)
               : drop_expired(op, met.is_expired, arena, out);
}

enum shoal_err write_hiding_adapt(struct shard *s, struct op *op, uint64_t deadline_ns,
                                  struct arena *arena, struct write_hiding *out, struct errbuf *why)
{
    const bool is_by_filter = op->points_len == 0;
    const bool is_blind = op->kind == OP_UPSERT ? op->mode == OP_MODE_UPSERT && op->filter == NULL
                                                : op->kind == OP_DELETE && !is_by_filter;
    *out = (struct write_hiding){ .is_changed = false };
    if (op_is_of_shard(op->kind) || is_blind) {
        return SHOAL_OK;
    }
    if (is_by_filter) {
        return narrow_filter(s, op, arena, out, why);
    }
    return shard_expiry_bound(s) == EXPIRY_NEVER ? SHOAL_OK
                                                 : adapt_named(s, op, deadline_ns, arena, out, why);
}
