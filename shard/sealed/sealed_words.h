/* A word segment of a sealed shard: a stream with the bytes of its file, and an entry in the head.
 *
 *     u64 the file's name; the stream; a section with the notes (segment/word_remote.h)
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_SEALED_SEALED_WORDS_H
#define SHOAL_SHARD_SEALED_SEALED_WORDS_H

#include "shard/blocks/pack_writer.h"
#include "shard/segment/word_parts.h"
#include "shard/store/sealed_reader.h"

struct sealed_words {
    uint64_t file;
    struct block_stream stream;
    struct slice notes; /* what a remote search needs of it; in the head, at a multiple of 8 */
};

/* Checks the segment of a part that has a file, writes its stream, and appends its entry.
 * SHOAL_EBUSY (it is damaged), and the writer's errors. */
SHOAL_MUST_CHECK enum shoal_err sealed_words_write(const struct word_part *part,
                                                   struct pack_writer *w, struct buf *head,
                                                   struct errbuf *why);
/* Takes the next entry away. Its stream lies within the pack. SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err sealed_words_take(struct slice *entries,
                                                  const struct sealed_reader *reader,
                                                  struct sealed_words *out, struct errbuf *why);
/* Opens it for a remote shard. `s` and the reader outlive the segment. It makes no
 * request. SHOAL_ECORRUPT, SHOAL_ENOMEM. A local copy uses word_segment_borrow. */
SHOAL_MUST_CHECK enum shoal_err sealed_words_open(const struct sealed_words *s,
                                                  struct sealed_reader *reader,
                                                  struct word_segment **out, struct errbuf *why);

#endif
