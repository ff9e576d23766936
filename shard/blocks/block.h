/* Blocks: bytes in a store that can be read, and verified, by range.
 *
 * A pack is a list of objects that holds streams of bytes. An object has up to 16 MiB, in blocks of
 * 16 KiB, of which only the last may be shorter. Each block ends with a tag that depends on its
 * data, its number and its object's name, so a block from another place does not pass, and no table
 * of checksums is needed. An object is named by its data.
 *
 * Threads: any, for all that is const. */
#ifndef SHOAL_SHARD_BLOCKS_BLOCK_H
#define SHOAL_SHARD_BLOCKS_BLOCK_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

#include <stdint.h>

#define BLOCK_BYTES 16384u
#define BLOCK_TAG_BYTES 16u
#define BLOCK_DATA_BYTES (BLOCK_BYTES - BLOCK_TAG_BYTES)
#define BLOCK_OBJECT_BLOCKS_MAX 1024u
#define BLOCK_OBJECT_DATA_MAX ((size_t)BLOCK_OBJECT_BLOCKS_MAX * BLOCK_DATA_BYTES)
#define BLOCK_NAME_BYTES 32u
#define BLOCK_NAME_HEX_LEN 64u

struct block_name {
    uint8_t bytes[BLOCK_NAME_BYTES];
};

/* Writes the name that the object has in a store: lower-case hex. */
void block_name_hex(const struct block_name *name, char out[BLOCK_NAME_HEX_LEN + 1]);

/* How objects are named and blocks protected. Wherever one is taken, NULL means block_checksums. */
struct block_codec {
    void (*name)(const struct block_codec *c, struct slice data, struct block_name *out);
    /* Both work in place on one block: `len` bytes of data, and the tag behind them. */
    enum shoal_err (*seal)(const struct block_codec *c, const struct block_name *object,
                           uint32_t number, char *block, size_t len);
    /* SHOAL_ECORRUPT: the tag differs. */
    enum shoal_err (*open)(const struct block_codec *c, const struct block_name *object,
                           uint32_t number, char *block, size_t len);
};
/* Names by SHA-256, and tags by XXH3. */
extern const struct block_codec block_checksums;

static inline const struct block_codec *block_codec_of(const struct block_codec *c)
{
    return c != NULL ? c : &block_checksums;
}

/* Appends the data as the blocks of the named object. */
SHOAL_MUST_CHECK enum shoal_err block_seal_all(const struct block_codec *codec,
                                               const struct block_name *object, struct slice data,
                                               struct buf *out);

/* Where a stream lies in its pack. It goes on in the following objects. */
struct block_stream {
    uint32_t object;
    uint32_t offset; /* in the object's data */
    uint64_t len;
};
#define BLOCK_STREAM_ENCODED_BYTES 16u
void block_stream_encode(const struct block_stream *s, uint8_t out[BLOCK_STREAM_ENCODED_BYTES]);
/* Any result is safe to read from: the reader checks it. */
struct block_stream block_stream_decode(const uint8_t in[BLOCK_STREAM_ENCODED_BYTES]);

struct block_object {
    struct block_name name;
    uint32_t data_len;
    uint64_t data_before; /* in all earlier objects of the pack */
};

struct block_pack {
    struct block_object *objects; /* owned */
    size_t len;
};

/* The list of a pack has the name and the length of the data of each object. */
#define BLOCK_OBJECT_ENCODED_BYTES (BLOCK_NAME_BYTES + 4u)
SHOAL_MUST_CHECK enum shoal_err block_pack_encode(const struct block_pack *p, struct buf *list);
/* Reads the list that pack_writer_finish has written. It may be foreign. SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err block_pack_decode(struct slice list, struct block_pack *out,
                                                  struct errbuf *why);
void block_pack_release(struct block_pack *p);
SCOPE_VALUE(struct block_pack, block_pack_release);

/* Returns the size in the store of an object with so much data. */
static inline uint64_t block_stored_len(uint64_t data_len)
{
    return data_len + (data_len + BLOCK_DATA_BYTES - 1) / BLOCK_DATA_BYTES * BLOCK_TAG_BYTES;
}

/* A head is an object of any size that is read whole, and whose name its owner chooses. It begins
 * with the name of its data, which its blocks follow. Both calls append to `out`, and give that
 * name unless `name` is NULL. Decoding returns SHOAL_ECORRUPT for anything else. */
SHOAL_MUST_CHECK enum shoal_err block_head_encode(const struct block_codec *codec,
                                                  struct slice data, struct buf *out,
                                                  struct block_name *name);
SHOAL_MUST_CHECK enum shoal_err block_head_decode(const struct block_codec *codec,
                                                  struct slice stored, struct buf *out,
                                                  struct block_name *name, struct errbuf *why);

#endif
