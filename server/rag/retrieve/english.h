/* English: whether a text is in the language that the reader, the entailment model and the default
 * reranker have learnt.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_RETRIEVE_ENGLISH_H
#define SHOAL_SERVER_RAG_RETRIEVE_ENGLISH_H

#include "base/slice.h"

/* By its letters, and by the small words that every language has its own of. A text without any,
 * such as a name alone, counts as English. */
bool english_is(struct slice text);

#endif
