/* Segment copy: a segment as one stream of bytes, and a segment's file made from such a stream.
 *
 *     u32 length of the manifest, the manifest (docs/internals/segment-format.md), then each
 *     part that it lists with a byte at least: ids, rows, and of each space vectors, ordinals,
 *     positions, index, codes; nothing between them
 *
 * The stream says what the file says and nothing of how LMDB lays it out, so that a stream from
 * elsewhere is read by code that trusts nothing.
 *
 * Threads: any; a call belongs to its thread. */
#ifndef SHOAL_SHARD_SEGMENT_COPY_H
#define SHOAL_SHARD_SEGMENT_COPY_H

#include "shard/segment/segment.h"

/* Every part on its own, and what comes before. */
#define SEGMENT_SPANS_MAX (1 + SEGMENT_PARTS_LEN + SPACES_MAX * SPACE_PARTS_LEN)

struct segment_stream {
    uint8_t head[4 + SEGMENT_MANIFEST_MAX];
    size_t spans_len;
    struct slice spans[SEGMENT_SPANS_MAX]; /* into head and the segment's map */
    uint64_t bytes;
};

/* Valid while the segment is referenced. */
void segment_stream(const struct segment *s, struct segment_stream *out);
/* Bytes offset..offset+len of it, which must lie within. */
void segment_stream_read(const struct segment_stream *st, uint64_t offset, void *buf, size_t len);

/* Gives `len` bytes from `offset` on; whoever asks stays within the stream's length. */
typedef enum shoal_err segment_read_fn(void *arg, uint64_t offset, void *buf, size_t len,
                                       struct errbuf *why);

struct segment_copy {
    const char *dir; /* of the segments */
    const struct disk *disk;
    segment_read_fn *read;
    void *arg;
    uint64_t bytes;            /* of the stream */
    const atomic_bool *cancel; /* may be NULL */
};

/* Checks the stream against its own checksums and writes it as a file of the directory: aside,
 * synced, renamed. Takes as much memory as its largest part, unless the segment is large. What it
 * means is still to be judged by segment_verify. On failure nothing of it is left. SHOAL_ECORRUPT,
 * SHOAL_EUNSUPPORTED (another version), SHOAL_EFULL, SHOAL_EIO, SHOAL_ENOMEM,
 * SHOAL_ECANCELED, and what `read` fails with. */
SHOAL_MUST_CHECK enum shoal_err segment_copy(const struct segment_copy *c,
                                             struct segment_manifest *out, struct errbuf *why);

#endif
