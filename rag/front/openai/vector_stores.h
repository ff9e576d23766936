/* A vector store is a collection of documents, and its id is the collection's name. One that was
 * made through /v1/vector_stores has its settings in the collection's metadata, under names that
 * begin with "openai_".
 *
 * Threads: as subcall.h. */
#ifndef SHOAL_RAG_FRONT_OPENAI_VECTOR_STORES_H
#define SHOAL_RAG_FRONT_OPENAI_VECTOR_STORES_H

#include "server/service/call.h"

/* Call this before a store is searched or gets files. It puts the store's expiry off.
 * SHOAL_ENOTFOUND, SHOAL_EDENIED, and SHOAL_EINVAL if it has expired. */
SHOAL_MUST_CHECK enum shoal_err vector_store_use(struct call *call, struct slice id);

#endif
