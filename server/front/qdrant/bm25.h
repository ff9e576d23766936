/* BM25: a sparse vector of a text, made without a model: what the Qdrant server makes of documents
 * whose model is "qdrant/bm25", so that vectors of either can be searched with the other.
 *
 * - A text is cut into tokens by shard/field/text_rules.h, with the stems and stop words of English
 *   unless the request names others.
 * - A token's index is its MurmurHash3 (32 bits, seed 0) without the sign.
 * - In a stored text an index has the value of Robertson and Zaragoza, 2009:
 *   count * (k + 1) / (count + k * (1 - b + b * tokens / avg_len)).
 * - In a query every index has the value 1.
 *
 * How rare a word is comes in when it is asked for: the vector's modifier idf (query/idf.h).
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_BM25_H
#define SHOAL_SERVER_FRONT_QDRANT_BM25_H

#include "base/arena.h"
#include "base/err.h"
#include "base/json/json.h"
#include "shard/field/text_rules.h"

struct bm25 {
    double k, b, avg_len;
    struct text_rules rules;
};

bool bm25_is_model(struct slice model);
/* Takes the document's options {"k", "b", "avg_len", "language", "tokenizer", ...}; NULL: the
 * defaults. What is kept lives in the arena. SHOAL_EPARSE, SHOAL_EVALIDATION, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err bm25_init(struct bm25 *m, const struct json_value *options,
                                          struct arena *arena, struct errbuf *why);
/* The vector's words (base/point/vectors.h), in the arena. SHOAL_ENOMEM, SHOAL_ETOOBIG (more
 * different tokens than a vector may have). */
SHOAL_MUST_CHECK enum shoal_err bm25_vector(const struct bm25 *m, struct slice text, bool query,
                                            struct arena *arena, const float **words, uint32_t *len,
                                            struct errbuf *why);

#endif
