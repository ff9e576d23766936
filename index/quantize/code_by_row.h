/* The body of the kernels of a codec that compare one row after the other, included by their file,
 * which defines before it
 *
 *     key_of(metric, q, row, dim)   the key of one row
 *
 * to be inlined, since the metric is a constant. */
#include "index/kernel/row_prefetch.h"

#define AHEAD_ROWS 8

static inline __attribute__((always_inline)) void gather_of(enum code_metric metric,
                                                            const struct code_query *q,
                                                            const char *base, size_t row_len,
                                                            size_t dim, const uint32_t *rows,
                                                            size_t rows_len, float *keys)
{
    for (size_t i = 0; i < AHEAD_ROWS && i < rows_len; i++) {
        row_prefetch(base + rows[i] * row_len, row_len);
    }
    for (size_t i = 0; i < rows_len; i++) {
        if (i + AHEAD_ROWS < rows_len) {
            row_prefetch(base + rows[i + AHEAD_ROWS] * row_len, row_len);
        }
        keys[i] = key_of(metric, q, base + rows[i] * row_len, dim);
    }
}

static inline __attribute__((always_inline)) void span_of(enum code_metric metric,
                                                          const struct code_query *q,
                                                          const char *base, size_t row_len,
                                                          size_t dim, size_t first, size_t rows_len,
                                                          float *keys)
{
    for (size_t i = 0; i < rows_len; i++) {
        keys[i] = key_of(metric, q, base + (first + i) * row_len, dim);
    }
}

CODE_DEFINE_KERNEL(, dot, CODE_DOT)
CODE_DEFINE_KERNEL(, square, CODE_SQUARE)
#ifdef CODE_HAS_ABS
CODE_DEFINE_KERNEL(, abs, CODE_ABS)
#endif
