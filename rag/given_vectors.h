/* Given vectors: those that a caller brings with its texts and queries (docs/own-models.md).
 *
 * Only a collection with the caller's embedder takes them. The server cannot tell which model has
 * made a vector, so in any other collection one could spoil the searches unseen.
 *
 * Threads: pure functions. What is read lies in the reader's arena or in its document. */
#ifndef SHOAL_RAG_GIVEN_VECTORS_H
#define SHOAL_RAG_GIVEN_VECTORS_H

#include "base/json/json_type.h"
#include "server/documents/embedder_kind.h"

/* It is finite, and scaled to unit length. */
struct given_vector {
    const float *values; /* NULL: none was given */
    uint32_t dim;
};
/* Reads an array of numbers, or little-endian floats in base64. */
extern const struct json_type given_vector_type;

static inline struct slice given_vector_bytes(struct given_vector v)
{
    return slice_make(v.values, v.dim * sizeof(*v.values));
}

struct given_passage {
    struct slice text; /* as the reply's `missing` has it */
    struct given_vector vector;
};
extern const struct json_type given_passage_type;

/* What a write says of vectors, beside those of single documents. */
struct given_vectors {
    struct slice embedder; /* empty: it is not named */
    uint32_t dim;          /* 0: likewise */
    struct given_passage *list;
    size_t len;
    bool lists_missing; /* Passages without a vector are listed, instead of being refused. */
};

/* These are the keys of a request `s` whose member `of` is a struct given_vectors.
 * NOLINTBEGIN(bugprone-macro-parentheses): the path of a member cannot have any. */
/* clang-format off */
#define GIVEN_VECTORS_KEYS(s, of)                                                                  \
    { JSON_FIELD_OPT("embedder", s, of.embedder),                                                  \
      .description = "The embedder that the collection must have, such as `caller:NAME`." },       \
    { JSON_FIELD_OPT("dimensions", s, of.dim), .min = 1, .max = VECTOR_DIM_MAX,                    \
      .description = "The dimension that its vectors must have." },                                \
    { JSON_FIELD_LIST("vectors", s, of.list, of.len, given_passage_type),                          \
      .if_empty = JSON_LEFT_OUT,                                                                   \
      .description = "With the caller's embedder: the vectors of the passages in `missing`." },    \
    { JSON_FIELD_OPT("list_missing", s, of.lists_missing),                                         \
      .description = "With `true`, passages that lack the caller's vectors are not refused. "      \
                     "Nothing is stored, and the reply lists them in `missing`." }
/* clang-format on */
/* NOLINTEND(bugprone-macro-parentheses) */

/* The key of a query's vector. */
#define GIVEN_QUERY_KEY(s, member)                         \
    JSON_FIELD_AS("vector", s, member, given_vector_type), \
        .if_empty = JSON_LEFT_OUT,                         \
        .description = "The vector of the query, if the collection has the caller's embedder."

/* Tells which embedder a collection needs for the body of a write. The name is empty for the
 * default one, and the dimension is 0 if the body does not tell it. */
void given_embedder_of_write(struct json_value body, struct slice *name, uint32_t *dim);

/* Checks the name and the body of a new collection, and gives the dimension of its vectors. That is
 * 0 if the name means a model of the server. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err given_embedder_of_creation(struct json_value body,
                                                           struct slice name, uint32_t *dim,
                                                           struct errbuf *why);

/* These refuse what does not fit the collection, with SHOAL_EINVAL and a cause. What was not given
 * fits. */
SHOAL_MUST_CHECK enum shoal_err given_check_name(const struct collection *c, struct slice name,
                                                 struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err given_check_vector(const struct collection *c,
                                                   struct given_vector v, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err given_check_write(const struct collection *c,
                                                  const struct given_vectors *given,
                                                  struct errbuf *why);

#endif
