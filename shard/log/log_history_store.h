/* Where a group's history (log_history.h) is kept: beside its record in log.mdb, under a key that
 * earlier versions never read. It is saved now and then, and before the log is cut. The entries
 * that follow bring it up to date.
 *
 * Threads: any; one at a time for a group. Both calls block on the disk. */
#ifndef SHOAL_SHARD_LOG_HISTORY_STORE_H
#define SHOAL_SHARD_LOG_HISTORY_STORE_H

#include "shard/log/log_history.h"

/* Reads the history that was saved last. One that is missing or damaged is empty. */
SHOAL_MUST_CHECK enum shoal_err log_history_load(struct log_store *s, uint64_t group,
                                                 struct log_history *out, struct errbuf *why);
/* Saves it durably. Works on a full disk. */
SHOAL_MUST_CHECK enum shoal_err log_history_save(struct log_store *s, uint64_t group,
                                                 const struct log_history *h, struct errbuf *why);

#endif
