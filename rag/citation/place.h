/* Citation place: finds a passage again by its digest, and tells where its quote stands.
 *
 * Private to check.c. Threads: any. Results lie in the arena. */
#ifndef SHOAL_RAG_CITATION_PLACE_H
#define SHOAL_RAG_CITATION_PLACE_H

#include "rag/citation/check.h"
#include "rag/ingest/documents_excerpt.h"

/* The chunks of a document that have a text, in order. */
struct chunk_digests {
    struct point_id *ids; /* NULL: they have not been read */
    uint64_t *runs;       /* runs[i] is the digest of the first i chunks. */
    size_t len;
};

/* Reads all chunks of the document. Errors as documents_excerpt(). */
SHOAL_MUST_CHECK enum shoal_err citation__read_digests(const struct open_document *d,
                                                       struct chunk_digests *out,
                                                       struct errbuf *why);
/* Returns the ids of the first run of `len` chunks that has this digest, or NULL. */
const struct point_id *citation__find_run(const struct chunk_digests *all, uint64_t digest,
                                          size_t len);
/* Makes the passage of the citation's chunks, with the page and the boxes of its quote.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err citation__place(const struct sent_citation *sent,
                                                const struct passage *chunks, size_t len,
                                                struct arena *arena, struct passage *out);

#endif
