/* English: whether a question is in the language that the reranking model has learnt.
 *
 * Of other languages with Latin letters it knows enough to tell what answers from what does not,
 * but not to tell one good passage from another. Of other letters it knows nothing, and is sure of
 * everything.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_RETRIEVE_ENGLISH_H
#define SHOAL_SERVER_RAG_RETRIEVE_ENGLISH_H

#include "base/slice.h"

enum english { ENGLISH, ENGLISH_LETTERS, ENGLISH_NOT };

/* By the small words that every language has its own of. A question without any, such as a name
 * alone, counts as English. */
enum english english_of(struct slice question);

#endif
