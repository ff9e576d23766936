#include "server/models/model_worker_generate.h"

#include "base/json/json_members.h"
#include "base/mem.h"

#include <stdio.h>

/* What the callbacks of one generation need. */
struct generation_run {
    struct model_cache *model_cache;
    struct model_handle handle;
    struct stream *stream;
};

/* --- what comes out --------------------------------------------------------------------------- */

bool generation_push_text(struct stream *stream, struct slice text)
{
    struct buf json;
    struct json_writer w;
    buf_init(&json, 1u << 20);
    json_writer_init(&w, &json);
    json_begin_object(&w);
    json_member_string(&w, "text", text);
    json_end_object(&w);
    bool going = json.failed == SHOAL_OK && stream_push(stream, buf_slice(&json));
    buf_release(&json);
    return going;
}

void generation_push_end(struct stream *stream, const struct generate_stats *stats,
                         enum shoal_err rc, const char *error)
{
    struct buf json;
    struct json_writer w;
    buf_init(&json, 1u << 16);
    json_writer_init(&w, &json);
    json_begin_object(&w);
    json_member_str(&w, "finish", stats->finish);
    json_member_u64(&w, "prompt_tokens", stats->prompt_tokens);
    json_member_u64(&w, "cached_tokens", stats->cached_tokens);
    json_member_u64(&w, "generated_tokens", stats->generated_tokens);
    if (rc != SHOAL_OK) {
        json_member_u64(&w, "code", (uint64_t)rc);
        json_member_str(&w, "error", error);
    }
    json_end_object(&w);
    if (json.failed == SHOAL_OK) {
        (void)stream_push(stream, buf_slice(&json)); /* A cancelled stream drops it. */
    }
    buf_release(&json);
    stream_finish(stream);
}

static bool on_piece(void *arg, struct slice text)
{
    const struct generation_run *run = arg;
    return generation_push_text(run->stream, text);
}

static bool is_unwanted(void *arg)
{
    const struct generation_run *run = arg;
    return stream_is_canceled(run->stream);
}

static void on_end(void *arg, const struct generation_end *end)
{
    static const char *const finishes[] = { "stop", "length", "canceled", "deadline", "failed" };
    struct generation_run *run = arg;
    struct generate_stats stats = { .prompt_tokens = end->prompt_tokens,
                                    .cached_tokens = end->cached_tokens,
                                    .generated_tokens = end->generated_tokens };
    (void)snprintf(stats.finish, sizeof(stats.finish), "%s", finishes[end->finish]);
    generation_push_end(run->stream, &stats, end->rc, end->why);
    model_cache_release(run->model_cache, &run->handle);
    mem_free(run);
}

/* --- what goes in ----------------------------------------------------------------------------- */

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
    size_t i = 0;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v); i++) {
        if (!json_get_string(v, "role", &messages[i].role) ||
            !json_get_string(v, "content", &messages[i].content)) {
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
    const uint32_t constant = json_u32_or(v, "messages_constant", 0);
    out->messages_constant = constant <= out->messages_len ? constant : 0;
    out->flow = json_u64_or(v, "flow", 0);
    out->max_tokens = json_u32_or(v, "max_tokens", 0);
    out->temperature = (float)json_f64_or(v, "temperature", -1);
    out->top_k = json_u32_or(v, "top_k", 0);
    out->top_p = (float)json_f64_or(v, "top_p", 0);
    out->seed = json_u32_or(v, "seed", 0);
    return SHOAL_OK;
}

/* Opens the stream and submits the request. After that on_end frees the run. */
static enum shoal_err start(struct generation_run *run, struct generator_request *request,
                            struct streams *streams, uint64_t *id_out, struct errbuf *why)
{
    enum shoal_err rc = stream_open(streams, &run->stream, id_out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    request->arg = run;
    struct stream *stream = run->stream;
    rc = generator_submit(run->handle.generator, request, why);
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
    rc = model_cache_acquire(run->model_cache, MODEL_GENERATOR, model, deadline_ns, &run->handle,
                             why);
    if (rc != SHOAL_OK) {
        mem_free(run);
        return rc;
    }
    rc = start(run, &parsed, config->streams, id_out, why);
    if (rc != SHOAL_OK) {
        model_cache_release(run->model_cache, &run->handle);
        mem_free(run);
    }
    return rc;
}
