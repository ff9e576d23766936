/* The inference calls of model_worker_calls.h, as their callers make them. */
#include "models/routing/model_router_private.h"

#include <stdio.h>

static bool was_cut(const struct inference_reply *reply, size_t text)
{
    for (size_t i = 0; i < reply->truncated_len; i++) {
        if (reply->truncated[i] == text) {
            return true;
        }
    }
    return false;
}

/* --- read ------------------------------------------------------------------------------------- */

static enum shoal_err attempt_read(struct model_route *route, void *call, struct errbuf *why)
{
    TRY(model_route__call(route, call, why));
    model_meter_texts(&route->meter, 1, 0);
    return SHOAL_OK;
}

enum shoal_err model_router_read(struct model_router *router, struct slice question,
                                 struct slice text, struct model_wait wait, struct slice *answer,
                                 float *score, struct errbuf *why)
{
    const struct inference_request request = { .first = question, .text = text };
    struct inference_reply got = { .len = 0 };
    struct rpc_call read = { &worker_read_rpc, &request, &got, .flow = wait.flow };
    const struct model_call call = { .wanted.kind = MODEL_READER,
                                     .deadline_ns = wait.deadline_ns,
                                     .attempt = attempt_read,
                                     .arg = &read };
    *answer = (struct slice){ NULL, 0 };
    *score = 0;
    TRY(model_router__run(router, &call, why));
    if (got.begin > got.end || got.end > text.len) {
        return err_set(why, SHOAL_EPROTO, "the generator found an answer outside of the text");
    }
    *answer = slice_make(text.data + got.begin, got.end - got.begin);
    *score = got.score;
    return SHOAL_OK;
}

/* --- rank ------------------------------------------------------------------------------------- */

struct rank_attempt {
    const struct rank_request *request;
    uint64_t flow;
    float *scores;
    struct rank_stats *stats;
};

static enum shoal_err rank_at_worker(struct model_route *route, const struct rank_attempt *a,
                                     struct errbuf *why)
{
    const struct rank_request *r = a->request;
    const struct inference_request request = {
        .model = slice_from_str(route->is_default ? NULL : route->name),
        .first = r->question,
        .texts = r->texts,
        .len = r->len,
        .within_ms = r->within_ms,
        .has_fallback = route->has_fallback,
        .bounds = r->bounds,
    };
    SCOPED(arena_release) struct arena arena = arena_make(WIRE_MESSAGE_MAX);
    struct inference_reply got = { .len = 0 };
    struct rpc_call call = { &worker_rank_rpc, &request, &got, &arena, .flow = a->flow };
    TRY(model_route__call(route, &call, why));
    a->stats->tokens += got.tokens;
    const size_t found = got.len < r->len ? got.len : r->len;
    for (size_t i = 0; i < found; i++) {
        a->scores[i] = got.floats[i];
        if (r->truncated != NULL && was_cut(&got, i)) {
            r->truncated[i] = true;
        }
    }
    return found == r->len
               ? SHOAL_OK
               : err_set(why, SHOAL_EPROTO, "the generator scored %zu texts of %zu", found, r->len);
}

static enum shoal_err attempt_rank(struct model_route *route, void *arg, struct errbuf *why)
{
    const struct rank_attempt *call = arg;
    const struct rank_request *r = call->request;
    (void)snprintf(call->stats->model, sizeof(call->stats->model), "%s", route->model.name);
    (void)snprintf(call->stats->place, sizeof(call->stats->place), "%s", route->worker);
    call->stats->is_at_provider = route->model.provider[0] != '\0';
    const uint64_t before = call->stats->tokens;
    const enum shoal_err rc = route->provider == NULL
                                  ? rank_at_worker(route, call, why)
                                  : provider_rank(route->provider, r, call->scores, why);
    call->stats->tokens += route->provider == NULL ? 0 : route->provider->tokens;
    route->usage.input = call->stats->tokens - before;
    route->probe_tokens = route->provider == NULL ? 0 : route->provider->probe_tokens;
    if (rc == SHOAL_OK) {
        model_meter_texts(&route->meter, r->len, route->usage.input);
    }
    return rc;
}

