/* Scan: exact search over vectors that have no index: growing rows, the few rows that a filter
 * allows, candidates to rescore.
 *
 * A topk keeps the best k rows of all that are pushed to it. The caller scans any number of pieces
 * into one topk, and finishes it once.
 *
 * Threads: a topk belongs to one thread at a time; the kernels hold no state. */
#ifndef SHOAL_INDEX_SCAN_H
#define SHOAL_INDEX_SCAN_H

#include "base/err.h"
#include "base/point/element.h"
#include "index/tie_order.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct scan_hit {
    uint64_t row; /* in the caller's own numbering */
    float score;
};

/* The last rows that a topk has dropped while its worst hit had their score. */
struct topk_dropped {
    size_t len;
    struct scan_hit last;
};

struct topk {
    struct scan_hit *hits; /* the caller's; room for k */
    size_t len;
    size_t k;
    enum distance distance;
    struct tie_order ties; /* by row, unless the caller sets another before the first push */
    struct topk_dropped dropped;
};

/* `room` has room for k hits and outlives the topk. Allocates nothing. k >= 1. */
void topk_init(struct topk *t, enum distance d, struct scan_hit *room, size_t k);
/* Drops all hits, and keeps the order. */
void topk_clear(struct topk *t);
void topk_push(struct topk *t, uint64_t row, float score);
/* Whether the worst hit has the score of another. Not after topk_finish. */
bool topk_ends_in_tie(const struct topk *t);
/* How many rows with the score of the worst hit were dropped. Not after topk_finish. */
size_t topk_dropped_ties(const struct topk *t);
/* Keys (kernel/kernel.h) above it belong to scores that would not be kept. */
float topk_bound(const struct topk *t);
/* Sorts the hits: best first, equal scores in their tie order. Nothing may be pushed afterwards. */
void topk_finish(struct topk *t);

/* The score of the first of `rows`, as base/point/distance.h defines it. */
float scan_score(enum distance d, const float *query, struct packed rows);

/* The similarity of the first of `rows`, which is higher when better: the dot product for cosine
 * and dot, minus the distance for manhattan, minus the squared distance for euclid. Never NaN. */
float scan_similarity(enum distance d, const float *query, struct packed rows);

/* similarities[i] is that of `row` and row i of `rows` (rows_len x dim). */
void scan_similarities(enum distance d, const float *row, const float *rows, size_t rows_len,
                       size_t dim, float *similarities);

/* Pushes the first `rows` of `from` as rows first_row .. first_row + rows - 1. `allowed` has a bit
 * for each of them, bit i % 8 of byte i / 8: only those that are set count. NULL: all. */
void scan_rows(struct topk *t, const float *query, struct packed from, size_t rows,
               uint64_t first_row, const uint8_t *allowed);

/* Pushes the rows ids[i] of `from` as rows first_row + ids[i]. Fastest when ids ascend. */
void scan_listed(struct topk *t, const float *query, struct packed from, const uint32_t *ids,
                 size_t ids_len, uint64_t first_row);

#endif
