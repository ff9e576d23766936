#include "shard/blocks/pack_writer.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/order.h"

/* One changed stream changes the whole object that it shares, so those are kept small. */
#define SHARED_OBJECT_DATA_MAX ((size_t)256 * BLOCK_DATA_BYTES)

struct pack_writer {
    struct block_sink sink;
    const struct block_codec *codec;
    struct block_pack pack;
    size_t pack_cap;
    struct buf pending;  /* the present stream's bytes that are in no object yet */
    uint64_t stored_len; /* its other bytes */
    uint32_t first;      /* its first object, if it has one */
    struct buf shared;   /* short streams */
    uint32_t shared_at;  /* the entry that is kept for their object, unless there are none */
    struct buf sealed;
};

enum shoal_err pack_writer_new(struct block_sink sink, const struct block_codec *codec,
                               struct pack_writer **out)
{
    struct pack_writer *w = mem_alloc(sizeof(*w));
    TRY_ALLOC(w);
    *w = (struct pack_writer){ .sink = sink,
                               .codec = block_codec_of(codec),
                               .pending = buf_make(BLOCK_OBJECT_DATA_MAX),
                               .shared = buf_make(SHARED_OBJECT_DATA_MAX),
                               .sealed = buf_make(block_stored_len(BLOCK_OBJECT_DATA_MAX)) };
    *out = w;
    return SHOAL_OK;
}

void pack_writer_free(struct pack_writer *w)
{
    if (w == NULL) {
        return;
    }
    block_pack_release(&w->pack);
    buf_release(&w->pending);
    buf_release(&w->shared);
    buf_release(&w->sealed);
    mem_free(w);
}

static enum shoal_err add_entry(struct pack_writer *w, uint32_t *at)
{
    *at = (uint32_t)w->pack.len;
    return ARRAY_PUSH(NULL, w->pack.objects, w->pack.len, &w->pack_cap, (struct block_object){});
}

/* Stores `data` as the object of an entry, and empties it. */
static enum shoal_err put_object(struct pack_writer *w, uint32_t at, struct buf *data,
                                 struct errbuf *why)
{
    struct block_object *o = &w->pack.objects[at];
    char name[BLOCK_NAME_HEX_LEN + 1];
    o->data_len = (uint32_t)data->len;
    w->codec->name(w->codec, buf_slice(data), &o->name);
    block_name_hex(&o->name, name);
    buf_reset(&w->sealed);
    TRY(block_seal_all(w->codec, &o->name, buf_slice(data), &w->sealed));
    buf_reset(data);
    return w->sink.put(w->sink.arg, name, buf_slice(&w->sealed), why);
}

static enum shoal_err put_pending(struct pack_writer *w, struct errbuf *why)
{
    uint32_t at = 0;
    if (w->pending.len == 0) {
        return SHOAL_OK;
    }
    TRY(add_entry(w, &at));
    if (w->stored_len == 0) {
        w->first = at;
    }
    w->stored_len += w->pending.len;
    return put_object(w, at, &w->pending, why);
}

enum shoal_err pack_writer_add(struct pack_writer *w, struct slice bytes, struct errbuf *why)
{
    for (size_t at = 0; at < bytes.len;) {
        const size_t len = min_u64(bytes.len - at, BLOCK_OBJECT_DATA_MAX - w->pending.len);
        TRY(buf_append(&w->pending, bytes.data + at, len));
        at += len;
        if (w->pending.len == BLOCK_OBJECT_DATA_MAX) {
            TRY(put_pending(w, why));
        }
    }
    return SHOAL_OK;
}

enum shoal_err pack_writer_cut(struct pack_writer *w, struct errbuf *why)
{
    return w->pending.len < BLOCK_SHARED_MAX ? SHOAL_OK : put_pending(w, why);
}

static enum shoal_err share_pending(struct pack_writer *w, struct block_stream *out,
                                    struct errbuf *why)
{
    static const char zeros[BLOCK_DATA_BYTES];
    const size_t left = (BLOCK_DATA_BYTES - (w->shared.len % BLOCK_DATA_BYTES)) % BLOCK_DATA_BYTES;
    const size_t padding = w->pending.len <= left ? 0 : left;
    if (w->shared.len + padding + w->pending.len > SHARED_OBJECT_DATA_MAX) {
        TRY(put_object(w, w->shared_at, &w->shared, why));
    }
    TRY(w->shared.len == 0 ? add_entry(w, &w->shared_at) : buf_append(&w->shared, zeros, padding));
    *out = (struct block_stream){ w->shared_at, (uint32_t)w->shared.len, w->pending.len };
    TRY(buf_append_slice(&w->shared, buf_slice(&w->pending)));
    buf_reset(&w->pending);
    return SHOAL_OK;
}

enum shoal_err pack_writer_end(struct pack_writer *w, struct block_stream *out, struct errbuf *why)
{
    *out = (struct block_stream){};
    if (w->stored_len == 0 && w->pending.len < BLOCK_SHARED_MAX) {
        return w->pending.len == 0 ? SHOAL_OK : share_pending(w, out, why);
    }
    TRY(put_pending(w, why));
    *out = (struct block_stream){ .object = w->first, .len = w->stored_len };
    w->stored_len = 0;
    return SHOAL_OK;
}

enum shoal_err pack_writer_finish(struct pack_writer *w, struct buf *list, struct errbuf *why)
{
    assert(w->pending.len == 0 && w->stored_len == 0);
    if (w->shared.len > 0) {
        TRY(put_object(w, w->shared_at, &w->shared, why));
    }
    return block_pack_encode(&w->pack, list);
}
