/* Documents split: a chunk that has more tokens than the collection's embedder reads is halved
 * until it fits, so that all its text is in a vector.
 *
 * Only a worker can count tokens, so the chunks for a provider's embedder stay as they are. So does
 * one whose title and headings take most of the room, and all that would take the request over its
 * limit of chunks. The embedder then cuts them, and the reply says so.
 *
 * Private to documents*.c. Threads: as the request; blocks while the embedder is loaded. */
#ifndef SHOAL_SERVER_RAG_INGEST_DOCUMENTS_SPLIT_H
#define SHOAL_SERVER_RAG_INGEST_DOCUMENTS_SPLIT_H

#include "server/rag/ingest/documents_store.h"

/* Changes the chunks and points of a batch that is prepared. Errors are those of model_router_find
 * and model_router_count. */
SHOAL_MUST_CHECK enum shoal_err documents_split(struct documents_batch *b, struct errbuf *why);

#endif
