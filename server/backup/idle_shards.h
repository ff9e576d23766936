/* Idle shards: what the nodes say of the shards that were used within --sleep-after.
 *
 * Threads: one at a time. */
#ifndef SHOAL_SERVER_BACKUP_IDLE_SHARDS_H
#define SHOAL_SERVER_BACKUP_IDLE_SHARDS_H

#include "server/backup/backups.h"

/* It starts zeroed. */
struct idle_shards {
    uint64_t asked_ns;
    uint64_t answered[CATALOG_NODES_MAX]; /* ids of nodes */
    size_t answered_len;
    uint64_t *used; /* ids of shards, ascending */
    size_t used_len;
};

/* Asks each node of the map anew. Blocks. */
void idle_shards_ask(struct idle_shards *idle, const struct backups_config *config,
                     const struct catalog_map *m);
/* Tells whether every node with a replica of the collection has answered, and has seen no use. */
bool idle_shards_cover(const struct idle_shards *idle, const struct catalog_collection *c);
void idle_shards_release(struct idle_shards *idle);

#endif
