#include "shard/sealed/sealed_head.h"

#include "base/bytes.h"

#include <inttypes.h>

#define MAGIC "SHOALSLD"
#define VERSION 1U
#define ALIGN 8U

static size_t padding(uint64_t len)
{
    return (ALIGN - len % ALIGN) % ALIGN;
}

enum shoal_err sealed_put_section(struct slice bytes, struct buf *out)
{
    static const char zeros[ALIGN];
    const uint64_t len = bytes.len;
    TRY(buf_append(out, &len, sizeof(len)));
    TRY(buf_append_slice(out, bytes));
    return buf_append(out, zeros, padding(len));
}

enum shoal_err sealed_put_stream(struct block_stream stream, struct buf *out)
{
    uint8_t bytes[BLOCK_STREAM_ENCODED_BYTES];
    block_stream_encode(&stream, bytes);
    return buf_append(out, bytes, sizeof(bytes));
}

enum shoal_err sealed_head_encode(const struct sealed_head *h, struct buf *out)
{
    const uint64_t numbers[] = { VERSION, h->info.applied, h->info.points,
                                 (uint64_t)h->info.first_expiry_us, (uint64_t)h->clear_until_us };
    TRY(buf_append_str(out, MAGIC));
    TRY(buf_append(out, numbers, sizeof(numbers)));
    TRY(sealed_put_section(h->info.objects, out));
    TRY(sealed_put_section(h->tables, out));
    TRY(sealed_put_section(h->segments, out));
    return sealed_put_section(h->words, out);
}

static bool take(struct slice *from, uint64_t len, struct slice *out)
{
    if (len > from->len) {
        return false;
    }
    *out = slice_make(from->data, (size_t)len);
    *from = slice_make(from->data + len, from->len - (size_t)len);
    return true;
}

bool sealed_take_u64(struct slice *from, uint64_t *out)
{
    struct slice bytes;
    const bool is_there = take(from, sizeof(*out), &bytes);
    *out = is_there ? bytes_get_le64(bytes.data) : 0;
    return is_there;
}

bool sealed_take_section(struct slice *from, struct slice *out)
{
    uint64_t len = 0;
    struct slice zeros;
    return sealed_take_u64(from, &len) && take(from, len, out) && take(from, padding(len), &zeros);
}

bool sealed_take_stream(struct slice *from, struct block_stream *out)
{
    struct slice bytes;
    if (!take(from, BLOCK_STREAM_ENCODED_BYTES, &bytes)) {
        return false;
    }
    *out = block_stream_decode((const uint8_t *)bytes.data);
    return true;
}

enum shoal_err sealed_head_malformed(struct errbuf *why)
{
    return err_set(why, SHOAL_ECORRUPT, "the head of a sealed shard is malformed");
}

enum shoal_err sealed_head_decode(struct slice bytes, struct sealed_head *out, struct errbuf *why)
{
    struct slice magic;
    uint64_t version = 0;
    uint64_t first_expiry = 0;
    uint64_t clear_until = 0;
    *out = (struct sealed_head){ 0 };
    if (bytes.len > SEALED_HEAD_BYTES_MAX || !take(&bytes, strlen(MAGIC), &magic) ||
        !slice_is(magic, MAGIC) || !sealed_take_u64(&bytes, &version)) {
        return sealed_head_malformed(why);
    }
    if (version != VERSION) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "the shard was sealed in format %" PRIu64 ", which needs a later version of "
                       "the program",
                       version);
    }
    const bool fits = sealed_take_u64(&bytes, &out->info.applied) &&
                      sealed_take_u64(&bytes, &out->info.points) &&
                      sealed_take_u64(&bytes, &first_expiry) &&
                      sealed_take_u64(&bytes, &clear_until) &&
                      sealed_take_section(&bytes, &out->info.objects) &&
                      sealed_take_section(&bytes, &out->tables) &&
                      sealed_take_section(&bytes, &out->segments) &&
                      sealed_take_section(&bytes, &out->words) && bytes.len == 0;
    out->info.first_expiry_us = (int64_t)first_expiry;
    out->clear_until_us = (int64_t)clear_until;
    return fits ? SHOAL_OK : sealed_head_malformed(why);
}

enum shoal_err sealed_describe(struct slice head, struct sealed_info *out, struct errbuf *why)
{
    struct sealed_head h;
    TRY(sealed_head_decode(head, &h, why));
    *out = h.info;
    return SHOAL_OK;
}
