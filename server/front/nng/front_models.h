/* Front models: answers other gateways that use the models of this one, as a generator would.
 * Private to the NNG front.
 *
 * Threads: any. Calls last as long as the model takes. */
#ifndef SHOAL_SERVER_FRONT_NNG_FRONT_MODELS_H
#define SHOAL_SERVER_FRONT_NNG_FRONT_MODELS_H

#include "base/pool.h"
#include "server/models/model_router.h"
#include "wire/message.h"
#include "wire/streams.h"

/* `own`: model_router_local(), so that nothing is passed on in circles. */
SHOAL_MUST_CHECK enum shoal_err front_models_embed(struct model_router *own, const struct frame *f,
                                                   uint64_t deadline_ns, struct arena *arena,
                                                   struct buf *reply, struct errbuf *why);
/* Opens a stream, whose text is generated on a thread of the pool. */
SHOAL_MUST_CHECK enum shoal_err front_models_generate(struct model_router *own, struct slice json,
                                                      struct model_wait wait,
                                                      struct streams *streams, struct pool *pool,
                                                      uint64_t *id, struct errbuf *why);

#endif
