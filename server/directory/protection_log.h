/* Protection log: the protections (protections.h) that the catalog keeps.
 *
 * They lie in records, the *pages*, whose names sort by age. A page begins with its latest entry.
 * Gateways copy the pages into their stores of backups, and then drop the oldest ones from a log
 * that has grown large (server/backup/backups_protections.h).
 *
 * Threads: any. Calls with a deadline block. */
#ifndef SHOAL_SERVER_DIRECTORY_PROTECTION_LOG_H
#define SHOAL_SERVER_DIRECTORY_PROTECTION_LOG_H

#include "server/catalog/catalog_tenants.h"
#include "server/directory/directory.h"
#include "server/directory/protections.h"

#define PROTECTION_PAGE_KIND "protections"
/* The key of a tenant's label is made within this one. */
#define PROTECTION_OF_LABELS 1

/* Returns the time of the latest entry, or 0. */
uint64_t protection_log_latest(const struct catalog_map *m);
/* Returns a time that is later than that of every entry, whatever the clocks say. */
uint64_t protection_log_now(struct directory *d);
/* Adds the log's entries to the set. SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err protection_log_read(const struct catalog_map *m,
                                                    struct protections *p);
/* Returns a number that changes with the log, and is 0 for an empty one. */
uint64_t protection_log_mark(const struct catalog_map *m);

/* Records the entries, and reorders them. It returns when the map here has them.
 * SHOAL_EFULL: the stores have not taken the log for long. Else as record_put. */
SHOAL_MUST_CHECK enum shoal_err protection_log_write(struct directory *d, struct protections *p,
                                                     uint64_t deadline_ns, struct errbuf *why);
/* Records that a tenant is erased. Its vector stores have the label (server/auth/owners.h). */
SHOAL_MUST_CHECK enum shoal_err protection_log_tenant(struct directory *d, struct slice name,
                                                      struct slice label, uint64_t deadline_ns,
                                                      struct errbuf *why);
/* Records the keys and secrets of `was` that end, or end earlier, in `is`. */
SHOAL_MUST_CHECK enum shoal_err protection_log_keys(struct directory *d,
                                                    const struct catalog_tenant *was,
                                                    const struct catalog_tenant *is,
                                                    uint64_t deadline_ns, struct errbuf *why);
/* Records the members in which a collection's rules or marks have changed. */
SHOAL_MUST_CHECK enum shoal_err protection_log_members(struct directory *d, uint64_t scope,
                                                       struct slice was, struct slice is,
                                                       uint64_t deadline_ns, struct errbuf *why);

/* Returns whether the log should be trimmed. */
bool protection_log_is_large(const struct catalog_map *m);
/* Drops the oldest pages of `m`, which the stores have. Errors are those of record_put. */
SHOAL_MUST_CHECK enum shoal_err protection_log_trim(struct directory *d,
                                                    const struct catalog_map *m,
                                                    uint64_t deadline_ns, struct errbuf *why);
/* Returns a number that changes with each trim, and is 0 while the log has all that it ever had. */
uint64_t protection_log_trims(const struct catalog_map *m);

#endif
