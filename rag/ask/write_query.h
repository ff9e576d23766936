/* Written query: the answer to a question about a->table, by SQL that a language model writes.
 *
 * Private to the directory. Threads: that of the answer; blocks. */
#ifndef SHOAL_RAG_ASK_WRITE_QUERY_H
#define SHOAL_RAG_ASK_WRITE_QUERY_H

#include "rag/ask/sources.h"

/* Asks the plan's model within the deadline of `ctx`. If its query finds rows, these are said, and
 * the zeroed *s gets them as its only source. Otherwise nothing is said, and the caller has the
 * model read passages, which also tells of a model that fails. SHOAL_ENOMEM, or a missing shard. */
SHOAL_MUST_CHECK enum shoal_err write_query(struct answer_run *a, const struct query_context *ctx,
                                            struct sources *s, struct errbuf *why);

#endif
