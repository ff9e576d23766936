/* Remote segment: a segment of a sealed shard whose parts lie in a store.
 *
 * It is a struct segment without parts, so nothing points to bytes that were not fetched. What the
 * shard's head says of it is in memory: its row numbers, which rows have a vector, and the guides
 * to its lists. The calls of segment.h work on it as follows:
 *
 *     ids                    are read one by one, and held whole once that costs more
 *     dense vectors          have no address; the calls below copy them
 *     dense searches         remote_search.h, remote_scan.h
 *     sparse, multivectors   their space is fetched whole when it is first used
 *     verifying, copying     not at all; the shard makes its local copy first
 *
 * A call that cannot return an error leaves it with the request (sealed_reader.h).
 *
 * Threads: any. Calls block on the store, with the errors of sealed_reader_read. */
#ifndef SHOAL_SHARD_SEGMENT_REMOTE_H
#define SHOAL_SHARD_SEGMENT_REMOTE_H

#include "base/arena.h"
#include "index/ranged_lists.h"
#include "shard/segment/remote_recall.h"
#include "shard/segment/segment.h"
#include "shard/store/sealed_reader.h"

/* What the head has of one space. The slices begin at multiples of 8, and may be foreign. */
struct remote_space_notes {
    const struct block_stream *parts; /* SPACE_PARTS_LEN */
    struct slice present; /* a bit for each ordinal that has a vector, in u64; empty: all have */
    /* The others are for a dense space. */
    struct block_stream entries; /* index/ranged_lists.h; their labels are ordinals */
    struct slice guide;
    struct slice curve;    /* struct remote_curve; empty: all lists are read */
    struct slice contrast; /* contrast_save; empty if the curve is */
};

struct remote_notes {
    struct sealed_reader *reader;
    const struct block_stream *parts; /* SEGMENT_PARTS_LEN */
    /* Empty if the range of row numbers has no gap. Else a bit for each number of the range, in
     * u64, if that is shorter than the numbers themselves, and otherwise those. */
    struct slice rows;
    struct remote_space_notes spaces[SPACES_MAX]; /* as the manifest lists them */
};

/* These append the notes of a local segment that have the same names. */
SHOAL_MUST_CHECK enum shoal_err segment_note_rows(const struct segment *s, struct buf *out);
SHOAL_MUST_CHECK enum shoal_err segment_note_present(const struct segment *s,
                                                     const struct segment_space *space,
                                                     struct buf *out);

/* Makes no request. What the notes point to outlives the segment. SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err segment_open_remote(const struct segment_manifest *m,
                                                    const struct remote_notes *notes,
                                                    struct segment **out, struct errbuf *why);

/* Has the next read bring the id of a row along. It does not block. */
void segment_announce_id(const struct segment *s, uint32_t ordinal);

/* The dense vector of a row of a remote segment. All rows of one call are of one shard. */
struct remote_vector {
    const struct segment *segment;
    uint32_t space;
    uint32_t ordinal;  /* It has a vector in the space. */
    uint32_t position; /* SEGMENT_NO_POSITION: it is looked up, which costs a round */
    void *out;         /* gets the packed vector; NULL: it is only brought into the cache */
};
SHOAL_MUST_CHECK enum shoal_err segment_fetch_dense(struct remote_vector *vectors, size_t len,
                                                    struct errbuf *why);
/* As segment_vectors, for the spaces whose bits are set. Dense vectors are copied to the arena. */
SHOAL_MUST_CHECK enum shoal_err segment_fetch_vectors(const struct segment *s, uint32_t ordinal,
                                                      uint32_t spaces, struct arena *arena,
                                                      struct vectors *out);
/* Whether a dense space has lists to choose among, with a curve and a contrast. */
bool segment_has_remote_curve(const struct segment *s, uint32_t space);

/* --- for shard/segment/ ----------------------------------------------------------------------- */

struct remote_space {
    struct remote_space_notes notes;
    const uint64_t *present;          /* NULL: all rows are */
    struct ranged_lists *lists;       /* dense only, as is the next */
    const struct remote_curve *curve; /* may be NULL */
    _Atomic(struct segment *) whole;  /* the others: a local segment with this space alone */
    bool is_refused;                  /* under the lock: its bytes were found malformed */
};

const struct remote_space *segment__remote_space(const struct segment *s, uint32_t i);
struct sealed_reader *segment__reader(const struct segment *s);
void segment__remote_free(struct segment *s);
/* Returns the id's bytes, which may lie in `room`. NULL: they could not be read. */
const char *segment__remote_id(const struct segment *s, uint32_t ordinal,
                               char room[SEGMENT_ID_LEN]);
/* Replaces a remote segment by the local one that has its sparse or multivector space. It leaves
 * any other segment, and one without that space. Errors as sealed_reader_hold. */
SHOAL_MUST_CHECK enum shoal_err segment__make_whole(const struct segment **s, uint32_t space,
                                                    struct errbuf *why);

#endif
