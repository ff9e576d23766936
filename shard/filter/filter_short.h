/* Short filters: the form that people write, beside Qdrant's clauses (filter.h).
 *
 *     {"author": "Ann", "year": {"$gte": 2020}, "$or": [{"tag": {"$in": ["a", 1]}}, {"tag": null}]}
 *
 * All members must hold. A name is a field, or $and, $or or $nor with filters of either form. A
 * field has a single value, or an object of $eq, $ne, $gt, $gte, $lt, $lte, $in and $nin. Numbers
 * are equal by their values, and texts with a date and a time by their moments. Null equals a field
 * without a value, and is no bound of any.
 *
 * A mistyped clause has a list or an object without operators as its value, which is refused. So is
 * a condition without its clause. Neither is ever taken for a comparison.
 *
 * A short filter is translated where it enters, so messages and logs have only clauses.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SHARD_FILTER_SHORT_H
#define SHOAL_SHARD_FILTER_SHORT_H

#include "shard/filter/filter.h"

/* Lists of filters within each other. */
#define FILTER_SHORT_DEPTH_MAX 32

/* Returns whether the value is an object with members, of which none is a clause. */
bool filter_is_short(struct json_value json);
/* Parses a filter of either form. The names of a short one are those of the payload's member
 * `within`, which they may also begin with; if that is NULL, of the payload. Errors as
 * filter_parse. */
SHOAL_MUST_CHECK enum shoal_err filter_parse_either(struct json_value json, const char *within,
                                                    struct arena *arena, const struct filter **out,
                                                    struct errbuf *why);

#endif
