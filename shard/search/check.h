/* Check: whether a shard can answer a query.
 *
 * Threads: a pure function. */
#ifndef SHOAL_SHARD_SEARCH_CHECK_H
#define SHOAL_SHARD_SEARCH_CHECK_H

#include "base/point/shard_request.h"
#include "shard/field/schema.h"

/* SHOAL_EVALIDATION for a parameter that is out of range; SHOAL_EINVAL for a query that does not
 * fit the schema, or contradicts itself. */
SHOAL_MUST_CHECK enum shoal_err search__check(const struct schema *schema,
                                              const struct shard_query *q, struct errbuf *why);

#endif
