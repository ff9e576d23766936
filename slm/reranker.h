/* Reranker: how well a text answers a question, by a model that reads both at once (a
 * cross-encoder).
 *
 * An embedder reads a question and a text apart, and what it finds is near in subject. This model
 * sees which words of the one answer which of the other. It is asked about the few texts that an
 * embedder and an index have found, since it has to read each of them anew for every question.
 *
 * Texts are read side by side, one on each core.
 *
 * Threads: any; the texts of several callers take turns. */
#ifndef SHOAL_SLM_RERANKER_H
#define SHOAL_SLM_RERANKER_H

#include "base/clock.h"
#include "base/err.h"
#include "base/slice.h"
#include "slm/inference.h"

#include <stddef.h>
#include <stdint.h>

#define RERANKER_TEXTS_MAX 256 /* in one call */
#define RERANKER_QUESTION_TOKENS_MAX 16384 /* Each of its parts is paired with each text's. */
#define RERANKER_LOCATE_TEXTS_MAX 8
#define RERANKER_LINES_MAX 128

struct reranker;

struct reranker_config {
    struct model_file model;
    const struct clock *clock; /* of all deadlines */
    uint32_t threads;          /* 1..MODEL_THREADS_MAX; 0: as many as the machine has cores */
};

/* Loads the model (blocks). On failure *out is NULL. Errors as embedder_open's. */
SHOAL_MUST_CHECK enum shoal_err reranker_open(const struct reranker_config *config,
                                              struct reranker **out, struct errbuf *why);
void reranker_close(struct reranker *r); /* no call under way; NULL is fine */

/* Valid until close. */
const struct model_info *reranker_info(const struct reranker *r);

/* Scores the texts in their order, so the likeliest should come first. A score is a logit: above 0
 * for a text that more likely answers the question than not, as far as the model's training goes.
 * It is NaN for a text that was not read before deadline_ns. If question and text do not fit the
 * context, they are read in parts: the text's best counts, averaged over the question's.
 * each_out may be NULL. SHOAL_EINVAL over RERANKER_TEXTS_MAX or RERANKER_QUESTION_TOKENS_MAX;
 * SHOAL_EIO the model failed; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err reranker_score(struct reranker *r, struct slice question,
                                               const struct slice *texts, size_t len,
                                               uint64_t deadline_ns, float *scores,
                                               struct model_input *each_out, struct errbuf *why);

/* How much of each text's beginning a client wants to be read. 0 is no bound. */
struct text_bounds {
    uint32_t tokens_max;
    uint32_t parts_max;
};

struct text_pairs {
    struct slice first; /* the question */
    const struct slice *seconds;
    size_t len;
    uint64_t deadline_ns;
    struct text_bounds bounds;
};

/* Is reranker_score within bounds. each_out tells which texts have exceeded them. */
SHOAL_MUST_CHECK enum shoal_err reranker_score_pairs(struct reranker *r,
                                                     const struct text_pairs *pairs, float *scores,
                                                     struct model_input *each_out,
                                                     struct errbuf *why);

/* Where in a text the answer stands. */
struct answer_location {
    float lines[RERANKER_LINES_MAX]; /* the logit that each has the answer */
    size_t lines_len;                /* at most the first RERANKER_LINES_MAX */
    uint32_t tokens;
};

/* Reads each text as a whole, and scores its lines (probe.h). What does not fit the context is
 * read in parts. SHOAL_EUNSUPPORTED: the model has no probe. SHOAL_EINVAL over
 * RERANKER_LOCATE_TEXTS_MAX; SHOAL_ETIMEOUT; SHOAL_EIO the model failed; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err reranker_locate(struct reranker *r, struct slice question,
                                                const struct slice *texts, size_t len,
                                                uint64_t deadline_ns, struct answer_location *out,
                                                struct errbuf *why);

#endif
