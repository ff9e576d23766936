/* Source records: what the database needs to know of the catalog's records of sources. A record is
 * named COLLECTION/NAME, and has the body of the request that made it.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_CATALOG_SOURCE_RECORDS_H
#define SHOAL_SERVER_CATALOG_SOURCE_RECORDS_H

#include "server/catalog/catalog_records.h"
#include "server/catalog/tenant_name.h"

#define SOURCE_KIND "source"
/* The gateway that runs a source tells the others of it in a record of the same name. */
#define SOURCE_STATUS_KIND "source_status"

/* Returns the records of a collection, which live as long as the map. */
struct catalog_record *const *source_records(const struct catalog_map *m, const char *collection,
                                             size_t *len);
/* Returns whether the collection is the index of a folder command: it has one source, on demand. */
bool source_is_folder_index(const struct catalog_map *m, const char *collection);
/* These read one setting without parsing the record. */
bool source_is_on_demand(const struct catalog_record *r);
bool source_is_mirror(const struct catalog_record *r);
bool source_is_local(const struct catalog_record *r);
bool source_has_rules(const struct catalog_record *r);
struct tenant_text source_tenant(const struct catalog_record *r); /* empty: none */

#endif
