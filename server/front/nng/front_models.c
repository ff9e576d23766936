#include "server/front/nng/front_models.h"

#include "base/json/json_members.h"
#include "base/mem.h"
#include "server/models/model_worker_generate.h"

#include <stdio.h>
#include <string.h>

enum shoal_err front_models_embed(struct model_router *own, const struct frame *f,
                                  uint64_t deadline_ns, struct arena *arena, struct buf *reply,
                                  struct errbuf *why)
{
    struct wire_embed msg;
    enum shoal_err rc = wire_decode_embed(f, arena, &msg, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct embed_request request = { .model = msg.model,
                                           .texts = msg.texts,
                                           .len = msg.texts_len,
                                           .wait = { deadline_ns, msg.flow } };
    struct embed_result result;
    rc = model_router_embed(own, &request, arena, &result, why);
    const struct wire_embed_reply out = { .texts_len = msg.texts_len,
                                          .dim = result.dim,
                                          .vectors = result.vectors,
                                          .tokens = result.tokens,
                                          .truncated = result.truncated };
    return rc == SHOAL_OK ? wire_reply_embed_reply(reply, f->kind, f->trace_id, &out) : rc;
}

/* --- generating ------------------------------------------------------------------------------- */

struct passing {
    struct pool_job job;
    struct model_router *own;
    struct stream *stream;
    uint64_t deadline_ns;
    size_t len;
    char json[];
};

static bool on_piece(void *stream, struct slice text)
{
    return generation_push_text(stream, text);
}

static bool on_call(void *stream, const struct tool_call_delta *delta)
{
    return generation_push_call(stream, delta);
}

static bool on_logprobs(void *stream, const struct token_logprobs *token)
{
    return generation_push_logprobs(stream, token);
}

static bool is_gone(void *stream)
{
    return stream_is_canceled(stream);
}

static void run(void *arg)
{
    struct passing *p = arg;
    struct json_doc *doc = NULL;
    struct generate_stats stats = { 0 };
    struct errbuf why = { 0 };
    const struct generate_listener listener = { .piece = on_piece,
                                                .is_gone = is_gone,
                                                .arg = p->stream,
                                                .call = on_call,
                                                .logprobs = on_logprobs };
    struct generate_request request = { .json = slice_make(p->json, p->len),
                                        .deadline_ns = p->deadline_ns };
    enum shoal_err rc = json_parse(request.json, &doc, &why);
    if (rc == SHOAL_OK) {
        (void)json_get_string(json_root(doc), "model", &request.model);
        (void)json_get_u64(json_root(doc), "max_tokens", &request.max_tokens);
        (void)json_get_u32(json_root(doc), "version", &request.version);
        rc = model_router_generate(p->own, &request, &listener, &stats, &why);
    }
    if (rc != SHOAL_OK) {
        (void)snprintf(stats.finish, sizeof(stats.finish), "failed");
    }
    generation_push_end(p->stream, &stats, rc, err_why(&why, rc));
    json_free(doc);
    mem_free(p);
}

enum shoal_err front_models_generate(struct model_router *own, struct slice json,
                                     struct model_wait wait, struct streams *streams,
                                     struct pool *pool, uint64_t *id, struct errbuf *why)
{
    struct passing *p = mem_alloc(sizeof(*p) + json.len);
    if (p == NULL) {
        return SHOAL_ENOMEM;
    }
    *p = (struct passing){ .job = { .turn.flow = wait.flow, .run = run, .arg = p },
                           .own = own,
                           .deadline_ns = wait.deadline_ns,
                           .len = json.len };
    memcpy(p->json, json.data, json.len);
    enum shoal_err rc = json.len > 2 ? stream_open(streams, &p->stream, id)
                                     : err_set(why, SHOAL_EPROTO, "generate: no request");
    if (rc != SHOAL_OK) {
        mem_free(p);
        return rc;
    }
    rc = pool_submit(pool, &p->job);
    if (rc != SHOAL_OK) {
        (void)streams_cancel(streams, *id);
        stream_finish(p->stream);
        mem_free(p);
        return err_set(why, rc, "too many answers are under way; repeat later");
    }
    return SHOAL_OK;
}
