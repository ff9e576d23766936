/* Status: what several routes tell of collections, shards and this node.
 *
 * Threads: a call belongs to the thread that runs its handler. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_STATUS_H
#define SHOAL_SERVER_FRONT_QDRANT_STATUS_H

#include "server/front/http/call.h"

/* This process's node; 0 when it holds no shards. */
uint64_t rest_own_node(const struct rest_call *call, const struct catalog_map *m);
/* The `trouble` of a struct shard_info: "ok", or an object with the error. */
extern const struct json_type rest_trouble_type;

struct cluster_view;
struct memory_use;

/* A collection's shards, with what is known of them. */
struct rest_placement {
    const struct catalog_collection *collection;
    uint64_t own;                    /* as rest_own_node gives it */
    const struct query_info *info;   /* what the shards have answered; NULL: they were not asked */
    const struct cluster_view *view; /* which nodes answer */
};
/* A struct rest_placement, as /cluster/telemetry shows it, and as members of /telemetry. */
extern const struct json_type rest_topology_type, rest_shard_details_type;

/* What GET /telemetry is made of. */
struct rest_telemetry {
    struct rest_call *call;
    const struct catalog_map *map;
    const char *name, *version;
    uint64_t started_s, collections_len;
    bool is_cluster, has_details;
    const struct memory_use *memory; /* NULL: it is not known */
    enum shoal_err *rc;              /* gets the error that has cut the list of collections short */
};
/* Its members "collections" and "quota". */
extern const struct json_type rest_collections_telemetry_type, rest_quota_telemetry_type;

/* Appends to /metrics what has a name that tools for the Qdrant API know. */
enum shoal_err rest_print_known_metrics(struct rest_call *call, struct buf *out);

#endif
