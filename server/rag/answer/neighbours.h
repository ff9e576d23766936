/* Neighbours: the passages that stand around a passage in its document. A search finds a part of a
 * list or of a procedure, and these have the rest.
 *
 * Private to the directory. Threads: any; blocks. Everything lies in ctx->arena. */
#ifndef SHOAL_SERVER_RAG_ANSWER_NEIGHBOURS_H
#define SHOAL_SERVER_RAG_ANSWER_NEIGHBOURS_H

#include "server/rag/answer/answer_points.h"

struct neighbours {
    struct passages found; /* in the order of the document */
    size_t middle;         /* the index of the passage itself */
    bool has_earlier;      /* The document has passages before the first, */
    bool has_later;        /* or behind the last. */
};

/* Finds up to PASSAGES_MAX that the search's filter allows. A point that was not stored as a part
 * of a document is its only neighbour. Errors as passages_find's. */
SHOAL_MUST_CHECK enum shoal_err neighbours_find(const struct answer_search *s,
                                                const struct passage *p, struct neighbours **out,
                                                struct errbuf *why);

#endif
