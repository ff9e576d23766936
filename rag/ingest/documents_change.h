/* Documents change: changes who may read stored documents, or their metadata.
 *
 * Every point of a document has both (query/readers.h). The head is changed first, and then
 * each further part. A part that is stored meanwhile takes them from the head, and its guard
 * fails if it has read the former ones.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_CHANGE_H
#define SHOAL_RAG_INGEST_DOCUMENTS_CHANGE_H

#include "rag/ingest/documents.h"

/* Gives the documents of the request's ids its readers or its metadata, and counts those that
 * exist. Texts and vectors stay. After a failure some may be changed, and a repeated call changes
 * the rest. */
SHOAL_MUST_CHECK enum shoal_err documents_change(struct gateway *g, struct strict_request r,
                                                 const struct documents_request *request,
                                                 const uint8_t op_id[OP_ID_LEN], uint64_t *changed);

#endif
