/* Query vector: the search of a collection for which the server has no model.
 *
 * Nobody has calibrated the caller's embedder, and under some embedders unrelated texts have a
 * cosine of 0.7. So that cosine is measured with each search, on a few of the collection's points.
 *
 * Threads: any. */
#ifndef SHOAL_RAG_RETRIEVE_QUERY_VECTOR_H
#define SHOAL_RAG_RETRIEVE_QUERY_VECTOR_H

#include "rag/retrieve/passages.h"

/* Refuses a vector that does not fit the collection, and a request that needs one and has none.
 * SHOAL_EINVAL, with a cause. */
SHOAL_MUST_CHECK enum shoal_err query_vector_check(const struct collection *c,
                                                   const struct passages_tuning *tuning,
                                                   struct errbuf *why);
/* Gives the cosine of the vector with unrelated passages, from 0 to below 1. It blocks, and has the
 * errors of query_scroll. */
SHOAL_MUST_CHECK enum shoal_err query_vector_baseline(const struct collection *c,
                                                      const struct query_context *ctx,
                                                      uint32_t space, const float *vector,
                                                      float *out, struct errbuf *why);
/* Gives passages that only words have found the similarity that their overlap stands for. */
void query_vector_estimate(struct passage *list, size_t len);

#endif
