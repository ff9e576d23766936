/* Pair scorer: a classifier that reads two texts at once, as a reranker and a judge of entailment
 * do. One text is paired with each of several others. Private to the room.
 *
 * If a pair is longer than the context, the longer of its texts loses its end, and then both do.
 *
 * Threads: pair_scorer__score from any; the pairs of several callers take turns. */
#ifndef SHOAL_SLM_PAIR_SCORER_H
#define SHOAL_SLM_PAIR_SCORER_H

#include "slm/cross_encoder.h"
#include "slm/pair_layout.h"

#define PAIR_SCORER_TEXTS_MAX 256  /* in one call */
#define PAIR_SCORER_TOKENS_MAX 512 /* of a pair */

struct pair_scorer {
    struct cross_encoder encoder;
    struct pair_layout layout;
    size_t outputs;       /* of the classifier */
    struct pool *helpers; /* NULL: there is one slot */
};

/* Loads the model into a zeroed struct, which the caller releases after a failure, too. Errors as
 * embedder_open's. */
SHOAL_MUST_CHECK enum shoal_err pair_scorer__init(struct pair_scorer *s,
                                                  const struct model_file *file,
                                                  const struct clock *clock, uint32_t threads,
                                                  struct errbuf *why);
void pair_scorer__release(struct pair_scorer *s);

struct text_pairs {
    struct slice first;
    const struct slice *seconds;
    size_t len; /* at most PAIR_SCORER_TEXTS_MAX */
    uint64_t deadline_ns;
};

/* Writes s->outputs floats for each pair. They are NaN, and its tokens 0, if its turn did not come
 * before the deadline. `each` may be NULL. SHOAL_EIO the model failed; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pair_scorer__score(struct pair_scorer *s,
                                                   const struct text_pairs *pairs, float *outputs,
                                                   struct model_input *each, struct errbuf *why);

#endif
