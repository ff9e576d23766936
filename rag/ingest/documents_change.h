/* Documents change: changes the facts of stored documents, and leaves their texts and vectors.
 *
 * One entry of the log changes all points of a document, and gives its head the next version. It is
 * guarded by the head (docs/internals/records.md). Staged parts stay as they are.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_CHANGE_H
#define SHOAL_RAG_INGEST_DOCUMENTS_CHANGE_H

#include "rag/ingest/documents.h"

/* Gives each document of request->list what that entry names of `metadata`, `readers`, `source`,
 * `set` and `expires_at`, if it has the `if_version`. Metadata are merged, unless
 * request->replaces. A `title` must be the stored one, since the vectors depend on it.
 *
 * An outcome is DOCUMENT_REPLACED or DOCUMENT_UNCHANGED, with the version. A document that is not
 * stored has the version 0, and is SHOAL_ENOTFOUND if `is_update`. With request->skip_errors, the
 * refusal of one document goes into its outcome. After a failure some documents may be changed, and
 * a repeated call changes the rest. */
SHOAL_MUST_CHECK enum shoal_err documents_change(struct gateway *g, struct strict_request r,
                                                 const struct documents_request *request,
                                                 const uint8_t op_id[OP_ID_LEN],
                                                 struct documents_stored *out);
/* Gives the documents of the request's ids its `readers` or its `metadata`, and counts those that
 * exist. */
SHOAL_MUST_CHECK enum shoal_err documents_change_alike(struct gateway *g, struct strict_request r,
                                                       const struct documents_request *request,
                                                       const uint8_t op_id[OP_ID_LEN],
                                                       uint64_t *found);

#endif
