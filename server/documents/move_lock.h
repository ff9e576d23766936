/* Move lock: keeps the points of a collection's documents in their shards.
 *
 * A migration (rag/migrate/migration.h) moves points between shards. A snapshot saves each shard at
 * another moment, and would miss such a point. So the two take turns.
 *
 * Threads: as cluster_lock.h. */
#ifndef SHOAL_SERVER_DOCUMENTS_MOVE_LOCK_H
#define SHOAL_SERVER_DOCUMENTS_MOVE_LOCK_H

#include "server/directory/cluster_lock.h"

SCOPE_VALUE(struct cluster_lock, cluster_lock_release);

void move_lock_init(struct cluster_lock *lock, struct directory *d, const char *collection);
/* Waits for the lock. While the catalog does not answer, nobody has it and nothing moves, so this
 * succeeds without it. SHOAL_EUNAVAILABLE at the deadline; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err move_lock_await(struct cluster_lock *lock,
                                                const struct clock *clock, uint64_t deadline_ns,
                                                struct errbuf *why);

#endif
