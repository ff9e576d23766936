/* Grep: the lines of documents that have a literal or match a regular expression.
 *
 * No index can tell which lines match, so all are read (documents_lines.h). One call does a bounded
 * amount of that, and says where the next one goes on. Documents come in the order of their first
 * chunks' ids.
 *
 * Threads: any; blocks. Results lie in ctx->arena. */
#ifndef SHOAL_RAG_COMPUTE_GREP_H
#define SHOAL_RAG_COMPUTE_GREP_H

#include "rag/retrieve/passages.h"
#include "text/window.h"

#define GREP_LINES_MAX 1000
#define GREP_CONTEXT_MAX 20
#define GREP_WIDTH_MAX 1000
#define GREP_BYTES_MAX (256u << 20)

struct grep_query {
    struct slice pattern;
    bool is_regex, ignores_case;
    bool is_first_only;          /* Each document gives its first line that matches. */
    bool highlights;             /* Each line gets its matches and its source. */
    uint32_t limit;              /* lines: 1..GREP_LINES_MAX */
    uint32_t context;            /* lines before and behind a match: 0..GREP_CONTEXT_MAX */
    uint32_t width;              /* the most bytes that are kept of a line; 0: GREP_WIDTH_MAX */
    uint32_t bytes_max;          /* of the lines that are searched: 1..GREP_BYTES_MAX */
    struct slice offset;         /* `next` of the page before; empty: none */
    const struct filter *filter; /* over the payloads of first chunks; NULL: none */
};

struct grep_line {
    struct slice text;
    bool is_truncated; /* The text is only what stands around the first match. */
    bool is_cut_before, is_cut_after;
    bool is_context;              /* It only stands near a match. */
    bool is_approximate;          /* as in struct document_line */
    struct passage in;            /* the chunk, with the line's own number and page */
    struct slice source;          /* the document's address; empty unless the query highlights */
    struct offset_range *matches; /* in the text; none unless the query highlights */
    size_t matches_len;
};

struct grep_page {
    struct grep_line *lines;
    size_t len;
    uint64_t documents; /* that were read, in whole or in part */
    uint64_t awaiting;  /* of those, texts whose originals have not come yet */
    bool is_stopped;    /* The bound on bytes or on time has ended it. */
    struct slice next;  /* empty: all is searched */
};

/* SHOAL_EINVAL: the pattern or the offset is refused. SHOAL_ETOOBIG: a line is too long for so
 * large an expression. Other errors are those of query_scroll(). */
SHOAL_MUST_CHECK enum shoal_err grep_documents(const struct collection *c,
                                               const struct query_context *ctx,
                                               const struct grep_query *q, struct grep_page *out,
                                               struct errbuf *why);

#endif