enum shoal_err model_router_rank(struct model_router *router, const struct rank_request *request,
                                 struct model_wait wait, float *scores, struct rank_stats *stats,
                                 struct errbuf *why)
{
    struct rank_attempt r = { .request = request, .flow = wait.flow, .stats = stats };
    const struct model_call call = { .wanted = { .kind = MODEL_RERANKER, .model = request->model },
                                     .deadline_ns = wait.deadline_ns,
                                     .attempt = attempt_rank,
                                     .arg = &r };
    r.scores = scores;
    *stats = (struct rank_stats){ .tokens = 0 };
    return model_router__run(router, &call, why);
}

/* --- calls that only workers answer ----------------------------------------------------------- */

static enum shoal_err attempt_texts(struct model_route *route, void *arg, struct errbuf *why)
{
    struct rpc_call call = *(const struct rpc_call *)arg;
    struct inference_request request = *(const struct inference_request *)call.request;
    const struct inference_reply *got = call.reply;
    if (route->model.provider[0] != '\0') {
        return err_set(why, SHOAL_EUNSUPPORTED, "%s does not know the call \"%s\"", route->worker,
                       call.rpc->name);
    }
    request.model = slice_from_str(route->name);
    call.request = &request;
    TRY(model_route__call(route, &call, why));
    model_meter_texts(&route->meter, got->len, got->tokens);
    return SHOAL_OK;
}

enum shoal_err model_router__call_worker(struct model_router *router, struct rpc_call *call,
                                         struct errbuf *why)
{
    const struct inference_request *request = call->request;
    const bool counts = call->rpc == &worker_count_rpc;
    const enum model_kind judge = call->rpc == &worker_entail_rpc ? MODEL_ENTAILMENT
                                                                  : MODEL_RERANKER;
    const struct model_call routed = { .wanted = { .kind = counts ? MODEL_EMBEDDER : judge,
                                                   .model = request->model },
                                       .deadline_ns = call->deadline_ns,
                                       .is_lookup = counts,
                                       .attempt = attempt_texts,
                                       .arg = call };
    return model_router__run(router, &routed, why);
}

/* On success the reply has a result for each text. */
static enum shoal_err call_with_texts(struct model_router *router, const struct rpc *rpc,
                                      const struct worker_texts *t, struct arena *arena,
                                      struct inference_reply *out, struct errbuf *why)
{
    const struct inference_request request = { t->model, t->first, .texts = t->list,
                                               .len = t->len };
    struct rpc_call call = { rpc, &request, out, arena, t->wait.deadline_ns, .flow = t->wait.flow };
    if (t->len > WORKER_TEXTS_MAX) {
        return err_set(why, SHOAL_EINVAL, "%zu %s; at most %d", t->len,
                       rpc == &worker_entail_rpc ? "hypotheses" : "texts", WORKER_TEXTS_MAX);
    }
    TRY(model_router__call_worker(router, &call, why));
    return out->len == t->len
               ? SHOAL_OK
               : err_set(why, SHOAL_EPROTO, "%s: the generator's reply does not fit", rpc->name);
}

enum shoal_err model_router_entail(struct model_router *router, const struct worker_texts *texts,
                                   struct entailment_verdict *out, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(WIRE_MESSAGE_MAX);
    struct inference_reply got = { .len = 0 };
    TRY(call_with_texts(router, &worker_entail_rpc, texts, &arena, &got, why));
    for (size_t i = 0; i < got.len; i++) {
        out[i] = got.verdicts[i];
        out[i].input.truncated = was_cut(&got, i);
    }
    return SHOAL_OK;
}

enum shoal_err model_router_locate(struct model_router *router, const struct worker_texts *texts,
                                   struct answer_location *out, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(WIRE_MESSAGE_MAX);
    struct inference_reply got = { .len = 0 };
    TRY(call_with_texts(router, &worker_locate_rpc, texts, &arena, &got, why));
    for (size_t i = 0; i < got.len; i++) {
        out[i] = got.locations[i];
    }
    return SHOAL_OK;
}

enum shoal_err model_router_count(struct model_router *router, const struct worker_texts *texts,
                                  uint32_t *tokens, uint32_t *tokens_max, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(WIRE_MESSAGE_MAX);
    struct inference_reply got = { .len = 0 };
    TRY(call_with_texts(router, &worker_count_rpc, texts, &arena, &got, why));
    for (size_t i = 0; i < got.len; i++) {
        tokens[i] = got.tokens_each[i];
    }
    *tokens_max = got.tokens_max;
    return SHOAL_OK;
}
