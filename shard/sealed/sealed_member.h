/* Sealed member: a segment of a sealed shard as the stream of bytes that a snapshot has of it
 * (segment_copy.h). It is fetched a window at a time, past the cache.
 *
 * Threads: one at a time. */
#ifndef SHOAL_SHARD_SEALED_SEALED_MEMBER_H
#define SHOAL_SHARD_SEALED_SEALED_MEMBER_H

#include "shard/sealed/sealed_segment.h"

/* It starts zeroed but for the reader. Its owner may set another segment at any time. */
struct sealed_member {
    struct sealed_reader *reader;
    const struct sealed_segment *segment;

    const struct sealed_segment *window_of;
    uint64_t window_at;
    struct buf window;
};

uint64_t sealed_member_bytes(const struct sealed_segment *s);
/* A segment_read_fn for a member. Errors as sealed_reader_read. */
SHOAL_MUST_CHECK enum shoal_err sealed_member_read(void *member, uint64_t offset, void *buf,
                                                   size_t len, struct errbuf *why);
void sealed_member_release(struct sealed_member *m);
SCOPE_VALUE(struct sealed_member, sealed_member_release);

#endif
