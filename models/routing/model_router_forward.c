/* The inference calls in JSON that a gateway takes from other gateways. It forwards those of
 * model_worker_calls.h to its workers. Two further calls take requests to embed to its providers.
 */
#include "base/json/json_schema.h"
#include "models/routing/model_router_private.h"

static struct model_wait wait_of(const struct rpc_call *call)
{
    return (struct model_wait){ call->deadline_ns, call->flow };
}

/* --- calls of workers ------------------------------------------------------------------------- */

static enum shoal_err forward_read(struct model_router *router, struct rpc_call *call,
                                   struct errbuf *why)
{
    const struct inference_request *r = call->request;
    struct inference_reply *out = call->reply;
    struct slice answer;
    TRY(model_router_read(router, r->first, r->text, wait_of(call), &answer, &out->score, why));
    out->begin = (uint64_t)(answer.data - r->text.data);
    out->end = out->begin + answer.len;
    return SHOAL_OK;
}

static enum shoal_err forward_rank(struct model_router *router, struct rpc_call *call,
                                   struct errbuf *why)
{
    const struct inference_request *r = call->request;
    struct inference_reply *out = call->reply;
    bool truncated[WIRE_TEXTS_MAX] = { false };
    const struct rank_request request = { r->model,           r->first,
                                          r->texts,           r->len,
                                          r->within_ms,       .truncated = truncated,
                                          .bounds = r->bounds };
    struct rank_stats stats;
    float *scores = arena_array(call->arena, r->len, sizeof(*scores));
    TRY_ALLOC(out->floats = scores);
    TRY_ALLOC(out->truncated = arena_array(call->arena, r->len, sizeof(*out->truncated)));
    TRY(model_router_rank(router, &request, wait_of(call), scores, &stats, why));
    out->tokens = stats.tokens;
    for (; out->len < r->len; out->len++) {
        if (truncated[out->len]) {
            out->truncated[out->truncated_len++] = out->len;
        }
    }
    return SHOAL_OK;
}

/* --- calls of providers ----------------------------------------------------------------------- */

static enum shoal_err embed(void *router, struct rpc_call *call, struct errbuf *why)
{
    const struct inference_request *r = call->request;
    const bool are_images = call->rpc == &embed_images_rpc;
    const struct embed_request request = { .model = r->model,
                                           .texts = are_images ? r->texts : &r->text,
                                           .len = are_images ? r->len : 1,
                                           .wait = wait_of(call),
                                           .are_images = are_images,
                                           .body = r->text,
                                           .long_texts = r->bounds.parts_max == 1
                                                             ? LONG_TEXTS_CUT
                                                             : LONG_TEXTS_IN_PARTS };
    struct embed_result got;
    TRY(model_router_embed(router, &request, call->arena, &got, why));
    *(struct inference_reply *)call->reply = (struct inference_reply){
        .floats = got.vectors, .len = r->len * got.dim, .tokens = got.tokens, .json = got.reply
    };
    return SHOAL_OK;
}

static void write_vectors(struct json_writer *w, const void *reply)
{
    const struct inference_reply *got = reply;
    json_put_floats(w, got->floats, got->len);
}

static enum shoal_err take_vectors(struct json_reader *r, struct json_value v, void *reply)
{
    struct inference_reply *got = reply;
    float *floats = arena_array(r->arena, json_len(v), sizeof(*floats));
    TRY_ALLOC(got->floats = floats);
    got->len = json_floats(v, floats, json_len(v)) ? json_len(v) : 0;
    return SHOAL_OK;
}

static const struct json_type vectors_type = { .write = write_vectors, .take = take_vectors };

#define ARGUMENT(key, member) JSON_FIELD(key, struct inference_request, member)
#define TOKENS JSON_FIELD("tokens", struct inference_reply, tokens)

const struct rpc embed_images_rpc = {
    .name = "embed.images",
    .request = JSON_TYPE(.size = sizeof(struct inference_request),
                         JSON_MEMBERS({ ARGUMENT("model", model) },
                                      { ARGUMENT("has_fallback", has_fallback) },
                                      { JSON_FIELD_LIST("images", struct inference_request, texts,
                                                        len, json_slice_type),
                                        .required = true, .max = WIRE_TEXTS_MAX })),
    .reply = JSON_TYPE(.size = sizeof(struct inference_reply),
                       JSON_MEMBERS({ JSON_FIELD_BY("vectors", vectors_type) }, { TOKENS })),
    .handler = embed,
};

/* It carries a client's request and the provider's reply, each as a string of JSON. */
const struct rpc embed_verbatim_rpc = {
    .name = "embed.verbatim",
    .request = JSON_TYPE(.size = sizeof(struct inference_request),
                         JSON_MEMBERS(
                             { ARGUMENT("model", model) },
                             { ARGUMENT("body", text), .required = true, .min = 1 },
                             { ARGUMENT("parts_max", bounds.parts_max), .if_empty = JSON_LEFT_OUT },
                             { ARGUMENT("has_fallback", has_fallback) })),
    .reply = JSON_TYPE(.size = sizeof(struct inference_reply),
                       JSON_MEMBERS({ JSON_FIELD("reply", struct inference_reply, json) },
                                    { TOKENS })),
    .handler = embed,
};

/* --- dispatch --------------------------------------------------------------------------------- */

enum shoal_err model_router_forward(struct model_router *router, struct rpc_call *call,
                                    struct errbuf *why)
{
    /* The gateway that has sent the call keeps the pauses itself. */
    const struct inference_request *r = call->request;
    struct model_fallback fallback = { .exists = r->has_fallback, .ignores_pauses = true };
    struct model_router view = *router;
    view.fallback = &fallback;
    if (call->rpc->handler == embed) {
        return embed(&view, call, why);
    }
    if (call->rpc == &worker_rank_rpc) {
        return forward_rank(&view, call, why);
    }
    return call->rpc == &worker_read_rpc ? forward_read(router, call, why)
                                         : model_router__call_worker(router, call, why);
}
