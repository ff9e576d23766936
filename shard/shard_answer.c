/* Requests of all kinds: room for the answer, and the call that makes it. */
#include "shard/hiding.h"
#include "shard/search_purpose.h"
#include "shard/shard.h"
#include "shard/shard_erase.h"
#include "shard/shard_fill.h"
#include "shard/shard_view.h"
#include "shard/shard_write.h"

#include <assert.h>

/* An index may be replaced again just when it is filled. */
#define FILL_WAITS_MAX 16U

/* A search is repeated when hits have gone before their payloads were read: what has hidden them
 * may have shown others in their place. */
#define SEARCH_TRIES_MAX 4U

struct answering {
    struct shard *shard;
    struct shard_request *q;
    struct arena *arena;
    struct shard_answer *out;
};

static enum shoal_err try_search(struct answering a, bool *has_lost_hits)
{
    const struct shard_query *q = &a.q->search;
    struct shard_fetch what = a.q->what;
    struct shard_hit *hits = arena_array(a.arena, q->k, sizeof(*hits));
    if (hits == NULL) {
        return SHOAL_ENOMEM;
    }
    a.out->hits = hits;
    enum shoal_err rc = shard__search(a.shard, q, (struct search_purpose){ .flow = a.q->flow },
                                      hits, &a.out->len, &a.out->plan, &a.out->why);
    const bool needs_records = what.with_payload || what.spaces != 0;
    if (rc != SHOAL_OK || (!needs_records && what.small_bytes == 0)) {
        return rc;
    }
    const size_t len = a.out->len;
    struct shard_record *records = arena_array(a.arena, len, sizeof(*records));
    if (records == NULL) {
        return SHOAL_ENOMEM;
    }
    what.filter = q->filter;
    what.with_payload = what.with_payload || !needs_records;
    what.small_bytes = needs_records ? 0 : what.small_bytes;
    rc = shard_fetch_hits(a.shard, hits, &a.out->len, &what, a.arena, records, &a.out->why);
    if (rc == SHOAL_ETOOBIG && !needs_records) {
        a.out->len = len; /* The coordinator fetches the winners' payloads. */
        return SHOAL_OK;
    }
    a.out->records = records;
    a.out->plan.has_payloads = what.with_payload;
    *has_lost_hits = a.out->len < len;
    return rc;
}

static enum shoal_err answer_search(struct answering a)
{
    bool has_lost_hits = true;
    for (unsigned i = 0; has_lost_hits && i < SEARCH_TRIES_MAX; i++) {
        has_lost_hits = false;
        a.out->records = NULL;
        TRY(try_search(a, &has_lost_hits));
    }
    return SHOAL_OK;
}

static enum shoal_err answer_fetch(struct answering a)
{
    const size_t len = a.q->fetch.len;
    struct shard_record *records = arena_array(a.arena, len, sizeof(*records));
    if (records == NULL) {
        return SHOAL_ENOMEM;
    }
    a.out->records = records;
    enum shoal_err rc = shard_fetch_at(a.shard, a.q->fetch.ids, a.q->fetch.rows, len, &a.q->what,
                                       a.arena, records, &a.out->why);
    for (size_t i = 0; i < len && rc == SHOAL_OK; i++) {
        if (records[i].found) {
            records[a.out->len++] = records[i];
        }
    }
    return rc;
}

static enum shoal_err answer_scroll(struct answering a)
{
    struct shard_record *records = arena_array(a.arena, a.q->scroll.limit, sizeof(*records));
    a.out->records = records;
    return records == NULL ? SHOAL_ENOMEM
                           : shard_scroll(a.shard, &a.q->scroll, a.arena, records, &a.out->len,
                                          &a.out->next, &a.out->why);
}

static enum shoal_err answer_order(struct answering a)
{
    const size_t limit = a.q->order.limit;
    struct shard_record *records = arena_array(a.arena, limit, sizeof(*records));
    struct order_value *orders = arena_array(a.arena, limit, sizeof(*orders));
    a.out->records = records;
    a.out->orders = orders;
    return records == NULL || orders == NULL ? SHOAL_ENOMEM
                                             : shard_order(a.shard, &a.q->order, a.arena, records,
                                                           orders, &a.out->len, &a.out->why);
}

static enum shoal_err answer_facet(struct answering a)
{
    /* Not zeroed: most fields have far fewer values than a page. */
    struct shard_facet_value *values = arena_alloc(a.arena, a.q->facet.limit * sizeof(*values));
    a.out->facets = values;
    return values == NULL ? SHOAL_ENOMEM
                          : shard_facet(a.shard, &a.q->facet, a.arena, values, &a.out->len,
                                        &a.out->more, &a.out->why);
}

static enum shoal_err answer_terms(struct answering a)
{
    struct shard_terms *terms = &a.out->terms;
    terms->len = a.q->terms.len;
    terms->counts = arena_array(a.arena, terms->len, sizeof(*terms->counts));
    return terms->counts == NULL ? SHOAL_ENOMEM
                                 : shard_terms(a.shard, &a.q->terms, terms, &a.out->why);
}

