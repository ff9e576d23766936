/* The body of kernels that compare one row after the other, included by a file that defines TARGET,
 * INLINE and one_of(element, metric, query, row, dim) before it. */
#include "index/kernel/row_prefetch.h"

INLINE void gather_of(enum element e, enum kernel_metric metric, const float *q, const char *base,
                      size_t dim, const uint32_t *rows, size_t rows_len, float *keys)
{
    const size_t size = dim * element_size(e);
    for (size_t i = 0; i < rows_len; i++) {
        if (i + 1 < rows_len) {
            row_prefetch(base + rows[i + 1] * size, size);
        }
        keys[i] = one_of(e, metric, q, base + rows[i] * size, dim);
    }
}

INLINE void span_of(enum element e, enum kernel_metric metric, const float *q, const char *base,
                    size_t dim, size_t rows_len, float *keys)
{
    for (size_t i = 0; i < rows_len; i++) {
        keys[i] = one_of(e, metric, q, base + i * dim * element_size(e), dim);
    }
}

KERNEL_DEFINE_ALL
