/* Tie order: which of two rows with equal scores comes first.
 *
 * Rows lie in another order in each segment and replica, so their numbers cannot decide. The caller
 * of a search supplies an order that holds everywhere, that of the points' ids. It is asked only
 * when two scores are equal. */
#ifndef SHOAL_INDEX_TIE_ORDER_H
#define SHOAL_INDEX_TIE_ORDER_H

#include <stddef.h>
#include <stdint.h>

struct tie_order {
    /* Below zero if row a comes first. NULL, or a result of zero: the lower number comes first. */
    int (*compare)(const void *arg, uint64_t a, uint64_t b);
    const void *arg; /* borrowed */
};

static inline int tie_order_compare(const struct tie_order *order, uint64_t a, uint64_t b)
{
    const int result = order->compare != NULL ? order->compare(order->arg, a, b) : 0;
    return result != 0 ? result : (a > b) - (a < b);
}

#endif
