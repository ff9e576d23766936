/* Collection cache: the collections of the catalog's map, made when they are first asked for, with
 * the ways to their shards.
 *
 * One serves until a later map has another state of it, or other addresses of nodes; it is then
 * made anew, and the old one goes with its last user.
 *
 * Private to server/gateway/. Threads: any. */
#ifndef SHOAL_SERVER_COLLECTION_CACHE_H
#define SHOAL_SERVER_COLLECTION_CACHE_H

#include "base/thread.h"
#include "server/gateway/gateway_config.h"
#include "server/gateway/readers_log.h"
#include "server/gateway/sealed_collection.h"

struct collection_cache {
    struct readers_log readers; /* Its listener comes first, as query/readers_change.h demands. */
    const struct gateway_config *config;
    struct mutex mutex;
    /* guarded by mutex */
    struct collection **cached; /* by name */
    size_t cached_len, cached_cap;
    struct catalog_map *map; /* that they are of; NULL at first */
    uint64_t nodes;          /* hash of the addresses of its nodes */
    struct session written;  /* through this gateway; guards itself */
};

/* The config outlives it. */
void collection_cache_init(struct collection_cache *cache, const struct gateway_config *config);
void collection_cache_release(struct collection_cache *cache);
/* As gateway_collection_if_awake(), without the check of zones. It sets *is_asleep, which may be
 * NULL, only if it refuses the collection because that sleeps. */
SHOAL_MUST_CHECK enum shoal_err collection_cache_get(struct collection_cache *cache,
                                                     struct slice name, struct collection **out,
                                                     bool *is_asleep, struct errbuf *why);
/* Makes a collection with the settings of `c` over sealed shards, and does not keep it. */
SHOAL_MUST_CHECK enum shoal_err collection_cache_make_sealed(struct collection_cache *cache,
                                                             const struct catalog_collection *c,
                                                             struct sealed_collection *sealed,
                                                             struct collection **out,
                                                             struct errbuf *why);

#endif
