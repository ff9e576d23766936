/* Facets of a collection: the shards' values merged page by page.
 *
 * Every shard gives its values in the same order (shard_facet), so the counts of one value meet
 * when the heads of all pages are compared, and are final when the value is passed. The best ones
 * of those that have passed are kept in a heap. No more is in memory than a page of each shard and
 * the heap, and the answer is exact. To ask each shard for its most frequent values alone would be
 * cheaper for fields of very many values, and could miss one that is nowhere among the first.
 *
 * The pages of a shard are read one after the other: what is written meanwhile may or may not
 * count. */
#include "base/heap.h"
#include "query/fanout.h"
#include "query/query.h"

#include <stdlib.h>

#define PAGE_VALUES 16384u
/* Bytes of a place. */
#define PLACE_MAX 512u

/* One shard's page. */
struct facet_source {
    const struct shard_answer *page;
    struct shard_request request;
    char after[PLACE_MAX];
    size_t at; /* in the page */
    bool asked;
    bool done; /* no page after this one */
};

struct merging {
    const struct query_context *ctx;
    const struct query_facet *q;
    struct fanout fanout;
    struct facet_source *sources; /* one for each shard */
    size_t sources_len;
    struct query_facet_hit *heap; /* the last in the order of the answer is on top */
    size_t len;
};

/* --- pages ------------------------------------------------------------------------------------ */

static bool is_used_up(const struct facet_source *s)
{
    return s->asked && s->at == s->page->len;
}

static const struct shard_facet_value *present_value(const struct facet_source *s)
{
    return is_used_up(s) ? NULL : &s->page->facets[s->at];
}

/* Makes ready to ask for the next page; NULL when there is none. */
static const struct shard_request *turn_page(const struct merging *m, struct facet_source *s)
{
    struct slice after = slice_make(NULL, 0);
    if (s->asked && s->done) {
        return NULL;
    }
    if (s->asked) {
        const struct slice last = s->page->facets[s->page->len - 1].place;
        memcpy(s->after, last.data, last.len);
        after = slice_make(s->after, last.len);
    }
    s->request = (struct shard_request){
        .kind = SHARD_FACET,
        .deadline_ns = m->ctx->deadline_ns,
        .trace_id = m->ctx->trace_id,
        .facet = { .key = m->q->key, .after = after, .limit = PAGE_VALUES, .filter = m->q->filter }
    };
    return &s->request;
}

static enum shoal_err take_page(struct facet_source *s, struct errbuf *why)
{
    const struct shard_answer *r = s->page;
    if (r->len > 0 && r->facets[r->len - 1].place.len > PLACE_MAX) {
        return err_set(why, SHOAL_EPROTO, "a shard answered a value without a fit place");
    }
    s->at = 0;
    s->asked = true;
    s->done = !r->more;
    return SHOAL_OK;
}

/* The next pages of all shards whose page is used up, at the same time. */
static enum shoal_err read_pages(struct merging *m, struct errbuf *why)
{
    struct fanout *f = &m->fanout;
    for (size_t i = 0; i < m->sources_len; i++) {
        struct facet_source *s = &m->sources[i];
        f->requests[i] = !s->asked || is_used_up(s) ? turn_page(m, s) : NULL;
    }
    fanout_run(f);
    TRY(fanout_first_error(f, why));
    for (size_t i = 0; i < m->sources_len; i++) {
        if (f->requests[i] != NULL) {
            TRY(take_page(&m->sources[i], why));
        }
    }
    return SHOAL_OK;
}

/* --- the heap --------------------------------------------------------------------------------- */

/* Below zero: a stands before b in the answer. */
static int compare(const void *a, const void *b, void *unused)
{
    (void)unused;
    const struct query_facet_hit *x = a;
    const struct query_facet_hit *y = b;
    if (x->count != y->count) {
        return x->count > y->count ? -1 : 1;
    }
    return scalar_compare(&x->value, &y->value);
}

