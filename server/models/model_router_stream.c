/* Generation: a stream that is asked for its pieces until it ends. */
#include "server/models/model_router_private.h"
#include "wire/message.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* One wait for pieces of a stream. After each the listener is asked whether it is still there. */
#define NEXT_WAIT_MS 1000
/* Scratch of one stream reply. */
#define STREAM_ARENA_MAX (8u << 20)

struct generation_stream {
    struct model_route pick;
    uint64_t stream;
    uint32_t from;    /* pieces already handed out */
    struct buf said;  /* by a generator that was lost, and by this one */
    uint32_t earlier; /* pieces of those that were lost */
    const struct generate_listener *listener;
    struct generate_stats *stats;
    uint64_t begun_ns;
    bool canceled;
    bool ended;
};

/* The tokens that the answer may still have, when some of it was generated elsewhere. */
static uint64_t tokens_left(struct slice json, uint32_t generated)
{
    struct json_doc *doc = NULL;
    uint64_t max = 0;
    if (json_parse(json, &doc, NULL) == SHOAL_OK) {
        max = model_router__u64(json_root(doc), "max_tokens");
    }
    json_free(doc);
    return max == 0 ? 0 : max > generated ? max - generated : 1;
}

/* The request with what is added to it before its own members: of two the first counts. `model` may
 * be NULL: the generator's first. */
static enum shoal_err print_request(const struct generation_stream *n,
                                    const struct generate_request *request, const char *model,
                                    struct buf *out)
{
    struct json_writer w;
    const struct slice json = request->json;
    assert(json.len > 2 && json.data[0] == '{'); /* an object with members */
    json_writer_init(&w, out);
    json_begin_object(&w);
    if (model != NULL) {
        json_member_str(&w, "model", model);
    }
    if (request->flow != 0) {
        json_member_u64(&w, "flow", request->flow);
    }
    if (n->said.len > 0) {
        json_member_string(&w, "begun", buf_slice(&n->said));
        json_member_u64(&w, "max_tokens", tokens_left(json, n->earlier));
    }
    json_end_object(&w);
    if (out->failed == SHOAL_OK) {
        out->len--; /* the members go on */
        (void)buf_append_str(out, out->len > 1 ? "," : "");
    }
    return buf_append_slice(out, slice_make(json.data + 1, json.len - 1));
}

