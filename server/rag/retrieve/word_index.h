/* Word index: finds passages of documents by their words, beside their vectors.
 *
 * A name, a code or a number has next to no meaning for an embedder. So the title, the section and
 * the text of every chunk are in payload indexes that rank by BM25, made with the collection. One
 * that an earlier version made gets them when it is first asked. Until they are there, or where
 * they cannot be, passages are found by vectors alone.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_SERVER_RAG_RETRIEVE_WORD_INDEX_H
#define SHOAL_SERVER_RAG_RETRIEVE_WORD_INDEX_H

#include "base/err.h"
#include "query/query.h"
#include "server/gateway/gateway.h"

/* The fields that are searched; each has an index. */
#define WORD_INDEX_FIELDS 3
extern const struct slice word_index_fields[WORD_INDEX_FIELDS];

/* Has the indexes made that the collection of this name lacks, in all its parts. Returns when the
 * order is durable; the shards follow. An index that a user made on one of the fields stays as it
 * is. SHOAL_EINVAL: strict mode lets the collection have no more indexes; errors as
 * query_write's. */
SHOAL_MUST_CHECK enum shoal_err word_index_add(struct gateway *g, struct slice collection,
                                               const struct query_context *ctx, struct errbuf *why);

#endif
