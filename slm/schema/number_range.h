/* Number range: the rules for JSON numbers between two bounds. Private to slm/schema/.
 *
 * The numbers have no exponent. One with a fraction has at most 15 digits, so that it is still
 * within the bounds when it has been rounded to a double. */
#ifndef SHOAL_SLM_SCHEMA_NUMBER_RANGE_H
#define SHOAL_SLM_SCHEMA_NUMBER_RANGE_H

#include "base/buf.h"

#include <stdbool.h>
#include <stdint.h>

struct number_bound {
    long double value; /* It holds every integer of JSON exactly. An infinite one is no bound. */
    bool is_exclusive;
};

struct number_range {
    struct number_bound low;
    struct number_bound high;
    bool is_integer;
    uint32_t multiple; /* Integers are multiples of this; at least 1. */
};

/* As automaton__print. */
SHOAL_MUST_CHECK enum shoal_err number_range__print(const struct number_range *range, uint32_t id,
                                                    int64_t *work_left, struct buf *out);

#endif
