/* Documents embed: the vectors of a batch's chunks, but of parts that are stored already.
 *
 * Only those chunks are embedded whose text the owner has not stored before, under whatever name
 * (documents_reuse.h). So an edit costs no more than it changes, and a rename or a copy nothing. A
 * batch with a ticket takes what is there, and leaves the rest to the backlog.
 *
 * The caller's embedder is never asked: its vectors come with the request (rag/given_vectors.h),
 * and the texts that lack one are refused or listed. A collection of words alone gets no vectors.
 *
 * While a collection has a standby embedder (standby.h), each chunk gets a vector of both.
 *
 * Private to this directory. Threads: as the request; blocks for as long as the embedder takes. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_EMBED_H
#define SHOAL_RAG_INGEST_DOCUMENTS_EMBED_H

#include "rag/ingest/documents_store.h"

/* Gives the chunks their ids and vectors. SHOAL_EINVAL: the embedder's vectors do not fit the
 * collection, or a provider refuses a document however it is split; SHOAL_EUNAVAILABLE,
 * SHOAL_ETIMEOUT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_embed(struct documents_batch *b, struct errbuf *why);
/* Gives a vector to each chunk that has none in its document's `vectors`, by the embedder of the
 * batch's collection alone. The errors are the same. */
SHOAL_MUST_CHECK enum shoal_err documents_embed_missing(struct documents_batch *b,
                                                        struct errbuf *why);
/* Fills b->missing as for a collection that has stored nothing. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_find_missing(struct documents_batch *b,
                                                       struct errbuf *why);

#endif
