/* Ranking: puts passages in the order in which they are likely to answer a question, and says how
 * likely.
 *
 * The sum of their signals (signals.h), the conversation's topic and the question's literals orders
 * them. A reranker then reads the first ones, and its score is added. By default it is skipped if
 * the first passage of a list is beyond doubt, or if a budget has room for those that it would
 * read. Passages with a quote stand before all others. Copies of a text stand behind all others, so
 * that they crowd none out. With recency.h, newer passages then pass older ones, among those that
 * were read and the others.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_RAG_RETRIEVE_RANKING_H
#define SHOAL_RAG_RETRIEVE_RANKING_H

#include "rag/retrieve/signals.h"
#include "slm/reranker.h"

#include <math.h>

struct model_router; /* It is the view for the collection (model_router_for). */
struct rank_stats;

/* Puts the best of the candidates into `out`, best first, each with its relevance. Without a
 * reranking model, or when it is too late, the first order is the last. SHOAL_ENOMEM, SHOAL_EIO. */
SHOAL_MUST_CHECK enum shoal_err ranking_sort(struct model_router *models,
                                             const struct query_context *ctx,
                                             const struct passages_query *q,
                                             const struct signals_list *found, struct passages *out,
                                             struct errbuf *why);

/* Returns the snippet of one of the passage's parts, with its place and its headings. */
struct snippet ranking_snippet(const struct passage *p, size_t part);
/* Sets the parts of a passage, and lists all its snippets in that form. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ranking_snippets(struct passage *p, struct arena *arena,
                                                 struct snippet **out, size_t *len);
/* Takes from each snippet what stands above it and has no word of the question that the snippet
 * lacks: a model would judge that instead. overlap_out[i] is how much of the question is in snippet
 * i and above it. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ranking_trim(struct slice question, struct snippet *list,
                                             size_t len, struct arena *arena, float *overlap_out);

/* Gives up to `max` trimmed snippets of a passage: those with most of the question. SHOAL_ENOMEM.
 */
SHOAL_MUST_CHECK enum shoal_err ranking__likely_snippets(struct slice question, struct passage *p,
                                                         struct arena *arena, struct snippet *out,
                                                         size_t max, size_t *out_len);

struct ranking_texts {
    struct slice question;
    bool is_english; /* This chooses the reranker. */
    const struct slice *list;
    size_t len;
    uint32_t within_ms; /* 0, and at most: half of the time that the request has left */
};

/* Has the reranker give each text a logit. Errors as metered_rank's. */
SHOAL_MUST_CHECK enum shoal_err ranking_score(struct model_router *models,
                                              const struct query_context *ctx,
                                              const struct ranking_texts *texts, float *logits,
                                              struct errbuf *why);
/* Likewise, but a text that there was no time for gets NaN. */
SHOAL_MUST_CHECK enum shoal_err ranking__ask(struct model_router *models,
                                             const struct query_context *ctx,
                                             const struct ranking_texts *texts, float *logits,
                                             struct rank_stats *stats, struct errbuf *why);
/* Tells whether the calibration is for this reranker. */
bool ranking__is_calibrated(const char *model, bool is_at_provider);
/* Tells whether it is for the reranker that a call would use now. */
bool ranking__has_calibrated(struct model_router *models);
/* Has the reranker score the lines of each text. Errors as model_router_locate's. */
SHOAL_MUST_CHECK enum shoal_err ranking_locate(struct model_router *models,
                                               const struct query_context *ctx,
                                               const struct ranking_texts *texts,
                                               struct answer_location *out, struct errbuf *why);
/* How likely an answer's text with this logit of the reranker answers the question. */
float ranking_answers(float logit);

/* What a model says as a logit. */
static inline float ranking_probability(float logit)
{
    return 1 / (1 + expf(-logit));
}

/* The texts of one call to the model. */
#define RANKING_TEXTS_MAX 100

/* How likely each text answers the question, 0..1, as far as the reranking model can tell; 0 for an
 * empty text. *truncated (may be NULL) grows by the texts that were not read whole.
 * SHOAL_EUNAVAILABLE: there is no such model; SHOAL_ETIMEOUT, SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ranking_read(struct model_router *models,
                                             const struct query_context *ctx, struct slice question,
                                             const struct slice *texts, size_t len, float *likely,
                                             uint64_t *truncated, struct errbuf *why);

#endif
