/* Scalar: a payload value that groups and facets go by: a text, an integer or a boolean.
 *
 * Threads: no state. A text is borrowed from whoever made the scalar. */
#ifndef SHOAL_BASE_POINT_SCALAR_H
#define SHOAL_BASE_POINT_SCALAR_H

#include "base/json/json.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

/* Written to messages: never renumber. */
enum scalar_kind { SCALAR_BOOL = 0, SCALAR_INTEGER = 1, SCALAR_TEXT = 2 };

struct scalar {
    enum scalar_kind kind;
    bool negative;     /* INTEGER */
    uint64_t bits;     /* INTEGER: two's complement; BOOL: 0 or 1 */
    struct slice text; /* TEXT */
};

/* False for any other value: null, a number with a fraction or an exponent, an array, an object. */
bool scalar_from_json(struct json_value v, struct scalar *out);
/* By kind, then by value; texts by their bytes. */
int scalar_compare(const struct scalar *a, const struct scalar *b);
uint64_t scalar_hash(const struct scalar *v);
void scalar_put(struct json_writer *w, const struct scalar *v);

#endif
