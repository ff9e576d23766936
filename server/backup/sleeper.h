/* Sleeper: moves collections to the store, when asked or when they are idle (catalog_sleep.h).
 *
 * Its thread asks the nodes which shards were used (node_use.h), so requests through any gateway
 * count. The same thread removes the snapshots that the catalog has discarded. Sending and removing
 * share one turn of the cluster, apart from that of the backups: so no snapshot is removed while it
 * is still being sent.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_BACKUP_SLEEPER_H
#define SHOAL_SERVER_BACKUP_SLEEPER_H

#include "server/backup/backup_turn.h"
#include "server/backup/backups.h"

struct sleeper;

/* All arguments outlive the sleeper. SHOAL_ENOMEM, SHOAL_EBUSY. */
SHOAL_MUST_CHECK enum shoal_err sleeper_new(const struct backups_config *config,
                                            struct backup_turn *turn, const atomic_bool *stopping,
                                            struct sleeper **out, struct errbuf *why);
/* Returns when the collection of this name or alias sleeps. SHOAL_ENOTFOUND, SHOAL_ECONFLICT (it
 * was written to meanwhile, or its shards are moving), SHOAL_ETIMEOUT, and the store's failures. */
SHOAL_MUST_CHECK enum shoal_err sleeper_put_to_sleep(struct sleeper *s, struct slice name,
                                                     uint64_t deadline_ns, struct errbuf *why);
bool sleeper_is_busy(struct sleeper *s);
/* `stopping` is true, and the turn was stopped. NULL is fine. */
void sleeper_free(struct sleeper *s);

#endif
