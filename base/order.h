/* Order: minimum and maximum, comparisons for qsort and bsearch, and binary search.
 *
 * Threads: pure functions. */
#ifndef SHOAL_BASE_ORDER_H
#define SHOAL_BASE_ORDER_H

#include "base/slice.h"

#include <stdint.h>

static inline uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Orders uint64_t values, the least first. */
static inline int order_u64(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a;
    const uint64_t y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

static inline int order_u32(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a;
    const uint32_t y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static inline int order_f64(const void *a, const void *b)
{
    const double x = *(const double *)a;
    const double y = *(const double *)b;
    return (x > y) - (x < y);
}

/* Orders pointers to terminated strings by the bytes of the strings. */
static inline int order_str(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static inline int order_slice(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

/* Advances the index `at` to the first one for which `is_before` is false, or to `end`. `is_before`
 * is an expression of `at` that is true up to some index, and false from there on:
 *
 *     size_t at = 0;
 *     LOWER_BOUND(at, len, list[at].id < id); */
#define LOWER_BOUND(at, end, is_before)                     \
    do {                                                    \
        __typeof__(at) low_ = (at);                         \
        for (__typeof__(at) high_ = (end); low_ < high_;) { \
            (at) = low_ + ((high_ - low_) / 2);             \
            if (is_before) {                                \
                low_ = (at) + 1;                            \
            } else {                                        \
                high_ = (at);                               \
            }                                               \
        }                                                   \
        (at) = low_;                                        \
    } while (0)

#endif
