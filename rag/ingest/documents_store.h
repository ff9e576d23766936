/* Documents store: puts documents in the place of their former versions, and takes them away.
 *
 * One entry of one shard's log replaces or deletes a document (documents_write.h), so the log
 * orders all requests about it, through whichever gateway they come. No gateway holds a lock, and
 * one that dies leaves the old version or the new one.
 *
 * Some changes need several entries: those of a document in parts (documents_parts.h), and of one
 * that is too large for an entry. The first entry then takes the hash from the head, and the last
 * one gives it back or deletes the head. In between the head names all points, and the next request
 * takes over what is left to do.
 *
 * Private to documents*.c. Threads: as the request. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_STORE_H
#define SHOAL_RAG_INGEST_DOCUMENTS_STORE_H

#include "rag/ingest/documents_head.h"
#include "rag/ingest/documents_prepare.h"
#include "server/collection/strict_hold.h"
#include "server/gateway/gateway.h"

/* A request under way. */
struct documents_batch {
    struct gateway *gateway;
    struct strict_request request;
    const struct query_context *ctx; /* the request's, as is the collection */
    const struct collection *collection;
    const uint8_t *op_id; /* OP_ID_LEN bytes; the same when the request is repeated */
    uint32_t space;       /* where documents have their vectors, and what it wants */
    uint32_t dim;
    uint32_t standby_space, standby_dim; /* of a standby embedder; the dimension 0: none */
    struct documents_in in;
    /* To reuse from: the batch's own, and others. Each may be NULL. */
    const struct collection *sources[1 + DOCUMENTS_OTHERS_MAX];
    struct vector_cache *cache; /* the request's; may be NULL */
    struct slice ticket;   /* of chunks that are left without a vector; empty: all are embedded */
    struct slice embedder; /* name of the model */
    bool is_at_provider;   /* The model runs there. */
    uint64_t tokens;
    bool skips_errors; /* A document that the embedder refuses goes to in.refused. */
};

/* Stores the batch with the vectors that it has. */
SHOAL_MUST_CHECK enum shoal_err documents_store(struct documents_batch *b, struct errbuf *why);
/* Takes away the documents of these ids with all their points. *deleted: how many were there. */
SHOAL_MUST_CHECK enum shoal_err documents_remove(struct documents_batch *b, uint64_t *deleted,
                                                 struct errbuf *why);

#endif
