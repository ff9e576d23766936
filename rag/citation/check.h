/* Citation check: tells whether the passages that an earlier answer has read still stand.
 *
 * It compares digests (rag/retrieve/passage_digest.h), and never versions:
 *
 *  1. One fetch gets the heads of all documents, and one the chunks at the cited ids.
 *  2. A passage that is not there may have another id now. Its document is read once, and one more
 *     fetch gets the chunks of all passages that were found in this way.
 *  3. A passage that stands is still changed if its metadata or its tables were read, and differ.
 *
 * A citation that names no tenant, but a tenant's point, is taken for that tenant's.
 *
 * Each read has the caller's rights, so what the caller may not read is gone.
 *
 * Threads: any; blocks. Results lie in ctx->arena. */
#ifndef SHOAL_RAG_CITATION_CHECK_H
#define SHOAL_RAG_CITATION_CHECK_H

#include "rag/retrieve/passages.h"

#define CITATIONS_CHECKED_MAX 256

/* A citation as a client sends it back. Each member may be empty. */
struct sent_citation {
    struct slice document, tenant;
    struct point_id id;
    struct passage_digest digest;
    struct slice quote;
    bool is_uncited;
};

/* A later state takes the place of an earlier one, if several shard keys have the document. */
enum citation_state { CITATION_GONE, CITATION_UNKNOWN, CITATION_CHANGED, CITATION_STANDS };

struct citation_status {
    enum citation_state state;
    uint64_t version;            /* of the document now; 0: there is none */
    const struct passage *place; /* where a passage stands now; NULL: it does not, or has no text */
};

/* Fills `out` for up to CITATIONS_CHECKED_MAX citations. The context must not allow a partial
 * result. Errors are those of query_fetch(), documents_confirm() and table_list_read(). */
SHOAL_MUST_CHECK enum shoal_err citations_check(const struct collection *c,
                                                const struct query_context *ctx,
                                                const struct sent_citation *list, size_t len,
                                                struct citation_status *out, struct errbuf *why);

#endif
