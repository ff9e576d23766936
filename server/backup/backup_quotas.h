/* Backup quotas: how much is used of the quotas of days and months (catalog_ledger.h), read for a
 * backup and counted again after a restore. Shorter limits start afresh.
 *
 * Threads: any. Calls block. */
#ifndef SHOAL_SERVER_BACKUP_QUOTAS_H
#define SHOAL_SERVER_BACKUP_QUOTAS_H

#include "server/backup/backups.h"

/* Gives `saved` the cluster's ledger. A process without a copy of the catalog cannot list it, and
 * asks for the budgets of the tenants in `saved` and of their keys. */
SHOAL_MUST_CHECK enum shoal_err backup_quotas_read(const struct backups_config *config,
                                                   uint64_t deadline_ns, struct catalog_map *saved,
                                                   struct errbuf *why);
/* Raises what the cluster counts as used to what `saved` has, for periods that are not over. So a
 * second call changes nothing. */
SHOAL_MUST_CHECK enum shoal_err backup_quotas_restore(const struct backups_config *config,
                                                      const struct catalog_map *saved,
                                                      uint64_t deadline_ns, struct errbuf *why);

#endif
