/* Calls that are answered at once: texts to vectors, and what a reader finds. */
#include "server/models/model_router_private.h"
#include "wire/message.h"

#include <string.h>

/* Scratch of one answer. */
#define ANSWER_ARENA_MAX (1u << 20)

/* --- calls ---------------------------------------------------------------------------------- */

uint32_t model_router__ms_left(const struct model_route *pick, uint64_t deadline_ns)
{
    const uint64_t now = clock_mono_ns(pick->clock);
    return now >= deadline_ns ? 0 : (uint32_t)((deadline_ns - now) / 1000000 + 1);
}

enum shoal_err model_router__ask(const struct model_route *pick, const struct buf *request,
                                 uint64_t deadline_ns, struct transport_reply **reply,
                                 struct errbuf *why)
{
    uint32_t timeout_ms = model_router__ms_left(pick, deadline_ns);
    enum shoal_err rc = timeout_ms == 0 ? err_set(why, SHOAL_ETIMEOUT, "the deadline has passed")
                                        : transport_call_wait(pick->peer, buf_slice(request),
                                                              timeout_ms, reply, why);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "generator %s", pick->name);
}

static enum shoal_err parse_reply(struct slice message, struct json_doc **out, struct errbuf *why)
{
    struct arena arena;
    struct slice json;
    arena_init(&arena, ANSWER_ARENA_MAX);
    enum shoal_err rc = wire_read_json(message, &arena, &json, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = json_parse(json, out, why);
done:
    arena_release(&arena);
    return rc;
}

/* *again: the generator is lost, and another one can be asked. */
static enum shoal_err call_once(struct model_router *g, enum model_kind kind, struct slice op,
                                const struct buf *json, struct model_wait wait,
                                struct json_doc **out, bool *again, struct errbuf *why)
{
    const uint64_t deadline_ns = wait.deadline_ns;
    struct model_route pick;
    const struct slice any = { NULL, 0 };
    *again = false;
    enum shoal_err rc = model_router__pick(g, kind, any, deadline_ns, &pick, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct buf request;
    struct transport_reply *reply = NULL;
    buf_init(&request, WIRE_MESSAGE_MAX);
    const struct wire_meta meta = { .timeout_ms = model_router__ms_left(&pick, deadline_ns) };
    const struct wire_call call = { .op = op, .json = buf_slice(json), .flow = wait.flow };
    rc = json->failed;
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = wire_encode_call(&request, WIRE_CALL, &meta, &call);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = model_router__ask(&pick, &request, deadline_ns, &reply, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = parse_reply(transport_reply_bytes(reply), out, why);
done:
    transport_reply_free(reply);
    buf_release(&request);
    *again = model_router__gives_up(g, &pick, kind, rc);
    model_router__release(g, &pick);
    return rc;
}

enum shoal_err model_router__call(struct model_router *g, enum model_kind kind, struct slice op,
                                  const struct buf *json, struct model_wait wait,
                                  struct json_doc **out, struct errbuf *why)
{
    bool again = true;
    enum shoal_err rc = SHOAL_OK;
    *out = NULL;
    while (again) {
        err_clear(why);
        rc = call_once(g, kind, op, json, wait, out, &again, why);
    }
    return rc;
}

static bool kind_of_call(struct slice op, enum model_kind *out)
{
    *out = slice_is(op, "read") ? MODEL_READER : MODEL_RERANKER;
    return slice_is(op, "read") || slice_is(op, "rank");
}

bool model_router_can_forward(struct slice op)
{
    enum model_kind kind;
    return kind_of_call(op, &kind);
}

enum shoal_err model_router_forward(struct model_router *g, struct slice op, struct slice json,
                                    struct model_wait wait, struct buf *out, struct errbuf *why)
{
    enum model_kind kind;
    struct buf text;
    struct json_doc *answer = NULL;
    if (!kind_of_call(op, &kind)) {
        return err_set(why, SHOAL_EPROTO, "unknown call of a model");
    }
    buf_init(&text, WIRE_MESSAGE_MAX);
    (void)buf_append_slice(&text, json);
    const enum shoal_err rc = model_router__call(g, kind, op, &text, wait, &answer, why);
    buf_release(&text);
    if (rc != SHOAL_OK) {
        return rc;
    }
    (void)json_print(json_root(answer), out);
    json_free(answer);
    return out->failed;
}

static enum shoal_err read_vectors(struct slice message, size_t len, struct arena *arena,
                                   const float **vectors, uint32_t *dim, uint64_t *tokens,
                                   struct errbuf *why)
{
    struct wire_embed_reply msg;
    enum shoal_err rc = wire_read_embed_reply(message, arena, &msg, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (msg.texts_len != len || msg.dim == 0) {
        return err_set(why, SHOAL_EPROTO, "the generator answered %u vectors for %zu texts",
                       msg.texts_len, len);
    }
    float *copy = arena_array(arena, len * msg.dim, sizeof(float));
    if (copy == NULL) {
        return SHOAL_ENOMEM;
    }
    memcpy(copy, msg.vectors, len * msg.dim * sizeof(float));
    *vectors = copy;
    *dim = msg.dim;
    *tokens = msg.tokens;
    return SHOAL_OK;
}

struct embedding {
    struct slice model;
    const struct slice *texts;
    size_t len;
    struct model_wait wait;
    struct arena *arena;
    const float *vectors;
    uint32_t dim;
    uint64_t tokens;
};

static enum shoal_err embed_once(struct model_router *g, struct embedding *e, bool *again,
                                 struct errbuf *why)
{
    const uint64_t deadline_ns = e->wait.deadline_ns;
    struct model_route pick;
    *again = false;
    enum shoal_err rc = model_router__pick(g, MODEL_EMBEDDER, e->model, deadline_ns, &pick, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct buf request;
    buf_init(&request, WIRE_MESSAGE_MAX);
    const struct wire_meta meta = { .timeout_ms = model_router__ms_left(&pick, deadline_ns) };
    const struct wire_embed msg = { .model = slice_from_str(pick.model.name),
                                    .texts_len = (uint32_t)e->len,
                                    .texts = e->texts,
                                    .flow = e->wait.flow };
    struct transport_reply *reply = NULL;
    rc = wire_encode_embed(&request, WIRE_EMBED, &meta, &msg);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = model_router__ask(&pick, &request, deadline_ns, &reply, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = read_vectors(transport_reply_bytes(reply), e->len, e->arena, &e->vectors, &e->dim,
                      &e->tokens, why);
done:
    transport_reply_free(reply);
    buf_release(&request);
    *again = model_router__gives_up(g, &pick, MODEL_EMBEDDER, rc);
    model_router__release(g, &pick);
    return rc;
}

enum shoal_err model_router_embed(struct model_router *g, struct slice model,
                                  const struct slice *texts, size_t len, struct model_wait wait,
                                  struct arena *arena, const float **vectors, uint32_t *dim,
                                  uint64_t *tokens, struct errbuf *why)
{
    struct embedding e = {
        .model = model, .texts = texts, .len = len, .wait = wait, .arena = arena
    };
    bool again = true;
    enum shoal_err rc = SHOAL_OK;
    if (len == 0 || len > WIRE_TEXTS_MAX) {
        return err_set(why, SHOAL_EINVAL, "%zu texts to embed; from 1 to %d at a time", len,
                       WIRE_TEXTS_MAX);
    }
    while (again) {
        err_clear(why);
        rc = embed_once(g, &e, &again, why);
    }
    *vectors = e.vectors;
    *dim = e.dim;
    *tokens = e.tokens;
    return rc;
}

/* --- reading -------------------------------------------------------------------------------- */

/* What an answer scores in the median: for generators that do not say. */
#define READ_SCORE_USUAL 3

static enum shoal_err take_answer(struct json_value found, struct slice text, struct slice *answer,
                                  float *score, struct errbuf *why)
{
    const uint64_t begin = model_router__u64(found, "begin");
    const uint64_t end = model_router__u64(found, "end");
    if (begin > end || end > text.len) {
        return err_set(why, SHOAL_EPROTO, "the generator found an answer outside of the text");
    }
    struct json_value v;
    double told = begin < end ? READ_SCORE_USUAL : 0;
    if (json_get(found, "score", &v)) {
        (void)json_f64(v, &told);
    }
    *answer = slice_make(text.data + begin, end - begin);
    *score = (float)told;
    return SHOAL_OK;
}

enum shoal_err model_router_read(struct model_router *g, struct slice question, struct slice text,
                                 struct model_wait wait, struct slice *answer, float *score,
                                 struct errbuf *why)
{
    struct buf json;
    struct json_writer w;
    struct json_doc *found = NULL;
    *answer = (struct slice){ NULL, 0 };
    *score = 0;
    buf_init(&json, WIRE_MESSAGE_MAX);
    json_writer_init(&w, &json);
    json_begin_object(&w);
    json_member_string(&w, "question", question);
    json_member_string(&w, "text", text);
    json_end_object(&w);
    enum shoal_err rc = model_router__call(g, MODEL_READER, SLICE_LIT("read"), &json, wait, &found,
                                           why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = take_answer(json_root(found), text, answer, score, why);
done:
    json_free(found);
    buf_release(&json);
    return rc;
}
