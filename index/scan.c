#include "index/scan.h"

#include "index/filter.h"
#include "index/kernel/kernel.h"

#include <assert.h>

/* Rows compared between two visits to the heap: their keys stay in the first cache level. */
#define BLOCK_ROWS 256

/* True when a ranks before b. The order is total, since no score in a topk is NaN. `is_high` says
 * that higher scores are better. */
static inline bool ranks_before(const struct topk *t, bool is_high, const struct scan_hit *a,
                                const struct scan_hit *b)
{
    if (__builtin_expect(!islessgreater(a->score, b->score), 0)) {
        return tie_order_compare(&t->ties, a->row, b->row) < 0;
    }
    return isgreater(a->score, b->score) == is_high;
}

void topk_init(struct topk *t, enum distance d, struct scan_hit *room, size_t k)
{
    assert(k >= 1);
    *t = (struct topk){ .hits = room, .k = k, .distance = d };
}

void topk_clear(struct topk *t)
{
    t->len = 0;
    t->dropped.len = 0;
}

/* The heap has the worst hit at its root: the one to go when a better comes. */
static void heap_up(struct topk *t, size_t at)
{
    const bool is_high = distance_higher_is_better(t->distance);
    struct scan_hit *hits = t->hits;
    struct scan_hit hit = hits[at];
    while (at > 0) {
        size_t parent = (at - 1) / 2;
        if (!ranks_before(t, is_high, &hits[parent], &hit)) {
            break;
        }
        hits[at] = hits[parent];
        at = parent;
    }
    hits[at] = hit;
}

static inline __attribute__((always_inline)) void sink_root(struct topk *t, bool is_high)
{
    struct scan_hit *hits = t->hits;
    const size_t len = t->len;
    struct scan_hit hit = hits[0];
    size_t at = 0;
    for (size_t child = 1; child < len; child = 2 * at + 1) {
        child += child + 1 < len && ranks_before(t, is_high, &hits[child], &hits[child + 1]);
        if (!ranks_before(t, is_high, &hit, &hits[child])) {
            break;
        }
        hits[at] = hits[child];
        at = child;
    }
    hits[at] = hit;
}

/* Each direction has a loop of its own, so that a comparison need not ask for it. */
static void heap_down(struct topk *t)
{
    if (distance_higher_is_better(t->distance)) {
        sink_root(t, true);
    } else {
        sink_root(t, false);
    }
}

void topk_push(struct topk *t, uint64_t row, float score)
{
    if (score != score) { /* not a number: last of all, so that the order stays total */
        score = distance_higher_is_better(t->distance) ? -INFINITY : INFINITY;
    }
    struct scan_hit hit = { .row = row, .score = score };
    if (t->len < t->k) {
        t->hits[t->len] = hit;
        heap_up(t, t->len++);
        return;
    }
    if (ranks_before(t, distance_higher_is_better(t->distance), &hit, &t->hits[0])) {
        const struct scan_hit worst = t->hits[0];
        t->hits[0] = hit;
        heap_down(t);
        hit = worst;
    }
    if (__builtin_expect(hit.score == t->hits[0].score, 0)) {
        t->dropped = (struct topk_dropped){ .len = topk_dropped_ties(t) + 1, .last = hit };
    }
}

size_t topk_dropped_ties(const struct topk *t)
{
    return t->dropped.len > 0 && t->dropped.last.score == t->hits[0].score ? t->dropped.len : 0;
}

bool topk_ends_in_tie(const struct topk *t)
{
    return (t->len > 1 && t->hits[1].score == t->hits[0].score) ||
           (t->len > 2 && t->hits[2].score == t->hits[0].score);
}

void topk_finish(struct topk *t)
{
    size_t len = t->len;
    while (t->len > 1) {
        struct scan_hit worst = t->hits[0];
        t->len--;
        t->hits[0] = t->hits[t->len];
        heap_down(t);
        t->hits[t->len] = worst;
    }
    t->len = len;
}

