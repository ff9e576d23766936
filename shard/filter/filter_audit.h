/* Filter audit: how large a filter is, and whether payload indexes can answer it, without looking
 * at any point. Strict mode uses it to refuse expensive filters.
 *
 * Threads: pure functions over an immutable filter. */
#ifndef SHOAL_SHARD_FILTER_AUDIT_H
#define SHOAL_SHARD_FILTER_AUDIT_H

#include "shard/field/field.h"
#include "shard/filter/filter.h"
#include "shard/filter/formula.h"

struct filter_size {
    size_t conditions; /* those that hold others are not counted, but what they hold */
    size_t values_max; /* the longest list of values or ids */
};
void filter_measure(const struct filter *f, struct filter_size *out);

/* Returns whether `must` holds points to listed values at the path, by match.value or match.any.
 * The path is spelled as by field_name. */
bool filter_requires_value(const struct filter *f, struct slice path);
/* Returns the texts of a match on the path in the filter's own `must`. *len is 0 without one. */
const struct slice *filter_required_texts(const struct filter *f, struct slice path, size_t *len);

struct filter_keys {
    const char *const *known; /* members of the payload; the list ends with NULL */
    struct slice unknown;     /* is set to a condition's path that begins with none of them */
};
/* Returns whether every point matches by the form alone, as with {"should": [{}, ..]}. */
bool filter_always_holds(const struct filter *f, struct filter_keys *keys);

/* A condition on payloads that no index answers. */
struct filter_lack {
    struct slice path; /* in the arena; empty: every condition has its index */
    char types[80];    /* of which an index would be, "float, integer" */
};
/* Finds the first. What needs no payload needs no index. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err filter_find_lack(const struct filter *f, const struct field *fields,
                                                 size_t fields_len, struct arena *arena,
                                                 struct filter_lack *out);
/* The same of what a formula reads of payloads, and of the conditions in it. */
SHOAL_MUST_CHECK enum shoal_err formula_find_lack(const struct formula *f,
                                                  const struct field *fields, size_t fields_len,
                                                  struct arena *arena, struct filter_lack *out);

#endif
