#include "server/models/routing/metered.h"

#include "limit/budget.h"
#include "server/models/generate_json.h"
#include "server/models/providers/provider.h"
#include "server/models/routing/model_bill.h"

static void count(const struct query_context *ctx, const struct limit_cost *used)
{
    for (size_t i = 0; ctx->used != NULL && i < LIMIT_UNITS_LEN; i++) {
        ctx->used->amount[i] += used->amount[i];
    }
}

static uint64_t bytes_of(const struct slice *texts, size_t len)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < len; i++) {
        bytes += texts[i].len;
    }
    return bytes;
}

static enum shoal_err reserve_texts(struct model_bill *bill, struct slice model, uint64_t bytes,
                                    struct limit_reservation *guess, struct errbuf *why)
{
    uint32_t output_max = 0;
    enum shoal_err rc = model_bill_open(bill, model, bytes, &output_max, why);
    if (rc == SHOAL_OK) {
        rc = budget_take_texts(bill->ctx->budget, LIMIT_EMBEDDED_TOKENS, bytes, guess, why);
    }
    if (rc != SHOAL_OK) {
        model_bill_close(bill, 0, 0, 0);
    }
    return rc;
}

static void settle_embedded(const struct query_context *ctx, struct limit_reservation *guess,
                            uint64_t tokens)
{
    const struct limit_cost used = { .amount = { [LIMIT_EMBEDDED_TOKENS] = tokens } };
    count(ctx, &used);
    budget_settle(ctx->budget, guess, &used);
}

/* Returns whether the name, as model_router_find gives it, means the collection's own embedder. */
static bool is_own_embedder(const struct collection *c, struct slice name)
{
    char bare[MODEL_NAME_MAX + 1];
    (void)slice_put(bare, sizeof(bare), 0, name);
    bare[strcspn(bare, "@")] = '\0';
    const struct slice own = slice_make(c->embedder, strcspn(c->embedder, "@"));
    return name.len == 0 || slice_is(name, c->embedder) || provider_model_is_named(bare, own);
}

/* Puts the collection's prefix before each text. A collection that names no embedder has its
 * prefixes for any. */
