/* Store mark: tells a directory that is the store from the empty mount point of its disk.
 *
 * The first gateway that can write to the directory leaves the file STORE_MARK there, and the
 * catalog then records that the store has it. A bucket needs none.
 *
 * Threads: any. The calls block. */
#ifndef SHOAL_SERVER_BACKUP_STORE_MARK_H
#define SHOAL_SERVER_BACKUP_STORE_MARK_H

#include "server/backup/backup_target.h"

#define STORE_MARK "gateways/store"

/* Marks the store unless the catalog knows of a mark. Errors are those of the store, of
 * backup_target_lock and of record_put. */
SHOAL_MUST_CHECK enum shoal_err store_mark_set(struct backup_target *t, uint64_t deadline_ns,
                                               struct errbuf *why);
/* The caller has the channel. SHOAL_EUNAVAILABLE: the mark is gone. */
SHOAL_MUST_CHECK enum shoal_err store_mark_check(struct backup_target *t, enum channel_use use,
                                                 struct errbuf *why);

#endif
