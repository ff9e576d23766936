#include "server/models/model_worker_generate.h"

#include "base/json/json.h"
#include "base/mem.h"
#include "slm/generator.h"

#include <string.h>

/* One on its way: what its callbacks need. */
struct generation_run {
    struct model_cache *model_cache;
    struct model_handle loan;
    struct stream *stream;
};

/* --- what comes out --------------------------------------------------------------------------- */

static bool on_piece(void *arg, struct slice text)
{
    const struct generation_run *run = arg;
    struct buf json;
    struct json_writer w;
    buf_init(&json, 1u << 20);
    json_writer_init(&w, &json);
    json_begin_object(&w);
    json_member_string(&w, "text", text);
    json_end_object(&w);
    bool going = json.failed == SHOAL_OK && stream_push(run->stream, buf_slice(&json));
    buf_release(&json);
    return going;
}

static bool is_unwanted(void *arg)
{
    const struct generation_run *run = arg;
    return stream_is_canceled(run->stream);
}

static const char *finish_word(enum finish finish)
{
    static const char *const words[] = { "stop", "length", "canceled", "deadline", "failed" };
    return words[finish];
}

static void on_end(void *arg, const struct generation_end *end)
{
    struct generation_run *run = arg;
    struct buf json;
    struct json_writer w;
    buf_init(&json, 1u << 16);
    json_writer_init(&w, &json);
    json_begin_object(&w);
    json_member_str(&w, "finish", finish_word(end->finish));
    json_member_u64(&w, "prompt_tokens", end->prompt_tokens);
    json_member_u64(&w, "cached_tokens", end->cached_tokens);
    json_member_u64(&w, "generated_tokens", end->generated_tokens);
    if (end->rc != SHOAL_OK) {
        json_member_u64(&w, "code", (uint64_t)end->rc);
        json_member_str(&w, "error", end->why);
    }
    json_end_object(&w);
    if (json.failed == SHOAL_OK) {
        (void)stream_push(run->stream,
                          buf_slice(&json)); /* a cancelled stream hears nothing more */
    }
    buf_release(&json);
    stream_finish(run->stream);
    model_cache_release(run->model_cache, &run->loan);
    mem_free(run);
}

/* --- what goes in ----------------------------------------------------------------------------- */

static double number_or(struct json_value v, const char *key, double fallback)
{
    struct json_value member;
    double d = fallback;
    return json_get(v, key, &member) && json_f64(member, &d) ? d : fallback;
}

static uint64_t whole_or(struct json_value v, const char *key, uint64_t max, uint64_t fallback)
{
    struct json_value member;
    uint64_t n = 0;
    return json_get(v, key, &member) && json_u64(member, &n) && n <= max ? n : fallback;
}

static enum shoal_err parse_messages(struct json_value list, struct arena *arena,
                                     struct generator_request *out, struct errbuf *why)
{
    size_t len = json_len(list);
    if (json_kind(list) != JSON_ARRAY || len == 0 || len > GENERATOR_MESSAGES_MAX) {
        return err_set(why, SHOAL_EINVAL, "messages: from 1 to %d", GENERATOR_MESSAGES_MAX);
    }
    struct chat_message *messages = arena_array(arena, len, sizeof(*messages));
    if (messages == NULL) {
        return SHOAL_ENOMEM;
    }
    struct json_value v;
    struct json_value role;
    struct json_value content;
    size_t i = 0;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v); i++) {
        if (!json_get(v, "role", &role) || !json_string(role, &messages[i].role) ||
            !json_get(v, "content", &content) || !json_string(content, &messages[i].content)) {
            return err_set(why, SHOAL_EINVAL, "messages[%zu] wants a role and a content", i);
        }
    }
    out->messages = messages;
    out->messages_len = len;
    return SHOAL_OK;
}

