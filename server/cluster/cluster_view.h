/* Cluster view: the catalog's map, which of its nodes answer this process now, and how large its
 * shards are. All that replies and metrics say about nodes and copies comes from here.
 *
 * Threads: a view belongs to one thread. It borrows the map, and so does all that is made of it. */
#ifndef SHOAL_SERVER_CLUSTER_CLUSTER_VIEW_H
#define SHOAL_SERVER_CLUSTER_CLUSTER_VIEW_H

#include "base/json/json_type.h"
#include "server/catalog/control/catalog_balance.h"
#include "server/gateway/gateway.h"

struct cluster_view {
    const struct catalog_map *map;
    bool answers[CATALOG_NODES_MAX];
    bool is_full[CATALOG_NODES_MAX]; /* A node with a sick disk has that mark too, but is not. */
    struct catalog_size **sizes;     /* by collection and shard; NULL before cluster_view_measure */
};

/* Waits up to half a second for nodes that do not answer. */
void cluster_view_take(struct cluster_view *v, struct gateway *g, const struct catalog_map *m);
/* Asks the shards for their sizes, which go into the context's arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err cluster_view_measure(struct cluster_view *v, struct gateway *g,
                                                     const struct query_context *ctx);
/* Takes places in the map. Returns zeros if the shard was not asked, or did not answer. */
struct catalog_size cluster_view_size(const struct cluster_view *v, size_t collection,
                                      size_t shard);

/* As gateway_collection_info, but a node that is away holds it up for `wait_ms` at most. */
SHOAL_MUST_CHECK enum shoal_err cluster_ask_shards(struct gateway *g,
                                                   const struct query_context *ctx,
                                                   const char *collection, uint64_t wait_ms,
                                                   struct query_info *out, struct errbuf *why);

/* The colour of each enum shard_status, and then NULL. */
extern const char *const cluster_health_words[];
extern const struct json_type cluster_health_type;

/* --- nodes ------------------------------------------------------------------------------------ */

enum cluster_node_state {
    CLUSTER_NODE_UP,
    CLUSTER_NODE_AWAY,
    CLUSTER_NODE_LOST, /* It is away, and its copies are made anew elsewhere. */
    CLUSTER_NODE_LEAVING,
    CLUSTER_NODE_DRAINING,
    CLUSTER_NODE_FULL
};
extern const struct json_type cluster_node_state_type;

struct cluster_node {
    uint64_t id;
    const char *name;
    const char *url;
    const char *zone; /* empty: none */
    enum cluster_node_state state;
    bool has_catalog;
    uint64_t shards;
    uint64_t bytes;
};

struct cluster_nodes {
    size_t len;
    struct cluster_node list[CATALOG_NODES_MAX];
};
void cluster_view_nodes(const struct cluster_view *v, struct cluster_nodes *out);

/* --- under-replicated shards ------------------------------------------------------------------ */

/* A shard that has fewer whole copies on nodes that answer than it should have. */
struct cluster_shortfall {
    const char *collection;
    size_t shard;
    size_t copies;
    size_t wanted;
};

/* People read this list, so it has only the first so many. */
#define CLUSTER_SHORTFALLS_MAX 1000
struct cluster_shortfalls {
    size_t len;
    struct cluster_shortfall list[CLUSTER_SHORTFALLS_MAX];
};
extern const struct json_type cluster_shortfalls_type;
void cluster_view_shortfalls(const struct cluster_view *v, struct cluster_shortfalls *out);
/* Counts all such shards of one collection. */
size_t cluster_view_count_shortfalls(const struct cluster_view *v,
                                     const struct catalog_collection *c);

/* Sets the gauges of nodes and replicas. */
void cluster_view_observe(const struct cluster_view *v, struct gateway *g);

#endif
