#include "models/routing/model_arrival.h"

#include "base/scope.h"
#include "query/query.h"

#define LISTED_LOOK_NS (20 * NS_PER_MS)

static bool is_missing(struct model_router *router, const char *name)
{
    struct served_model model;
    return model_router_find(router, MODEL_GENERATOR, slice_from_str(name), &model, NULL) ==
               SHOAL_OK &&
           model.is_awaited;
}

static bool drop_piece(void *arg, struct slice text)
{
    (void)arg;
    (void)text;
    return true;
}

static bool is_gone(void *arg)
{
    (void)arg;
    return false;
}

/* Only a call of the model begins its download, so this one asks for a single token. */
enum shoal_err model_arrival_await(struct model_router *router, const struct query_context *ctx,
                                   const char *name, struct errbuf *why)
{
    if (!is_missing(router, name)) {
        return SHOAL_OK;
    }
    const struct generator_request chat = { .prompt = SLICE_LIT("."), .max_tokens = 1 };
    const struct generate_request request = { .model = slice_from_str(name),
                                              .chat = &chat,
                                              .deadline_ns = ctx->deadline_ns,
                                              .flow = ctx->flow };
    const struct generate_listener listener = { .piece = drop_piece, .is_gone = is_gone };
    struct generate_stats stats;
    TRY(model_router_generate(router, &request, &listener, &stats, why));
    /* The worker describes the model with its next registration. */
    const uint64_t until_ns = clock_mono_ns(ctx->clock) + (MODEL_ROUTER_STALE_MS * NS_PER_MS);
    while (is_missing(router, name) && clock_mono_ns(ctx->clock) < until_ns) {
        clock_pause_until(ctx->clock, clock_mono_ns(ctx->clock) + LISTED_LOOK_NS);
    }
    return SHOAL_OK;
}
