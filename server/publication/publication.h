/* Publication: one state of a published collection, and the object PUBLICATION_HEAD that has it.
 *
 *     "SHOALPB1"   a random stamp of 16 bytes   a collection head, by block_head_encode
 *
 * Readers learn of a change from the first 24 bytes. They do not rely on an ETag, which a web
 * server may make of no more than the size and the second.
 *
 * The object is foreign. Writer and reader both keep only the settings that describe the data, so
 * nothing else leaves the one or reaches the other.
 *
 * Threads: any. A publication is immutable and reference-counted. */
#ifndef SHOAL_SERVER_PUBLICATION_PUBLICATION_H
#define SHOAL_SERVER_PUBLICATION_PUBLICATION_H

#include "server/catalog/catalog.h"
#include "server/publication/publication_place.h"
#include "shard/blocks/block.h"

#define PUBLICATION_HEAD_BYTES_MAX ((size_t)512 << 20)
#define PUBLICATION_STAMP_BYTES 16U

struct publication {
    atomic_uint refs;
    uint8_t stamp[PUBLICATION_STAMP_BYTES];
    struct buf head; /* as collection_head_encode makes it */
    uint64_t published_s;
    uint64_t points;
    struct block_pack *packs; /* the objects of each shard */
    size_t packs_len;
    /* As struct sealed_order takes it. The id of its first shard differs from that of any other
     * publication or collection, whatever the object says. */
    struct catalog_collection as;
    struct catalog_shard first_shard;
};

/* Appends the object for a head that snapshots_seal has made. SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err publication_encode(struct slice head,
                                                   const struct rand_source *rand, struct buf *out,
                                                   struct errbuf *why);
/* The collection gets this name. SHOAL_ENOTFOUND: the bytes are no publication's at all.
 * SHOAL_ECORRUPT, SHOAL_EUNSUPPORTED (a later version). */
SHOAL_MUST_CHECK enum shoal_err publication_decode(struct slice object, struct slice name,
                                                   const struct rand_source *rand,
                                                   struct publication **out, struct errbuf *why);
/* Reads and decodes the object, in one round. If it is still that of `known`, which may be NULL,
 * only its beginning is read and *out is NULL. Errors name the address, and are also those of
 * range_source_read. */
SHOAL_MUST_CHECK enum shoal_err publication_fetch(const struct publication_place *place,
                                                  const struct publication *known,
                                                  struct slice name, const struct rand_source *rand,
                                                  struct publication **out, struct errbuf *why);
/* Returns its argument. */
struct publication *publication_ref(struct publication *p);
void publication_unref(struct publication *p); /* NULL is fine */
SCOPE_POINTER(struct publication, publication_unref);

#endif
