/* POST /v1/chat/completions: a chat is answered by a language model, or from the documents of a
 * collection, whose name stands in the place of the model's then. */
#include "server/front/openai/openai.h"

#include "server/front/openai/chat_answer.h"
#include "server/front/openai/handlers.h"
#include "server/models/metered.h"
#include "server/service/embeddings.h"
#include "slm/generator.h"

#include <assert.h>

/* Reads the body by the keys of the operation's request and by `more`, which only this dialect has.
 * Any other argument has no effect, and *ignored gets the name of the first. The operation itself
 * says what is missing. */
static enum shoal_err read_body(struct rest_call *call, const struct json_key *more,
                                size_t more_len, void *out, struct slice *ignored)
{
    const struct json_type *type = call->base.operation->handler->request;
    struct json_key keys[JSON_KEYS_MAX];
    struct json_value body;
    struct json_reader r = { .arena = call->base.arena,
                             .why = &call->base.why,
                             .manner = type->manner,
                             .ignored = ignored };
    const enum shoal_err rc = rest_body(call, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (json_kind(body) != JSON_OBJECT) {
        return err_set(r.why, SHOAL_EINVAL, "the body must be an object");
    }
    const size_t len = type->keys_len + more_len;
    assert(len <= JSON_KEYS_MAX);
    for (size_t i = 0; i < len; i++) {
        keys[i] = i < type->keys_len ? type->keys[i] : more[i - type->keys_len];
        keys[i].required = false;
    }
    return json_read(&r, body, keys, len, out);
}

enum shoal_err rest_embeddings(struct rest_call *call)
{
    static const struct json_key user = { JSON_BY("user", json_take_seen) };
    struct embeddings_request request = { 0 };
    const enum shoal_err rc = read_body(call, &user, 1, &request, &request.ignored);
    return rc == SHOAL_OK ? rest_reply(call, &request) : rc;
}

static bool on_piece(void *arg, struct slice text)
{
    return chat_answer_add(arg, text);
}

static bool is_gone(void *arg)
{
    return chat_answer_is_unwanted(arg);
}

static void print_request(struct rest_call *call, const struct chat_request *r, struct buf *out)
{
    struct json_writer w;
    json_writer_init(&w, out);
    json_begin_object(&w);
    json_member_raw(&w, "messages", r->messages);
    if (r->stops.len > 0) {
        json_member_raw(&w, "stop", r->stops);
    }
    json_member_u64(&w, "max_tokens", r->max_tokens);
    if (r->has_temperature) {
        json_member_f32(&w, "temperature", r->temperature);
    }
    if (r->has_temperature || r->has_top_p) {
        json_member_f32(&w, "top_p", r->top_p);
    }
    if (r->top_k > 0) {
        json_member_u64(&w, "top_k", r->top_k);
    }
    json_member_u64(&w, "seed",
                    r->has_seed ? r->seed
                                : rand_below(gateway_rand(call->base.gateway), UINT32_MAX));
    json_end_object(&w);
}

static enum shoal_err generate(struct chat_answer *a, struct generate_stats *stats)
{
    struct rest_call *call = a->call;
    struct buf json;
    buf_init(&json, 4 * GENERATOR_PROMPT_BYTES_MAX);
    print_request(call, a->request, &json);
    enum shoal_err rc = json.failed;
    if (rc != SHOAL_OK) {
        goto done;
    }
    const struct generate_request request = { .model = slice_from_str(a->model),
                                              .json = buf_slice(&json),
                                              .deadline_ns = call->base.ctx.deadline_ns };
    const struct generate_listener l = { .piece = on_piece, .is_gone = is_gone, .arg = a };
    rc = metered_generate(gateway_model_router(call->base.gateway), &call->base.ctx, &request, &l,
                          stats, &call->base.why);
done:
    buf_release(&json);
    return rc;
}

static enum shoal_err answer_by_model(struct rest_call *call, struct chat_request *request,
                                      const struct served_model *model)
{
    struct chat_answer a;
    struct generate_stats stats = { 0 };
    enum shoal_err rc = call_reserve_tokens(&call->base, request->max_tokens, &request->max_tokens);
    if (rc != SHOAL_OK) {
        return rc;
    }
    chat_answer_init(&a, call, request, model->name);
    rc = generate(&a, &stats);
    call_settle_tokens(&call->base, stats.generated_tokens);
    const struct chat_end end = { .finish = stats.finish,
                                  .prompt_tokens = stats.prompt_tokens,
                                  .generated_tokens = stats.generated_tokens };
    rc = chat_answer_end(&a, rc, &end);
    chat_answer_release(&a);
    return rc;
}

enum shoal_err rest_chat(struct rest_call *call)
{
    struct json_value body;
    struct chat_request request;
    struct served_model model;
    enum shoal_err rc = rest_body(call, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = chat_parse(body, call->base.arena, &request, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = models_choose(&call->base, MODEL_GENERATOR, request.model, &model);
    if (rc == SHOAL_OK) {
        return answer_by_model(call, &request, &model);
    }
    const bool named = request.model.len > 0 &&
                       caller_collection(call->base.caller, call->base.gateway, request.model,
                                         &call->base.collection, NULL) == SHOAL_OK;
    return named ? openai_answer_from_documents(call, &request) : rc;
}