static enum shoal_err parse_stops(struct json_value v, struct arena *arena,
                                  struct generator_request *out, struct errbuf *why)
{
    struct json_value list;
    struct json_value s;
    if (!json_get(v, "stop", &list) || json_kind(list) == JSON_NULL) {
        return SHOAL_OK;
    }
    size_t len = json_len(list);
    struct slice *stops = arena_array(arena, len, sizeof(*stops));
    if (stops == NULL) {
        return SHOAL_ENOMEM;
    }
    if (len > GENERATOR_STOPS_MAX) {
        return err_set(why, SHOAL_EINVAL, "stop: at most %d strings", GENERATOR_STOPS_MAX);
    }
    size_t i = 0;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &s); i++) {
        if (!json_string(s, &stops[i])) {
            return err_set(why, SHOAL_EINVAL, "stop[%zu] is no string", i);
        }
    }
    out->stops = stops;
    out->stops_len = len;
    return SHOAL_OK;
}

static enum shoal_err parse_request(struct json_value v, struct arena *arena,
                                    struct generator_request *out, struct errbuf *why)
{
    struct json_value messages;
    if (!json_get(v, "messages", &messages)) {
        return err_set(why, SHOAL_EINVAL, "messages: missing");
    }
    enum shoal_err rc = parse_messages(messages, arena, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = parse_stops(v, arena, out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct json_value begun;
    if (json_get(v, "begun", &begun) && !json_string(begun, &out->begun)) {
        return err_set(why, SHOAL_EINVAL, "begun: no string");
    }
    out->messages_constant = (size_t)whole_or(v, "messages_constant", out->messages_len, 0);
    out->flow = whole_or(v, "flow", UINT64_MAX, 0);
    out->max_tokens = (uint32_t)whole_or(v, "max_tokens", UINT32_MAX, 0);
    out->temperature = (float)number_or(v, "temperature", -1);
    out->top_k = (uint32_t)whole_or(v, "top_k", UINT32_MAX, 0);
    out->top_p = (float)number_or(v, "top_p", 0);
    out->seed = (uint32_t)whole_or(v, "seed", UINT32_MAX, 0);
    return SHOAL_OK;
}

/* Opens the stream and hands the request on. The run is the generator's from then on. */
static enum shoal_err start(struct generation_run *run, struct generator_request *request,
                            struct streams *streams, uint64_t *id_out, struct errbuf *why)
{
    enum shoal_err rc = stream_open(streams, &run->stream, id_out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    request->arg = run;
    struct stream *stream = run->stream;
    rc = generator_submit(run->loan.generator, request, why);
    if (rc != SHOAL_OK) {
        (void)streams_cancel(streams, *id_out);
        stream_finish(stream);
    }
    return rc;
}

enum shoal_err generation_open(const struct generation_config *config, struct json_value request,
                               uint64_t deadline_ns, struct arena *arena, uint64_t *id_out,
                               struct errbuf *why)
{
    struct json_value v;
    struct slice model = { NULL, 0 };
    struct generator_request parsed = { .deadline_ns = deadline_ns,
                                        .on_piece = on_piece,
                                        .is_unwanted = is_unwanted,
                                        .on_end = on_end };
    enum shoal_err rc = parse_request(request, arena, &parsed, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (json_get(request, "model", &v) && !json_string(v, &model)) {
        return err_set(why, SHOAL_EINVAL, "model: no string");
    }
    struct generation_run *run = mem_calloc(1, sizeof(*run));
    if (run == NULL) {
        return SHOAL_ENOMEM;
    }
    run->model_cache = config->model_cache;
    rc = model_cache_acquire(run->model_cache, MODEL_GENERATOR, model, deadline_ns, &run->loan,
                             why);
    if (rc != SHOAL_OK) {
        mem_free(run);
        return rc;
    }
    rc = start(run, &parsed, config->streams, id_out, why);
    if (rc != SHOAL_OK) {
        model_cache_release(run->model_cache, &run->loan);
        mem_free(run);
    }
    return rc;
}
