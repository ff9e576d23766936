/* Node restores: shards that are being made from pictures.
 *
 *     <data>/restores/<id>/      a shard being made; complete when it has its mark (snapshot.h)
 *     <data>/restores/<id>.in/   members of its picture that came in pieces, a file each
 *
 * A shard is made while the catalog's map has it in a pending collection, under an id that was
 * never used before. It comes to its place under <data>/shards when a map has it in a collection
 * that is pending no more, before it is first opened. So the catalog's one step decides; a crash at
 * any moment leaves either a shard aside that no map names any more, which is removed, or one that
 * a map names, which is adopted.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_NODE_RESTORES_H
#define SHOAL_SERVER_NODE_RESTORES_H

#include "server/node/node.h"
#include "server/node/sealed_spool.h"
#include "shard/snapshot.h"

struct node_restores;

/* The configuration outlives it. */
SHOAL_MUST_CHECK enum shoal_err node_restores_new(const struct node_config *config,
                                                  struct node_restores **out);
/* Cancels what is under way, which ends with SHOAL_ECANCELED. */
void node_restores_stop(struct node_restores *r);
void node_restores_free(struct node_restores *r); /* no call is under way; NULL is fine */

/* Keeps a piece of a member for node_restore. Pieces may come again. SHOAL_ENOTFOUND when no map
 * has the shard pending here by the deadline; SHOAL_EFULL, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err node_restore_put(struct node_restores *r, uint64_t shard,
                                                 size_t member, uint64_t offset, struct slice bytes,
                                                 uint64_t deadline_ns, struct errbuf *why);
/* What a shard is made of. */
struct shard_material {
    struct snapshot_source members;     /* Without `read` they are the pieces that were put. */
    bool is_spool;                      /* The members are those of sealed_spool.h. */
    struct cipher_key key;              /* of the spool */
    const struct sealed_source *sealed; /* It takes the place of the members. May be NULL. */
};
/* Makes the shard aside. */
SHOAL_MUST_CHECK enum shoal_err node_restore(struct node_restores *r, uint64_t shard,
                                             const struct shard_material *source,
                                             uint64_t deadline_ns, struct snapshot_info *out,
                                             struct errbuf *why);
/* Before a shard of a restored collection is opened at <data>/shards/<id>: brings it there if it
 * still lies aside. SHOAL_ECORRUPT when it is neither here nor there. */
SHOAL_MUST_CHECK enum shoal_err node_restore_adopt(struct node_restores *r, uint64_t shard,
                                                   struct errbuf *why);
/* Removes shards that no map names any more. */
void node_restores_sweep(struct node_restores *r);

#endif
