/* Answer comparison: what the documents say of each thing that is compared, side by side.
 *
 * Mostly no sentence compares them, so each is looked for by itself, with the aspect that was asked
 * about. Only what mentions a thing by its name speaks of it: the vectors of "plan A" and "plan B"
 * are next to equal. What is mentioned nowhere is said to be missing.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_SERVER_RAG_ANSWER_ANSWER_COMPARISON_H
#define SHOAL_SERVER_RAG_ANSWER_ANSWER_COMPARISON_H

#include "server/rag/answer/answer_points.h"

/* No points: no thing is mentioned, or one is not and the question may want a fact. Errors as
 * passages_find's. */
SHOAL_MUST_CHECK enum shoal_err answer_comparison(const struct answer_search *s,
                                                  struct passages *found, struct answer_points *out,
                                                  struct errbuf *why);

#endif
