/* Condense: shortens the rows of a chunk to what an embedder can make use of.
 *
 * Most tokens of a sheet are numbers, and names and values that each row repeats. They take most of
 * the time to embed it, and tell nothing of what it is about. So the first row stays whole, and of
 * the others each value that has a letter and is new in its column. Other lines stay as they are.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_CHUNK_CONDENSE_H
#define SHOAL_TEXT_CHUNK_CONDENSE_H

#include "text/chunk/chunk.h"

/* A chunk without a second row is left as it is. The new text lies in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err chunk_condense(struct text_chunk *chunk, struct arena *arena);

#endif
