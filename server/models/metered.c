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

/* Prints the request that model_worker_generate.h describes. */
static void print_chat(const struct generator_request *chat, struct buf *out)
{
    struct json_writer w;
    json_writer_init(&w, out);
    json_begin_object(&w);
    json_key(&w, "messages");
    json_begin_array(&w);
    for (size_t i = 0; i < chat->messages_len; i++) {
        json_begin_object(&w);
        json_member_string(&w, "role", chat->messages[i].role);
        json_member_string(&w, "content", chat->messages[i].content);
        json_end_object(&w);
    }
    json_end_array(&w);
    if (chat->messages_constant > 0) {
        json_member_u64(&w, "messages_constant", chat->messages_constant);
    }
    if (chat->stops != NULL) {
        json_key(&w, "stop");
        json_begin_array(&w);
        for (size_t i = 0; i < chat->stops_len; i++) {
            json_put_string(&w, chat->stops[i]);
        }
        json_end_array(&w);
    }
    json_member_u64(&w, "max_tokens", chat->max_tokens);
    if (chat->temperature >= 0) {
        json_member_f32(&w, "temperature", chat->temperature);
    }
    if (chat->top_p > 0) {
        json_member_f32(&w, "top_p", chat->top_p);
    }
    if (chat->top_k > 0) {
        json_member_u64(&w, "top_k", chat->top_k);
    }
    json_member_u64(&w, "seed", chat->seed);
    json_end_object(&w);
}

enum shoal_err metered_chat(struct model_router *router, const struct query_context *ctx,
                            struct slice model, const struct generator_request *chat,
                            const struct generate_listener *listener, struct generate_stats *stats,
                            struct errbuf *why)
{
    struct limit_reservation guess;
    struct buf json;
    buf_init(&json, (size_t)4 * GENERATOR_PROMPT_BYTES_MAX);
    print_chat(chat, &json);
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
