/* What the backups know of the lists that 0.2.0 has stored, which have only a backup's name, time
 * and collections. The rest is inferred whenever such a list is read, and the next save of the list
 * keeps it. The store is never changed for that alone, so it may be read-only or full.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_BACKUP_MIGRATE_BACKUP_MIGRATE_H
#define SHOAL_SERVER_BACKUP_MIGRATE_BACKUP_MIGRATE_H

#include "base/json/json.h"
#include "server/backup/backups.h"

/* The `saved_ms` of a collection whose entry has none. */
#define BACKUP_SAVED_UNKNOWN UINT64_MAX

/* Fills in what the entry, from which the backup was just decoded, does not say. */
void backup_migrate_entry(struct json_value entry, struct backup *backup);
/* Returns whether a backup that names no cluster is taken for this one's. */
bool backup_migrate_seems_own(const struct backups_config *config, const struct backup *backup);

#endif
