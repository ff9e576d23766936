/* Generation: all rows of a shard at one applied index, and which of them are alive. Once published
 * it never changes.
 *
 * Each new or changed point gets the next row number, and no number is used twice. Rows below
 * growing_begin are in segments (or dead, and dropped). Rows from there to next_row are growing:
 * they are in memory, in chunks:
 *
 *     segments: [ 0 .. 41k ) [ 41k .. 60k )   growing: chunk 59* | chunk 60 | chunk 61 (filling)
 *
 * (*) Sealing may end inside a chunk. The chunk's rows below growing_begin are then marked dead in
 * it, since the segment has them.
 *
 * The writer copies the current generation, changes the copy and publishes it (current.h). A copy
 * shares chunks and segments with the original, so it costs one small struct for each. Two
 * generations differ in two ways:
 *   - new rows are appended to the last chunk, behind the row count of older generations
 *   - when a row dies, the bits of its chunk or segment are copied first: 128 bytes for a chunk, a
 *     bit for each row of a segment (125 KB for a million), once for a batch
 * Storing the time of death with each row would avoid these copies, but would take 64 times the
 * memory, and indexes need plain bits as their filter.
 *
 * Vectors are packed (schema.h). Growing ones follow the schema; a segment may have vectors from
 * before the schema changed (schema_change.h).
 *
 * Threads: a generation is changed by the writer's thread alone, before it is published, and read
 * by any thread afterwards. References are counted from any thread. */
#ifndef SHOAL_SHARD_GENERATION_H
#define SHOAL_SHARD_GENERATION_H

#include "shard/segment/chunk.h"
#include "shard/segment/hidden_rows.h"
#include "shard/segment/segment.h"
#include "shard/segment/word_parts.h"
#include "shard/store/bits.h"

struct chunk_view {
    struct chunk *chunk; /* NULL: no row is alive */
    struct bits *alive;  /* CHUNK_ROWS bits, set for rows to come as well; NULL: all are alive */
    uint32_t rows;       /* that the chunk has so far */
    uint32_t live;
};

struct segment_view {
    struct segment *segment;
    struct bits *alive; /* a bit for each ordinal; NULL: all are alive */
    uint32_t live;
};

/* When the shard was closed to writes, and opened again (shard_copy.h). */
struct closing {
    uint64_t turn;                 /* of the last of both; 0: it was never closed */
    uint64_t closed_at, opened_at; /* log indexes; 0: not yet */
};

struct generation {
    atomic_size_t refs;
    struct schema schema;
    struct closing closing;
    uint64_t applied; /* log index */
    uint64_t points;  /* as many as rows are alive */
    uint64_t next_row;
    uint64_t growing_begin;
    uint64_t growing_live;
    uint64_t tenants;          /* tenants_since of the field that names tenants now */
    uint32_t filling;          /* number of the first payload index that is not filled; or 0 */
    struct chunk_view *chunks; /* the first holds growing_begin */
    size_t chunks_len;
    struct segment_view *segments; /* ascending by rows */
    size_t segments_len;
    struct word_parts words; /* of its text indexes */
    /* Of hidden points (shard/hiding.h). Readers set the middle two in a published generation. */
    struct mark_changes marks;
    _Atomic int64_t clear_until_us; /* No row is hidden before then. 0: not known. */
    struct generation *visible;     /* its copy without them, or NULL */
    struct hidden_rows *hidden;     /* of such a copy: the rows that it lacks; else NULL */
};

/* Where a row is. */
struct row_place {
    size_t segment; /* index into segments; SIZE_MAX: growing */
    size_t chunk;   /* index into chunks */
    uint32_t at;    /* ordinal in the segment, or place in the chunk */
};

static inline bool generation_is_closed(const struct generation *g)
{
    return g->closing.closed_at > g->closing.opened_at;
}

/* Whether state.mdb has a point at this row that the generation's readers leave out. */
static inline bool generation_hides(const struct generation *g, uint64_t row)
{
    return g->hidden != NULL && rows_has(&g->hidden->rows, row);
}

/* An empty generation whose first row will be first_row. The caller has one reference. */
SHOAL_MUST_CHECK enum shoal_err generation_new(const struct schema *schema, uint64_t first_row,
                                               struct generation **out);
SHOAL_MUST_CHECK enum shoal_err generation_copy(const struct generation *g,
                                                struct generation **out);