float topk_bound(const struct topk *t)
{
    return t->len < t->k ? INFINITY : kernel_key_bound(t->distance, t->hits[0].score);
}

/* Most of a scan's rows are worse than all that is kept, and these cost a comparison and no call.
 */
static void push_range(struct topk *t, uint64_t first_row, const float *keys, size_t len)
{
    float bound = topk_bound(t);
    for (size_t i = 0; i < len; i++) {
        if (!(keys[i] > bound)) { /* what is not a number is for topk_push to judge */
            topk_push(t, first_row + i, kernel_score(t->distance, keys[i]));
            bound = topk_bound(t);
        }
    }
}

static void push_listed(struct topk *t, uint64_t first_row, const uint32_t *ids, const float *keys,
                        size_t len)
{
    float bound = topk_bound(t);
    for (size_t i = 0; i < len; i++) {
        if (!(keys[i] > bound)) {
            topk_push(t, first_row + ids[i], kernel_score(t->distance, keys[i]));
            bound = topk_bound(t);
        }
    }
}

float scan_score(enum distance d, const float *query, struct packed rows)
{
    return kernel_score(d, kernel_for(d, rows.element)->one(query, rows.at, rows.dim));
}

float scan_similarity(enum distance d, const float *query, struct packed rows)
{
    return -kernel_key_sane(kernel_for(d, rows.element)->one(query, rows.at, rows.dim));
}

void scan_similarities(enum distance d, const float *row, const float *rows, size_t rows_len,
                       size_t dim, float *similarities)
{
    kernel_for(d, ELEMENT_F32)->span(row, rows, dim, rows_len, similarities);
    for (size_t i = 0; i < rows_len; i++) {
        similarities[i] = -kernel_key_sane(similarities[i]);
    }
}

void scan_listed(struct topk *t, const float *query, struct packed from, const uint32_t *ids,
                 size_t ids_len, uint64_t first_row)
{
    const struct kernel *kernel = kernel_for(t->distance, from.element);
    float keys[BLOCK_ROWS];
    while (ids_len > 0) {
        size_t len = ids_len < BLOCK_ROWS ? ids_len : BLOCK_ROWS;
        kernel->gather(query, from.at, from.dim, ids, len, keys);
        push_listed(t, first_row, ids, keys, len);
        ids += len;
        ids_len -= len;
    }
}

static void scan_allowed(struct topk *t, const float *query, struct packed from, size_t rows,
                         uint64_t first_row, const uint8_t *allowed)
{
    /* A word that does not fit any more is left for the next round. */
    uint32_t ids[BLOCK_ROWS];
    size_t ids_len = 0;
    struct packed base = from; /* ids count from here, so that they fit 32 bits */
    size_t base_row = 0;
    for (size_t at = 0; at < rows; at += 64) {
        if (ids_len > BLOCK_ROWS - 64 || at - base_row > UINT32_MAX - 64) {
            scan_listed(t, query, base, ids, ids_len, first_row + base_row);
            ids_len = 0;
            base_row = at;
            base = packed_from(from, at);
        }
        uint64_t word = filter_word(allowed, at, rows);
        while (word != 0) {
            ids[ids_len++] = (uint32_t)(at - base_row) + (uint32_t)__builtin_ctzll(word);
            word &= word - 1;
        }
    }
    scan_listed(t, query, base, ids, ids_len, first_row + base_row);
}

void scan_rows(struct topk *t, const float *query, struct packed from, size_t rows,
               uint64_t first_row, const uint8_t *allowed)
{
    if (allowed != NULL) {
        scan_allowed(t, query, from, rows, first_row, allowed);
        return;
    }
    const struct kernel *kernel = kernel_for(t->distance, from.element);
    float keys[BLOCK_ROWS];
    for (size_t at = 0; at < rows; at += BLOCK_ROWS) {
        size_t len = rows - at < BLOCK_ROWS ? rows - at : BLOCK_ROWS;
        kernel->span(query, packed_from(from, at).at, from.dim, len, keys);
        push_range(t, first_row + at, keys, len);
    }
}
