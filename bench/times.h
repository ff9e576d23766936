/* Times: how long single requests took, and what most of them kept to. */
#ifndef SHOAL_BENCH_TIMES_H
#define SHOAL_BENCH_TIMES_H

#include "base/order.h"

#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

static inline void times_sort(uint64_t *ns, size_t len)
{
    if (len > 0) {
        qsort(ns, len, sizeof(*ns), order_u64);
    }
}

/* In microseconds, of times that are sorted; 0 when there are none. */
static inline double times_percentile_us(const uint64_t *ns, size_t len, unsigned percent)
{
    const size_t at = len == 0 ? 0 : (len - 1) * percent / 100;
    return len == 0 ? 0 : (double)ns[at] / 1e3;
}

#endif