static enum shoal_err open_stream(struct generation_stream *n,
                                  const struct generate_request *request, const char *model,
                                  struct errbuf *why)
{
    struct buf message;
    struct buf json;
    struct arena arena;
    buf_init(&message, WIRE_MESSAGE_MAX);
    arena_init(&arena, STREAM_ARENA_MAX);
    const struct wire_meta meta = { .timeout_ms = model_router__ms_left(&n->pick,
                                                                        request->deadline_ns) };
    struct transport_reply *reply = NULL;
    buf_init(&json, WIRE_MESSAGE_MAX);
    enum shoal_err rc = print_request(n, request, model, &json);
    if (rc != SHOAL_OK) {
        goto done;
    }
    const struct wire_call call = { .op = SLICE_LIT("generate"),
                                    .json = buf_slice(&json),
                                    .flow = request->flow };
    rc = wire_encode_call(&message, WIRE_STREAM_OPEN, &meta, &call);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = model_router__ask(&n->pick, &message, request->deadline_ns, &reply, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = wire_read_stream_id(transport_reply_bytes(reply), &arena, &n->stream, why);
done:
    transport_reply_free(reply);
    arena_release(&arena);
    buf_release(&json);
    buf_release(&message);
    return rc;
}

/* The generator's last word on a generation. */
static enum shoal_err take_end(struct generation_stream *n, struct json_value v, struct errbuf *why)
{
    struct json_value error;
    struct slice text;
    n->ended = true;
    n->stats->prompt_tokens = model_router__u64(v, "prompt_tokens");
    n->stats->generated_tokens = model_router__u64(v, "generated_tokens");
    (void)model_router__text(v, "finish", n->stats->finish, sizeof(n->stats->finish));
    if (json_get(v, "error", &error) && json_string(error, &text)) {
        return err_set(why, err_from_number((unsigned)model_router__u64(v, "code")),
                       "generator %s: %.*s", n->pick.name, (int)text.len, text.data);
    }
    return SHOAL_OK;
}

/* A piece is {"text": ".."} or the end {"finish": "..", ..}. */
static enum shoal_err take_piece(struct generation_stream *n, struct slice json, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    enum shoal_err rc = json_parse(json, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct json_value v;
    struct slice text;
    if (json_get(json_root(doc), "text", &v) && json_string(v, &text)) {
        if (n->stats->first_token_ns == 0) {
            n->stats->first_token_ns = clock_mono_ns(n->pick.clock) - n->begun_ns;
        }
        (void)buf_append_slice(&n->said, text); /* without it an answer cannot go on elsewhere */
        n->canceled = n->canceled || !n->listener->piece(n->listener->arg, text);
    } else {
        rc = take_end(n, json_root(doc), why);
    }
    json_free(doc);
    return rc;
}

static enum shoal_err take_reply(struct generation_stream *n, struct slice message,
                                 struct errbuf *why)
{
    struct arena arena;
    arena_init(&arena, STREAM_ARENA_MAX);
    struct wire_stream_pieces msg;
    enum shoal_err rc = wire_read_stream_pieces(message, &arena, &msg, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    for (uint32_t i = 0; i < msg.pieces_len && !n->canceled; i++) {
        rc = take_piece(n, msg.pieces[i], why);
        n->from++;
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    if (msg.done && !n->ended && !n->canceled) {
        rc = err_set(why, SHOAL_EUNAVAILABLE, "generator %s gave the answer up", n->pick.name);
    }
done:
    arena_release(&arena);
    return rc;
}

static enum shoal_err fetch_pieces(struct generation_stream *n, uint64_t deadline_ns,
                                   struct errbuf *why)
{
    struct buf message;
    buf_init(&message, 4096);
    uint32_t left = model_router__ms_left(&n->pick, deadline_ns);
    const struct wire_meta meta = { .timeout_ms = left };
    const struct wire_stream_ref ref = {
        .stream = n->stream,
        .from = n->from,
        .wait_ms = left / 2 < NEXT_WAIT_MS ? left / 2 : NEXT_WAIT_MS,
    };
    struct transport_reply *reply = NULL;
    enum shoal_err rc = wire_encode_stream_ref(&message, WIRE_STREAM_NEXT, &meta, &ref);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = model_router__ask(&n->pick, &message, deadline_ns, &reply, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = take_reply(n, transport_reply_bytes(reply), why);
done:
    transport_reply_free(reply);
    buf_release(&message);
    return rc;
}

/* Best effort: a generator that does not hear it gives up by itself when nobody asks. */
static void cancel_stream(struct generation_stream *n)
{
    struct buf message;
    buf_init(&message, 4096);
    const struct wire_meta meta = { .timeout_ms = 1000 };
    const struct wire_stream_ref ref = { .stream = n->stream };
    struct transport_reply *reply = NULL;
    if (wire_encode_stream_ref(&message, WIRE_STREAM_CANCEL, &meta, &ref) == SHOAL_OK &&
        transport_call_wait(n->pick.peer, buf_slice(&message), 1000, &reply, NULL) == SHOAL_OK) {
        transport_reply_free(reply);
    }
    buf_release(&message);
}

/* By one generator, from what was said before to the end. *again: it was lost, and another one can
 * go on. */
static enum shoal_err generate_once(struct model_router *g, struct generation_stream *n,
                                    const struct generate_request *request, bool *again,
                                    struct errbuf *why)
{
    *again = false;
    enum shoal_err rc = model_router__pick(g, MODEL_GENERATOR, request->model, request->deadline_ns,
                                           &n->pick, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    n->from = 0;
    n->ended = false;
    rc = open_stream(n, request, n->pick.is_default ? NULL : n->pick.model.name, why);
    const bool opened = rc == SHOAL_OK;
    while (rc == SHOAL_OK && !n->ended && !n->canceled) {
        rc = fetch_pieces(n, request->deadline_ns, why);
        n->canceled = n->canceled || (!n->ended && n->listener->is_gone(n->listener->arg));
    }
    *again = !n->canceled && n->said.failed == SHOAL_OK &&
             model_router__gives_up(g, &n->pick, MODEL_GENERATOR, rc);
    if (opened && !n->ended && !*again) {
        cancel_stream(n);
    }
    model_router__release(g, &n->pick);
    return rc;
}

enum shoal_err model_router_generate(struct model_router *g, const struct generate_request *request,
                                     const struct generate_listener *listener,
                                     struct generate_stats *stats, struct errbuf *why)
{
    const struct clock *clock = model_router__clock(g);
    *stats = (struct generate_stats){ 0 };
    struct generation_stream n = { .listener = listener,
                                   .stats = stats,
                                   .begun_ns = clock_mono_ns(clock) };
    bool again = true;
    enum shoal_err rc = SHOAL_OK;
    buf_init(&n.said, STREAM_ARENA_MAX);
    while (again) {
        err_clear(why);
        n.earlier += n.from;
        rc = generate_once(g, &n, request, &again, why);
    }
    if (n.canceled) {
        snprintf(stats->finish, sizeof(stats->finish), "canceled");
    }
    if (!n.ended) { /* nobody told: a piece is a token at least */
        stats->generated_tokens = n.from;
    }
    stats->generated_tokens += n.earlier;
    stats->total_ns = clock_mono_ns(clock) - n.begun_ns;
    buf_release(&n.said);
    return rc;
}
