/* Documents reuse: finds the vectors and the text of scans that their owner has stored already.
 *
 * Each chunk has a digest of what is embedded of it, in the indexed member DOCUMENTS_DIGEST. The
 * head of a document that OCR has read has that of its file there too. So the points are the cache:
 * it needs no upkeep, and what is erased is gone from it. A digest only finds candidates, which are
 * then compared. A lookup goes through the owner's part of a collection, and its digests are seeded
 * by the owner, so neither its result nor its time tells what others have. A folder's index also
 * keeps the vectors of points that are gone, for some hours (documents_cache.h).
 *
 * Threads: as the request. Results lie in the context's arena. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_REUSE_H
#define SHOAL_RAG_INGEST_DOCUMENTS_REUSE_H

#include "rag/ingest/documents_store.h"

/* Returns `c` if it has the index of digests or has now got it, and else NULL. */
const struct collection *documents_reuse_source(struct gateway *g, const struct collection *c,
                                                const struct query_context *ctx);
/* Gives the document its digests. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err documents_digest(const struct documents_batch *b,
                                                 struct document_in *d);
/* Returns the digest of a stored chunk, or 0. */
uint64_t documents_read_digest(struct json_value payload);
/* Returns the digest by which the head of a scan is found. */
uint64_t documents_scan_digest(const struct collection *c, struct slice file_hash);

/* Returns whether a payload of `c` has all that the chunk's vector depends on, and the same owner.
 */
bool documents_has_chunk(const struct collection *c, struct slice payload,
                         const struct document_in *d, size_t chunk);
/* Scrolls through the points with one of these digests. Shards that are away give an empty page. */
SHOAL_MUST_CHECK enum shoal_err documents_find_digests(
    const struct collection *c, const struct query_context *ctx, const uint64_t *digests,
    size_t len, struct shard_scroll scroll, struct query_records *out, struct errbuf *why);

/* A chunk without a vector. */
struct wanted_chunk {
    uint64_t digest;
    struct document_in *document;
    size_t chunk;
    const struct wanted_chunk *twin; /* an earlier one with the same text; NULL: none */
};

/* Gives the batch's chunks the vectors that its sources have for them, and lists the others. */
SHOAL_MUST_CHECK enum shoal_err documents_reuse_vectors(struct documents_batch *b,
                                                        struct wanted_chunk **out, size_t *len,
                                                        struct errbuf *why);

#endif
