/* The settings of a new collection for documents, and what the routes that create one share.
 *
 * Threads: the call's. */
#ifndef SHOAL_RAG_FRONT_V1_CREATE_DOCUMENTS_H
#define SHOAL_RAG_FRONT_V1_CREATE_DOCUMENTS_H

#include "server/catalog/settings.h"
#include "server/service/call.h"

/* Reads a body of PUT /v1/collections/{c} into the call's arena. It blocks for the embedder. */
SHOAL_MUST_CHECK enum shoal_err create_documents_read(struct call *call, struct json_value body,
                                                      struct collection_settings *out);
/* Waits while the call's collection is being filled (server/background/unfinished_copy.h), and
 * gives it as the call then holds it. *out is NULL if the catalog has none of this name. */
SHOAL_MUST_CHECK enum shoal_err create_documents_find(struct call *call,
                                                      const struct catalog_collection **out);

#endif
