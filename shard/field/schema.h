/* Schema: the spaces of a collection, which are its named vectors (base/point/vectors.h).
 *
 * A point has at most one vector in each space, and may have none. Shards use the number of a
 * space, its place in the schema; names are for people.
 *
 * Users can add and remove spaces while there are points. Log entries, files and running requests
 * refer to numbers, so these never change their meaning: the name, the kind, the dimension, and
 * whether vectors keep their lengths. Only distance and element can change (schema_change.h), and
 * the space without a name can trade names with SPACE_STANDBY. The
 * number of a removed space is used again only if the same space is added again; any other space
 * gets a new number, up to SPACES_MAX. Vectors from before the removal do not come back: first_row
 * says from which row on the vectors of a space count. */
#ifndef SHOAL_SHARD_SCHEMA_H
#define SHOAL_SHARD_SCHEMA_H

#include "base/arena.h"
#include "base/err.h"
#include "base/json/json.h"
#include "base/point/element.h"
#include "base/point/vectors.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

struct space {
    char name[SPACE_NAME_MAX + 1]; /* "": the collection's one vector has no name */
    enum vector_kind kind;
    uint32_t dim;           /* 1..VECTOR_DIM_MAX, of each vector of a multivector; sparse: 1 */
    enum distance distance; /* sparse: DISTANCE_DOT */
    enum element element;   /* in which vectors are stored; sparse: ELEMENT_F32 */
    uint32_t since; /* version of the schema that added it; 0: it was there from the start. Tells a
                       shard that a space was removed and added again between two versions */
    /* In a shard: rows from here on may have a vector in the space. Elsewhere 0. SPACE_GONE: the
     * space was removed. */
    uint64_t first_row;
};
#define SPACE_GONE UINT64_MAX
/* The vectors of a second embedder, while a collection changes from one to the other. */
#define SPACE_STANDBY "standby-embedder"

struct schema {
    uint32_t version;    /* grows with each change; within one collection it names the schema */
    uint32_t spaces_len; /* 0..SPACES_MAX, with the removed ones */
    struct space spaces[SPACES_MAX];
};

static inline bool space_is_gone(const struct space *space)
{
    return space->first_row == SPACE_GONE;
}

/* One space without a name. */
static inline struct schema schema_single(uint32_t dim, enum distance distance)
{
    return (struct schema){ .spaces_len = 1,
                            .spaces = { { .name = "", .dim = dim, .distance = distance } } };
}

/* The space of this name; false when there is none. */
bool schema_find(const struct schema *s, struct slice name, uint32_t *number);
/* Finds the space without a name and SPACE_STANDBY; false unless both are there. */
bool schema_find_standby(const struct schema *s, uint32_t *active, uint32_t *standby);
/* Lets these two trade names. Both are there. */
void schema_swap_standby(struct schema *s);
/* Returns whether the collection has or has had a standby space. */
bool schema_knew_standby(const struct schema *s);
/* Both return SHOAL_EINVAL. */
enum shoal_err schema_refuse_name(struct errbuf *why, struct slice name);
enum shoal_err schema_refuse_dim(struct errbuf *why, size_t expected, size_t got);
/* Whether the spaces of both are the same in everything, and the same ones are removed. */
bool schema_equal(const struct schema *a, const struct schema *b);
/* Whether the numbers that both have mean the same spaces. Distance and element may differ. */
bool schema_fits(const struct schema *a, const struct schema *b);
/* Whether a collection can go from `s` to `next`: the same schema, or the next version with all the
 * numbers of `s`. */
bool schema_follows(const struct schema *next, const struct schema *s);
/* A bit for each space, without the removed ones. */
uint32_t schema_spaces(const struct schema *s);
/* Those of `spaces` in which the vectors of this row count (first_row). */
uint32_t schema_spaces_at(const struct schema *s, uint64_t row, uint32_t spaces);

