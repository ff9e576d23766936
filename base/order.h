/* Order: comparisons for qsort and bsearch.
 *
 * Threads: pure functions. */
#ifndef SHOAL_BASE_ORDER_H
#define SHOAL_BASE_ORDER_H

#include <stdint.h>

/* Orders uint64_t values, the least first. */
static inline int order_u64(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a;
    const uint64_t y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

#endif
