/* Probe: which line of a text has the answer to a question, by a reranker. Private to the room.
 *
 * A reranker judges a text as a whole, but to do so it has found the answer. A linear probe on the
 * last state of each token tells how likely the token is a part of the answer, and a line has the
 * sum of its tokens' odds. So the multilingual reranker reads languages that no reader knows.
 *
 * A probe belongs to one model. bench/fit_probe.py fits that of the default multilingual
 * reranker. In English the reader does better, and a probe adds nothing to it.
 *
 * Threads: any; the texts of several callers take turns. */
#ifndef SHOAL_SLM_PROBE_H
#define SHOAL_SLM_PROBE_H

#include "slm/pair_scorer.h"
#include "slm/reranker.h"

#define PROBE_DIM 384

struct probe {
    const char *model; /* its name */
    size_t layers;     /* A copy that was pruned has fewer, and other states. */
    float bias;
    float weights[PROBE_DIM];
};

extern const struct probe probe_of_multilingual;

/* Returns NULL if the model has none. */
const struct probe *probe__find(const struct model *m);
/* Does the work of reranker_locate. */
SHOAL_MUST_CHECK enum shoal_err probe__locate(const struct probe *p, struct pair_scorer *s,
                                              const struct text_pairs *pairs,
                                              struct answer_location *out, struct errbuf *why);

#endif
