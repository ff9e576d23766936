/* The kernel sets, for kernel.c alone. A set that was not compiled in (another architecture) is
 * declared all the same and has no entries. */
#ifndef SHOAL_INDEX_KERNEL_SETS_H
#define SHOAL_INDEX_KERNEL_SETS_H

#include "index/kernel/kernel.h"

/* KERNEL_COSINE is of rows that are not scaled: the dot product divided by the row's length. */
enum kernel_metric { KERNEL_DOT, KERNEL_SQUARE, KERNEL_ABS, KERNEL_COSINE, KERNEL_METRICS_LEN };

/* By element and metric. */
typedef const struct kernel kernel_set[ELEMENTS][KERNEL_METRICS_LEN];

extern kernel_set kernel__scalar;
#if defined(__x86_64__)
extern kernel_set kernel__avx2;
extern kernel_set kernel__avx512;
#elif defined(__aarch64__)
extern kernel_set kernel__neon;
#endif

/* The key of a sum; `square` is that of the row's length. A row of none has the cosine 0. */
static inline float kernel__key(enum kernel_metric metric, float sum, float square)
{
    if (metric == KERNEL_COSINE) {
        return -(square > 0 ? sum / sqrtf(square) : 0);
    }
    return metric == KERNEL_DOT ? -sum : sum;
}

/* What each level makes of its own one_of, gather_of and span_of, always inlined: functions of one
 * element and metric each, and the table of them. TARGET is the level's function attribute. */
#define KERNEL_DEFINE(suffix, element, metric)                                             \
    TARGET static float one_##suffix(const float *query, const void *row, size_t dim)      \
    {                                                                                      \
        return one_of(element, metric, query, row, dim);                                   \
    }                                                                                      \
    TARGET static void gather_##suffix(const float *query, const void *base, size_t dim,   \
                                       const uint32_t *rows, size_t rows_len, float *keys) \
    {                                                                                      \
        gather_of(element, metric, query, base, dim, rows, rows_len, keys);                \
    }                                                                                      \
    TARGET static void span_##suffix(const float *query, const void *base, size_t dim,     \
                                     size_t rows_len, float *keys)                         \
    {                                                                                      \
        span_of(element, metric, query, base, dim, rows_len, keys);                        \
    }

#define KERNEL_DEFINE_ALL                                 \
    KERNEL_DEFINE(dot_f32, ELEMENT_F32, KERNEL_DOT)       \
    KERNEL_DEFINE(square_f32, ELEMENT_F32, KERNEL_SQUARE) \
    KERNEL_DEFINE(abs_f32, ELEMENT_F32, KERNEL_ABS)       \
    KERNEL_DEFINE(cosine_f32, ELEMENT_F32, KERNEL_COSINE) \
    KERNEL_DEFINE(dot_f16, ELEMENT_F16, KERNEL_DOT)       \
    KERNEL_DEFINE(square_f16, ELEMENT_F16, KERNEL_SQUARE) \
    KERNEL_DEFINE(abs_f16, ELEMENT_F16, KERNEL_ABS)       \
    KERNEL_DEFINE(cosine_f16, ELEMENT_F16, KERNEL_COSINE) \
    KERNEL_DEFINE(dot_u8, ELEMENT_U8, KERNEL_DOT)         \
    KERNEL_DEFINE(square_u8, ELEMENT_U8, KERNEL_SQUARE)   \
    KERNEL_DEFINE(abs_u8, ELEMENT_U8, KERNEL_ABS)         \
    KERNEL_DEFINE(cosine_u8, ELEMENT_U8, KERNEL_COSINE)

#define KERNEL_ENTRY(level, suffix)                                                \
    {                                                                              \
        .name = level "/" #suffix, .one = one_##suffix, .gather = gather_##suffix, \
        .span = span_##suffix                                                      \
    }

#define KERNEL_ROW(level, element)                               \
    {                                                            \
        [KERNEL_DOT] = KERNEL_ENTRY(level, dot_##element),       \
        [KERNEL_SQUARE] = KERNEL_ENTRY(level, square_##element), \
        [KERNEL_ABS] = KERNEL_ENTRY(level, abs_##element),       \
        [KERNEL_COSINE] = KERNEL_ENTRY(level, cosine_##element), \
    }

#define KERNEL_TABLE(level)                                                             \
    {                                                                                   \
        [ELEMENT_F32] = KERNEL_ROW(level, f32), [ELEMENT_F16] = KERNEL_ROW(level, f16), \
        [ELEMENT_U8] = KERNEL_ROW(level, u8),                                           \
    }

#endif
