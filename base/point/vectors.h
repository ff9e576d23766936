/* Vectors of one point: a point may have one in each of several spaces.
 *
 * A space is what one named vector of a collection lies in: its kind, its dimension and its
 * distance. Where the collection is known a space goes by its number, its place in the collection's
 * schema. What a vector is depends on the kind of its space; all are made of words of four bytes,
 * so that they are stored, sent and compared alike:
 *
 *     dense    dim floats
 *     sparse   n indices, strictly ascending uint32_t, and then n values, floats; n may be 0
 *     multi    n >= 1 dense vectors, one after the other
 *
 * A shard keeps the same vectors packed, as the element of their space says (base/point/element.h);
 * they go by the same number of words there, whatever room they take.
 *
 * Threads: plain values that borrow what they point to. */
#ifndef SHOAL_BASE_POINT_VECTORS_H
#define SHOAL_BASE_POINT_VECTORS_H

#include "base/slice.h"

#include <stddef.h>
#include <stdint.h>

#define SPACES_MAX 16
/* A bit for each space that there may be: who asks for all vectors of a point asks so, even where
 * the collection has no space. */
#define SPACES_ALL ((1u << SPACES_MAX) - 1)
#define SPACE_NAME_MAX 127
/* Words of one vector of a kind that differs in length. */
#define VECTOR_WORDS_MAX (1u << 20)

/* In files and messages: never renumber. */
enum vector_kind { VECTOR_DENSE = 0, VECTOR_SPARSE = 1, VECTOR_MULTI = 2 };
#define VECTOR_KINDS 3

/* By the number of their space. */
struct vectors {
    const void *of[SPACES_MAX]; /* 4-byte aligned, or as packed; NULL: the point has none there */
    uint32_t len[SPACES_MAX];   /* words, where the kind leaves it open; else 0 */
};

/* What the vectors of a message lie in; struct vectors goes by the places here. Between nodes,
 * which know the schema, these are the spaces' numbers, and names are left out. */
struct vector_spaces {
    uint32_t len;
    struct vector_space {
        struct slice name; /* "": the collection's one vector has no name */
        enum vector_kind kind;
        uint32_t dim;
    } list[SPACES_MAX];
};

static inline struct vectors vectors_single(const float *vector)
{
    return (struct vectors){ .of = { vector } };
}

/* The spaces in which there is one: a bit each. */
static inline uint32_t vectors_spaces(const struct vectors *v)
{
    uint32_t spaces = 0;
    for (uint32_t i = 0; i < SPACES_MAX; i++) {
        spaces |= (uint32_t)(v->of[i] != NULL) << i;
    }
    return spaces;
}

/* Row i of `rows` (len x dim) becomes out[i]'s vector in a dense space; its others stay. */
static inline void vectors_rows(struct vectors *out, uint32_t space, const float *rows, size_t len,
                                size_t dim)
{
    for (size_t i = 0; i < len; i++) {
        out[i].of[space] = rows + i * dim;
    }
}

/* Bytes of a vector of this kind and dimension; `len` as in struct vectors. */
static inline size_t vector_bytes(enum vector_kind kind, uint32_t dim, uint32_t len)
{
    return (kind == VECTOR_DENSE ? (size_t)dim : len) * sizeof(float);
}

/* Whether a vector of this kind and dimension may have so many words. */
static inline int vector_len_fits(enum vector_kind kind, uint32_t dim, uint32_t len)
{
    switch (kind) {
    case VECTOR_DENSE: return len == 0;
    case VECTOR_SPARSE: return len % 2 == 0 && len <= VECTOR_WORDS_MAX;
    case VECTOR_MULTI: return len > 0 && len % dim == 0 && len <= VECTOR_WORDS_MAX;
    }
    return 0;
}

#endif
