/* Chunk: up to CHUNK_ROWS growing rows in memory, with their ids and vectors.
 *
 * Generations share chunks. Rows are only ever added, behind those that older generations know;
 * each generation keeps by itself how many rows it has, and which of them are alive (generation.h).
 *
 * Threads: one writer adds rows, any number of readers read those that their generation has. */
#ifndef SHOAL_SHARD_CHUNK_H
#define SHOAL_SHARD_CHUNK_H

#include "base/arena.h"
#include "base/point/point_id.h"
#include "index/screen.h"
#include "shard/field/schema.h"

#include <stdatomic.h>

#define CHUNK_ROWS 1024u

/* Vectors of different lengths. */
struct chunk_open {
    const void *at[CHUNK_ROWS];
    uint32_t len[CHUNK_ROWS];
};

struct chunk {
    atomic_size_t refs;
    uint64_t first_row; /* row number at place 0 */
    struct point_id ids[CHUNK_ROWS];
    uint16_t spaces[CHUNK_ROWS]; /* a bit for each space in which the row has a vector */
    /* A bit for each space in which some row has none. Readers of an older generation may see the
     * bit of a row that is new. */
    _Atomic uint16_t lacking;
    void *vectors[SPACES_MAX]; /* dense: CHUNK_ROWS packed vectors, 64-byte aligned; else NULL */
    _Atomic(struct screen *) screens[SPACES_MAX]; /* of these; may be NULL */
    struct chunk_open *open[SPACES_MAX];          /* sparse and multi; else NULL */
    struct arena arena; /* memory of their vectors; changed by the writer only */
};

_Static_assert(SPACES_MAX <= 16, "a bit for each space");

/* Has room for vectors in each space of the schema. One reference is the caller's. NULL: out of
 * memory. */
struct chunk *chunk_new(const struct schema *schema, uint64_t first_row);
struct chunk *chunk_ref(struct chunk *c); /* NULL is fine, here and below */
void chunk_unref(struct chunk *c);

/* Writes a row at a place that no reader knows yet. False when out of memory. */
bool chunk_put(struct chunk *c, const struct schema *schema, uint32_t at, const struct point_id *id,
               const struct vectors *vectors);

/* A row's packed vector in a space, and its len as in struct vectors; NULL when it has none. */
const void *chunk_vector(const struct chunk *c, const struct schema *schema, uint32_t space,
                         uint32_t at, uint32_t *len);
/* All vectors of a row. */
void chunk_vectors(const struct chunk *c, const struct schema *schema, uint32_t at,
                   struct vectors *out);

#endif
