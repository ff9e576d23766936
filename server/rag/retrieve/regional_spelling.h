/* Regional spelling: British and American spellings of one word, as "licence" and "license".
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_RETRIEVE_REGIONAL_SPELLING_H
#define SHOAL_SERVER_RAG_RETRIEVE_REGIONAL_SPELLING_H

#include "base/slice.h"

#include <stdbool.h>

/* Tells whether one is the British spelling of the other. Both are in lower case. */
bool regional_spelling_differs(struct slice a, struct slice b);

#endif
