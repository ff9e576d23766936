#include "base/point/order_value.h"

static double as_double(const struct order_value *v)
{
    return v->is_integer ? (double)v->of.integer : v->of.real;
}

int order_value_compare_numbers(const struct order_value *a, const struct order_value *b)
{
    if (a->is_integer && b->is_integer) {
        return (a->of.integer > b->of.integer) - (a->of.integer < b->of.integer);
    }
    const double x = as_double(a);
    const double y = as_double(b);
    return (x > y) - (x < y);
}

int order_value_compare(const struct order_value *a, const struct order_value *b)
{
    const int order = order_value_compare_numbers(a, b);
    return order != 0 ? order : (int)b->is_integer - (int)a->is_integer;
}
