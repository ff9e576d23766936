/* Document file: a document that is no upload, as /v1/files shows it.
 *
 * Its content is the file, if the collection keeps that, and otherwise the record's text. A text
 * that is not the file gets a name that ends in ".txt".
 *
 * Threads: as subcall.h. Results live as long as the call. */
#ifndef SHOAL_RAG_FRONT_OPENAI_DOCUMENT_FILE_H
#define SHOAL_RAG_FRONT_OPENAI_DOCUMENT_FILE_H

#include "rag/background/retention.h"

/* `id` has a place (file_id.h), and `content` may be NULL. SHOAL_ENOTFOUND: the document is gone,
 * or the caller may not read it. SHOAL_EDENIED: the caller has no right to its collection. */
SHOAL_MUST_CHECK enum shoal_err document_file_get(struct call *call, struct slice id,
                                                  struct retained *out, struct slice *content);

#endif