static enum shoal_err add_prefix(const struct metered_texts *texts, struct arena *arena,
                                 const struct slice **out)
{
    const struct collection *c = texts->collection;
    *out = texts->list;
    if (c == NULL || (c->embedder[0] != '\0' && !is_own_embedder(c, texts->model))) {
        return SHOAL_OK;
    }
    const struct slice prefix = slice_from_str(texts->use == TEXT_QUERY ? c->query_prefix
                                                                        : c->passage_prefix);
    if (prefix.len == 0) {
        return SHOAL_OK;
    }
    struct slice *list = arena_array(arena, texts->len, sizeof(*list));
    for (size_t i = 0; list != NULL && i < texts->len; i++) {
        const size_t room = prefix.len + texts->list[i].len + 1;
        char *text = arena_alloc(arena, room);
        if (text == NULL) {
            return SHOAL_ENOMEM;
        }
        list[i] = slice_make(
            text, slice_put(text, room, slice_put(text, room, 0, prefix), texts->list[i]));
    }
    *out = list;
    return list == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err metered_embed(struct model_router *router, const struct query_context *ctx,
                             const struct metered_texts *texts, struct embed_result *out,
                             struct errbuf *why)
{
    const struct collection *c = texts->collection;
    struct embed_request request = {
        .model = texts->model.len > 0 || c == NULL ? texts->model : slice_from_str(c->embedder),
        .len = texts->len,
        .wait = { ctx->deadline_ns, ctx->flow },
        .fingerprint = c != NULL && is_own_embedder(c, texts->model) ? c->fingerprint : NULL,
        .is_stored = texts->use == TEXT_PASSAGE,
    };
    struct limit_reservation guess;
    *out = (struct embed_result){ .tokens = 0 };
    enum shoal_err rc = add_prefix(texts, ctx->arena, &request.texts);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct model_bill bill = { .router = model_router_for(router, ctx, c),
                               .ctx = ctx,
                               .kind = MODEL_EMBEDDER };
    rc = reserve_texts(&bill, request.model, bytes_of(request.texts, texts->len), &guess, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = model_router_embed(bill.router, &request, ctx->arena, out, why);
    settle_embedded(ctx, &guess, out->tokens);
    model_bill_close(&bill, out->tokens, 0, 0);
    return rc;
}

enum shoal_err metered_rank(struct model_router *router, const struct query_context *ctx,
                            const struct rank_request *request, float *scores,
                            struct rank_stats *stats, struct errbuf *why)
{
    struct model_wait wait = { ctx->deadline_ns, ctx->flow };
    struct served_model model = { .dim = 0 };
    struct limit_reservation guess;
    *stats = (struct rank_stats){ .tokens = 0 };
    if (!request->is_paid &&
        model_router_provider_may_have(router, MODEL_RERANKER, request->model)) {
        const enum shoal_err rc = model_router_find(router, MODEL_RERANKER, request->model, &model,
                                                    why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (!request->is_paid && model.provider[0] == '\0') {
        return model_router_rank(router, request, wait, scores, stats, why);
    }
    const uint64_t now_ns = clock_mono_ns(ctx->clock);
    if (!request->is_paid && now_ns < ctx->deadline_ns) {
        wait.deadline_ns -= (ctx->deadline_ns - now_ns) / 2;
    }
    const uint64_t bytes = request->len * request->question.len +
                           bytes_of(request->texts, request->len);
    struct model_bill bill = { .router = router, .ctx = ctx, .kind = MODEL_RERANKER };
    enum shoal_err rc = reserve_texts(&bill, request->model, bytes, &guess, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = model_router_rank(router, request, wait, scores, stats, why);
    settle_embedded(ctx, &guess, stats->tokens);
    model_bill_set_model(&bill, stats->model, stats->is_at_provider ? stats->place : "");
    model_bill_close(&bill, stats->tokens, 0, 0);
    return rc;
}

enum shoal_err metered_chat(struct model_router *router, const struct query_context *ctx,
                            struct slice model, const struct generator_request *chat,
                            const struct generate_listener *listener, struct generate_stats *stats,
                            struct errbuf *why)
{
    struct limit_reservation guess;
    struct model_bill bill = { .router = router, .ctx = ctx, .kind = MODEL_GENERATOR };
    struct generator_request granted = *chat;
    const uint32_t wanted = chat->max_tokens > 0 ? chat->max_tokens : GENERATOR_TOKENS_DEFAULT;
    uint32_t affordable = wanted;
    struct buf json;
    buf_init(&json, (size_t)4 * GENERATOR_PROMPT_BYTES_MAX);
    generate_json_print(chat, &json);
    const size_t bytes = json.len - chat->tenant.len;
    enum shoal_err rc = json.failed != SHOAL_OK
                            ? json.failed
                            : model_bill_open(&bill, model, bytes, &affordable, why);
    if (rc == SHOAL_OK && affordable < wanted) {
        granted.max_tokens = affordable;
        buf_reset(&json);
        generate_json_print(&granted, &json);
        rc = json.failed;
    }
    if (rc == SHOAL_OK) {
        rc = budget_take_texts(ctx->budget, LIMIT_PROMPT_TOKENS, bytes, &guess, why);
    }
    if (rc != SHOAL_OK) {
        model_bill_close(&bill, 0, 0, 0);
        buf_release(&json);
        return rc;
    }
    const struct generate_request request = { .model = model,
                                              .json = buf_slice(&json),
                                              .version = generate_json_version(chat),
                                              .max_tokens = granted.max_tokens,
                                              .deadline_ns = ctx->deadline_ns,
                                              .flow = ctx->flow };
    rc = model_router_generate(router, &request, listener, stats, why);
    const struct limit_cost used = { .amount = { [LIMIT_PROMPT_TOKENS] = stats->prompt_tokens } };
    count(ctx, &used);
    budget_settle(ctx->budget, &guess, &used);
    model_bill_set_model(&bill, stats->model, stats->is_at_provider ? stats->place : "");
    model_bill_close(&bill, stats->prompt_tokens, stats->cached_tokens, stats->generated_tokens);
    buf_release(&json);
    return rc;
}
