/* Documents payload: what the points of a document say (documents.h, documents_head.h).
 *
 * Private to documents*.c. Threads: pure functions. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_PAYLOAD_H
#define SHOAL_RAG_INGEST_DOCUMENTS_PAYLOAD_H

#include "rag/ingest/documents_head.h"
#include "rag/ingest/documents_store.h"

#define DOCUMENTS_PAYLOAD_MAX (8u << 20)

/* How far the replacement has come that a head belongs to. */
struct head_state {
    const struct documents_head *former; /* the head that is replaced */
    bool is_whole;                       /* all new passages are there, and no old one */
    const char *revision;                /* NULL: nothing is left to do */
    const struct point_id *old;          /* points that are still to be deleted */
    size_t old_len;
};

/* `head` counts for chunk 0 only. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err documents_payload(const struct documents_batch *b,
                                                  const struct document_in *d, size_t chunk,
                                                  const struct head_state *head,
                                                  struct slice readers,
                                                  const struct document_metadata *metadata,
                                                  struct arena *arena, struct slice *out);

/* Returns whether the chunk is stored without a vector that it needs. */
bool documents_is_pending(const struct document_in *d, size_t chunk);

/* Writes the members that a head has once its document is whole. */
void documents_put_whole(struct json_writer *w, const struct documents_batch *b,
                         const struct document_in *d);
/* Writes the member "uploads" for part 0, which begins an upload. */
void documents_put_uploads(struct json_writer *w, const struct document_in *d,
                           const struct documents_head *former);
/* Whether the part belongs to an upload that a later one has displaced. */
bool documents_is_displaced(const struct document_in *d, const struct documents_head *head);

#endif
