#include "shard/sealed/sealed_segment.h"

#include "shard/sealed/sealed_head.h"
#include "shard/sealed/sealed_notes.h"
#include "shard/segment/segment_copy.h"
#include "shard/segment/segment_file.h"

#include <inttypes.h>

/* --- writing ---------------------------------------------------------------------------------- */

static enum shoal_err write_part(struct slice part, struct pack_writer *w, struct buf *head,
                                 const atomic_bool *cancel, struct errbuf *why)
{
    struct block_stream stream;
    for (size_t at = 0; at < part.len;) {
        const struct slice piece = segment__piece_at(part, at);
        if (cancel != NULL && atomic_load(cancel)) {
            return err_set(why, SHOAL_ECANCELED, "the sealing was canceled");
        }
        TRY(pack_writer_add(w, piece, why));
        at += piece.len;
    }
    TRY(pack_writer_end(w, &stream, why));
    return sealed_put_stream(stream, head);
}

enum shoal_err sealed_segment_write(struct segment *s, struct pack_writer *w, struct buf *head,
                                    const atomic_bool *cancel, struct errbuf *why)
{
    struct segment_stream all;
    SCOPED(buf_release) struct buf notes = buf_make(SEALED_HEAD_BYTES_MAX);
    uint8_t manifest[SEGMENT_MANIFEST_MAX];
    const size_t manifest_len = segment_manifest_encode(segment_info(s), manifest);
    TRY(segment_verify_bytes(s, why));
    if (segment_needs_rebuild(s)) {
        return err_set(why, SHOAL_EBUSY,
                       "the index of segment %" PRIu64
                       " is damaged and is being built anew; repeat later",
                       segment_info(s)->id);
    }
    TRY(sealed_put_section(slice_make(manifest, manifest_len), head));
    segment_stream(s, &all);
    for (size_t i = 1; i < all.spans_len; i++) {
        TRY(write_part(all.spans[i], w, head, cancel, why));
    }
    TRY(sealed_notes_write(s, w, &notes, cancel, why));
    return sealed_put_section(buf_slice(&notes), head);
}

/* --- the entry -------------------------------------------------------------------------------- */

static bool take_streams(struct slice *entries, const struct sealed_reader *reader,
                         const struct segment_part_info *parts, size_t len,
                         struct block_stream *out)
{
    for (size_t p = 0; p < len; p++) {
        if (parts[p].len > 0 &&
            !(sealed_take_stream(entries, &out[p]) && out[p].len == parts[p].len &&
              sealed_reader_has(reader, out[p]))) {
            return false;
        }
    }
    return true;
}

enum shoal_err sealed_segment_take(struct slice *entries, const struct sealed_reader *reader,
                                   struct sealed_segment *out, struct errbuf *why)
{
    struct slice manifest;
    *out = (struct sealed_segment){ 0 };
    TRY(sealed_take_section(entries, &manifest) ? SHOAL_OK : sealed_head_malformed(why));
    TRY(segment_manifest_decode(manifest, &out->m, why));
    bool fits = take_streams(entries, reader, out->m.parts, SEGMENT_PARTS_LEN, out->parts);
    for (uint32_t i = 0; i < out->m.spaces_len && fits; i++) {
        fits = take_streams(entries, reader, out->m.spaces[i].parts, SPACE_PARTS_LEN,
                            out->spaces[i]);
    }
    return fits && sealed_take_section(entries, &out->notes) ? SHOAL_OK
                                                             : sealed_head_malformed(why);
}

static size_t list_streams(const struct block_stream *streams, size_t len, struct block_stream *out)
{
    size_t listed = 0;
    for (size_t p = 0; p < len; p++) {
        if (streams[p].len > 0) {
            out[listed++] = streams[p];
        }
    }
    return listed;
}

size_t sealed_segment_streams(const struct sealed_segment *s, struct block_stream *out)
{
    size_t len = list_streams(s->parts, SEGMENT_PARTS_LEN, out);
    for (uint32_t i = 0; i < s->m.spaces_len; i++) {
        len += list_streams(s->spaces[i], SPACE_PARTS_LEN, out + len);
    }
    return len;
}

/* --- opening ---------------------------------------------------------------------------------- */

enum shoal_err sealed_segment_open(const struct sealed_segment *s, struct sealed_reader *reader,
                                   struct segment **out, struct errbuf *why)
{
    struct remote_notes notes = { .reader = reader, .parts = s->parts };
    *out = NULL;
    for (uint32_t i = 0; i < s->m.spaces_len; i++) {
        notes.spaces[i].parts = s->spaces[i];
    }
    return sealed_notes_take(s->notes, &s->m, &notes) ? segment_open_remote(&s->m, &notes, out, why)
                                                      : sealed_head_malformed(why);
}

enum shoal_err sealed_segment_open_local(const struct sealed_segment *s, const struct slice *bytes,
                                         struct segment **out, struct errbuf *why)
{
    struct segment_parts parts = { 0 };
    SCOPED(segment_unref) struct segment *segment = NULL;
    *out = NULL;
    for (int p = 0; p < SEGMENT_PARTS_LEN; p++) {
        parts.parts[p] = s->parts[p].len > 0 ? *bytes++ : slice_make(NULL, 0);
    }
    for (uint32_t i = 0; i < s->m.spaces_len; i++) {
        for (int p = 0; p < SPACE_PARTS_LEN; p++) {
            parts.spaces[i][p] = s->spaces[i][p].len > 0 ? *bytes++ : slice_make(NULL, 0);
        }
    }
    TRY(segment_open_parts(&s->m, &parts, &segment, why));
    TRY(segment_verify(segment, why));
    *out = TAKE(segment);
    return SHOAL_OK;
}
