/* Default vectors: lets the default embedder's vectors work in a collection of documents that has
 * the multilingual embedder.
 *
 * Both have one dimension, and programs that name no model mix them. The first such vector makes
 * the default embedder the collection's standby (rag/ingest/standby.h), so no other
 * collection pays for a second embedding. From then on default_vectors_route points such requests
 * to the standby's space.
 *
 * Call it before anything of the request is done. SHOAL_ESCHEMA: the standby was added, and the
 * service runs the call again. SHOAL_EBUSY: as after call_may_wait. SHOAL_EINVAL: the vectors
 * cannot be compared. SHOAL_EUNAVAILABLE: the deadline has come before all passages were embedded.
 *
 * Threads: that of the call. It may block. */
#ifndef SHOAL_RAG_SERVICE_DEFAULT_VECTORS_H
#define SHOAL_RAG_SERVICE_DEFAULT_VECTORS_H

#include "query/plan/plan.h"
#include "server/service/call.h"

/* Returns whether the multilingual embedder makes the vectors of this space. */
bool default_vectors_apply(const struct collection *c, uint32_t space);
/* The module's hook `route_vectors`. */
SHOAL_MUST_CHECK enum shoal_err default_vectors_route(struct call *call, struct op *op,
                                                      struct query_node *query);

#endif
