/* Model arrival: has a missing language model downloaded before a request relies on its size.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_ROUTING_MODEL_ARRIVAL_H
#define SHOAL_MODELS_ROUTING_MODEL_ARRIVAL_H

#include "models/routing/model_router.h"

/* After a success, model_router_find describes the model by its file. Does nothing for an alias, or
 * for a model that is there. Otherwise it waits and fails as a call of the model does. `router` is
 * a view for `ctx`. */
SHOAL_MUST_CHECK enum shoal_err model_arrival_await(struct model_router *router,
                                                    const struct query_context *ctx,
                                                    const char *name, struct errbuf *why);

#endif
