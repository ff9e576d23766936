/* Erased tenants: the catalog's records of when each name was last erased with its data.
 *
 *     {"at_ms": milliseconds since 1970}
 *
 * A record is written before the first point goes, whether or not the name was ever created as a
 * tenant. It outlives a new tenant of that name. So tokens and backups from before that time can
 * be told from later ones.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_CATALOG_ERASED_TENANTS_H
#define SHOAL_SERVER_CATALOG_ERASED_TENANTS_H

#include "server/catalog/catalog_records.h"

/* The record's name is the tenant's. */
#define ERASED_TENANT_KIND "erased_tenant"

/* Returns the time in a record of that kind, or 0 for NULL. One that cannot be read is taken for
 * the end of time. */
uint64_t erased_tenant_time_ms(const struct catalog_record *record);
/* Prints the value of a record. A failure is kept in out->failed. */
void erased_tenant_print(struct buf *out, uint64_t at_ms);

#endif
