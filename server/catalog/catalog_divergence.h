/* A copy of the catalog whose log differs from that of the majority, after one of them was started
 * from an older copy of its disk.
 *
 * Mostly the majority lacks only that leaders were elected and nodes were started, and the copy is
 * simply replaced (catalog_seat.c). If it lacks other commands, it may give out the ids of this
 * node's shards again. Then catalog_has_diverged is true, and the node stops (node_claim.c).
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_CATALOG_DIVERGENCE_H
#define SHOAL_SERVER_CATALOG_DIVERGENCE_H

#include "server/catalog/catalog.h"

/* Returns whether the copy has lost against a majority, whatever that lacks. */
bool catalog_is_outvoted(struct catalog *c);
/* Returns whether the copy is the older one, and lacks commands that it has acknowledged to the
 * present leader, which therefore never sends them again. */
bool catalog_has_forgotten(struct catalog *c);
/* Returns whether this map may be of a majority that lacks commands of this copy. A node that
 * followed it would delete the shards that these commands have made. */
bool catalog_doubts_map(struct catalog *c, const struct catalog_map *m);

#endif
