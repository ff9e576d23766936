/* Documents parts: stages a large document part by part, and commits it with the last one
 * (docs/internals/records.md). One that is too large for an op has a single part.
 *
 * Part 0 begins an upload, in the place of any other, and says what holds for the whole document. A
 * part that is staged or stored already as it is needs no vectors and is not written. So an upload
 * that was broken off starts anew, and soon is where it was.
 *
 * Private to documents*.c. Threads: as the request. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_PARTS_H
#define SHOAL_RAG_INGEST_DOCUMENTS_PARTS_H

#include "rag/ingest/documents_write.h"

/* Finds where the part begins, its title, and whether it needs vectors. SHOAL_ECONFLICT: the part
 * before it is missing, another upload was begun since, or it contradicts part 0. Else the errors
 * are those of documents_facts_next. */
SHOAL_MUST_CHECK enum shoal_err documents_look_at_part(struct documents_writer *w,
                                                       struct document_in *d, struct errbuf *why);
/* Errors as above. */
SHOAL_MUST_CHECK enum shoal_err documents_store_part(struct documents_writer *w,
                                                     struct document_in *d, struct errbuf *why);

#endif
