/* Integer: any that JSON has between -2^63 and 2^64. */
#ifndef SHOAL_SHARD_INTEGER_H
#define SHOAL_SHARD_INTEGER_H

#include "base/json/json.h"

/* Negative ones come first; among equals in sign the bits order as the values. */
struct integer {
    bool negative;
    uint64_t bits; /* two's complement */
};

/* False when the value is no integer, or beyond the range. */
bool integer_from(struct json_value v, struct integer *out);
/* For qsort and bsearch. */
int integer_compare(const void *a, const void *b);

#endif
