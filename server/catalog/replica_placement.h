/* Mending, in the catalog: brings the replicas of all shards to where they should be, one shard
 * after the other.
 *
 *     first     the lost one of two replicas goes, so that the other can go on without it
 *     next      replicas that are missing, or on a node that is lost
 *     then      those on nodes that leave, drain, or are outside the collection's zones
 *     then      the steps of a plan (catalog_plan.h)
 *
 * A shard that is short of a copy waits only for other repairs, not for moves.
 *
 * It is a part of the state machine and looks at the map after each command. So it needs no thread,
 * goes on after a restart, and the command that ends one step (catalog_command_settle) begins the
 * next.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_CATALOG_REPLICA_PLACEMENT_H
#define SHOAL_SERVER_CATALOG_REPLICA_PLACEMENT_H

#include "server/catalog/catalog.h"

/* How the copies of a shard are. */
struct catalog_health {
    size_t wanted; /* as far as there are nodes */
    size_t there;  /* full members on nodes that are not lost */
    bool can_move; /* a majority of the members is there, without which none can be changed */
};
void catalog_shard_health(const struct catalog_map *m, const struct catalog_shard *shard,
                          struct catalog_health *out);

/* Returns the newest member that leaves though it could stay, as in a move; 0: there is none. */
uint64_t catalog_shard_giver(const struct catalog_map *m, const struct catalog_shard *shard);

/* Begins the next step, unless it has to wait for one under way. After SHOAL_ENOMEM the map
 * is to be thrown away. */
SHOAL_MUST_CHECK enum shoal_err replica_placement_repair(struct catalog_map *m);

#endif
