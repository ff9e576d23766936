/* Sleeper: moves collections to the store, when asked or when they are idle (catalog_sleep.h).
 *
 * Its thread asks the nodes which shards were used (node_use.h), so requests through any gateway
 * count. The same thread keeps the store in step with the catalog (sleep_sync.h). Sending and
 * removing share one turn of the cluster, apart from that of the backups: so no snapshot is removed
 * while it is still being sent. Each store has its own sleeper.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_BACKUP_SLEEPER_H
#define SHOAL_SERVER_BACKUP_SLEEPER_H

#include "server/backup/backup_target.h"

struct sleeper;

/* The target outlives the sleeper. SHOAL_ENOMEM, SHOAL_EBUSY. */
SHOAL_MUST_CHECK enum shoal_err sleeper_new(struct backup_target *target, struct sleeper **out,
                                            struct errbuf *why);
/* Returns when the collection of this name or alias sleeps. SHOAL_ENOTFOUND, SHOAL_ECONFLICT (it
 * was written to meanwhile, its shards are moving, a gateway does not share the store, or the
 * cluster is being upgraded),
 * SHOAL_EINVAL (the store lets objects expire), SHOAL_EDENIED, SHOAL_ETIMEOUT, and the store's
 * failures. */
SHOAL_MUST_CHECK enum shoal_err sleeper_put_to_sleep(struct sleeper *s, struct slice name,
                                                     uint64_t deadline_ns, struct errbuf *why);
bool sleeper_is_busy(struct sleeper *s);
/* The targets were stopped. NULL is fine. */
void sleeper_free(struct sleeper *s);

#endif
