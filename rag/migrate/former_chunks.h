/* Former chunks: fills in what the payloads of releases before 0.5.0 lack.
 *
 * Only the file could tell the truth, and a stored guess would pass for it. So these are not
 * converted, and their readers ask here until the document is stored again.
 *
 * Threads: pure functions. */
#ifndef SHOAL_RAG_MIGRATE_FORMER_CHUNKS_H
#define SHOAL_RAG_MIGRATE_FORMER_CHUNKS_H

#include "base/buf.h"
#include "base/json/json.h"

/* Appends a guess at the text between two chunks, whose length was `bytes`. It has a line for each
 * heading by which `section` differs from the one `before`. */
void former_chunk_gap(struct slice before, struct slice section, uint64_t bytes, struct buf *out);
/* Returns whether the server has dropped some of what the document's reader gave, so that the file
 * has to be read again. `reader` is the JSON of the head's member. */
bool former_head_lost_blocks(struct json_value head, struct slice reader);

#endif
