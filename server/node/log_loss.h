/* Log loss: whether a shard without a log has lost it, or has not begun yet.
 *
 * A node may end between the catalog's word and the first opening of a shard. Then the shard has no
 * log, and has promised nothing to anybody: it may begin. It looks the same when log.mdb was lost,
 * and then it must not. So a start that finds no log.mdb in a data directory that was used before
 * leaves a file, <data>/log.lost. Once the node has joined, the file names the first id that the
 * catalog had not given out by then. Only shards below it can have lost their log.
 *
 * Threads: any; one at a time for a directory. */
#ifndef SHOAL_SERVER_LOG_LOSS_H
#define SHOAL_SERVER_LOG_LOSS_H

#include "base/disk.h"
#include "base/err.h"

#include <stdint.h>

/* The log was lost, and it is not known yet which shards there were. */
#define LOG_LOSS_ALL UINT64_MAX

/* Before the log at `log_path` is opened, in a directory that was used before. Errors are the
 * disk's. */
SHOAL_MUST_CHECK enum shoal_err log_loss_note(const struct disk *disk, const char *dir,
                                              const char *log_path, struct errbuf *why);
/* *below: shards with a lower id may have lost their log. 0: none; or LOG_LOSS_ALL. */
SHOAL_MUST_CHECK enum shoal_err log_loss_read(const struct disk *disk, const char *dir,
                                              uint64_t *below, struct errbuf *why);
/* Replaces LOG_LOSS_ALL. */
SHOAL_MUST_CHECK enum shoal_err log_loss_bound(const struct disk *disk, const char *dir,
                                               uint64_t below, struct errbuf *why);

#endif