struct generation *generation_ref(struct generation *g);
void generation_unref(struct generation *g); /* NULL is fine */

/* Takes the rows that it hides out of a set. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err generation_drop_hidden(const struct generation *g,
                                                       struct arena *arena, struct rows *rows);

/* Changes the schema. For new spaces it sets first_row and begins a new chunk, since older chunks
 * have no room for their vectors. Growing vectors whose element changes are packed again.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err generation_set_schema(struct generation *g,
                                                      const struct schema *schema);
/* Whether a segment or a chunk has vectors that count in the space. False for an empty chunk. */
bool generation_segment_counts(const struct generation *g, size_t segment, uint32_t space);
bool generation_chunk_counts(const struct generation *g, size_t chunk, uint32_t space);
/* Whether segment_is_on_disk holds for any segment. */
bool generation_is_on_disk(const struct generation *g, uint32_t space);
/* Adds a growing row, and returns its number. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err generation_append(struct generation *g, const struct point_id *id,
                                                  const struct vectors *vectors, uint64_t *row);
/* For loading: the next row is number `row`, and those before it are dead. */
SHOAL_MUST_CHECK enum shoal_err generation_skip_to(struct generation *g, uint64_t row);
/* Marks a living row dead and says where it was. SHOAL_ENOTFOUND when it is not alive. */
SHOAL_MUST_CHECK enum shoal_err generation_kill(struct generation *g, uint64_t row,
                                                struct row_place *place);
/* Adds a segment behind the others. Takes over the view's references, unless it fails.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err generation_add_segment(struct generation *g,
                                                       struct segment_view view);
/* Replaces `len` segments from `first` on by `view`, and takes over its references. view.segment
 * NULL: only removes them. */
void generation_replace(struct generation *g, size_t first, size_t len, struct segment_view view);
/* Drops the growing rows below `row`. Those that are alive must be in a segment that the caller
 * adds. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err generation_drop_growing(struct generation *g, uint64_t row);

/* False when the row is not alive. */
bool generation_find(const struct generation *g, uint64_t row, struct row_place *place);
/* The reverse: the number of the row at a place. */
uint64_t generation_row(const struct generation *g, const struct row_place *place);
/* Returns a bit for each space in which the row at a place has a vector. */
uint32_t generation_spaces(const struct generation *g, const struct row_place *place);
/* The vectors at a place that generation_find returned, packed as they are stored there. Not for a
 * remote segment. */
void generation_vectors(const struct generation *g, const struct row_place *place,
                        struct vectors *out);
/* The same for any segment. A remote one gives only those of `spaces`, as segment_fetch_vectors. */
SHOAL_MUST_CHECK enum shoal_err generation_fetch_vectors(const struct generation *g,
                                                         const struct row_place *place,
                                                         uint32_t spaces, struct arena *arena,
                                                         struct vectors *out);
/* Brings the dense vectors that remote segments have of these rows into the cache, all together.
 * Errors as segment_fetch_dense. */
SHOAL_MUST_CHECK enum shoal_err generation_fetch_ahead(const struct generation *g,
                                                       const uint64_t *rows, size_t len,
                                                       uint32_t spaces, struct errbuf *why);
bool generation_is_remote(const struct generation *g);
/* As generation_fetch_vectors, but packed as the schema says: copies in the arena where that
 * differs. */
SHOAL_MUST_CHECK enum shoal_err generation_take_vectors(const struct generation *g,
                                                        const struct row_place *place,
                                                        uint32_t spaces, struct arena *arena,
                                                        struct vectors *out);
enum shoal_err generation_id(const struct generation *g, const struct row_place *place,
                             struct point_id *out);
/* point_id_compare for the rows at two places. A damaged id comes first, so that a search keeps its
 * row and reports it. */
int generation_compare_ids(const struct generation *g, const struct row_place *a,
                           const struct row_place *b);
/* For assertions: whether segments are in order and all counts are those of the living rows. */
bool generation_is_valid(const struct generation *g);
/* Estimated bytes of the living rows' vectors. Counts a vector in every dense space for each
 * growing row. */
uint64_t generation_vector_bytes(const struct generation *g);
/* The row number at the beginning of a chunk. */
uint64_t generation_chunk_row(const struct generation *g, size_t chunk);
/* Growing rows, the dead ones included. */
uint64_t generation_growing_rows(const struct generation *g);

#endif
