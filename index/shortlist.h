/* Shortlist: the best k of the rows that a search compares, unsorted.
 *
 * It has room for more than k rows. When that is full, it finds the k-th best key by counting, and
 * drops all rows behind it. These are loops without branches over plain arrays: for a k of hundreds
 * they take a fraction of the time of a heap, and for ten no more.
 *
 * Keys are those of kernels, lower is better. Rows with equal scores rank by a tie order, so the
 * result does not depend on the order in which they come.
 *
 * Threads: a shortlist belongs to one search. Private to index/. */
#ifndef SHOAL_INDEX_SHORTLIST_H
#define SHOAL_INDEX_SHORTLIST_H

#include "index/tie_order.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct shortlist {
    size_t k;
    size_t len; /* may be more than k until shortlist_trim */
    size_t cap;
    float bound; /* a row with a greater key is not among the best */
    float *keys;
    uint32_t *rows;
    /* space_set_order sets these two before the first push. */
    struct tie_order ties;
    bool has_squares; /* Scores are the roots of the keys, so several keys give the same score. */
    /* So many rows with the score of `bound` were dropped, and this is one of them. */
    size_t cut_len;
    uint32_t cut_row;
};

/* Rows pushed at once at most, and what vector stores may write past them. */
#define SHORTLIST_GROUP 64
/* Bytes of room for k rows, a multiple of 64. */
#define SHORTLIST_CAP(k) ((2 * (size_t)(k) + 3 * SHORTLIST_GROUP + 15) / 16 * 16)
#define SHORTLIST_BYTES(k) (SHORTLIST_CAP(k) * (sizeof(float) + sizeof(uint32_t)))

/* `room` has SHORTLIST_BYTES(k) bytes, suits a float and outlives the list. k >= 1. */
void shortlist_init(struct shortlist *s, size_t k, void *room);
/* Drops all rows, and keeps the order. */
void shortlist_clear(struct shortlist *s);

/* Keys may be no numbers: those are worse than all. */
void shortlist_push(struct shortlist *s, uint32_t row, float key);
/* The rows first + i, or rows[i], with keys[i]. */
void shortlist_push_range(struct shortlist *s, uint32_t first, const float *keys, size_t len);
void shortlist_push_listed(struct shortlist *s, const uint32_t *rows, const float *keys,
                           size_t len);

/* Makes room behind the rows that are there and returns for how many, SHORTLIST_GROUP or more. The
 * caller writes some there whose keys are numbers up to `bound`, and adds them to `len`. */
size_t shortlist_reserve(struct shortlist *s);

/* Leaves the best k, or all when there are no more. */
void shortlist_trim(struct shortlist *s);

/* Puts the best `least` rows before the others, and perhaps some more; returns how many. */
size_t shortlist_front(struct shortlist *s, size_t least);

#endif
