/* Payload index: the indexes that Shoal itself needs in a collection of documents. They are made
 * at their first use.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_RAG_PAYLOAD_INDEX_H
#define SHOAL_RAG_PAYLOAD_INDEX_H

#include "server/gateway/gateway.h"

/* Returns the field's index, or NULL. */
const struct shard_field *payload_index_find(const struct query_info *info, const char *field);
/* Gives the whole collection of which `part` is one a keyword index of the field, unless it has
 * an index. SHOAL_EINVAL: strict mode allows no more indexes. Else as query_info and query_write.
 */
SHOAL_MUST_CHECK enum shoal_err payload_index_ensure(struct gateway *g,
                                                     const struct collection *part,
                                                     const struct query_context *ctx,
                                                     const char *field, struct errbuf *why);
/* In a keyword index each new hash costs a page of the B-tree. So this makes a text index, whose
 * segments are written in sequence. */
SHOAL_MUST_CHECK enum shoal_err payload_index_ensure_hashes(struct gateway *g,
                                                            const struct collection *part,
                                                            const struct query_context *ctx,
                                                            const char *field, struct errbuf *why);

#endif
