/* Metered inference: calls of the model router that are paid from the request's budget. Before a
 * call, tokens are reserved by the length of its texts. Afterwards the model's own count is
 * charged, and its price (model_bill.h).
 *
 * Threads: the request's thread. */
#ifndef SHOAL_MODELS_ROUTING_METERED_H
#define SHOAL_MODELS_ROUTING_METERED_H

#include "models/routing/model_router.h"
#include "query/query.h"
#include "slm/generator.h"

enum text_use {
    TEXT_QUERY,  /* Its vector is used once. */
    TEXT_PASSAGE /* Its vector is stored. */
};

struct metered_texts {
    const struct collection *collection; /* whose texts they are; NULL: of none */
    enum text_use use;
    bool are_images;    /* as in struct embed_request */
    struct slice model; /* empty: the collection's embedder, or else the default */
    const struct slice *list;
    size_t len;
    struct slice body; /* as in struct embed_request; the list then only stands for its size */
    enum long_texts long_texts;
};

/* As model_router_embed, and SHOAL_ELIMITED. Any view of the router will do: the collection decides
 * whether a provider may be used, which prefixes go before the texts, and which fingerprint its own
 * embedder must have. */
SHOAL_MUST_CHECK enum shoal_err metered_embed(struct model_router *router,
                                              const struct query_context *ctx,
                                              const struct metered_texts *texts,
                                              struct embed_result *out, struct errbuf *why);
/* Enters the outcome of a call of the collection's own embedder in the list of problems. The router
 * is the call's view. metered_embed does this itself. */
void metered_note_embedder(const struct model_router *router, const struct collection *c,
                           enum shoal_err rc, const struct errbuf *why);
/* As model_router_rank, and SHOAL_ELIMITED. The tokens count as embedded ones. Unless the request
 * is paid, it is one step of a larger one: a worker's tokens are then free, and a provider gets
 * only half of the time that is left. */
SHOAL_MUST_CHECK enum shoal_err metered_rank(struct model_router *router,
                                             const struct query_context *ctx,
                                             const struct rank_request *request, float *scores,
                                             struct rank_stats *stats, struct errbuf *why);
/* Has the model continue a chat; alias_chat.h does so for a name that may be an alias. The
 * callbacks, the flow and the deadline of `chat` are not read. The prompt is paid here, while the
 * caller has reserved what will be generated (call_reserve_tokens). Errors are those of
 * model_router_generate, SHOAL_ELIMITED and SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err metered_chat(struct model_router *router,
                                             const struct query_context *ctx, struct slice model,
                                             const struct generator_request *chat,
                                             const struct generate_listener *listener,
                                             struct generate_stats *stats, struct errbuf *why);

#endif
