/* Diverged replica: one that has lost against the others (shard/shard_divergence.h). It is replaced
 * like a damaged one, but it may hold the only copy of acknowledged writes. So its files go to
 * <data>/diverged/<shard>-<member>, where they stay as long as their collection may be on this
 * node (stray_copies.h). Until then a file in its directory marks it, also across a restart.
 *
 * Private to the node. All calls block on the disk, and are made without the node's mutex. */
#ifndef SHOAL_SERVER_DIVERGED_REPLICA_H
#define SHOAL_SERVER_DIVERGED_REPLICA_H

#include "server/node/node_private.h"

/* The shards that the status tells of. The metric counts all. */
#define DIVERGED_LIST_MAX 256u

struct diverged_list {
    uint64_t shards[DIVERGED_LIST_MAX];
    size_t len;
    size_t count;
};

/* Marks the replica's files with the reason, and logs it, unless they are marked already. The
 * replica must not be given up after a failure. */
SHOAL_MUST_CHECK enum shoal_err diverged_replica_mark(const struct node *n, uint64_t shard,
                                                      uint64_t member, const struct errbuf *reason);
/* Returns the member whose files are marked, or 0. */
uint64_t diverged_replica_member(const struct node *n, uint64_t shard);

/* Lists what lies aside, and sets the metric. */
void diverged_replicas_list(const struct node *n, struct diverged_list *out);
bool diverged_list_has(const struct diverged_list *list, uint64_t shard);

#endif
