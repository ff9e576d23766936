/* Releases before 0.7.0 stored a sleeping collection as the parts of a snapshot's file. It cannot
 * be read there, so any request wakes it, and it is sealed when it next falls asleep.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_BACKUP_MIGRATE_OLD_SLEEP_H
#define SHOAL_SERVER_BACKUP_MIGRATE_OLD_SLEEP_H

#include "server/backup/backup_target.h"

/* Puts the file together, and runs snapshots_wake. */
SHOAL_MUST_CHECK enum shoal_err old_sleep_wake(struct backup_target *t,
                                               const struct catalog_collection *asleep,
                                               uint64_t deadline_ns, struct errbuf *why);

#endif
