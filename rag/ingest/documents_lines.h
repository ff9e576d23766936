/* Documents lines: a stored document, line by line. Nothing else knows where the lines come from.
 *
 * A text file whose original is kept has its own lines. Those of other documents are put together
 * from their chunks. They are the plain text, without markup and without empty lines.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_LINES_H
#define SHOAL_RAG_INGEST_DOCUMENTS_LINES_H

#include "query/query.h"

struct document_line {
    struct slice text;                /* UTF-8, without its end */
    uint64_t number;                  /* in the file, from 1; 0: not known */
    bool is_approximate;              /* Its chunk does not tell where lines begin. */
    const struct shard_record *chunk; /* in which it begins, or the nearest one */
};

/* The line's text and chunk live until the part is read. False ends the reading. */
typedef bool document_line_fn(void *arg, const struct document_line *line);

struct document_extent {
    uint32_t parts;
    bool awaits_original; /* The lines are not yet those of the file. */
};

/* Reads the lines of one part of a document, in their order. `first` is the document's first chunk.
 * The part stays in ctx->arena. Errors as query_fetch's. */
SHOAL_MUST_CHECK enum shoal_err documents_read_lines(const struct collection *c,
                                                     const struct query_context *ctx,
                                                     const struct shard_record *first,
                                                     uint32_t part, document_line_fn *each,
                                                     void *arg, struct document_extent *out,
                                                     struct errbuf *why);

/* Fetches a document's original. Leaves *out as it is unless that is a text in UTF-8. */
SHOAL_MUST_CHECK enum shoal_err documents_fetch_text(const struct collection *c,
                                                     const struct query_context *ctx,
                                                     const struct point_id *head, struct slice *out,
                                                     struct errbuf *why);

#endif