/* Sets the vectors of a row that do not count to NULL. */
void schema_drop_gone(const struct schema *s, uint64_t row, struct vectors *vectors);

/* Adds a space, whose name no other one has, and returns its number: that of the same space if it
 * was removed before, else the next one. SHOAL_EUNSUPPORTED when no number is left. */
SHOAL_MUST_CHECK enum shoal_err schema_add(struct schema *s, const struct space *space,
                                           uint32_t *number, struct errbuf *why);

/* No schema has a longer text. */
#define SCHEMA_TEXT_MAX (32u << 10)
/* Writes the schema as it is logged: {"version": n, "spaces": [..]}. space_print writes the members
 * of one space into an object that the caller has begun. */
void schema_print(struct json_writer *w, const struct schema *s);
void space_print(struct json_writer *w, const struct space *space);
/* False when these functions did not print it. */
bool schema_parse(struct json_value v, struct schema *out);
bool space_parse(struct json_value v, struct space *out);

/* Bytes of a point's vector in the space of this number; 0 when it has none there. */
size_t schema_vector_bytes(const struct schema *s, const struct vectors *v, uint32_t number);
/* Whether a vector is valid for a search in the space: passes vector_check (each one of a
 * multivector) or sparse_check. `len` as in struct vectors. SHOAL_EVALIDATION. */
SHOAL_MUST_CHECK enum shoal_err space_check(const struct space *space, const float *vector,
                                            uint32_t len, struct errbuf *why);
/* Whether a vector can be stored there, which depends on the element as well. */
SHOAL_MUST_CHECK enum shoal_err space_check_point(const struct space *space, const float *vector,
                                                  uint32_t len, struct errbuf *why);
/* For cosine: whether the vector has unit length, as far as floats allow, or is zero. Else true. */
bool space_is_normal(const struct space *space, const float *vector, uint32_t len);
/* The score of a row for a query, both normal (space_is_normal). False for sparse vectors that
 * share no index. */
bool space_score(const struct space *space, const float *query, uint32_t query_len, const void *row,
                 uint32_t row_len, float *score);
/* The similarity of the two, higher when nearer for every distance (index/scan.h); 0 for sparse
 * vectors that share no index. */
float space_similarity(const struct space *space, const float *query, uint32_t query_len,
                       const void *row, uint32_t row_len);
/* Whether vectors are stored with unit length: for cosine, unless they are bytes. */
bool space_is_scaled(const struct space *space);
/* Whether a vector must be scaled before it is stored. A vector that was read from a shard need not
 * be, so moving points between shards changes no bit. */
bool space_wants_scaling(const struct space *space, const float *vector, uint32_t len);
/* For cosine: scales the vector to unit length, in place. */
void space_normalize(const struct space *space, float *vector, uint32_t len);

/* --- packed ----------------------------------------------------------------------------------- */

/* As schema_vector_bytes, of packed vectors. */
size_t schema_packed_bytes(const struct schema *s, const struct vectors *v, uint32_t number);
/* A packed vector of a dense or multivector space. */
static inline struct packed space_packed(const struct space *space, const void *vector)
{
    return (struct packed){ .at = vector, .dim = space->dim, .element = space->element };
}

/* The same space with floats, for vectors that a shard has returned. They are as they were stored,
 * so bytes under cosine have to be scaled before they are compared. */
static inline struct space space_of_floats(const struct space *space)
{
    struct space floats = *space;
    floats.element = ELEMENT_F32;
    return floats;
}

/* Packs the vectors of `len` points, which are checked and scaled. *out is `from` itself if nothing
 * has to change. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err schema_pack(const struct schema *s, const struct vectors *from,
                                            size_t len, struct arena *arena,
                                            const struct vectors **out);
/* Unpacks a vector to floats; `to` has room for schema_vector_bytes. */
void schema_unpack(const struct schema *s, const struct vectors *from, uint32_t number, float *to);

#endif
