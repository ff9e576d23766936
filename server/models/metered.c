#include "server/models/metered.h"

#include "limit/budget.h"
#include "server/models/generate_json.h"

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

enum shoal_err metered_chat(struct model_router *router, const struct query_context *ctx,
                            struct slice model, const struct generator_request *chat,
                            const struct generate_listener *listener, struct generate_stats *stats,
                            struct errbuf *why)
{
    struct limit_reservation guess;
    struct buf json;
    buf_init(&json, (size_t)4 * GENERATOR_PROMPT_BYTES_MAX);
    generate_json_print(chat, &json);
    enum shoal_err rc = json.failed != SHOAL_OK
                            ? json.failed
                            : budget_take_texts(ctx->budget, LIMIT_PROMPT_TOKENS, json.len, &guess,
                                                why);
    if (rc != SHOAL_OK) {
        buf_release(&json);
        return rc;
    }
    const struct generate_request request = { .model = model,
                                              .json = buf_slice(&json),
                                              .version = generate_json_version(chat),
                                              .max_tokens = chat->max_tokens,
                                              .deadline_ns = ctx->deadline_ns,
                                              .flow = ctx->flow };
    rc = model_router_generate(router, &request, listener, stats, why);
    const struct limit_cost used = { .amount = { [LIMIT_PROMPT_TOKENS] = stats->prompt_tokens } };
    count(ctx, &used);
    budget_settle(ctx->budget, &guess, &used);
    buf_release(&json);
    return rc;
}
