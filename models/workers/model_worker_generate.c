#include "models/workers/model_worker_generate.h"

#include "base/err_json.h"
#include "base/json/json_codec.h"
#include "base/json/json_literal.h"
#include "base/mem.h"
#include "models/generate_json.h"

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

/* Sends an object as a piece. Returns false if nobody reads the stream any more. */
static bool push(struct stream *stream, const struct json_kv *members)
{
    SCOPED(buf_release) struct buf json = buf_make(STREAM_BYTES_MAX);
    return json_build(&json, members) == SHOAL_OK && stream_push(stream, buf_slice(&json));
}

static bool push_text(void *stream, struct slice text)
{
    return push(stream, JSON_KVS(KV("text", text)));
}

static bool push_call(void *stream, const struct tool_call_delta *delta)
{
    SCOPED(buf_release) struct buf json = buf_make(STREAM_BYTES_MAX);
    return json_encode(&generate_call_type, delta, &json) == SHOAL_OK &&
           stream_push(stream, buf_slice(&json));
}

static bool push_logprobs(void *stream, const struct token_logprobs *token)
{
    return push(stream, JSON_KVS(KV_BY("logprobs", generate_json_put_logprobs, token)));
}

static bool push_extra(void *stream, enum generate_extra kind, struct slice text)
{
    return push(stream, JSON_KVS(KV(kind == GENERATE_REPLY ? "reply" : "thought", text)));
}

static bool is_gone(void *stream)
{
    return stream_is_canceled(stream);
}

struct generate_listener generation_listener(struct stream *stream)
{
    return (struct generate_listener){ .piece = push_text,
                                       .is_gone = is_gone,
                                       .arg = stream,
                                       .call = push_call,
                                       .logprobs = push_logprobs,
                                       .extra = push_extra };
}

static void put_stats(struct json_writer *w, const void *stats)
{
    json_type_write_members(w, &generate_end_type, stats);
}

void generation_push_end(struct stream *stream, const struct generate_stats *stats,
                         enum shoal_err rc, const struct errbuf *why)
{
    /* A cancelled stream drops the piece. */
    (void)push(stream, JSON_KVS(KV_BY(NULL, put_stats, stats),
                                KV_IF(rc != SHOAL_OK, KV("code", (uint64_t)rc)),
                                KV_IF(rc != SHOAL_OK, KV("error", err_why(why, rc))),
                                KV_IF(rc != SHOAL_OK, err_detail_members(&why->detail))));
    stream_finish(stream);
}

static bool on_piece(void *arg, struct slice text)
{
    const struct generation_run *run = arg;
    return push_text(run->stream, text);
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
    return push_call(run->stream, &named);
}

static bool on_logprobs(void *arg, const struct token_logprobs *token)
{
    const struct generation_run *run = arg;
    return push_logprobs(run->stream, token);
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
    struct errbuf why = { 0 };
    (void)err_set(&why, end->rc, "%s", end->why != NULL ? end->why : "");
    generation_push_end(run->stream, &stats, end->rc, &why);
    model_cache_release(run->model_cache, &run->handle);
    mem_free(run);
}

/* --- what goes in ----------------------------------------------------------------------------- */

/* Opens the stream and submits the request. After that on_end frees the run. */
static enum shoal_err start(struct generation_run *run, struct generator_request *request,
                            struct streams *streams, uint64_t *id_out, struct errbuf *why)
{
    TRY(stream_open(streams, &run->stream, id_out));
    request->arg = run;
    struct stream *stream = run->stream;
    const enum shoal_err rc = generator_submit(run->handle.generator, request, why);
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
    TRY(generate_json_parse(request, arena, &parsed, why));
    if (json_get(request, "model", &v) && !json_string(v, &model)) {
        return err_set(why, SHOAL_EINVAL, "model: no string");
    }
    SCOPED(mem_free) struct generation_run *run = mem_calloc(1, sizeof(*run));
    TRY_ALLOC(run);
    run->model_cache = config->model_cache;
    run->call_ids = rand_u64(config->rand);
    TRY(model_cache_acquire(run->model_cache, MODEL_GENERATOR, model, deadline_ns, &run->handle,
                            why));
    const enum shoal_err rc = start(run, &parsed, config->streams, id_out, why);
    if (rc != SHOAL_OK) {
        model_cache_release(run->model_cache, &run->handle);
        return rc;
    }
    run = NULL; /* It belongs to on_end now. */
    return SHOAL_OK;
}
