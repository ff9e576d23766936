/* Signals: what the vectors, the words and the name of its document add to a passage's rank.
 *
 * The vectors and the words each count the more, the better their best candidate matches. So the
 * words decide if few passages have all of them. They hardly count if many have them alike, or in a
 * question that is asked in other words, where they match by chance.
 * docs/reference/text-search.md has the formulas.
 *
 * Threads: any. */
#ifndef SHOAL_RAG_RETRIEVE_SIGNALS_H
#define SHOAL_RAG_RETRIEVE_SIGNALS_H

#include "rag/retrieve/passages.h"

/* The candidates of one question. */
struct signals_list {
    struct passage *list;
    size_t len;
    float reranker_weight; /* of a calibrated reranker, beside their signals */
};

/* Sets `reranker_weight`, and of each candidate `overlap`, `topic` and the signals but the
 * reranker's. It blocks while the shards score them by BM25. Errors as query_run's. */
SHOAL_MUST_CHECK enum shoal_err signals_measure(const struct collection *c,
                                                const struct query_context *ctx,
                                                const struct passages_query *q,
                                                struct signals_list *found, struct errbuf *why);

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
