/* Collections in sealed form (shard/sealed/sealed.h): made from their shards, and turned back into
 * shards or into a snapshot's file. All of it needs CLUSTER_0_7.
 *
 * Threads: any. Calls block. */
#ifndef SHOAL_SERVER_SNAPSHOT_SNAPSHOTS_SEALED_H
#define SHOAL_SERVER_SNAPSHOT_SNAPSHOTS_SEALED_H

#include "base/cipher.h"
#include "server/gateway/collection_head.h"
#include "server/node/sealed_spool.h"
#include "server/snapshot/snapshots.h"

/* The objects of one shard, which its node keeps meanwhile. */
struct sealed_batch {
    const struct spooled_object *objects; /* ascending by name, and each once */
    size_t len;
    /* Appends an object's bytes. Several threads may call it at once. */
    enum shoal_err (*read)(void *arg, const struct spooled_object *object, struct buf *out,
                           struct errbuf *why);
    void *arg;
};

struct seal_order {
    struct slice collection;
    bool is_publication;   /* as in struct seal_config */
    struct cipher_key key; /* encrypts the objects; zeroed: they have checksums */
    /* Stores the objects that its store lacks. If a node fails or the collection changes, sealing
     * begins anew, so the head need not name all that were stored. */
    enum shoal_err (*store)(void *arg, const struct sealed_batch *batch, struct errbuf *why);
    void *arg;
    uint64_t deadline_ns;
};

/* SHOAL_ECONFLICT: the cluster is still being upgraded. */
SHOAL_MUST_CHECK enum shoal_err snapshots_check_sealing(struct snapshots *s, struct errbuf *why);
/* Has a replica of each shard sealed with all that was acknowledged, wherever it is, and appends
 * the collection's head. A sleeping collection is woken first. Errors are those of snapshots_take,
 * and of `store`. */
SHOAL_MUST_CHECK enum shoal_err snapshots_seal(struct snapshots *s, const struct seal_order *order,
                                               struct buf *head, struct errbuf *why);

/* A collection's head, with the place of its objects. */
struct sealed_image {
    const struct collection_head *head;
    struct block_place place;
    const struct cipher_key *key; /* of the place's codec; only waking needs it */
};

typedef enum shoal_err image_use_fn(void *arg, const struct sealed_image *image,
                                    struct errbuf *why);
/* Calls `use` with the image of a collection that sleeps in sealed shards. */
typedef enum shoal_err image_lend_fn(void *lender, const struct catalog_collection *asleep,
                                     image_use_fn *use, void *arg, struct errbuf *why);
/* With it, a snapshot's file is made without waking. NULL ends that, and waits for a call. */
void snapshots_set_lender(struct snapshots *s, image_lend_fn *lend, void *lender);

/* As snapshots_wake. The nodes make their shards straight from the objects. */
SHOAL_MUST_CHECK enum shoal_err snapshots_wake_sealed(struct snapshots *s,
                                                      const struct catalog_collection *asleep,
                                                      const struct sealed_image *image,
                                                      uint64_t deadline_ns, struct errbuf *why);
/* Writes a new file as snapshots_take would have made it when the collection was sealed. */
SHOAL_MUST_CHECK enum shoal_err snapshots_write_sealed(struct snapshots *s,
                                                       const struct sealed_image *image,
                                                       const char *path, struct errbuf *why);

#endif
