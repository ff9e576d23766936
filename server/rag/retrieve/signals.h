/* Signals: what the vectors, the words and the name of its document add to a passage's rank.
 *
 * Each signal is scaled among the candidates of one question, and counts the more, the more clearly
 * it sets the best ones apart. So the words decide where the embedder finds all passages alike, as
 * in a language that it does not know, and the vectors decide where many passages have the words.
 * docs/text-search.md has the formulas.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_RAG_RETRIEVE_SIGNALS_H
#define SHOAL_SERVER_RAG_RETRIEVE_SIGNALS_H

#include "server/rag/retrieve/passages.h"

/* Sets `overlap`, `topic` and the signals of the candidates, but for the reranker's. It blocks
 * while the shards score them by BM25. Errors as query_run's. */
SHOAL_MUST_CHECK enum shoal_err signals_measure(const struct collection *c,
                                                const struct query_context *ctx,
                                                const struct passages_query *q,
                                                struct passage *list, size_t len,
                                                struct errbuf *why);

/* Returns the request's factor for a signal, from 0 to 1. */
static inline float signals_factor(const struct passages_query *q, enum passages_signal signal)
{
    return q->tuning.weights == NULL ? 1 : q->tuning.weights[signal];
}

/* This is an array with a number for each signal. */
extern const struct json_type signals_type;
/* Reads the `weights` of a struct passages_tuning into the arena, and divides them by the largest.
 */
json_take_fn signals_take_weights;

#endif
