/* A segment of a sealed shard: a stream for each of its parts, and an entry in the head.
 *
 *     a section with the manifest; the stream of each part that has bytes, in the manifest's order;
 *     a section with the notes (sealed_notes.h)
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_SEALED_SEALED_SEGMENT_H
#define SHOAL_SHARD_SEALED_SEALED_SEGMENT_H

#include "shard/blocks/pack_writer.h"
#include "shard/segment/segment.h"
#include "shard/store/sealed_reader.h"

#define SEALED_SEGMENT_STREAMS_MAX (SEGMENT_PARTS_LEN + (SPACES_MAX * SPACE_PARTS_LEN))

struct sealed_segment {
    struct segment_manifest m;
    struct block_stream parts[SEGMENT_PARTS_LEN];
    struct block_stream spaces[SPACES_MAX][SPACE_PARTS_LEN]; /* as the manifest lists them */
    struct slice notes; /* what a remote search needs of it; in the head, at a multiple of 8 */
};

/* Checks the segment's bytes, writes its streams, and appends its entry. `cancel` may be NULL.
 * SHOAL_ECORRUPT, SHOAL_EBUSY (its index is damaged), SHOAL_ECANCELED, and the writer's errors. */
SHOAL_MUST_CHECK enum shoal_err sealed_segment_write(struct segment *s, struct pack_writer *w,
                                                     struct buf *head, const atomic_bool *cancel,
                                                     struct errbuf *why);
/* Takes the next entry away. Its streams lie within the pack. SHOAL_ECORRUPT, SHOAL_EUNSUPPORTED.
 */
SHOAL_MUST_CHECK enum shoal_err sealed_segment_take(struct slice *entries,
                                                    const struct sealed_reader *reader,
                                                    struct sealed_segment *out, struct errbuf *why);
/* Lists the streams of the parts that have bytes, in the manifest's order, and returns their
 * number. */
size_t sealed_segment_streams(const struct sealed_segment *s, struct block_stream *out);

/* Opens it for a remote shard. `s` and the reader outlive the segment. It makes no
 * request. SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err sealed_segment_open(const struct sealed_segment *s,
                                                    struct sealed_reader *reader,
                                                    struct segment **out, struct errbuf *why);
/* Opens and verifies it, from the bytes of the streams that sealed_segment_streams lists. */
SHOAL_MUST_CHECK enum shoal_err sealed_segment_open_local(const struct sealed_segment *s,
                                                          const struct slice *bytes,
                                                          struct segment **out, struct errbuf *why);

#endif
