/* Entailment: whether a hypothesis follows from a premise, contradicts it, or neither. The model is
 * a cross-encoder that was trained for natural language inference, and slm/hub/convert.c writes its
 * file.
 *
 * Threads: any; the hypotheses of several callers take turns, one on each core. */
#ifndef SHOAL_SLM_ENTAILMENT_H
#define SHOAL_SLM_ENTAILMENT_H

#include "base/clock.h"
#include "base/err.h"
#include "base/slice.h"
#include "slm/inference.h"

#include <stddef.h>
#include <stdint.h>

#define ENTAILMENT_HYPOTHESES_MAX 256 /* in one call */

struct entailment;

struct entailment_config {
    struct model_file model;
    const struct clock *clock; /* of all deadlines */
    uint32_t threads;          /* 1..MODEL_THREADS_MAX; 0: as many as the machine has cores */
};

/* The three probabilities add up to 1. */
struct entailment_verdict {
    float entailment;
    float neutral;
    float contradiction;
    /* If the pair is longer than the context, the longer text loses its end, and then both do. */
    struct model_input input;
};

/* Loads the model (blocks). On failure *out is NULL. Errors as embedder_open's. */
SHOAL_MUST_CHECK enum shoal_err entailment_open(const struct entailment_config *config,
                                                struct entailment **out, struct errbuf *why);
void entailment_close(struct entailment *e); /* no call under way; NULL is fine */

/* Valid until close. */
const struct model_info *entailment_info(const struct entailment *e);

/* Judges each hypothesis against the premise. Blocks. SHOAL_EINVAL over ENTAILMENT_HYPOTHESES_MAX;
 * SHOAL_ETIMEOUT one was not begun before deadline_ns; SHOAL_EIO the model failed; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err entailment_judge(struct entailment *e, struct slice premise,
                                                 const struct slice *hypotheses, size_t len,
                                                 uint64_t deadline_ns,
                                                 struct entailment_verdict *out,
                                                 struct errbuf *why);

#endif
