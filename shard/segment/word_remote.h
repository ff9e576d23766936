/* Remote words: word segments of a sealed shard, whose bytes lie in a store.
 *
 * Such a segment has only its notes from the shard's head. These cut its entries into *pages* of a
 * few kilobytes, in which a long entry stands alone:
 *
 *     struct word_head
 *     u64 texts and u64 tokens of its part's rows, u32 its first row, u32 flags: 1 for is_dense,
 *     2 for has_long_rows
 *     for each page: u64 its first code, u32 its offset, u32 the offset at which the groups of its
 *     last entry end; then one more with the offset at which the entries end
 *
 * A lookup opens a *view* of a field's parts. That fetches the pages of its words from all segments
 * in one round, checks them, and puts an *excerpt* in the place of each segment. The code that
 * ranks and filters reads an excerpt as any segment. The view of local parts is these themselves.
 *
 * Threads: any; a view belongs to one. */
#ifndef SHOAL_SHARD_WORD_REMOTE_H
#define SHOAL_SHARD_WORD_REMOTE_H

#include "shard/segment/word_parts.h"
#include "shard/store/sealed_reader.h"

/* Appends the notes of a part whose local segment is checked. */
SHOAL_MUST_CHECK enum shoal_err word_remote_describe(const struct word_part *part, struct buf *out);
/* The notes may be foreign, and begin at a multiple of 8. They and the reader outlive the segment.
 * SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err word_remote_open(struct slice notes, uint64_t file,
                                                 struct block_stream stream,
                                                 struct sealed_reader *reader,
                                                 struct word_segment **out, struct errbuf *why);
/* word_segment_count for the rows that its part had when it was sealed. */
void word_remote_count(const struct word_remote *r, uint64_t *texts, uint64_t *tokens);

/* Has the next read bring the pages of these words along, without positions. It does not block. */
void word_remote_announce(const struct word_parts *parts, uint32_t field, const struct slice *words,
                          size_t len);

/* All that will be asked of a view. */
struct word_ask {
    const uint64_t *codes; /* NULL: those of the words */
    const struct slice *words;
    size_t len;
    bool with_positions;
    /* These rows are ranked or counted, which needs their lengths. Parts without any are not read.
     * NULL: none is. */
    const struct rows *ranked;
};

/* It starts zeroed. */
struct word_view {
    const struct word_part *parts;
    size_t len;
    struct arena arena;
};

/* The caller releases the view whatever the result. SHOAL_ECORRUPT, SHOAL_ENOMEM, and the errors of
 * sealed_reader_read. */
SHOAL_MUST_CHECK enum shoal_err word_view_open(const struct word_parts *parts, uint32_t field,
                                               const struct word_ask *ask, struct word_view *out,
                                               struct errbuf *why);
void word_view_release(struct word_view *v);
SCOPE_VALUE(struct word_view, word_view_release);

#endif
