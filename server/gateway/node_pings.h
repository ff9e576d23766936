/* Pings: which nodes of the cluster answer this process now.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_NODE_PINGS_H
#define SHOAL_SERVER_NODE_PINGS_H

#include "server/directory/directory.h"
#include "server/gateway/peers.h"

/* For all together. */
#define NODE_PINGS_MS 500u

/* Sets one for each node of the map; this process is not asked. Blocks. */
void node_pings(struct peers *peers, struct directory *directory, const struct catalog_map *m,
                bool answers[CATALOG_NODES_MAX]);

#endif
