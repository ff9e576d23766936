/* Code kernel: the inner loops that compare a query with codes of small integers. What the codecs
 * of this form share: SQ8 (sq8.c) and RaBitQ (rabitq.c).
 *
 * PQ (pq.c), whose codes name centroids, uses the same frame with sums of its own.
 *
 * Such a code is a row in units of its own scale. Its key is
 *
 *     base + the row's squared length - factor x the row's scale x (sum - zero)
 *
 * where sum is the integer dot product of the query's `ints` and the row's codes, without the
 * squared length for cosine and dot. Sums of integers are the same in any order, so all instruction
 * levels give equal keys.
 *
 * Threads: pure functions. Private to index/. */
#ifndef SHOAL_INDEX_CODE_KERNEL_H
#define SHOAL_INDEX_CODE_KERNEL_H

#include "base/point/distance.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum code_metric { CODE_DOT, CODE_SQUARE, CODE_ABS, CODE_METRICS_LEN };

/* Bytes of a row before its codes: its scale and, for euclid, its squared length. */
#define CODE_HEAD(metric) ((metric) == CODE_SQUARE ? 2 * sizeof(float) : sizeof(float))

/* A prepared query. */
struct code_query {
    float base;
    float factor;
    int32_t zero;
    const int8_t *ints;      /* as the codec lays them out, zero past the end; aligned to 64 */
    const float *floats;     /* dim, that the ints stand for: for manhattan, which has no such form,
                                and for sketches */
    const uint8_t *products; /* PQ, which has another (pq.h), and its offset */
    float offset;
};

/* The codes begin at `base`, the length of a row of them is row_len (of PQ, of a block of rows),
 * and that of the floats that it stands for dim. Past the last row CODES_PAD bytes more may be
 * read. */
struct code_kernel {
    const char *name; /* "sq8/avx512vnni/dot" */
    /* keys[i] = key (kernel.h) of the query and row rows[i], or row first + i. */
    void (*gather)(const struct code_query *q, const char *base, size_t row_len, size_t dim,
                   const uint32_t *rows, size_t rows_len, float *keys);
    void (*span)(const struct code_query *q, const char *base, size_t row_len, size_t dim,
                 size_t first, size_t rows_len, float *keys);
    /* Of the rows that span compares, finds those whose keys are not above `bound`: writes them in
     * their order, and returns how many. Keys that are no numbers become infinite. NULL: the codec
     * has none, and span does. */
    size_t (*span_near)(const struct code_query *q, const char *base, size_t row_len, size_t dim,
                        size_t first, size_t rows_len, float bound, uint32_t *rows, float *keys);
};

#define CODES_PAD 64

/* The functions of one metric, out of the gather_of and span_of that are defined before. These are
 * always inlined, since the metric is a constant in them. */
#define CODE_DEFINE_KERNEL(target, suffix, metric)                                                 \
    target static void gather_##suffix(const struct code_query *q, const char *base,               \
                                       size_t row_len, size_t dim, const uint32_t *rows,           \
                                       size_t rows_len, float *keys)                               \
    {                                                                                              \
        gather_of(metric, q, base, row_len, dim, rows, rows_len, keys);                            \
    }                                                                                              \
    target static void span_##suffix(const struct code_query *q, const char *base, size_t row_len, \
                                     size_t dim, size_t first, size_t rows_len, float *keys)       \
    {                                                                                              \
        span_of(metric, q, base, row_len, dim, first, rows_len, keys);                             \
    }

/* Instruction levels: plain C, AVX2 or NEON, AVX-512, and that with VNNI. A codec names kernels for
 * each, which may be those of the level below. */
#define CODE_LEVELS_MAX 4
#define CODE_LEVEL_AVX512 2

/* How many of them this CPU runs. */
size_t code__levels(void);
enum code_metric code__metric(enum distance d);

/* Fills a centre (dim): the median of some of the rows, component by component. A mean would follow
 * outliers. `order` as in codec_ops. */
void code__centre(const float *vectors, size_t rows, const uint32_t *order, size_t dim,
                  float *centre);
bool code__centre_valid(const float *centre, size_t dim);
/* Whether scale and squared length of a row can be right. */
bool code__head_valid(enum code_metric metric, const char *row);

/* Fills `own` (dim) with what of the query is compared: less the centre, but for cosine and dot as
 * it is. Returns the base that goes with it. */
float code__recentre(enum code_metric metric, const float *query, const float *centre, size_t dim,
                     float *own);
/* The scale that takes the components to -127..127; 0 when they are too near zero for one. */
float code__scale(const float *own, size_t dim);
/* Fills `ints` with components in units of the scale, and returns their sum. */
int32_t code__ints(const float *own, size_t len, float scale, int8_t *ints);

/* Within both ends; what is not a number becomes the lower. (fminf and fmaxf are calls.) */
static inline float code__clamp(float v, float least, float most)
{
    v = v > least ? v : least;
    return v < most ? v : most;
}

static inline size_t code__round_up(size_t n, size_t unit)
{
    return (n + unit - 1) / unit * unit;
}

static inline float code_row_scale(const char *row)
{
    return *(const float *)(const void *)row;
}

static inline float code_row_squares(const char *row)
{
    return ((const float *)(const void *)row)[1];
}

/* The key of a row whose sum is known. Rounding may take a distance below zero; what is not a
 * number stays so. */
static inline float code_key(enum code_metric metric, const struct code_query *q, const char *row,
                             int32_t sum)
{
    float product = q->factor * code_row_scale(row) * (float)(sum - q->zero);
    if (metric == CODE_DOT) {
        return q->base - product;
    }
    float key = q->base + code_row_squares(row) - product;
    return key < 0 ? 0 : key;
}

#endif
