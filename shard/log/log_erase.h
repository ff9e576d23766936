/* Erasing from the log: entries are cut off their group's log, and log.mdb is then wiped.
 *
 * Threads: any, except a state machine's. Calls block. */
#ifndef SHOAL_SHARD_LOG_ERASE_H
#define SHOAL_SHARD_LOG_ERASE_H

#include "shard/log/rlog.h"
#include "shard/store/store_wipe.h"

/* Cuts the entries up to `through`, which are applied, and makes log_wipe necessary. A leader waits
 * two seconds for members that lack them; those get the whole state later. SHOAL_EBUSY (the log
 * could not be cut), what has stopped the group, and the errors of wipe_pause. */
SHOAL_MUST_CHECK enum shoal_err rlog_erase(struct rlog *log, uint64_t through,
                                           const struct wipe_wait *wait, struct errbuf *why);

/* Makes log_wipe necessary, as dropping or restoring a group does. */
void log_want_wipe(struct log_store *s);
/* Wipes log.mdb if that is necessary. Errors are those of store_wipe. */
SHOAL_MUST_CHECK enum shoal_err log_wipe(struct log_store *s, const struct wipe_wait *wait,
                                         struct errbuf *why);

#endif
