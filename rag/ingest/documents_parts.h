/* Documents parts: stores a large document part by part, each in a request of its own.
 *
 * Each part is replaced as a whole. The document's head loses its hash with the first part that
 * comes, learns of each further part before that is written, and gets the new hash after the last,
 * when the parts that only the old version had are gone. A part that is stored already as it is
 * needs no vectors, so an ingest that was broken off starts anew and soon is where it was.
 *
 * Private to documents*.c. Threads: as the request. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_PARTS_H
#define SHOAL_RAG_INGEST_DOCUMENTS_PARTS_H

#include "rag/ingest/documents_write.h"

/* Finds the parts that are stored already as they are. SHOAL_ECONFLICT: the part before one is
 * missing, or another version of its document was begun since. */
SHOAL_MUST_CHECK enum shoal_err documents_find_stored(struct documents_batch *b,
                                                      struct errbuf *why);
/* Stores one part; part 0 must have chunks. SHOAL_ECONFLICT as above. */
SHOAL_MUST_CHECK enum shoal_err documents_store_part(struct documents_writer *w,
                                                     struct document_in *d, struct errbuf *why);

#endif
