/* Documents payload: what the points of a document say (documents.h, documents_head.h).
 *
 * Private to documents*.c. Threads: pure functions. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_PAYLOAD_H
#define SHOAL_RAG_INGEST_DOCUMENTS_PAYLOAD_H

#include "rag/ingest/documents_facts.h"

#define DOCUMENTS_PAYLOAD_MAX (8u << 20)

/* What makes a first chunk the head. */
struct document_record {
    const struct documents_head *former; /* the head that is replaced */
    const struct document_in *first;     /* the document, or its part 0 */
    uint64_t version;
};

struct chunk_role {
    const struct document_facts *facts;   /* NULL: it is a head that is staged */
    const struct document_record *record; /* NULL: it is no head, or not yet */
    struct slice revision;                /* empty: it is not staged */
};

/* SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err documents_payload(const struct documents_batch *b,
                                                  const struct document_in *d, size_t chunk,
                                                  const struct chunk_role *role,
                                                  struct arena *arena, struct slice *out);
/* Writes what only the head has, and the facts. `d` is the document, or its last part. */
void documents_put_record(struct json_writer *w, const struct documents_batch *b,
                          const struct document_in *d, const struct document_facts *facts,
                          const struct document_record *record);
/* Takes from a head what documents_put_record may not overwrite. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_without_record(struct slice head, struct arena *arena,
                                                         struct slice *out);
/* Makes the members that give these facts to chunks which have others. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_facts_patch(const struct document_facts *facts,
                                                      struct arena *arena, struct slice *out);

/* Returns whether the chunk is stored without a vector that it needs. */
bool documents_is_pending(const struct documents_batch *b, const struct document_in *d,
                          size_t chunk);

/* Notes what the facts add to the document's points, for the two estimates below. */
void documents_measure(struct document_in *d, const struct document_facts *facts);
/* The estimated bytes of a chunk, and of a version, in an op. */
size_t documents_chunk_bytes(const struct documents_batch *b, const struct document_in *d,
                             size_t chunk);
size_t documents_bytes(const struct documents_batch *b, const struct document_in *d);

#endif
