/* English: whether a text is in the language that the reader, the entailment model and the default
 * reranker have learnt.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_RETRIEVE_ENGLISH_H
#define SHOAL_RAG_RETRIEVE_ENGLISH_H

#include "base/slice.h"
#include "shard/field/stop_words.h"

/* By its letters, and by the small words that every language has its own of. A text without any,
 * such as a name alone, counts as English. So does "budget per year", for "per" is English too. */
bool english_is(struct slice text);
/* Returns the language that the same signs point to, or none if the letters are not Latin. */
stop_languages english_or_other(struct slice text);

#endif
