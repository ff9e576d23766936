/* Sealed shelf: the sealed collections that a gateway has open, and those of which its cache may
 * still have blocks.
 *
 * A collection is opened by the first request for it, which all others wait for. It is closed when
 * it is idle, or when the shelf has too many shards or too much memory and it was used least
 * recently. A request that has it goes on with it.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_GATEWAY_SEALED_SHELF_H
#define SHOAL_SERVER_GATEWAY_SEALED_SHELF_H

#include "server/gateway/sealed_collection.h"

#define SEALED_SHELF_SHARDS_MAX 1024U
#define SEALED_SHELF_MEMORY_MAX ((uint64_t)1 << 30)
#define SEALED_SHELF_IDLE_NS (600 * NS_PER_S)

struct collection_cache;
struct sealed_shelf;

struct sealed_order {
    const void *keeper; /* tells apart those who use the shelf */
    uint64_t owner;     /* as in struct block_place; draw it at random */
    uint64_t version;   /* Another one of the same owner takes the place of the open one. */
    /* Gives name, settings, schema, options, zones, `keyed`, and shards[0].id, by which requests
     * tell the collection from another of its name. It is borrowed, and need not be in a map. */
    const struct catalog_collection *as;
    /* Is called unless that version is open, and may block. `out` is zeroed at first, and is
     * released also after a failure. */
    enum shoal_err (*load)(void *arg, struct sealed_origin *out, struct errbuf *why);
    /* Waits a moment for another request's load, with the mutex held. NULL: until the deadline. */
    enum shoal_err (*wait)(void *arg, struct cond *cond, struct mutex *mutex, struct errbuf *why);
    void *arg;
    uint64_t deadline_ns;
};

struct sealed_shelf *gateway_shelf(struct gateway *g);
/* Gives a reference. It checks no zones. SHOAL_ETIMEOUT, and the errors of `load` and `wait`, and
 * of collection_head_decode. */
SHOAL_MUST_CHECK enum shoal_err sealed_shelf_open(struct sealed_shelf *s,
                                                  const struct sealed_order *order,
                                                  struct collection **out, struct errbuf *why);

/* Is called with the shelf's mutex held. */
typedef bool sealed_keeps_fn(void *arg, const char *name, uint64_t owner);
/* Closes the keeper's collections for which `keeps` is false, and takes their blocks off the disk.
 * With NULL it keeps none. SHOAL_EBUSY: requests still read one; call it again. SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err sealed_shelf_drop(struct sealed_shelf *s, const void *keeper,
                                                  sealed_keeps_fn *keeps, void *arg,
                                                  struct errbuf *why);

/* These are private to gateway.c. The cache outlives the shelf. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err sealed_shelf_new(struct collection_cache *cache,
                                                 struct sealed_shelf **out);
void sealed_shelf_free(struct sealed_shelf *s); /* Every collection was given back. NULL is fine. */

#endif
