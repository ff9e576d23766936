/* Condense: shortens the rows of a chunk to what an embedder can make use of.
 *
 * Most tokens of a sheet are numbers, and names and values that each row repeats. They take most of
 * the time to embed it, and tell nothing of what it is about. So the first row stays whole, and of
 * the others each value that has a letter and is new in its column. Other lines stay as they are.
 *
 * That still grows with the table. So of its tail only the names of the columns and the cells of
 * prose remain, and a tail without prose has the same text in all its chunks.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_CHUNK_CONDENSE_H
#define SHOAL_TEXT_CHUNK_CONDENSE_H

#include "text/chunk/chunk.h"

/* The tail of a table begins behind so many bytes of its rows. */
#define TABLE_TAIL_BYTES (512u << 10)

/* Sets `is_tail` in the chunks of a document or of one part, and counts their rows. The rows of a
 * table that comes from an earlier part are all in its tail, unless they are few. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err chunk_mark_tails(struct text_chunk *chunks, size_t len,
                                                 bool is_later_part, uint64_t *rows);
/* A chunk without a second row is left as it is, unless it is in a tail. The new text lies in the
 * arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err chunk_condense(struct text_chunk *chunk, struct arena *arena);

#endif
