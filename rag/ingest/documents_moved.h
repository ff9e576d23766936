/* Documents moved: a document that names the one it was moved from gets that one's readers and
 * given metadata in its own write, so it is never open for a moment.
 *
 * Threads: any; it blocks. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_MOVED_H
#define SHOAL_RAG_INGEST_DOCUMENTS_MOVED_H

#include "rag/ingest/documents.h"

/* Gives the request a list whose documents have inherited these. What a document gives itself wins,
 * and a former document that the caller cannot see gives nothing. Errors are those of
 * documents_head_fetch. */
SHOAL_MUST_CHECK enum shoal_err documents_inherit(struct strict_request r,
                                                  struct documents_request *request);

#endif
