/* Decimal: sums without the errors of binary fractions, so that 10.10 + 20.20 equals 30.30.
 *
 * A sum is exact while it stays below 10^20 and its terms have at most 18 decimals. Other terms
 * are added in floating point.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_DECIMAL_H
#define SHOAL_TEXT_DECIMAL_H

#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

/* All zero is the number 0. It needs no more alignment than SQLite and arenas give. */
struct decimal {
    __extension__ __int128 units __attribute__((packed)); /* of 10^-18 */
    double rest;
};

/* Reads digits with an optional minus and point. Returns false for any other text, and for a number
 * that does not fit exactly. */
bool decimal_parse(struct slice text, struct decimal *out);
/* Returns the shortest decimal that rounds to x, if that has up to 15 digits, and else x itself. */
struct decimal decimal_from_double(double x);
struct decimal decimal_from_integer(int64_t n);

struct decimal decimal_add(struct decimal a, struct decimal b);
struct decimal decimal_subtract(struct decimal a, struct decimal b);
/* The divisor is above 0. */
struct decimal decimal_divide(struct decimal a, int64_t divisor);

/* Returns the nearest double. */
double decimal_to_double(struct decimal a);
/* Returns false if the number has a fraction or is too large. */
bool decimal_to_integer(struct decimal a, int64_t *out);

#endif
