/* Publication: one state of a published collection, and the object PUBLICATION_HEAD that has it.
 *
 *     "SHOALPB1"   a random stamp of 16 bytes   a collection head, by block_head_encode
 *
 * An encrypted one begins with "SHOALPBE", and has its own key before the head, wrapped by a master
 * key (base/master_keys.h). That key encrypts the head and all objects.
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
    struct cipher_key key;    /* zeroed: it is not encrypted */
    struct block_pack *packs; /* the objects of each shard */
    size_t packs_len;
    /* As struct sealed_order takes it. The id of its first shard differs from that of any other
     * publication or collection, whatever the object says. */
    struct catalog_collection as;
    struct catalog_shard first_shard;
};

/* How a publication is written. A zeroed one stands for no encryption. */
struct publication_cipher {
    struct data_key own;
    struct master_keys masters;
    bool is_new; /* The key was drawn now, so no earlier object is of use. */
};
void publication_cipher_wipe(struct publication_cipher *c);
SCOPE_VALUE(struct publication_cipher, publication_cipher_wipe);
/* Keeps the key of the `former` object, which may be empty, so that unchanged objects stay. Without
 * one it draws a key if the source is given. SHOAL_EDENIED: the former one is encrypted, and the
 * source does not open it. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err publication_cipher_find(struct slice former,
                                                        const struct key_source *source,
                                                        struct publication_cipher *out,
                                                        struct errbuf *why);

/* Appends the object for a head that snapshots_seal has made. SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err publication_encode(struct slice head,
                                                   const struct publication_cipher *cipher,
                                                   const struct rand_source *rand, struct buf *out,
                                                   struct errbuf *why);

struct publication_reading {
    struct slice name; /* that the collection gets */
    const struct rand_source *rand;
    struct key_source keys; /* is read only for an encrypted publication */
    bool must_be_encrypted;
};
/* SHOAL_ENOTFOUND: the bytes are no publication's at all. SHOAL_ECORRUPT, SHOAL_EUNSUPPORTED (a
 * later version). SHOAL_EDENIED: the key is wrong or missing, or it is plain and must not be. */
SHOAL_MUST_CHECK enum shoal_err publication_decode(struct slice object,
                                                   const struct publication_reading *reading,
                                                   struct publication **out, struct errbuf *why);
/* Reads and decodes the object, in one round. If it is still that of `known`, which may be NULL,
 * only its beginning is read and *out is NULL. Errors name the address, and are also those of
 * range_source_read. */
SHOAL_MUST_CHECK enum shoal_err publication_fetch(const struct publication_place *place,
                                                  const struct publication *known,
                                                  const struct publication_reading *reading,
                                                  struct publication **out, struct errbuf *why);
/* Returns its argument. */
struct publication *publication_ref(struct publication *p);
void publication_unref(struct publication *p); /* NULL is fine */
SCOPE_POINTER(struct publication, publication_unref);

#endif
