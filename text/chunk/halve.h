/* Halve: makes two parts of a chunk that has more tokens than an embedder reads.
 *
 * The budget of chunk.h counts words, and a word of German or Russian is several tokens for most
 * models. The cut lies between sentences, items or rows if there is such a place near the middle,
 * or else between words, or else between characters. A second half that begins within a list or a
 * table repeats what introduces it.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_CHUNK_HALVE_H
#define SHOAL_TEXT_CHUNK_HALVE_H

#include "text/chunk/chunk.h"

/* A chunk with fewer bytes of its own is not halved. */
#define CHUNK_HALVE_BYTES_MIN 32

/* The halves lie in the chunk's text or in the arena. They keep its id, page and line.
 * SHOAL_EINVAL: it is too short; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err chunk_halve(const struct text_chunk *chunk, struct arena *arena,
                                            struct text_chunk out[2]);

#endif