static enum shoal_err keep_if_best(struct merging *m, struct query_facet_hit hit)
{
    if (m->len == m->q->limit && compare(&hit, &m->heap[0], NULL) >= 0) {
        return SHOAL_OK;
    }
    if (hit.value.kind == SCALAR_TEXT) {
        struct slice *text = &hit.value.text;
        text->data = arena_strndup(m->ctx->arena, text->data, text->len);
        if (text->data == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    const struct heap h = { m->heap, sizeof(hit), compare, NULL, NULL };
    const size_t at = m->len < m->q->limit ? m->len++ : 0;
    heap_put(h, m->len, at, &hit);
    return SHOAL_OK;
}

/* --- merging ---------------------------------------------------------------------------------- */

/* The shard whose page stands at the first value; NULL when some page is used up and another may
 * follow it, or when all are at their ends: *ended. */
static const struct shard_facet_value *first_value(const struct merging *m, bool *ended)
{
    const struct shard_facet_value *best = NULL;
    *ended = true;
    for (size_t i = 0; i < m->sources_len; i++) {
        const struct facet_source *s = &m->sources[i];
        const struct shard_facet_value *v = present_value(s);
        if (v == NULL && !s->done) {
            *ended = false;
            return NULL;
        }
        if (v != NULL && (best == NULL || slice_compare(v->place, best->place) < 0)) {
            best = v;
        }
    }
    *ended = best == NULL;
    return best;
}

/* Sums up the value that all heads at its place have, and passes it. */
static enum shoal_err count_value(struct merging *m, const struct shard_facet_value *value)
{
    struct query_facet_hit hit = { .value = value->value };
    for (size_t i = 0; i < m->sources_len; i++) {
        struct facet_source *s = &m->sources[i];
        const struct shard_facet_value *v = present_value(s);
        if (v != NULL && slice_compare(v->place, value->place) == 0) {
            hit.count += v->count;
            s->at++;
        }
    }
    return keep_if_best(m, hit);
}

static enum shoal_err merge_pages(struct merging *m, struct errbuf *why)
{
    bool ended = false;
    while (!ended) {
        enum shoal_err rc = read_pages(m, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        const struct shard_facet_value *v = first_value(m, &ended);
        for (; v != NULL; v = first_value(m, &ended)) {
            rc = count_value(m, v);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return SHOAL_OK;
}

enum shoal_err query_facet(const struct collection *c, const struct query_context *ctx,
                           const struct query_facet *q, struct query_facets *out,
                           struct errbuf *why)
{
    *out = (struct query_facets){ 0 };
    if (q->limit == 0) {
        return err_set(why, SHOAL_EVALIDATION, "limit: value 0 invalid, must be 1 or larger");
    }
    struct query_facet bounded = *q;
    bounded.limit = q->limit < OP_POINTS_MAX ? q->limit : OP_POINTS_MAX;
    struct merging m = { .ctx = ctx, .q = &bounded, .sources_len = c->shards_len };
    m.sources = arena_array(ctx->arena, m.sources_len, sizeof(*m.sources));
    m.heap = arena_array(ctx->arena, bounded.limit, sizeof(*m.heap));
    if (m.sources == NULL || m.heap == NULL || fanout_init(&m.fanout, c, ctx) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < m.sources_len; i++) {
        m.sources[i].page = &m.fanout.calls[i].result;
    }
    enum shoal_err rc = merge_pages(&m, why);
    fanout_release(&m.fanout);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (m.len == OP_POINTS_MAX && q->limit > OP_POINTS_MAX) {
        return err_set(
            why, SHOAL_EVALIDATION,
            "limit: value %u invalid, must be %d or smaller, as there are so many values", q->limit,
            OP_POINTS_MAX);
    }
    if (m.len > 0) {
        qsort_r(m.heap, m.len, sizeof(*m.heap), compare, NULL);
    }
    *out = (struct query_facets){ .hits = m.heap, .len = m.len };
    return SHOAL_OK;
}
