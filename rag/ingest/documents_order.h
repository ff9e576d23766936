/* Documents order: the first documents by a time, by their ids or by a field of their metadata.
 *
 * The times of heads have payload indexes, which give the first few without reading the others. A
 * head that lacks a time counts with "stored" (documents_head.h), so that has an index too. The
 * heads that no index covers are read, as are all that match for the other orders.
 *
 * Numbers and dates come before texts, and heads without a value last, in both directions. The ids
 * of the heads break ties. A cursor names a place in this order, so writes between two pages
 * neither repeat nor skip a document that has not changed.
 *
 * Threads: any; blocks. Results lie in the request's arena. */
#ifndef SHOAL_RAG_INGEST_DOCUMENTS_ORDER_H
#define SHOAL_RAG_INGEST_DOCUMENTS_ORDER_H

#include "rag/ingest/documents.h"

/* A cursor has this character, and no id of a point does. */
#define DOCUMENTS_CURSOR_MARK '/'

struct ordered_heads {
    struct point_id *ids;
    struct slice *cursors; /* Each begins a page with its head. */
    size_t len;            /* One more than the limit means that there is a next page. */
    bool wants_index;      /* Many heads were read that documents_index_times would have spared. */
};

/* SHOAL_EINVAL: the order or the cursor is wrong. Else the errors are those of query_scroll(). */
SHOAL_MUST_CHECK enum shoal_err documents_order(struct strict_request r,
                                                const struct documents_query *query,
                                                struct ordered_heads *out);

/* Has the indexes of times made that the collection lacks. That of "stored" is made only if it may
 * have heads already. Errors as word_index_add(). */
SHOAL_MUST_CHECK enum shoal_err documents_index_times(struct gateway *g, struct slice collection,
                                                      bool has_heads,
                                                      const struct query_context *ctx,
                                                      struct errbuf *why);

#endif