static enum shoal_err answer_info(struct answering a)
{
    struct shard_field *fields = NULL;
    shard_info(a.shard, &a.out->info);
    enum shoal_err rc = shard_fields(a.shard, a.arena, &fields, &a.out->fields_len, &a.out->why);
    a.out->fields = fields;
    if (rc == SHOAL_OK && shard__has_all_rows(a.shard)) {
        rc = shard_count(a.shard, NULL, &a.out->info.points, &a.out->why);
    }
    return rc;
}

static enum shoal_err answer_segments(struct answering a)
{
    struct shard_segment *list = NULL;
    enum shoal_err rc = shard_segments(a.shard, a.arena, &list, &a.out->len);
    a.out->segments = list;
    return rc;
}

/* How much room the caller asks for; 1 where he cannot. */
static uint32_t limit_of(const struct shard_request *q)
{
    switch (q->kind) {
    case SHARD_SEARCH: return q->search.k;
    case SHARD_SCROLL: return q->scroll.limit;
    case SHARD_ORDER: return q->order.limit;
    case SHARD_FACET: return q->facet.limit;
    default: return 1;
    }
}

static enum shoal_err execute(struct answering a)
{
    struct shard_request *q = a.q;
    struct errbuf *why = &a.out->why;
    const uint64_t deadline_ns = q->deadline_ns;
    switch (q->kind) {
    case SHARD_SEARCH: q->search.deadline_ns = deadline_ns; return answer_search(a);
    case SHARD_FETCH: return answer_fetch(a);
    case SHARD_SCROLL: return answer_scroll(a);
    case SHARD_ORDER: q->order.deadline_ns = deadline_ns; return answer_order(a);
    case SHARD_FACET: q->facet.deadline_ns = deadline_ns; return answer_facet(a);
    case SHARD_TERMS: q->terms.deadline_ns = deadline_ns; return answer_terms(a);
    case SHARD_WORDS:
        q->words.deadline_ns = deadline_ns;
        return shard_words(a.shard, &q->words, a.arena, &a.out->words, why);
    case SHARD_COUNT:
        return (q->count.may_estimate ? shard_estimate_count
                                      : shard_count)(a.shard, q->count.filter, &a.out->count, why);
    case SHARD_WRITE: return shard__write(a.shard, q, a.out);
    case SHARD_INFO: return answer_info(a);
    case SHARD_SEGMENTS: return answer_segments(a);
    case SHARD_OPTIMIZE: return shard__optimize_and_erase(a.shard, deadline_ns, why);
    case SHARD_VERIFY: return shard_verify(a.shard, why);
    }
    assert(false && "unknown request");
    return SHOAL_EINVAL;
}

static enum shoal_err read_points(struct answering a)
{
    struct shard_work work;
    enum shoal_err rc = shard_catch_up(a.shard, &a.q->fresh, a.q->deadline_ns, &a.out->seen,
                                       &a.out->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    shard__work_begin(a.shard, a.q->deadline_ns, &work);
    rc = execute(a);
    for (unsigned i = 0; rc == SHOAL_EUNAVAILABLE && i < FILL_WAITS_MAX; i++) { /* shard__field */
        err_clear(&a.out->why);
        rc = shard_fill_wait(a.shard, a.q->deadline_ns, NULL, &a.out->why);
        rc = rc == SHOAL_OK ? execute(a) : rc;
    }
    rc = work_end(&work.meter, rc, &a.out->why);
    a.out->work = work.meter.steps;
    return rc;
}

enum shoal_err shard__answer(struct shard *s, struct shard_request *q, struct arena *arena,
                             struct shard_answer *out)
{
    const uint32_t limit = limit_of(q);
    *out = (struct shard_answer){ .rc = SHOAL_OK };
    if (limit == 0 || limit > OP_POINTS_MAX) {
        out->rc = err_set(&out->why, SHOAL_EVALIDATION, "limit is out of range");
        return out->rc;
    }
    const struct answering a = { .shard = s, .q = q, .arena = arena, .out = out };
    hiding_set(!q->sees_hidden && (shard_request_reads(q->kind) || q->kind == SHARD_INFO));
    out->rc = shard_request_reads(q->kind) ? read_points(a) : execute(a);
    hiding_set(false);
    if (q->kind == SHARD_WRITE) {
        out->seen = shard_applied(s);
    }
    if (out->rc != SHOAL_OK) {
        out->len = 0;
    }
    return out->rc;
}

enum shoal_err shard_answer(struct shard *s, struct shard_request *q, struct arena *arena,
                            struct shard_answer *out)
{
    const struct sealed_calls *sealed = shard__sealed(s);
    return sealed != NULL ? sealed->answer(s, q, arena, out) : shard__answer(s, q, arena, out);
}
