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
 * It is NaN for a text whose turn did not come before deadline_ns. If question and text do not
 * fit the context, the longer loses its end, and then both do; each_out (may be NULL) tells it.
 * SHOAL_EINVAL over RERANKER_TEXTS_MAX; SHOAL_EIO the model failed; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err reranker_score(struct reranker *r, struct slice question,
                                               const struct slice *texts, size_t len,
                                               uint64_t deadline_ns, float *scores,
                                               struct model_input *each_out, struct errbuf *why);

/* Where in a text the answer stands. */
struct answer_location {
    float lines[RERANKER_LINES_MAX]; /* the logit that each has the answer */
    size_t lines_len;                /* The context had no room for further ones. */
    uint32_t tokens;
};

/* Reads each text as a whole, and scores its lines (probe.h). A question is truncated to a quarter
 * of the context. SHOAL_EUNSUPPORTED: the model has no probe. SHOAL_EINVAL over
 * RERANKER_LOCATE_TEXTS_MAX; SHOAL_ETIMEOUT; SHOAL_EIO the model failed; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err reranker_locate(struct reranker *r, struct slice question,
                                                const struct slice *texts, size_t len,
                                                uint64_t deadline_ns, struct answer_location *out,
                                                struct errbuf *why);

#endif
