/* The shared scan of a batch. Its header lies in shard/, since the coordinator makes it. */
#include "shard/shared_scan.h"

#include "base/mem.h"
#include "shard/search/step.h"

#include <assert.h>

struct scanned_segment {
    struct scanned_segment *next;
    const struct shard *shard;
    uint64_t id;
    /* The first search sets the rest, and then `hits`. */
    struct buf key;                   /* all else that the hits depend on */
    size_t len;                       /* hits of each vector */
    _Atomic(struct index_hit *) hits; /* NULL: not yet, or no longer */
    atomic_uint left;                 /* a bit for each search that has not taken its hits */
};

void shared_scan_init(struct shared_scan *scan)
{
    *scan = (struct shared_scan){ .len = 0 };
    mutex_init(&scan->lock);
}

void shared_scan_release(struct shared_scan *scan)
{
    while (scan->segments != NULL) {
        struct scanned_segment *e = scan->segments;
        scan->segments = e->next;
        buf_release(&e->key);
        mem_free(e->hits);
        mem_free(e);
    }
    mutex_release(&scan->lock);
}

/* NULL: out of memory. */
static struct scanned_segment *find_or_add(const struct search_scope *s, uint64_t id, bool *is_new)
{
    struct shared_scan *scan = s->q->shared_scan;
    SCOPED_LOCK(&scan->lock);
    struct scanned_segment *e = scan->segments;
    while (e != NULL && (e->shard != s->shard || e->id != id)) {
        e = e->next;
    }
    *is_new = e == NULL;
    if (*is_new && (e = mem_calloc(1, sizeof(*e))) != NULL) {
        e->next = scan->segments;
        e->shard = s->shard;
        e->id = id;
        e->left = UINT32_MAX >> (32 - scan->len);
        scan->segments = e;
    }
    return e;
}

static enum shoal_err make_key(const struct search_scope *s, const struct segment *segment,
                               const struct index_filter *f, struct buf *key)
{
    const uint32_t space[] = { s->q->space, s->space.distance };
    const size_t bytes = ((size_t)segment_info(segment)->rows + 7) / 8;
    TRY(buf_append(key, space, sizeof(space)));
    return f == NULL ? SHOAL_OK : buf_append(key, f->allowed, bytes);
}

static enum shoal_err scan_for_all(const struct search_scope *s, const struct segment *segment,
                                   struct index_query q, struct scanned_segment *e,
                                   struct errbuf *why)
{
    const struct shared_scan *scan = s->q->shared_scan;
    const size_t dim = s->space.dim;
    assert(scan->len > 0);
    SCOPED(mem_free) float *vectors = mem_array(scan->len * dim, sizeof(*vectors));
    SCOPED(mem_free) struct index_hit *hits = mem_array(scan->len * scan->k, sizeof(*hits));
    if (vectors == NULL || hits == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a batch of searches");
    }
    for (size_t i = 0; i < scan->len; i++) {
        search__scale(s, scan->vectors[i], vectors + (i * dim));
    }
    q.vector = vectors;
    q.vectors_len = scan->len;
    q.k = scan->k;
    TRY(segment_search(segment, s->q->space, &q, hits, &e->len, why));
    e->len /= scan->len;
    e->hits = TAKE(hits);
    return SHOAL_OK;
}

enum shoal_err search__scan_shared(struct search_step *step, const struct segment *segment,
                                   const struct index_query *q, size_t *n_out, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    const struct shared_scan *scan = s->q->shared_scan;
    size_t own = 0;
    while (own < scan->len && scan->vectors[own] != s->q->vector) {
        own++;
    }
    if (own == scan->len || q->k > scan->k || (q->filter != NULL && q->filter->listed != NULL)) {
        return segment_search(segment, s->q->space, q, step->room, n_out, why);
    }
    bool is_first = false;
    SCOPED(buf_release) struct buf key = buf_make(INDEX_ROWS_MAX);
    struct scanned_segment *e = find_or_add(s, segment_info(segment)->id, &is_first);
    if (e == NULL || make_key(s, segment, q->filter, &key) != SHOAL_OK) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a batch of searches");
    }
    if (is_first) {
        e->key = key;
        key = buf_make(0);
        TRY(scan_for_all(s, segment, *q, e, why));
    }
    /* A search that is repeated has had its turn, and the hits may be freed at any time. */
    const struct index_hit *hits = (e->left >> own & 1) != 0 ? e->hits : NULL;
    const bool fits = hits != NULL &&
                      (is_first || slice_equal(buf_slice(&e->key), buf_slice(&key)));
    if (fits) {
        *n_out = e->len < q->k ? e->len : q->k;
        memcpy(step->room, hits + (own * e->len), *n_out * sizeof(*hits));
        step->tally.shared++;
    }
    if (atomic_fetch_and(&e->left, ~(1U << own)) == 1U << own) { /* It was the last. */
        mem_free(atomic_exchange(&e->hits, NULL));
    }
    return fits ? SHOAL_OK : segment_search(segment, s->q->space, q, step->room, n_out, why);
}
