/* Front models: answers other gateways that use the models of this one, as a generator would.
 * Private to the NNG front.
 *
 * Threads: any. Calls last as long as the model takes. */
#ifndef SHOAL_RAG_FRONT_NNG_FRONT_MODELS_H
#define SHOAL_RAG_FRONT_NNG_FRONT_MODELS_H

#include "base/pool.h"
#include "server/front/nng/front_nng.h"
#include "wire/rpc.h"

/* A call stays with this gateway's own workers, so that nothing is passed on in circles, and in the
 * zones that it names. One that names any is written to the audit log. */
SHOAL_MUST_CHECK enum shoal_err front_models_embed(const struct front_nng_parts *parts,
                                                   const struct frame *f, uint64_t deadline_ns,
                                                   struct arena *arena, struct buf *reply,
                                                   struct errbuf *why);
/* An rpc_handler for the calls of model_router_forward. Its owner is the front's parts. */
enum shoal_err front_models_call(void *parts, struct rpc_call *call, struct errbuf *why);
/* Opens a stream, whose text is generated on a thread of the pool. */
SHOAL_MUST_CHECK enum shoal_err front_models_generate(const struct front_nng_parts *parts,
                                                      const struct wire_call *call,
                                                      uint64_t deadline_ns, struct pool *pool,
                                                      uint64_t *id, struct errbuf *why);

#endif
