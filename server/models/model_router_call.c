/* The inference calls that have one reply: embed, read and rank. */
#include "base/json/json_members.h"
#include "server/models/model_router_private.h"
#include "wire/json_call.h"

#include <math.h>
#include <string.h>

/* The median score of an answer. It stands in when a worker of an earlier version tells none. */
#define READ_SCORE_USUAL 3

/* --- embed ------------------------------------------------------------------------------------ */

struct embedding {
    struct wire_embed request;
    struct arena *arena;
    struct wire_embed_reply result; /* Its vectors are in the arena. */
};

static enum shoal_err attempt_embed(struct model_route *route, void *arg, struct errbuf *why)
{
    struct embedding *e = arg;
    struct wire_embed_reply got;
    struct slice reply = { 0 };
    const struct wire_meta meta = model_route__meta(route);
    e->request.model = slice_from_str(route->model.name);
    enum shoal_err rc = model_route__send(
        route, wire_encode_embed(&route->request, WIRE_EMBED, &meta, &e->request), &reply, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = wire_read_embed_reply(reply, e->arena, &got, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (got.texts_len != e->request.texts_len || got.dim == 0) {
        return err_set(why, SHOAL_EPROTO, "the generator answered %u vectors for %u texts",
                       got.texts_len, e->request.texts_len);
    }
    const size_t floats = (size_t)got.texts_len * got.dim;
    float *copy = arena_array(e->arena, floats, sizeof(*copy));
    if (copy == NULL) {
        return SHOAL_ENOMEM;
    }
    e->result = got;
    e->result.vectors = memcpy(copy, got.vectors, floats * sizeof(*copy));
    return SHOAL_OK;
}

enum shoal_err model_router_embed(struct model_router *router, struct slice model,
                                  const struct slice *texts, size_t len, struct model_wait wait,
                                  struct arena *arena, const float **vectors, uint32_t *dim,
                                  uint64_t *tokens, struct errbuf *why)
{
    if (len == 0 || len > WIRE_TEXTS_MAX) {
        return err_set(why, SHOAL_EINVAL, "%zu texts to embed; from 1 to %d at a time", len,
                       WIRE_TEXTS_MAX);
    }
    struct embedding e = {
        .request = { .texts_len = (uint32_t)len, .texts = texts, .flow = wait.flow }, .arena = arena
    };
    const struct model_call call = { .wanted = { .kind = MODEL_EMBEDDER, .model = model },
                                     .deadline_ns = wait.deadline_ns,
                                     .attempt = attempt_embed,
                                     .arg = &e };
    const enum shoal_err rc = model_router__run(router, &call, why);
    *vectors = e.result.vectors;
    *dim = e.result.dim;
    *tokens = e.result.tokens;
    return rc;
}

/* --- calls in JSON ---------------------------------------------------------------------------- */

struct json_exchange {
    struct wire_call request;
    struct json_doc **reply;
};

static enum shoal_err attempt_json(struct model_route *route, void *arg, struct errbuf *why)
{
    const struct json_exchange *x = arg;
    struct slice reply = { 0 };
    const struct wire_meta meta = model_route__meta(route);
    const enum shoal_err rc = model_route__send(
        route, wire_encode_call(&route->request, WIRE_CALL, &meta, &x->request), &reply, why);
    return rc == SHOAL_OK ? json_call_parse(reply, x->reply, why) : rc;
}

bool model_router_can_forward(struct slice op)
{
    return slice_is(op, "read") || slice_is(op, "rank");
}

/* Calls the default reader or reranker. On success the caller frees *reply. */
static enum shoal_err call_json(struct model_router *router, struct slice op, struct slice json,
                                struct model_wait wait, struct json_doc **reply, struct errbuf *why)
{
    struct json_exchange x = { { .op = op, .json = json, .flow = wait.flow }, reply };
    const struct model_call call = {
        .wanted.kind = slice_is(op, "read") ? MODEL_READER : MODEL_RERANKER,
        .deadline_ns = wait.deadline_ns,
        .attempt = attempt_json,
        .arg = &x,
    };
    return model_router__run(router, &call, why);
}

/* Ends the object that the writer has begun, sends it as call_json does, and releases its buf. */
static enum shoal_err call_written(struct model_router *router, struct slice op,
                                   struct json_writer *w, struct model_wait wait,
                                   struct json_doc **reply, struct errbuf *why)
{
    json_end_object(w);
    const enum shoal_err rc = w->out->failed != SHOAL_OK
                                  ? w->out->failed
                                  : call_json(router, op, buf_slice(w->out), wait, reply, why);
    buf_release(w->out);
    return rc;
}

static void begin_question(struct json_writer *w, struct buf *json, struct slice question)
{
    buf_init(json, WIRE_MESSAGE_MAX);
    json_writer_init(w, json);
    json_begin_object(w);
    json_member_string(w, "question", question);
}

enum shoal_err model_router_forward(struct model_router *router, struct slice op, struct slice json,
                                    struct model_wait wait, struct buf *out, struct errbuf *why)
{
    struct json_doc *reply = NULL;
    if (!model_router_can_forward(op)) {
        return err_set(why, SHOAL_EPROTO, "unknown call of a model");
    }
    const enum shoal_err rc = call_json(router, op, json, wait, &reply, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    (void)json_print(json_root(reply), out);
    json_free(reply);
    return out->failed;
}

enum shoal_err model_router_read(struct model_router *router, struct slice question,
                                 struct slice text, struct model_wait wait, struct slice *answer,
                                 float *score, struct errbuf *why)
{
    struct buf json;
    struct json_writer w;
    struct json_doc *reply = NULL;
    *answer = (struct slice){ NULL, 0 };
    *score = 0;
    begin_question(&w, &json, question);
    json_member_string(&w, "text", text);
    const enum shoal_err rc = call_written(router, SLICE_LIT("read"), &w, wait, &reply, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint64_t begin = json_u64_or(json_root(reply), "begin", 0);
    const uint64_t end = json_u64_or(json_root(reply), "end", 0);
    const double told = json_f64_or(json_root(reply), "score", begin < end ? READ_SCORE_USUAL : 0);
    json_free(reply);
    if (begin > end || end > text.len) {
        return err_set(why, SHOAL_EPROTO, "the generator found an answer outside of the text");
    }
    *answer = slice_make(text.data + begin, end - begin);
    *score = (float)told;
    return SHOAL_OK;
}

enum shoal_err model_router_rank(struct model_router *router, struct slice question,
                                 const struct slice *texts, size_t len, uint32_t within_ms,
                                 struct model_wait wait, float *scores, struct errbuf *why)
{
    struct buf json;
    struct json_writer w;
    struct json_doc *reply = NULL;
    struct json_value list;
    struct json_value v;
    size_t found = 0;
    begin_question(&w, &json, question);
    json_key(&w, "texts");
    json_begin_array(&w);
    for (size_t i = 0; i < len; i++) {
        json_put_string(&w, texts[i]);
    }
    json_end_array(&w);
    json_member_u64(&w, "within_ms", within_ms);
    const enum shoal_err rc = call_written(router, SLICE_LIT("rank"), &w, wait, &reply, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (json_get(json_root(reply), "scores", &list)) {
        for (struct json_iter it = json_iter(list); found < len && json_next(&it, NULL, &v);) {
            double score = 0;
            scores[found++] = json_f64(v, &score) ? (float)score : NAN;
        }
    }
    json_free(reply);
    return found == len
               ? SHOAL_OK
               : err_set(why, SHOAL_EPROTO, "the generator scored %zu texts of %zu", found, len);
}
