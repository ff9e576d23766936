/* The head of a sealed shard (docs/internals/sealed-format.md).
 *
 *     "SHOALSLD", u32 version, u32 zero
 *     u64 applied index, u64 points, i64 first expiry, i64 the time until which nothing is hidden
 *     four sections: objects, tables, segments, word segments
 *
 * A section is u64 its length, its bytes, and zeros up to a multiple of 8. Sections nest.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_SEALED_SEALED_HEAD_H
#define SHOAL_SHARD_SEALED_SEALED_HEAD_H

#include "shard/sealed/sealed.h"

/* The slices are borrowed. */
struct sealed_head {
    struct sealed_info info;
    int64_t clear_until_us; /* as in struct generation */
    struct slice tables;    /* sealed_tables.h */
    struct slice segments;  /* sealed_segment.h */
    struct slice words;     /* sealed_words.h */
};

/* All writers append, and return out->failed. */
SHOAL_MUST_CHECK enum shoal_err sealed_head_encode(const struct sealed_head *h, struct buf *out);
SHOAL_MUST_CHECK enum shoal_err sealed_put_section(struct slice bytes, struct buf *out);
SHOAL_MUST_CHECK enum shoal_err sealed_put_stream(struct block_stream stream, struct buf *out);

/* SHOAL_ECORRUPT, SHOAL_EUNSUPPORTED. */
SHOAL_MUST_CHECK enum shoal_err sealed_head_decode(struct slice bytes, struct sealed_head *out,
                                                   struct errbuf *why);
/* These take the beginning of `from` away, and return false if it is too short. */
bool sealed_take_u64(struct slice *from, uint64_t *out);
bool sealed_take_section(struct slice *from, struct slice *out);
bool sealed_take_stream(struct slice *from, struct block_stream *out);
/* Returns SHOAL_ECORRUPT. */
enum shoal_err sealed_head_malformed(struct errbuf *why);

#endif
