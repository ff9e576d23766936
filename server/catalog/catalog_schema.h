/* Catalog schema: a collection's vectors and their index settings as the JSON that commands carry
 * and the catalog keeps. Private to catalog_*.c. */
#ifndef SHOAL_SERVER_CATALOG_SCHEMA_H
#define SHOAL_SERVER_CATALOG_SCHEMA_H

#include "base/json/json.h"
#include "shard/shard.h"

/* Members of the object under way: the schema's version, its spaces with their options, and the
 * options of the whole. */
void catalog_print_shape(struct json_writer *w, const struct schema *schema,
                         const struct shard_options *options);
/* False when they are not as they were printed. */
bool catalog_parse_shape(struct json_value v, struct schema *schema, struct shard_options *options);

#endif
