/* Distill: makes the table of a static embedder (encoder/static_table.h) from a teacher. Private to
 * the directory.
 *
 * As in Model2Vec, the teacher first embeds each token alone. The mean of all is taken off, and
 * frequent tokens are weighted down (SIF: Arora, Liang and Ma, 2017). So the table also knows the
 * words that the user's texts lack. As in Tokenlearn, it is then trained to give the teacher's
 * vectors for the passages and for some of their sentences, which stand in for questions.
 *
 * Unlike those two, the table stays in the teacher's space. Shoal ranks by a sum of the cosine and
 * other terms, so the cosines must keep their scale.
 *
 * Threads: one. */
#ifndef SHOAL_SLM_SHRINK_DISTILL_H
#define SHOAL_SLM_SHRINK_DISTILL_H

#include "slm/shrink/measure.h"

/* Trains on the run's texts, with its model as the teacher, and writes the new file. The errors are
 * those of embedder_open and rewrite__write. */
SHOAL_MUST_CHECK enum shoal_err distill__write(const struct measure_run *run, const char *path,
                                               struct errbuf *why);

#endif
