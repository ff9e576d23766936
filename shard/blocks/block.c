#include "shard/blocks/block.h"

#include "base/bytes.h"
#include "base/digest.h"
#include "base/hash.h"
#include "base/hex.h"
#include "base/mem.h"
#include "base/order.h"

static_assert(BLOCK_NAME_BYTES == DIGEST_LEN, "a name is a digest");

void block_name_hex(const struct block_name *name, char out[BLOCK_NAME_HEX_LEN + 1])
{
    hex_print(name->bytes, BLOCK_NAME_BYTES, out);
}

/* --- checksums -------------------------------------------------------------------------------- */

static void name_by_digest(const struct block_codec *c, struct slice data, struct block_name *out)
{
    (void)c;
    digest_raw(data, out->bytes);
}

/* The first half is the salt, and the second the hash of the data with that seed. */
static void make_tag(const struct block_name *object, uint32_t number, struct slice data, char *tag)
{
    const uint64_t salt = hash64_seeded(object->bytes, BLOCK_NAME_BYTES, number);
    bytes_put_le64(tag, salt);
    bytes_put_le64(tag + 8, hash64_seeded(data.data, data.len, salt));
}

static enum shoal_err add_checksum(const struct block_codec *c, const struct block_name *object,
                                   uint32_t number, char *block, size_t len)
{
    (void)c;
    make_tag(object, number, slice_make(block, len), block + len);
    return SHOAL_OK;
}

/* NOLINTBEGIN(readability-non-const-parameter): other codecs write to the block. */
static enum shoal_err verify_checksum(const struct block_codec *c, const struct block_name *object,
                                      uint32_t number, char *block, size_t len)
{
    char tag[BLOCK_TAG_BYTES];
    (void)c;
    make_tag(object, number, slice_make(block, len), tag);
    return memcmp(tag, block + len, sizeof(tag)) == 0 ? SHOAL_OK : SHOAL_ECORRUPT;
}
/* NOLINTEND(readability-non-const-parameter) */

const struct block_codec block_checksums = { .name = name_by_digest,
                                             .seal = add_checksum,
                                             .open = verify_checksum };

enum shoal_err block_seal_all(const struct block_codec *codec, const struct block_name *object,
                              struct slice data, struct buf *out)
{
    codec = block_codec_of(codec);
    TRY(buf_reserve(out, block_stored_len(data.len)));
    for (size_t at = 0; at < data.len; at += BLOCK_DATA_BYTES) {
        const size_t len = min_u64(data.len - at, BLOCK_DATA_BYTES);
        char *block = out->data + out->len;
        memcpy(block, data.data + at, len);
        TRY(codec->seal(codec, object, (uint32_t)(at / BLOCK_DATA_BYTES), block, len));
        out->len += len + BLOCK_TAG_BYTES;
    }
    return SHOAL_OK;
}

/* --- streams and packs ------------------------------------------------------------------------ */

void block_stream_encode(const struct block_stream *s, uint8_t out[BLOCK_STREAM_ENCODED_BYTES])
{
    bytes_put_le32(out, s->object);
    bytes_put_le32(out + 4, s->offset);
    bytes_put_le64(out + 8, s->len);
}

struct block_stream block_stream_decode(const uint8_t in[BLOCK_STREAM_ENCODED_BYTES])
{
    return (struct block_stream){ .object = bytes_get_le32(in),
                                  .offset = bytes_get_le32(in + 4),
                                  .len = bytes_get_le64(in + 8) };
}

enum shoal_err block_pack_encode(const struct block_pack *p, struct buf *list)
{
    for (size_t i = 0; i < p->len; i++) {
        char entry[BLOCK_OBJECT_ENCODED_BYTES];
        memcpy(entry, p->objects[i].name.bytes, BLOCK_NAME_BYTES);
        bytes_put_le32(entry + BLOCK_NAME_BYTES, p->objects[i].data_len);
        TRY(buf_append(list, entry, sizeof(entry)));
    }
    return SHOAL_OK;
}

