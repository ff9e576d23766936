/* Metered inference: calls of the model router that are paid from the request's budget. Before a
 * call, tokens are reserved by the length of its texts. Afterwards the model's own count is
 * charged.
 *
 * Threads: the request's thread. */
#ifndef SHOAL_SERVER_MODELS_METERED_H
#define SHOAL_SERVER_MODELS_METERED_H

#include "query/query.h"
#include "server/models/model_router.h"
#include "slm/generator.h"

/* As model_router_embed, and SHOAL_ELIMITED. */
SHOAL_MUST_CHECK enum shoal_err metered_embed(struct model_router *router,
                                              const struct query_context *ctx, struct slice model,
                                              const struct slice *texts, size_t len,
                                              const float **vectors, uint32_t *dim,
                                              uint64_t *tokens, struct errbuf *why);
/* Has the model continue a chat. The callbacks, the flow and the deadline of `chat` are not
 * read. The prompt is paid here, while the caller has reserved what will be generated
 * (call_reserve_tokens). Errors are those of model_router_generate, SHOAL_ELIMITED and
 * SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err metered_chat(struct model_router *router,
                                             const struct query_context *ctx, struct slice model,
                                             const struct generator_request *chat,
                                             const struct generate_listener *listener,
                                             struct generate_stats *stats, struct errbuf *why);

#endif
