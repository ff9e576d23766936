/* Table source: the text of a document around a passage, as far as the passage's tables reach.
 *
 * The document's heads list its chunks in order. From the passage on, they are fetched in both
 * directions until the rows or the section end. So the cost follows the size of the table, and not
 * that of the document or the collection.
 *
 * Threads: any; blocks. Results lie in ctx->arena. */
#ifndef SHOAL_SERVER_RAG_COMPUTE_TABLE_SOURCE_H
#define SHOAL_SERVER_RAG_COMPUTE_TABLE_SOURCE_H

#include "server/rag/compute/compute.h"

#define TABLE_SOURCE_MIB_MAX 64

struct source_chunk {
    struct point_id id;
    struct slice text; /* as it is stored; empty: the chunk was not read */
    struct slice spans;
    uint64_t begin, end, page, line;
    size_t at; /* where its own text begins in that of the source */
};

enum source_state {
    SOURCE_WHOLE,
    SOURCE_PARTIAL,  /* The document is being written, or the request's filter hides chunks. */
    SOURCE_TOO_LARGE /* It has the passage alone. */
};

struct table_source {
    struct passage passage;
    struct slice text;
    struct source_chunk *chunks; /* in order */
    size_t len;
    enum source_state state;
};

/* Makes a source of the passage alone, without a read. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err table_source_of(const struct passage *p, struct arena *arena,
                                                struct table_source *out);
/* Errors are those of query_fetch(). */
SHOAL_MUST_CHECK enum shoal_err table_source_fetch(const struct compute_request *r,
                                                   const struct passage *p,
                                                   struct table_source *out, struct errbuf *why);

/* Returns whether the passage is one of the source's chunks, and sets *own to its part of the text.
 */
bool table_source_has(const struct table_source *s, const struct passage *p, struct slice *own);
/* Returns the chunk in which a line of the source's text begins, as a passage. */
struct passage table_source_passage(const struct table_source *s, struct slice line);

#endif
