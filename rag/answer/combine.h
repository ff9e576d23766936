/* Combine: where the models cannot tell which of some sentences answers, the answer says them all.
 *
 * Up to two further candidates are added to the best one. Each must be of one of its documents, and
 * it must be likely enough that only this one is right. So a sure answer stays short, unless a hop
 * is likely too. Quotes that touch in their passage become one.
 *
 * Private to the directory. Pure. Threads: any. */
#ifndef SHOAL_RAG_ANSWER_COMBINE_H
#define SHOAL_RAG_ANSWER_COMBINE_H

#include "rag/answer/candidate.h"

/* The quotes do not grow beyond this together. */
#define COMBINE_BYTES_MAX 700

/* Adds the final candidate to the list. It is the best one with those that are added, and its
 * confidence is fitted to such whole answers. A question for yes or no has none, nor has what no
 * model has read. */
void combine_likeliest(struct candidates *all);

#endif
