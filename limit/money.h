/* Money: amounts of the operator's currency, as whole numbers.
 *
 * A cost is counted in parts, of which a unit has 10^12. So a price for a million tokens with six
 * decimals is a whole number of parts for each token, and sums are exact. The limiter's amounts are
 * smaller, and count millionths.
 *
 * Threads: pure functions. */
#ifndef SHOAL_LIMIT_MONEY_H
#define SHOAL_LIMIT_MONEY_H

#include "base/json/json_type.h"

#define MONEY_MILLION UINT64_C(1000000)

struct money_text {
    char text[32];
};

/* These print an amount in units, with the decimals that it needs. */
struct money_text money_print(uint64_t parts);
struct money_text money_print_millionths(uint64_t millionths);

/* Returns sum + count * parts, or UINT64_MAX if that is more. */
uint64_t money_add(uint64_t sum, uint64_t count, uint64_t parts);
/* Rounds up. */
uint64_t money_to_millionths(uint64_t parts);

/* These are written as numbers of units. Each is a uint64_t. */
extern const struct json_type money_type;
extern const struct json_type money_millionths_type;
/* Reads a number of units with up to six decimals, as millionths up to LIMIT_AMOUNT_MAX. */
json_take_fn money_take_millionths;

#endif
