/* Ranking: puts passages in the order in which they are likely to answer a question, and says how
 * likely.
 *
 * The cosine of the vectors and the words that question and passage share (text/overlap.h) order
 * them at first. Mostly the first is then far ahead, and right. Where others are close behind it, a
 * reranking model reads the likeliest pieces of these (text/snippet.h) together with the question,
 * which costs some ten milliseconds a piece; and where nothing that was read answers the question,
 * it reads some of other passages. A passage is as good as its best piece.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_SERVER_RAG_RETRIEVE_RANKING_H
#define SHOAL_SERVER_RAG_RETRIEVE_RANKING_H

#include "server/rag/retrieve/passages.h"

#include <math.h>

struct model_router; /* It is the view for the collection (model_router_for). */

/* Sorts the list, best first, and sets each one's relevance. Their scores are cosines. Without a
 * reranking model, or when it is too late, the first order is the last. SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err ranking_sort(struct model_router *models,
                                             const struct query_context *ctx, struct slice question,
                                             enum passages_rerank rerank, struct passage *list,
                                             size_t len, struct errbuf *why);

/* What a model says as a logit. */
static inline float ranking_probability(float logit)
{
    return 1 / (1 + expf(-logit));
}

/* The texts of one call to the model. */
#define RANKING_TEXTS_MAX 100

/* How likely each text answers the question, 0..1, as far as the reranking model can tell; 0 for an
 * empty text and for those that there was no time for. Of a long text, the sentences are read that
 * have most of the question's words. *truncated (may be NULL) grows by the texts that were not read
 * whole. SHOAL_EUNAVAILABLE: there is no such model; SHOAL_ETIMEOUT, SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ranking_read(struct model_router *models,
                                             const struct query_context *ctx, struct slice question,
                                             const struct slice *texts, size_t len, float *likely,
                                             uint64_t *truncated, struct errbuf *why);

#endif
