/* Scorer: how well a row does beside several examples at once, where nearness to one vector is not
 * what is asked: recommendation by best or summed scores, discovery, context, and a random draw.
 *
 * A row is known to a scorer by its similarity to each example: the dot product for cosine and dot,
 * the negated distance for manhattan, the negated squared distance for euclid. Whatever the
 * distance, a higher score is better. The formulas are those of the Qdrant server (1.19).
 *
 * Threads: plain values and pure functions. */
#ifndef SHOAL_SHARD_SCORER_H
#define SHOAL_SHARD_SCORER_H

#include "base/point/shard_request.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Whether the numbers fit the kind; not NEAREST. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err scorer_check(const struct scorer *s, struct errbuf *why);
/* All words of the examples, which lie in a space of this dimension. */
size_t scorer_words(const struct scorer *s, uint32_t dim);
/* similarities[i]: to example i. Not for RANDOM. */
float scorer_score(const struct scorer *s, const float *similarities);
/* The best score, if all rows of a whole region have it; else INFINITY. */
float scorer_plateau(const struct scorer *s);
/* Whether rows near example i may be among the best. */
bool scorer_leads(const struct scorer *s, uint32_t i);

#endif
