/* Metered: calls of models that are paid from the budget of the request they are made for. Before a
 * call the length of its texts is taken as a guess, after it the tokens that the model counted.
 *
 * Threads: that of the request. */
#ifndef SHOAL_SERVER_MODELS_METERED_H
#define SHOAL_SERVER_MODELS_METERED_H

#include "query/query.h"
#include "server/models/model_router.h"

/* As model_router_embed, and SHOAL_ELIMITED. */
SHOAL_MUST_CHECK enum shoal_err metered_embed(struct model_router *g,
                                              const struct query_context *ctx, struct slice model,
                                              const struct slice *texts, size_t len,
                                              const float **vectors, uint32_t *dim,
                                              uint64_t *tokens, struct errbuf *why);
/* As model_router_generate, and SHOAL_ELIMITED. Pays for the prompt; what is generated was taken
 * before the request's work began (rest_reserve_tokens). */
SHOAL_MUST_CHECK enum shoal_err metered_generate(struct model_router *g,
                                                 const struct query_context *ctx,
                                                 const struct generate_request *request,
                                                 const struct generate_listener *listener,
                                                 struct generate_stats *stats, struct errbuf *why);

#endif
