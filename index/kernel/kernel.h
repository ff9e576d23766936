/* Kernel: the inner loops that compare vectors. There is a set for each instruction set of the CPU,
 * each distance and each element of the stored rows.
 *
 * Kernels return keys, not scores. A lower key is always better, so graphs and heaps need not know
 * the distance. The key is minus the dot product for cosine and dot, the squared distance for
 * euclid and the distance for manhattan; kernel_score turns it into a score.
 *
 * All functions of a set add components in the same order. So two vectors have the same key
 * wherever they are compared: in a scan, in a graph or in rescoring.
 *
 * Threads: no state; all calls from any thread. Private to index/. */
#ifndef SHOAL_INDEX_KERNEL_H
#define SHOAL_INDEX_KERNEL_H

#include "base/point/element.h"

#include <math.h>
#include <stddef.h>
#include <stdint.h>

struct kernel {
    const char *name; /* "avx512/dot_f32" */
    float (*one)(const float *query, const void *row, size_t dim);
    /* keys[i] = key of the query and row rows[i] of those at `base`, which are aligned to their
     * element. Prefetches later rows while it compares earlier ones. */
    void (*gather)(const float *query, const void *base, size_t dim, const uint32_t *rows,
                   size_t rows_len, float *keys);
    /* keys[i] = key of the query and row i. */
    void (*span)(const float *query, const void *base, size_t dim, size_t rows_len, float *keys);
};

/* The fastest set that this CPU runs. */
const struct kernel *kernel_for(enum distance d, enum element e);

/* Every set that this CPU runs, slowest first, for tests: NULL past the last. */
const struct kernel *kernel_at(size_t level, enum distance d, enum element e);

static inline float kernel_score(enum distance d, float key)
{
    switch (d) {
    case DISTANCE_COSINE:
    case DISTANCE_COSINE_RAW:
    case DISTANCE_DOT: return -key;
    case DISTANCE_EUCLID: return sqrtf(key);
    case DISTANCE_MANHATTAN: break;
    }
    return key;
}

/* The greatest key whose score may be as good as `score`. For euclid a little more: sqrtf(x * x) is
 * not always x. */
static inline float kernel_key_bound(enum distance d, float score)
{
    switch (d) {
    case DISTANCE_COSINE:
    case DISTANCE_COSINE_RAW:
    case DISTANCE_DOT: return -score;
    case DISTANCE_EUCLID: return score * score * 1.000001f;
    case DISTANCE_MANHATTAN: break;
    }
    return score;
}

/* Sums of large components (VECTOR_ABS_MAX) can overflow and give NaN. Such a row counts as the
 * farthest, so that no heap ever sees a NaN. */
static inline float kernel_key_sane(float key)
{
    return key == key ? key : INFINITY;
}

#endif