enum shoal_err block_pack_decode(struct slice list, struct block_pack *out, struct errbuf *why)
{
    const size_t len = list.len / BLOCK_OBJECT_ENCODED_BYTES;
    *out = (struct block_pack){};
    if (list.len % BLOCK_OBJECT_ENCODED_BYTES != 0 || len > UINT32_MAX) {
        return err_set(why, SHOAL_ECORRUPT, "the list of objects has a wrong length");
    }
    SCOPED(mem_free) struct block_object *objects = mem_array(len + 1, sizeof(*objects));
    TRY_ALLOC(objects);
    uint64_t before = 0;
    for (size_t i = 0; i < len; i++) {
        const char *entry = list.data + (i * BLOCK_OBJECT_ENCODED_BYTES);
        struct block_object *o = &objects[i];
        memcpy(o->name.bytes, entry, BLOCK_NAME_BYTES);
        o->data_len = bytes_get_le32(entry + BLOCK_NAME_BYTES);
        o->data_before = before;
        if (o->data_len == 0 || o->data_len > BLOCK_OBJECT_DATA_MAX) {
            return err_set(why, SHOAL_ECORRUPT, "object %zu of the list has a wrong length", i);
        }
        before += o->data_len;
    }
    *out = (struct block_pack){ .objects = TAKE(objects), .len = len };
    return SHOAL_OK;
}

void block_pack_release(struct block_pack *p)
{
    mem_free(p->objects);
    *p = (struct block_pack){};
}

/* --- heads ------------------------------------------------------------------------------------ */

enum shoal_err block_head_encode(const struct block_codec *codec, struct slice data,
                                 struct buf *out, struct block_name *name)
{
    struct block_name own;
    codec = block_codec_of(codec);
    codec->name(codec, data, &own);
    if (name != NULL) {
        *name = own;
    }
    TRY(buf_append(out, own.bytes, sizeof(own.bytes)));
    return block_seal_all(codec, &own, data, out);
}

static enum shoal_err open_head(const struct block_codec *codec, struct slice stored,
                                struct buf *out, struct block_name *name)
{
    const size_t begin = out->len;
    if (stored.len < BLOCK_NAME_BYTES) {
        return SHOAL_ECORRUPT;
    }
    memcpy(name->bytes, stored.data, BLOCK_NAME_BYTES);
    uint32_t number = 0;
    for (size_t at = BLOCK_NAME_BYTES; at < stored.len; at += BLOCK_BYTES) {
        char block[BLOCK_BYTES];
        const size_t len = min_u64(stored.len - at, BLOCK_BYTES);
        if (len <= BLOCK_TAG_BYTES) {
            return SHOAL_ECORRUPT;
        }
        memcpy(block, stored.data + at, len);
        TRY(codec->open(codec, name, number++, block, len - BLOCK_TAG_BYTES));
        TRY(buf_append(out, block, len - BLOCK_TAG_BYTES));
    }
    /* Only the name tells a head that is cut between two blocks. */
    struct block_name found;
    codec->name(codec, buf_part(out, begin, out->len - begin), &found);
    return memcmp(found.bytes, name->bytes, BLOCK_NAME_BYTES) == 0 ? SHOAL_OK : SHOAL_ECORRUPT;
}

enum shoal_err block_head_decode(const struct block_codec *codec, struct slice stored,
                                 struct buf *out, struct block_name *name, struct errbuf *why)
{
    const size_t begin = out->len;
    struct block_name own;
    const enum shoal_err rc = open_head(block_codec_of(codec), stored, out,
                                        name != NULL ? name : &own);
    if (rc == SHOAL_OK) {
        return rc;
    }
    out->len = begin;
    return err_set(why, rc, "%s", rc == SHOAL_ECORRUPT ? "the head is damaged" : err_text(rc));
}
