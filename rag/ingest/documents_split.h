/* Documents split: a chunk that has more tokens than the collection's embedder reads is halved
 * until its parts fit, so that all its text is in its vector. The parts are only embedded. Stored
 * as chunks of their own, they were found less often than the whole.
 *
 * A chunk whose title and headings take most of the room stays as it is. The embedder then reads
 * it in parts that do not repeat them. Only a worker can count tokens, so a chunk for a provider's
 * embedder is made smaller when that has refused it.
 *
 * Private to documents*.c. Threads: as the request; blocks while the embedder is loaded. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_SPLIT_H
#define SHOAL_RAG_INGEST_DOCUMENTS_SPLIT_H

#include "models/served_model.h"
#include "rag/ingest/documents_store.h"

/* A chunk that is to be embedded, or a part of one. The parts of a chunk follow each other. */
struct chunk_part {
    struct text_chunk chunk;
    struct document_in *document;
    size_t whole;     /* the chunk's place in its document */
    bool is_settled;  /* It fits, or halving would not help. */
    bool is_last_try; /* A provider has refused it, and now gets it in parts of any kind. */
    const struct chunk_part *equal; /* has the same text, and is embedded in its place */
    struct chunk_part *next;
};

/* Halves the parts of the list in place. Errors are those of model_router_count. */
SHOAL_MUST_CHECK enum shoal_err documents_split(struct documents_batch *b,
                                                const struct served_model *embedder,
                                                struct chunk_part *first, struct errbuf *why);

/* Halves a part that was refused, or else gives it a last try. SHOAL_EINVAL: that has failed.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_shrink(struct documents_batch *b,
                                                 struct chunk_part *part);

#endif
