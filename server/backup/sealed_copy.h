/* Sealed copy: a sealed collection as parts of a store (backup_parts.h), so that it is scrubbed,
 * repaired, backed up and removed as any snapshot is.
 *
 * Its parts are the objects of its shards, and its head (collection_head.h, block_head_encode) in
 * one piece or several. The first piece is the root, whose sum stands for the copy. It begins with
 *
 *     "SHOALSC1"   flags, in 4 bytes   the number of further pieces, in 4   their sums, in hex
 *
 * If it is encrypted, the id of its key (store_keys.h) follows.
 *
 * A backup that was made while the collection slept has twins of all parts.
 *
 * Threads: any. Calls block. */
#ifndef SHOAL_SERVER_BACKUP_SEALED_COPY_H
#define SHOAL_SERVER_BACKUP_SEALED_COPY_H

#include "server/backup/backup_target.h"
#include "server/snapshot/snapshots_sealed.h"

struct sleep_order {
    struct slice collection;
    uint64_t revision; /* with which it was closed */
    uint64_t object;
    uint64_t earlier; /* as in sleep_store_add */
    uint64_t deadline_ns;
};

struct sent_copy {
    struct catalog_sleep sleep; /* has the object, the points and the sum */
    uint64_t bytes;
    uint64_t sent; /* of those, which the store could not copy */
};

/* Seals a closed collection into the store, and reads all of it back. The caller has the turn of
 * sleep. SHOAL_ECONFLICT: the collection has changed. */
SHOAL_MUST_CHECK enum shoal_err sealed_copy_send(struct backup_target *t,
                                                 const struct sleep_order *order,
                                                 struct sent_copy *out, struct errbuf *why);

struct sealed_copy;

/* Makes no request. `object` is that of a sleeping collection, or 0 for a copy in the backups. If
 * it `serves_requests`, its reads are refused while several wait for a store that stalls. */
SHOAL_MUST_CHECK enum shoal_err sealed_copy_new(struct backup_target *t, uint64_t object,
                                                bool serves_requests, struct sealed_copy **out);
void sealed_copy_free(struct sealed_copy *c); /* NULL is fine */
SCOPE_POINTER(struct sealed_copy, sealed_copy_free);
/* Appends the collection's head, given the root's sum. SHOAL_ECORRUPT, SHOAL_EUNAVAILABLE,
 * SHOAL_EDENIED (the key is wrong or missing). */
SHOAL_MUST_CHECK enum shoal_err sealed_copy_read_head(struct sealed_copy *c, const char *sha256,
                                                      struct buf *out, struct errbuf *why);
/* It follows the reading of the head, has no cache, and lives as long as the copy. */
struct block_place sealed_copy_place(struct sealed_copy *c);
/* Follows a read that has met damage. It has the scrub look at the copy, and lets further reads
 * prefer the twins, or the copy's own parts again. */
void sealed_copy_note_damage(struct sealed_copy *c);

/* These read the copy as snapshots_wake_sealed and snapshots_write_sealed do. */
SHOAL_MUST_CHECK enum shoal_err sealed_copy_wake(struct backup_target *t,
                                                 const struct catalog_collection *asleep,
                                                 uint64_t deadline_ns, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err sealed_copy_write_file(struct backup_target *t, uint64_t object,
                                                       const char *sha256, const char *path,
                                                       struct errbuf *why);
/* The lender is the struct backup_targets. */
image_lend_fn sealed_copy_lend;

#endif
