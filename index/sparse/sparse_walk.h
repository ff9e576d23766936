/* Sparse walk: what a search over sparse rows has at hand, and the walk through the lists.
 *
 * Threads: a run and a scratch belong to one search; the pool lends scratches to any thread.
 * Private to index/. */
#ifndef SHOAL_INDEX_SPARSE_WALK_H
#define SHOAL_INDEX_SPARSE_WALK_H

#include "index/near_heap.h"
#include "index/scan.h"
#include "index/sparse/sparse_lists.h"
#include "index/sparse/sparse_scorer.h"

/* A term of the query, and its block in the window at hand. */
struct walk_part {
    struct sparse_list list;
    double weight;
    double reach;            /* the most it adds to any row */
    double cost;             /* of adding the whole list */
    struct sparse_span span; /* no postings: no block there */
    double bound;            /* the most it adds to a scaled sum in the window */
    float base;              /* what code c adds is base + c * step */
    float step;
    bool left_out; /* not added to the sums */
};

/* Memory of one search, kept for the next. */
struct sparse_scratch {
    struct sparse_scratch *next; /* in the pool */
    float *sums;                 /* owned; of a window's rows, all zero between windows */
    uint64_t *bits;              /* owned; one a row of the window, all clear between windows */
    struct near *candidates;     /* owned; for a window's rows: key is minus the sum */
    char *room;                  /* owned; for what depends on the query: see sparse_run_init */
    size_t room_len;
};

struct sparse_pool;

/* SHOAL_ENOMEM. */
enum shoal_err sparse_pool_new(uint32_t window_bits, struct sparse_pool **out, struct errbuf *why);
void sparse_pool_free(struct sparse_pool *pool); /* none is lent any more */
/* Of those that are not lent. */
uint64_t sparse_pool_bytes(struct sparse_pool *pool);
/* SHOAL_ENOMEM. */
enum shoal_err sparse_pool_take(struct sparse_pool *pool, struct sparse_scratch **out,
                                struct errbuf *why);
void sparse_pool_give(struct sparse_pool *pool, struct sparse_scratch *s);

/* One search: the query, what it has found, and what it spent since it last looked at the clock. */
struct sparse_run {
    const struct sparse_rows *rows;
    const struct sparse_query *q;
    struct sparse_scorer scorer;
    struct topk top;
    size_t spent;
    /* For the walk; in the room as well. */
    struct walk_part *parts; /* an entry of the query each */
    double *bounds;          /* by window: the most a row of it can score */
    struct near *windows;    /* heap: key is minus that, as a score */
    struct near *select;     /* for min(k, rows of a window) */
};

/* Bytes of the room for a query; windows is 0 for a scan. False when that does not fit. */
bool sparse_run_room(const struct sparse_query *q, size_t k, size_t windows, size_t window_rows,
                     size_t *out);
/* `room` is aligned to 64 and as long as sparse_run_room said for the same numbers. k >= 1. */
void sparse_run_init(struct sparse_run *run, const struct sparse_rows *rows,
                     const struct sparse_query *q, size_t k, size_t windows, char *room);

/* True when a row with this score may change the answer. */
static inline bool sparse_run_wants(const struct sparse_run *run, float score)
{
    if (run->q->has_threshold && score <= run->q->threshold) {
        return false;
    }
    return run->top.len < run->top.k || score >= run->top.hits[0].score;
}

/* A score below it cannot change the answer; false when there is no such bar yet. */
static inline bool sparse_run_bar(const struct sparse_run *run, float *bar)
{
    bool full = run->top.len == run->top.k;
    *bar = full ? run->top.hits[0].score : run->q->threshold;
    return full || run->q->has_threshold;
}

/* Accounts for `entries` looked at. SHOAL_ETIMEOUT, SHOAL_ECANCELED: looked at every few thousand.
 */
enum shoal_err sparse_run_spend(struct sparse_run *run, size_t entries, struct errbuf *why);
/* Rows that are fetched ahead of the one compared, and rows whose place is. */
#define SPARSE_FETCH_ROWS 4
#define SPARSE_FETCH_PLACES 12
/* Of a long row only the beginning is fetched: the hardware sees the stream by then. */
#define SPARSE_FETCH_ENTRIES 128

static inline void sparse_run_fetch_place(const struct sparse_run *run, uint32_t row)
{
    __builtin_prefetch(run->rows->begins + row);
}

static inline void sparse_run_fetch(const struct sparse_run *run, uint32_t row)
{
    struct sparse_vector v = sparse_rows_get(run->rows, row);
    for (size_t at = 0; at < v.len && at < SPARSE_FETCH_ENTRIES; at += 16) {
        __builtin_prefetch(v.indices + at);
        __builtin_prefetch(v.values + at);
    }
}

/* Compares a row, and keeps it when it is among the best. */
void sparse_run_compare(struct sparse_run *run, uint32_t row);

/* Feeds the best rows to run->top, by the lists. SHOAL_ETIMEOUT, SHOAL_ECANCELED. */
enum shoal_err sparse_walk(const struct sparse_lists *l, struct sparse_scratch *scratch,
                           struct sparse_run *run, struct errbuf *why);

#endif
