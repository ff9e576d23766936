/* Neighbours: the passages that stand around a passage in its document. A search finds a part of a
 * list or of a procedure, and these have the rest.
 *
 * Private to the directory. Threads: any; blocks. Everything lies in ctx->arena. */
#ifndef SHOAL_RAG_ANSWER_NEIGHBOURS_H
#define SHOAL_RAG_ANSWER_NEIGHBOURS_H

#include "rag/ingest/documents_excerpt.h"
#include "rag/retrieve/passages.h"

/* A question, and what may be read for it. */
struct answer_search {
    const struct collection *collection;
    const struct query_context *ctx;
    struct slice text;
    const struct filter *filter; /* NULL: none */
};

struct neighbours {
    struct passages *found;      /* in order; they have the passage's score and relevance */
    struct excerpt excerpt;      /* Its chunks are those passages. */
    struct parts parts;          /* of the excerpt */
    bool has_earlier, has_later; /* The document has further passages. */
};

/* Reads up to PASSAGES_MAX that the search's filter allows, around `p` or from the document's
 * start. A point that was not stored as a part
 * of a document is its only neighbour. Errors as query_fetch's. */
SHOAL_MUST_CHECK enum shoal_err neighbours_find(const struct answer_search *s,
                                                const struct passage *p, bool from_start,
                                                struct neighbours *out, struct errbuf *why);
/* Returns those of n->parts that a quote of a passage has, if that is among the neighbours. */
struct part_range neighbours_locate(const struct neighbours *n, const struct passage *p,
                                    struct slice quote);

#endif
