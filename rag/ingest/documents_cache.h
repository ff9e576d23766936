/* Documents cache: moves vectors between a batch and its vector cache (vector_cache.h). Without a
 * cache, or if the collection names no embedder, nothing happens.
 *
 * A vector is saved before its point is replaced, and is looked for after the stored points were.
 * So text that moves between two files at once is found in one place or the other.
 *
 * Private to documents*.c. Threads: as the request. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_CACHE_H
#define SHOAL_RAG_INGEST_DOCUMENTS_CACHE_H

#include "rag/ingest/documents_reuse.h"
#include "rag/ingest/documents_write.h"

/* Saves the vectors of the head's points, but for those that the next version has too. `next` may
 * be NULL. A failure is only logged, since it must not keep a document from being deleted. */
void documents_cache_save(const struct documents_writer *w, const struct documents_head *head,
                          const struct document_in *next);
/* Gives the chunks the vectors that the cache has. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_cache_load(const struct documents_batch *b,
                                                     const struct wanted_chunk *list, size_t len);

#endif
