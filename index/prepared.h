/* Prepared: a query that was made ready once for many indexes.
 *
 * Before a search by codes of four bits the query is rotated and rounded, and for sketches made
 * into a table. By cosine and by the dot product none of this depends on the rows, so the indexes
 * of all shards can share it. An index that it does not fit prepares the query by itself.
 *
 * Threads: immutable once made. */
#ifndef SHOAL_INDEX_PREPARED_H
#define SHOAL_INDEX_PREPARED_H

#include "base/arena.h"
#include "base/point/distance.h"
#include "index/quantize/codec.h"
#include "index/sketch/sketch_lists.h"

struct index_prepared {
    struct codes codes; /* They have a table, whose centre is the origin, and no rows. */
    const struct code_query *query;
    /* The first is for sketches of all components, and the second for those of `short_bits`. */
    struct sketch_lists_query sketches[2];
    uint32_t short_bits;
};

/* Returns NULL if no default index could use it, or without memory; a search does without then. The
 * vector need not be normalised. */
const struct index_prepared *index_prepare(const float *vector, uint32_t dim,
                                           enum distance distance, struct arena *arena);
/* Returns NULL if it has none for sketches of this length. `p` may be NULL. */
const struct sketch_lists_query *index_prepared_sketch(const struct index_prepared *p, size_t bits);
/* Whether these codes can use it. `p` may be NULL. */
bool index_prepared_fits(const struct index_prepared *p, const struct codes *c);

#endif
