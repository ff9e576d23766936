/* The operations on the files that documents are read from. Their bodies are bytes and no JSON, so
 * a front calls these functions. The call's names are the collection, the document and the page.
 *
 * Threads: as call.h; each function blocks. Results live as long as the call. */
#ifndef SHOAL_RAG_SERVICE_DOCUMENTS_FILES_H
#define SHOAL_RAG_SERVICE_DOCUMENTS_FILES_H

#include "rag/ingest/documents.h"
#include "server/service/call.h"

/* As documents_put_file. */
SHOAL_MUST_CHECK enum shoal_err files_put(struct call *call, struct slice bytes,
                                          struct document_outcome *out);
/* As documents_get_original. */
SHOAL_MUST_CHECK enum shoal_err files_get(struct call *call, struct slice *out);
/* Renders a page of the original as a PNG. SHOAL_EINVAL: the file is no PDF, or the page no number.
 * Else the errors are those of files_get and extract_page. */
SHOAL_MUST_CHECK enum shoal_err files_get_page(struct call *call, struct slice *out);

#endif
