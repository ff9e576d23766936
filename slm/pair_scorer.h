/* Pair scorer: a classifier that reads two texts at once, as a reranker and a judge of entailment
 * do. One text is paired with each of several others. Private to the room.
 *
 * A pair that is longer than the context is read in parts if the owner asks for that: each part of
 * the first text takes the part of the second with the highest first output, and these are
 * averaged. Otherwise the longer of its texts loses its end, and then both do, which is reported.
 *
 * Threads: pair_scorer__score from any; the pairs of several callers take turns. */
#ifndef SHOAL_SLM_PAIR_SCORER_H
#define SHOAL_SLM_PAIR_SCORER_H

#include "slm/cross_encoder.h"
#include "slm/pair_layout.h"
#include "slm/reranker.h"

#define PAIR_SCORER_TEXTS_MAX 256  /* in one call */
#define PAIR_SCORER_TOKENS_MAX 512 /* of a pair */

struct pair_scorer {
    struct cross_encoder encoder;
    struct pair_layout layout;
    size_t outputs;       /* of the classifier */
    struct pool *helpers; /* NULL: there is one slot */
    bool reads_in_parts;  /* The owner sets it before the first call. */
};

/* Loads the model into a zeroed struct, which the caller releases after a failure, too. Errors as
 * embedder_open's. */
SHOAL_MUST_CHECK enum shoal_err pair_scorer__init(struct pair_scorer *s,
                                                  const struct model_file *file,
                                                  const struct clock *clock, uint32_t threads,
                                                  struct errbuf *why);
void pair_scorer__release(struct pair_scorer *s);

/* Writes s->outputs floats for each of at most PAIR_SCORER_TEXTS_MAX pairs. They are NaN if it was
 * not read before the deadline, and its tokens are 0 if it was not begun. `each` may be NULL.
 * Errors as reranker_score's. */
SHOAL_MUST_CHECK enum shoal_err pair_scorer__score(struct pair_scorer *s,
                                                   const struct text_pairs *pairs, float *outputs,
                                                   struct model_input *each, struct errbuf *why);

#endif
