/* Zones as a member of JSON: an array of names, where an empty one means anywhere.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_CATALOG_ZONES_JSON_H
#define SHOAL_SERVER_CATALOG_ZONES_JSON_H

#include "base/json/json_record.h"
#include "base/json/json_type.h"
#include "base/zone.h"

/* SHOAL_EVALIDATION: it is no array of names. The set then allows no place. */
SHOAL_MUST_CHECK enum shoal_err zones_json_read(struct json_value v, struct zone_set *out,
                                                struct errbuf *why);
void zones_json_print(struct json_writer *w, struct slice list);

/* For tables whose member is a struct slice with the list. The type writes a `const char *`. */
json_take_fn zones_json_take;
json_put_fn zones_json_put;
extern const struct json_type zones_json_type;

#endif
