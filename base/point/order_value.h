/* Order value: the payload value by which points are sorted: an integer, a moment (microseconds
 * since 1970, an integer as well) or any other number.
 *
 * Threads: no state. */
#ifndef SHOAL_BASE_POINT_ORDER_VALUE_H
#define SHOAL_BASE_POINT_ORDER_VALUE_H

#include <stdbool.h>
#include <stdint.h>

struct order_value {
    bool is_integer;
    union {
        int64_t integer;
        double real; /* finite */
    } of;
};

static inline struct order_value order_value_integer(int64_t n)
{
    return (struct order_value){ .is_integer = true, .of.integer = n };
}

static inline struct order_value order_value_real(double x)
{
    return (struct order_value){ .of.real = x };
}

/* Compares two integers exactly, and other pairs as doubles. 1 equals 1.0. */
int order_value_compare_numbers(const struct order_value *a, const struct order_value *b);
/* The same, but of equal numbers the integer comes first. */
int order_value_compare(const struct order_value *a, const struct order_value *b);

#endif
