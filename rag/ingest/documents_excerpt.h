/* Documents excerpt: stored passages of a document, read back as its blocks (text/document.h).
 *
 * The heads list a document's chunks in order, so the cost follows what is read, and not the size
 * of the collection.
 *
 * Threads: any; blocks. Results lie in ctx->arena. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_EXCERPT_H
#define SHOAL_RAG_INGEST_DOCUMENTS_EXCERPT_H

#include "rag/ingest/documents_head.h"
#include "text/fragment.h"

/* A stored document, as one caller may see it. */
struct open_document {
    const struct collection *collection;
    const struct query_context *ctx;
    const struct filter *filter; /* Chunks that do not match are left out; NULL: none. */
    struct slice id, tenant;     /* as in struct passage */
    /* documents_open() sets these. */
    struct slice title;
    struct point_id *chunks; /* of all its parts, in order */
    size_t chunks_len;
    bool is_whole; /* It has all its parts. */
    struct document_stamp stamp;
};

/* Reads the heads. SHOAL_ENOTFOUND, or the errors of query_fetch(). */
SHOAL_MUST_CHECK enum shoal_err documents_open(struct open_document *d, struct errbuf *why);
/* Does the same with the first head, which the caller has fetched. */
SHOAL_MUST_CHECK enum shoal_err documents_open_head(struct open_document *d,
                                                    const struct documents_head *head,
                                                    struct errbuf *why);
/* Returns the number of the chunk with this id, or d->chunks_len. */
size_t documents_find_chunk(const struct open_document *d, const struct point_id *id);
/* Reads those of the points that the filter lets through, in any order. */
SHOAL_MUST_CHECK enum shoal_err documents_fetch(const struct open_document *d,
                                                const struct point_id *ids, size_t len,
                                                struct shard_fetch what, struct query_records *out,
                                                struct errbuf *why);

struct excerpt {
    struct document document;
    struct fragment *fragments;   /* the chunks that were read */
    struct shard_record *records; /* their points, in the same order */
    size_t len;
    uint64_t version; /* of the document that has them; 0: not known */
    bool has_holes;   /* Some chunks are gone, or the filter hides them. */
};

/* Reads the chunks [first, end), as far as the document has them. Errors as query_fetch() and
 * documents_confirm(). */
SHOAL_MUST_CHECK enum shoal_err documents_excerpt(const struct open_document *d, size_t first,
                                                  size_t end, struct excerpt *out,
                                                  struct errbuf *why);
/* Returns the index of the chunk that has this byte of the excerpt's text, or of the next one. */
size_t excerpt_chunk_at(const struct excerpt *e, size_t offset);
/* Returns the byte of the excerpt's text behind this chunk. */
size_t excerpt_chunk_end(const struct excerpt *e, size_t chunk);

#endif
