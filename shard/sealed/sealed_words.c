#include "shard/sealed/sealed_words.h"

#include "shard/sealed/sealed_head.h"
#include "shard/segment/word_remote.h"

enum shoal_err sealed_words_write(const struct word_part *part, struct pack_writer *w,
                                  struct buf *head, struct errbuf *why)
{
    struct word_segment *s = part->segment;
    struct block_stream stream;
    SCOPED(buf_release) struct buf notes = buf_make(SEALED_HEAD_BYTES_MAX);
    if (s == NULL || !word_segment_check(s)) {
        return err_set(why, SHOAL_EBUSY,
                       "a word segment is damaged and is being built anew; repeat later");
    }
    TRY(pack_writer_add(w, slice_make(s->bytes, s->head.bytes), why));
    TRY(pack_writer_end(w, &stream, why));
    TRY(buf_append(head, &s->file, sizeof(s->file)));
    TRY(sealed_put_stream(stream, head));
    TRY(word_remote_describe(part, &notes));
    return sealed_put_section(buf_slice(&notes), head);
}

enum shoal_err sealed_words_take(struct slice *entries, const struct sealed_reader *reader,
                                 struct sealed_words *out, struct errbuf *why)
{
    return sealed_take_u64(entries, &out->file) && sealed_take_stream(entries, &out->stream) &&
                   sealed_take_section(entries, &out->notes) && out->stream.len > 0 &&
                   out->stream.len <= UINT32_MAX && sealed_reader_has(reader, out->stream)
               ? SHOAL_OK
               : sealed_head_malformed(why);
}

enum shoal_err sealed_words_open(const struct sealed_words *s, struct sealed_reader *reader,
                                 struct word_segment **out, struct errbuf *why)
{
    return word_remote_open(s->notes, s->file, s->stream, reader, out, why);
}
