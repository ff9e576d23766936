/* Backup catalog: what a backup holds beside its collections, in backups/<name>/catalog.json:
 *
 *     aliases   that lead to its collections
 *     tenants   with their limits and keys, of which the catalog has only the SHA-256 sums
 *     ledger    how much is used of the quotas of days and months
 *     records   of server/catalog/catalog_records.h
 *
 * A backup of one collection has its aliases alone. In memory all this is a catalog_map without
 * nodes and collections.
 *
 * Threads: any. Calls block. */
#ifndef SHOAL_SERVER_BACKUP_CATALOG_H
#define SHOAL_SERVER_BACKUP_CATALOG_H

#include "server/backup/backup_index.h"

/* Writes the object, if there is anything for it, and sets the backup's counts and checksum. The
 * backup's collections are stored by now; `first` is the map from when it began. */
SHOAL_MUST_CHECK enum shoal_err backup_catalog_save(const struct backups_config *config,
                                                    struct backup_store *store,
                                                    const struct catalog_map *first,
                                                    uint64_t deadline_ns, struct backup *backup,
                                                    struct errbuf *why);
/* *out has a reference for the caller, and is empty for a backup without the object.
 * SHOAL_ECORRUPT, and what the store's calls return. */
SHOAL_MUST_CHECK enum shoal_err backup_catalog_load(struct backup_store *store,
                                                    const struct backup *backup,
                                                    struct catalog_map **out, struct errbuf *why);

#endif
