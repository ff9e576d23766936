/* Default vectors: keeps the vectors that /v1/embeddings gives by default out of a collection whose
 * embedder has the same dimension, where they would be compared without an error.
 *
 * Threads: that of the call. It does not block. */
#ifndef SHOAL_RAG_SERVICE_DEFAULT_VECTORS_H
#define SHOAL_RAG_SERVICE_DEFAULT_VECTORS_H

#include "query/plan/plan.h"
#include "server/service/call.h"

/* The module's hook `check_vectors`. SHOAL_EINVAL names the collection's embedder. */
SHOAL_MUST_CHECK enum shoal_err default_vectors_check(struct call *call, const struct op *op,
                                                      const struct query_node *query);

#endif
