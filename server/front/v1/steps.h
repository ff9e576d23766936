/* Steps: replicas that move, as these routes tell of them: by names of collections and nodes.
 *
 * Threads: none of its own. */
#ifndef SHOAL_SERVER_FRONT_V1_STEPS_H
#define SHOAL_SERVER_FRONT_V1_STEPS_H

#include "base/json/json.h"
#include "server/catalog/catalog_balance.h"

/* Sizes of the shards, collection by collection; from the request's arena. */
struct cluster_sizes {
    const struct catalog_size **collections; /* NULL where it is not known */
};

struct rest_call;
/* Asks the shards. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err cluster_sizes_take(struct cluster_sizes *sizes,
                                                   struct rest_call *call,
                                                   const struct catalog_map *m);
struct catalog_size cluster_size(const struct cluster_sizes *sizes, size_t collection,
                                 size_t shard);

/* A shard that is to be split, by its number in the collection. */
struct cluster_split {
    const struct catalog_collection *of; /* of the map */
    size_t shard;
    size_t parts;
    bool is_advised; /* nobody has asked for it */
};
/* {"collection", "shard", "parts", "bytes", "state"}: "advised"; "planned", or "copying" once there
 * are parts. */
void cluster_put_split(struct json_writer *w, const struct catalog_map *m,
                       const struct cluster_sizes *sizes, const struct cluster_split *split);

/* {"collection", "shard", "from", "to", "bytes"}; "from" or "to" is null where a copy is made
 * without another one going, or goes. A shard that is gone is left out. */
void cluster_put_steps(struct json_writer *w, const struct catalog_map *m,
                       const struct cluster_sizes *sizes, const struct catalog_step *steps,
                       size_t len);

#endif
