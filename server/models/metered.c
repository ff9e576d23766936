#include "server/models/metered.h"

#include "limit/budget.h"

static void count(const struct query_context *ctx, const struct limit_cost *used)
{
    for (size_t i = 0; ctx->used != NULL && i < LIMIT_UNITS_LEN; i++) {
        ctx->used->amount[i] += used->amount[i];
    }
}

enum shoal_err metered_embed(struct model_router *router, const struct query_context *ctx,
                             struct slice model, const struct slice *texts, size_t len,
                             const float **vectors, uint32_t *dim, uint64_t *tokens,
                             struct errbuf *why)
{
    struct limit_reservation guess;
    uint64_t bytes = 0;
    for (size_t i = 0; i < len; i++) {
        bytes += texts[i].len;
    }
    enum shoal_err rc = budget_take_texts(ctx->budget, LIMIT_EMBEDDED_TOKENS, bytes, &guess, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *tokens = 0;
    const struct model_wait wait = { ctx->deadline_ns, ctx->flow };
    rc = model_router_embed(router, model, texts, len, wait, ctx->arena, vectors, dim, tokens, why);
    const struct limit_cost used = { .amount = { [LIMIT_EMBEDDED_TOKENS] = *tokens } };
    count(ctx, &used);
    budget_settle(ctx->budget, &guess, &used);
    return rc;
}

enum shoal_err metered_generate(struct model_router *router, const struct query_context *ctx,
                                const struct generate_request *request,
                                const struct generate_listener *listener,
                                struct generate_stats *stats, struct errbuf *why)
{
    struct limit_reservation guess;
    enum shoal_err rc = budget_take_texts(ctx->budget, LIMIT_PROMPT_TOKENS, request->json.len,
                                          &guess, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct generate_request whose = *request;
    whose.flow = ctx->flow;
    rc = model_router_generate(router, &whose, listener, stats, why);
    const struct limit_cost used = { .amount = { [LIMIT_PROMPT_TOKENS] = stats->prompt_tokens } };
    count(ctx, &used);
    budget_settle(ctx->budget, &guess, &used);
    return rc;
}
