/* Documents scan: a file that OCR or a converter has read for the owner before gets a copy of
 * those chunks.
 *
 * The head of such a document has the member "scan": {"hash", "title", "metadata"}. That is the
 * file's hash and what the file says of itself, without what its sender has added.
 *
 * Private to documents*.c. Threads: as the request. Everything lies in the context's arena. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_SCAN_H
#define SHOAL_RAG_INGEST_DOCUMENTS_SCAN_H

#include "rag/ingest/documents_prepare.h"

/* Looks for the document's `file_hash` in the collection, and fills in what reading the file would.
 * The chunks get no ids. SHOAL_ENOTFOUND, with nothing changed: no such scan is stored, or it would
 * be read better now. Else as query_fetch. */
SHOAL_MUST_CHECK enum shoal_err documents_scan_copy(const struct collection *c,
                                                    const struct query_context *ctx,
                                                    struct document_in *d, struct errbuf *why);
bool documents_is_converted(const struct document_in *d);
/* Returns whether the head of the document gets the member. A later part may have the scans. */
bool documents_is_scan(const struct document_in *d);
void documents_scan_put(struct json_writer *w, const struct document_in *d);

#endif
