#include "server/models/workers/model_worker_generate.h"

#include "base/json/json_members.h"
#include "base/mem.h"
#include "server/models/generate_json.h"

#include <inttypes.h>
#include <stdio.h>

/* What the callbacks of one generation need. */
struct generation_run {
    struct model_cache *model_cache;
    struct model_handle handle;
    struct stream *stream;
    uint64_t call_ids; /* The ids of its tool calls count on from this. */
};

/* --- what comes out --------------------------------------------------------------------------- */

static void begin_piece(struct json_writer *w, struct buf *json)
{
    buf_init(json, STREAM_BYTES_MAX);
    json_writer_init(w, json);
    json_begin_object(w);
}

/* Ends the object that begin_piece has begun, and releases its buf. */
static bool push_piece(struct stream *stream, struct json_writer *w)
{
    json_end_object(w);
    const bool going = w->out->failed == SHOAL_OK && stream_push(stream, buf_slice(w->out));
    buf_release(w->out);
    return going;
}

bool generation_push_text(struct stream *stream, struct slice text)
{
    struct buf json;
    struct json_writer w;
    begin_piece(&w, &json);
    json_member_string(&w, "text", text);
    return push_piece(stream, &w);
}

bool generation_push_call(struct stream *stream, const struct tool_call_delta *delta)
{
    struct buf json;
    struct json_writer w;
    begin_piece(&w, &json);
    generate_json_put_call(&w, delta);
    return push_piece(stream, &w);
}

bool generation_push_logprobs(struct stream *stream, const struct token_logprobs *token)
{
    struct buf json;
    struct json_writer w;
    begin_piece(&w, &json);
    generate_json_put_logprobs(&w, token);
    return push_piece(stream, &w);
}

bool generation_push_extra(struct stream *stream, enum generate_extra kind, struct slice text)
{
    struct buf json;
    struct json_writer w;
    begin_piece(&w, &json);
    json_member_string(&w, kind == GENERATE_REPLY ? "reply" : "thought", text);
    return push_piece(stream, &w);
}

void generation_push_end(struct stream *stream, const struct generate_stats *stats,
                         enum shoal_err rc, const char *error)
{
    struct buf json;
    struct json_writer w;
    begin_piece(&w, &json);
    json_member_str(&w, "finish", stats->finish);
    json_member_u64(&w, "prompt_tokens", stats->prompt_tokens);
    json_member_u64(&w, "cached_tokens", stats->cached_tokens);
    json_member_u64(&w, "generated_tokens", stats->generated_tokens);
    json_member_u64(&w, "accepted_tokens", stats->accepted_tokens);
    json_member_u64(&w, "queued_ns", stats->queued_ns);
    if (rc != SHOAL_OK) {
        json_member_u64(&w, "code", (uint64_t)rc);
        json_member_str(&w, "error", error);
    }
    (void)push_piece(stream, &w); /* A cancelled stream drops it. */
    stream_finish(stream);
}

static bool on_piece(void *arg, struct slice text)
{
    const struct generation_run *run = arg;
    return generation_push_text(run->stream, text);
}

static bool on_call(void *arg, const struct tool_call_delta *delta)
{
    const struct generation_run *run = arg;
    struct tool_call_delta named = *delta;
    char id[32];
    if (delta->name.len > 0) {
        (void)snprintf(id, sizeof(id), "call_%016" PRIx64, run->call_ids + delta->index);
        named.id = slice_from_str(id);
    }
    return generation_push_call(run->stream, &named);
}

static bool on_logprobs(void *arg, const struct token_logprobs *token)
{
    const struct generation_run *run = arg;
    return generation_push_logprobs(run->stream, token);
}

static bool is_unwanted(void *arg)
{
    const struct generation_run *run = arg;
    return stream_is_canceled(run->stream);
}

static void on_end(void *arg, const struct generation_end *end)
{
    static const char *const finishes[] = { "stop",     "length", "canceled",
                                            "deadline", "failed", "tool_calls" };
    struct generation_run *run = arg;
    struct generate_stats stats = { .prompt_tokens = end->prompt_tokens,
                                    .cached_tokens = end->cached_tokens,
                                    .generated_tokens = end->generated_tokens,
                                    .accepted_tokens = end->accepted_tokens,
                                    .queued_ns = end->queued_ns };
    (void)snprintf(stats.finish, sizeof(stats.finish), "%s", finishes[end->finish]);
    generation_push_end(run->stream, &stats, end->rc, end->why);
    model_cache_release(run->model_cache, &run->handle);
    mem_free(run);
}

/* --- what goes in ----------------------------------------------------------------------------- */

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
                                        .on_call = on_call,
                                        .on_logprobs = on_logprobs,
                                        .is_unwanted = is_unwanted,
                                        .on_end = on_end };
    enum shoal_err rc = generate_json_parse(request, arena, &parsed, why);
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
    run->call_ids = rand_u64(config->rand);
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
