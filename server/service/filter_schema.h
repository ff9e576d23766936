/* The schema of a filter. shard/filter/ parses filters without tables of keys, so they are
 * described here; tests/e2e/test_openapi.py holds the two together.
 *
 * Threads: types are constant. */
#ifndef SHOAL_SERVER_SERVICE_FILTER_SCHEMA_H
#define SHOAL_SERVER_SERVICE_FILTER_SCHEMA_H

#include "base/json/json_schema.h"

/* These contain themselves, so they can only be written as components. */
extern const struct json_type filter_clauses_type;
extern const struct json_type filter_condition_type;
extern const struct json_type filter_either_type; /* clauses, or the short form */

extern const struct json_type filter_path_type;  /* into a payload */
extern const struct json_type filter_bound_type; /* a number or a date */
extern const struct json_type filter_location_type;

#endif
