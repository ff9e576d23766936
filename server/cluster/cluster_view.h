/* Cluster view: the catalog's map, and which of its nodes answer this process now. What routes tell
 * of nodes and copies comes from here.
 *
 * Threads: none of its own. */
#ifndef SHOAL_SERVER_CLUSTER_CLUSTER_VIEW_H
#define SHOAL_SERVER_CLUSTER_CLUSTER_VIEW_H

#include "server/gateway/gateway.h"

struct cluster_view {
    struct catalog_map *map; /* a reference */
    bool answers[CATALOG_NODES_MAX];
};

/* Waits up to half a second for nodes that do not answer. */
void cluster_view_take(struct cluster_view *v, struct gateway *g);
void cluster_view_release(struct cluster_view *v);

/* "up", "away", "lost" (its copies are made anew elsewhere), "leaving", "draining" or "full". */
const char *cluster_view_state(const struct cluster_view *v, size_t node);
/* How many copies the shard should have, and how many have everything and answer. */
struct cluster_copies {
    size_t wanted;
    size_t there;
};
struct cluster_copies cluster_view_copies(const struct cluster_view *v,
                                          const struct catalog_shard *shard);
/* Shards of the collection that have fewer copies than they should. */
size_t cluster_view_short(const struct cluster_view *v, const struct catalog_collection *c);
/* "short_of_copies": a list of such shards, of all collections. */
void cluster_view_put_short(const struct cluster_view *v, struct json_writer *w);

/* Sets the gauges of the cluster's health. Waits as cluster_view_take does. */
void cluster_view_observe(struct gateway *g);

#endif
