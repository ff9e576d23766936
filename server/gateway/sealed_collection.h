/* Sealed collection: the read-only shards of one collection head, behind local channels.
 *
 * A shard is opened by its first request. A write is refused as by a closed shard, so the
 * coordinator asks for a newer state of the collection. Sealed shards enter no session.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_GATEWAY_SEALED_COLLECTION_H
#define SHOAL_SERVER_GATEWAY_SEALED_COLLECTION_H

#include "query/collection.h"
#include "server/gateway/collection_head.h"
#include "server/gateway/gateway_config.h"
#include "shard/blocks/block_reader.h"

/* Where a sealed collection comes from. Each function may be NULL. */
struct sealed_origin {
    struct buf head;          /* as collection_head_encode makes it */
    struct block_place place; /* Its cache and owner are set for it, and a tenant of 0. */
    /* Comes before each read that must see the latest state. SHOAL_ECONFLICT: there is a later
     * one, and the request is run again. */
    enum shoal_err (*confirm)(void *arg, uint64_t deadline_ns, struct errbuf *why);
    /* Learns that a read has met a lost or damaged object, and may add to `why`. If it returns
     * true after the first try, the read is made once more. */
    bool (*note_damage)(void *arg, bool is_first_try, struct errbuf *why);
    void (*free)(void *arg); /* when nothing reads from the place any more */
    void *arg;
};
void sealed_origin_release(struct sealed_origin *o);
SCOPE_VALUE(struct sealed_origin, sealed_origin_release);

/* The rest is private to server/gateway/. */

struct sealed_collection;

/* What the pointers name outlives the collection, except `as`. */
struct sealed_collection_config {
    const struct gateway_config *gateway;
    const struct catalog_collection *as;
    struct pool *copiers;
    atomic_uint *alive; /* is one higher until the collection has been freed */
};

/* Takes the origin over on success, and leaves it zeroed. It makes no request. Errors are those of
 * collection_head_decode. */
SHOAL_MUST_CHECK enum shoal_err sealed_collection_new(const struct sealed_collection_config *config,
                                                      struct sealed_origin *origin,
                                                      struct sealed_collection **out,
                                                      struct errbuf *why);
void sealed_collection_unref(struct sealed_collection *s); /* NULL is fine */
SCOPE_POINTER(struct sealed_collection, sealed_collection_unref);

size_t sealed_collection_len(const struct sealed_collection *s);
/* Describes a shard with a new channel, which has a reference. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err sealed_collection_shard(struct sealed_collection *s, size_t i,
                                                        struct collection_shard *out);

struct sealed_use {
    uint64_t memory_bytes;
    bool should_close; /* as in struct sealed_status */
};
struct sealed_use sealed_collection_use(struct sealed_collection *s);

#endif
