#include "models/routing/metered.h"

#include "limit/budget.h"
#include "models/generate_json.h"
#include "models/providers/provider.h"
#include "models/routing/model_bill.h"
#include "models/routing/model_router_private.h"
#include "server/directory/problems.h"

/* A timeout after less than this is blamed on the request, not on its embedder. */
#define SILENCE_NS UINT64_C(5000000000)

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

/* Returns the view whose calls go on the bill. */
static struct model_router view_of(struct model_bill *bill)
{
    struct model_router view = *bill->router;
    view.bill = bill;
    return view;
}

static enum shoal_err reserve_texts(struct model_bill *bill, struct slice model, uint64_t bytes,
                                    struct limit_reservation *guess, struct errbuf *why)
{
    uint32_t output_max = 0;
    TRY(model_bill_open(bill, model, bytes, &output_max, why));
    return budget_take_texts(bill->ctx->budget, LIMIT_EMBEDDED_TOKENS, bytes, guess, why);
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
                                 struct embed_request *out)
{
    const struct collection *c = texts->collection;
    out->texts = texts->list;
    if (c == NULL || texts->are_images ||
        (c->embedder[0] != '\0' && !is_own_embedder(c, texts->model))) {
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
    out->texts = list;
    out->prefix_len = (uint32_t)prefix.len;
    return list == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

void metered_note_embedder(const struct model_router *router, const struct collection *c,
                           enum shoal_err rc, const struct errbuf *why)
{
    if (router->directory == NULL || c->embedder[0] == '\0' ||
        !zone_set_is_within(&c->zones, &router->zones)) {
        return; /* A request with narrower zones may fail where all others succeed. */
    }
    if (rc == SHOAL_OK || err_has_cause(why, ERR_CAUSE_MODEL_COMING)) {
        problem_clear(router->directory, PROBLEM_EMBEDDER, c->name, c->embedder);
    } else if (rc == SHOAL_EUNAVAILABLE || rc == SHOAL_ETIMEOUT || rc == SHOAL_ELIMITED ||
               rc == SHOAL_EPROTO || rc == SHOAL_EIO || rc == SHOAL_ECONFLICT) {
        /* A provider's message may quote the text, which must stay in its zones. */
        problem_report(router->directory, PROBLEM_EMBEDDER, c->name, c->embedder, "%s",
                       c->zones.is_limited ? err_text(rc) : err_why(why, rc));
    }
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
        .are_images = texts->are_images,
        .body = texts->body,
        .long_texts = texts->long_texts,
    };
    struct limit_reservation guess;
    *out = (struct embed_result){ .tokens = 0 };
    TRY(add_prefix(texts, ctx->arena, &request));
    SCOPED(model_bill_close)
    struct model_bill bill = { .router = model_router_for(router, ctx, c),
                               .ctx = ctx,
                               .kind = MODEL_EMBEDDER };
    const uint64_t bytes = texts->are_images ? texts->len * EMBED_IMAGE_BYTES
                                             : bytes_of(request.texts, texts->len);
    TRY(reserve_texts(&bill, request.model, bytes, &guess, why));
    struct model_router view = view_of(&bill);
    const bool is_patient = ctx->deadline_ns >= clock_mono_ns(view.clock) + SILENCE_NS;
    const enum shoal_err rc = model_router_embed(&view, &request, ctx->arena, out, why);
    if (c != NULL && is_own_embedder(c, texts->model) && !texts->are_images &&
        (rc != SHOAL_ETIMEOUT || is_patient)) {
        metered_note_embedder(&view, c, rc, why);
    }
    settle_embedded(ctx, &guess, out->tokens);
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
        TRY(model_router_find(router, MODEL_RERANKER, request->model, &model, why));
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
    SCOPED(model_bill_close) struct model_bill bill = { router, ctx, .kind = MODEL_RERANKER };
    TRY(reserve_texts(&bill, request->model, bytes, &guess, why));
    struct model_router view = view_of(&bill);
    const enum shoal_err rc = model_router_rank(&view, request, wait, scores, stats, why);
    settle_embedded(ctx, &guess, stats->tokens);
    return rc;
}

/* Returns how many tokens may be generated beyond those that the request has reserved. */
static uint64_t tokens_unreserved(const struct budget *budget)
{
    uint64_t left = UINT32_MAX;
    for (size_t i = 0; budget != NULL && i < budget->told.statuses_len; i++) {
        const struct limit_status *s = &budget->told.statuses[i];
        const bool counts = s->rule->unit == LIMIT_GENERATED_TOKENS ||
                            s->rule->unit == LIMIT_TOKENS;
        left = counts && !s->rule->dry_run && s->remaining < left ? s->remaining : left;
    }
    return left;
}

/* Reserves the price of an answer, and lowers the bounds in *granted to what the budgets allow. A
 * provider may write more than the caller has reserved, so it gets a bound of its own. */
static enum shoal_err grant(struct model_bill *bill, struct slice model, uint64_t bytes,
                            struct generator_request *granted, struct provider_terms *terms,
                            struct errbuf *why)
{
    const bool may_leave = model_router_provider_may_have(bill->router, MODEL_GENERATOR, model);
    const uint32_t each = granted->max_tokens > 0 ? granted->max_tokens : GENERATOR_TOKENS_DEFAULT;
    const uint32_t wanted = may_leave ? provider_terms_tokens_wanted(granted) : each;
    uint32_t affordable = wanted;
    const enum shoal_err rc = model_bill_open(bill, model, bytes, &affordable, why);
    const uint64_t left = (uint64_t)each * (terms->answers > 0 ? terms->answers : 1) +
                          tokens_unreserved(bill->ctx->budget);
    const uint32_t allowed = left < affordable ? (uint32_t)left : affordable;
    granted->max_tokens = affordable < each ? affordable : granted->max_tokens;
    terms->tokens_max = allowed < wanted ? allowed : 0;
    granted->terms = may_leave ? terms : NULL;
    return rc;
}

enum shoal_err metered_chat(struct model_router *router, const struct query_context *ctx,
                            struct slice model, const struct generator_request *chat,
                            const struct generate_listener *listener, struct generate_stats *stats,
                            struct errbuf *why)
{
    struct limit_reservation guess;
    SCOPED(model_bill_close) struct model_bill bill = { router, ctx, .kind = MODEL_GENERATOR };
    struct generator_request granted = *chat;
    struct provider_terms terms = provider_terms_of(chat);
    granted.terms = &terms;
    const uint64_t bytes = generate_json_bytes(chat);
    TRY(grant(&bill, model, bytes, &granted, &terms, why));
    TRY(budget_take_texts(ctx->budget, LIMIT_PROMPT_TOKENS, bytes, &guess, why));
    const struct generate_request request = { .model = model,
                                              .chat = &granted,
                                              .deadline_ns = ctx->deadline_ns,
                                              .flow = ctx->flow,
                                              .worker_refusal = terms.worker_refusal };
    struct model_router view = view_of(&bill);
    const enum shoal_err rc = model_router_generate(&view, &request, listener, stats, why);
    const struct limit_cost used = { .amount = { [LIMIT_PROMPT_TOKENS] = stats->prompt_tokens } };
    count(ctx, &used);
    budget_settle(ctx->budget, &guess, &used);
    return rc;
}
