/* Documents store: puts documents in the place of their former versions, and takes them away.
 *
 * One entry of one shard's log replaces or deletes a document (docs/internals/records.md), so the
 * log orders all requests about it, through whichever gateway they come. Small documents share an
 * entry. A large one is staged first (documents_parts.h), and changes through its draft
 * (documents_commit.h).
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
    const struct given_vectors *given; /* the request's; NULL in the background */
    struct slice *missing; /* the texts that the request wants listed; nothing is stored if any */
    size_t missing_len;
    bool is_at_provider; /* The model runs there. */
    uint64_t tokens;
    bool skips_errors; /* A document that cannot be stored goes to in.refused. */
    bool deletes;
};

/* Takes the outcome of a step for one document. If only that document is the cause of an error, the
 * error names it, or becomes its `problem` while the others go on. */
SHOAL_MUST_CHECK enum shoal_err documents_refuse(const struct documents_batch *b,
                                                 struct document_in *d, enum shoal_err rc,
                                                 struct errbuf *why);
/* Stores the batch with the vectors that it has, after documents_look. */
SHOAL_MUST_CHECK enum shoal_err documents_store(struct documents_batch *b, struct errbuf *why);
/* Takes away the documents of these ids with all their points. *deleted: how many were there. */
SHOAL_MUST_CHECK enum shoal_err documents_remove(struct documents_batch *b, uint64_t *deleted,
                                                 struct errbuf *why);

#endif
