/* Level: what a process can do that earlier versions cannot. Each tells it in its gossip.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_DIRECTORY_DIRECTORY_LEVEL_H
#define SHOAL_SERVER_DIRECTORY_DIRECTORY_LEVEL_H

#include "server/directory/directory.h"

/* Versions up to 0.3.0 tell none. 1: text indexes with variants. 2: readers. 3: restoring one
 * shard, and quotas of nodes. */
#define DIRECTORY_LEVEL 3

/* Asks every node that is not lost, and returns whether all answer with at least this level. Blocks
 * for up to half a second a node. */
bool directory_nodes_have_level(struct directory *d, uint64_t level);
/* Asks likewise. SHOAL_EUNAVAILABLE: the text begins with `what`, and names the node and cause. */
SHOAL_MUST_CHECK enum shoal_err directory_check_level(struct directory *d, uint64_t level,
                                                      const char *what, struct errbuf *why);
/* Returns whether this process is the only node, and no other has asked it for the map. */
bool directory_is_alone(struct directory *d);

#endif
