/* Filter names: the fields that a filter asks for, and what their absence would mean.
 *
 * Threads: pure functions over an immutable filter. */
#ifndef SHOAL_SHARD_FILTER_FILTER_NAMES_H
#define SHOAL_SHARD_FILTER_FILTER_NAMES_H

#include "shard/field/json_path.h"
#include "shard/filter/filter.h"

struct filter_name {
    struct json_path path; /* from the payload's root; it ends with a key */
    struct slice text;     /* the same, as field_name spells it */
    bool widens;           /* A point without the field passes this condition. */
};

typedef enum shoal_err filter_name_fn(void *arg, const struct filter_name *name);
/* Calls `each` for each condition on a field, until it fails. `f` may be NULL. SHOAL_ENOMEM;
 * SHOAL_ETOOBIG: nested conditions make too long a path. */
SHOAL_MUST_CHECK enum shoal_err filter_each_name(const struct filter *f, struct arena *arena,
                                                 filter_name_fn *each, void *arg);

/* Selects the points that have something at the path, be it null. An empty list does not count.
 * SHOAL_ENOMEM, SHOAL_EPARSE. */
SHOAL_MUST_CHECK enum shoal_err filter_has_field(struct slice path, struct arena *arena,
                                                 const struct filter **out);

#endif
