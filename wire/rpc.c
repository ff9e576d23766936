#include "wire/rpc.h"

#include "base/json/json_codec.h"

#include <assert.h>
#include <string.h>

/* A handler has so much for its request, its scratch and its reply. */
#define ANSWER_ARENA_MAX (256U << 20)

const struct json_type rpc_verbatim_type = { .size = sizeof(struct slice) };

/* --- values ----------------------------------------------------------------------------------- */

static void set_defaults(const struct json_type *t, void *value)
{
    if (t != NULL && t->defaults != NULL) {
        memcpy(value, t->defaults, t->size);
    } else if (t != NULL) {
        memset(value, 0, t->size);
    }
}

/* *out is borrowed from the value or from the scratch. */
static enum shoal_err print_value(const struct json_type *t, const void *value, struct buf *scratch,
                                  struct slice *out)
{
    if (t == NULL) {
        *out = SLICE_LIT("{}");
    } else if (t == &rpc_verbatim_type) {
        *out = *(const struct slice *)value;
    } else {
        TRY(json_encode(t, value, scratch));
        *out = buf_slice(scratch);
    }
    return SHOAL_OK;
}

/* --- calling ---------------------------------------------------------------------------------- */

enum shoal_err rpc_timeout_ms(const struct clock *clock, uint64_t deadline_ns, uint32_t *out,
                              struct errbuf *why)
{
    const uint64_t now_ns = clock_mono_ns(clock);
    *out = 0;
    if (now_ns >= deadline_ns) {
        return err_set(why, SHOAL_ETIMEOUT, "the deadline has passed");
    }
    const uint64_t ms = (deadline_ns - now_ns) / NS_PER_MS + 1;
    *out = ms > UINT32_MAX ? UINT32_MAX : (uint32_t)ms;
    return SHOAL_OK;
}

enum shoal_err rpc_encode(const struct rpc_call *call, uint32_t timeout_ms, struct buf *out)
{
    const struct wire_meta meta = { .timeout_ms = timeout_ms, .trace_id = call->trace_id };
    const struct slice op = slice_from_str(call->rpc->name);
    SCOPED(buf_release) struct buf scratch = buf_make(WIRE_MESSAGE_MAX);
    struct slice json;
    TRY(print_value(call->rpc->request, call->request, &scratch, &json));
    if (call->rpc->has_bytes) {
        const struct wire_worker_call message = {
            .op = op, .to = call->relay_to, .json = json, .bytes = call->bytes
        };
        return wire_encode_worker_call(out, WIRE_WORKER_CALL, &meta, &message);
    }
    const struct wire_call message = {
        .op = op, .json = json, .flow = call->flow, .zones = call->zones
    };
    return wire_encode_call(out, WIRE_CALL, &meta, &message);
}

enum shoal_err rpc_decode(struct rpc_call *call, struct slice message, struct errbuf *why)
{
    const struct rpc *rpc = call->rpc;
    SCOPED(arena_release) struct arena unused = arena_make(0); /* These frames have no lists. */
    struct slice text;
    call->was_answered = true;
    set_defaults(rpc->reply, call->reply);
    const enum shoal_err rc = rpc->has_bytes ? wire_read_piece_reply(message, &unused, &text, why)
                                             : wire_read_json(message, &unused, &text, why);
    if (rc != SHOAL_OK || rpc->reply == NULL) {
        return rc;
    }
    if (rpc->reply == &rpc_verbatim_type) {
        *(struct slice *)call->reply = text;
        return SHOAL_OK;
    }
    const enum shoal_err decoded = json_decode_text(rpc->reply, text, call->arena, call->reply,
                                                    why);
    if (decoded == SHOAL_OK || decoded == SHOAL_ENOMEM) {
        return decoded;
    }
    return err_prefix(why, SHOAL_EPROTO, "the reply to %s is malformed", rpc->name);
}

enum shoal_err rpc_begin(const struct rpc_call *call, struct transport_peer *peer,
                         uint32_t timeout_ms, struct transport_pending *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf message = buf_make(WIRE_MESSAGE_MAX);
    TRY(rpc_encode(call, timeout_ms, &message));
    return transport_call_begin(peer, buf_slice(&message), timeout_ms, out, why);
}

enum shoal_err rpc_end(struct rpc_call *call, struct transport_pending *pending, struct errbuf *why)
{
    SCOPED(transport_reply_free) struct transport_reply *reply = NULL;
    call->was_answered = false;
    TRY(transport_call_end(pending, &reply, why));
    TRY(rpc_decode(call, transport_reply_bytes(reply), why));
    if (call->rpc->reply == &rpc_verbatim_type) {
        struct slice *text = call->reply;
        text->data = arena_strndup(call->arena, text->data, text->len);
        TRY_ALLOC(text->data);
    }
    return SHOAL_OK;
}

enum shoal_err rpc_wait(struct rpc_call *call, struct transport_peer *peer, uint32_t timeout_ms,
                        struct errbuf *why)
{
    struct transport_pending pending;
    call->was_answered = false;
    TRY(rpc_begin(call, peer, timeout_ms, &pending, why));
    return rpc_end(call, &pending, why);
}

enum shoal_err rpc_run(struct rpc_call *call, struct rpc_target to, struct errbuf *why)
{
    assert(call->exchange == NULL && (to.owner != NULL || to.peer != NULL));
    call->was_answered = to.owner != NULL;
    if (to.owner != NULL) {
        set_defaults(call->rpc->reply, call->reply);
        return call->rpc->handler(to.owner, call, why);
    }
    uint32_t timeout_ms = 0;
    TRY(rpc_timeout_ms(to.clock, call->deadline_ns, &timeout_ms, why));
    return rpc_wait(call, to.peer, timeout_ms, why);
}

/* --- answering -------------------------------------------------------------------------------- */

void *rpc_keep(struct rpc_call *call, const struct buf *collected)
{
    if (collected->failed != SHOAL_OK) {
        return NULL;
    }
    return arena_strndup(call->arena, collected->data, collected->len);
}

enum shoal_err rpc_keep_text(struct rpc_call *call, const struct buf *text)
{
    assert(call->rpc->reply->size == sizeof(struct slice));
    TRY(text->failed);
    const char *kept = rpc_keep(call, text);
    TRY_ALLOC(kept);
    *(struct slice *)call->reply = slice_make(kept, text->len);
    return SHOAL_OK;
}

/* Fills the call from its frame, and finds the text of its request. */
static enum shoal_err open_frame(struct rpc_call *call, struct slice *json, struct errbuf *why)
{
    if (call->rpc->has_bytes) {
        struct wire_worker_call message;
        TRY(wire_decode_worker_call(call->frame, call->arena, &message, why));
        call->bytes = message.bytes;
        call->relay_to = message.to;
        *json = message.json;
        return SHOAL_OK;
    }
    struct wire_call message;
    TRY(wire_decode_call(call->frame, call->arena, &message, why));
    call->flow = message.flow;
    call->zones = message.zones;
    *json = message.json;
    return SHOAL_OK;
}

static enum shoal_err make_value(const struct json_type *t, struct arena *arena, void **out)
{
    *out = arena_alloc(arena, t != NULL ? t->size : 0);
    TRY_ALLOC(*out);
    set_defaults(t, *out);
    return SHOAL_OK;
}

static enum shoal_err serve(rpc_handler *handler, void *owner, struct rpc_call *call,
                            struct buf *out, struct errbuf *why)
{
    const struct rpc *rpc = call->rpc;
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice text;
    void *request = NULL;
    TRY(open_frame(call, &text, why));
    TRY(make_value(rpc->request, call->arena, &request));
    TRY(make_value(rpc->reply, call->arena, &call->reply));
    if (rpc->request == &rpc_verbatim_type) {
        *(struct slice *)request = text;
    } else if (rpc->request != NULL) {
        TRY(json_parse(text, &doc, why));
        TRY_PREFIX(json_decode(rpc->request, json_root(doc), call->arena, request, why), why, "%s",
                   rpc->name);
    }
    call->request = request;
    TRY(handler(owner, call, why));
    if (call->exchange == NULL) {
        return SHOAL_OK;
    }
    SCOPED(buf_release) struct buf scratch = buf_make(WIRE_MESSAGE_MAX);
    TRY(print_value(rpc->reply, call->reply, &scratch, &text));
    return rpc->has_bytes ? wire_reply_piece_reply(out, call->frame->kind, call->trace_id, &text)
                          : wire_reply_json(out, call->frame->kind, call->trace_id, &text);
}

void rpc_answer(const struct rpc *rpc, void *owner, struct transport_exchange *x,
                const struct frame *f, uint64_t deadline_ns)
{
    rpc_answer_by(rpc, rpc->handler, owner, x, f, deadline_ns);
}

void rpc_answer_by(const struct rpc *rpc, rpc_handler *handler, void *owner,
                   struct transport_exchange *x, const struct frame *f, uint64_t deadline_ns)
{
    SCOPED(arena_release) struct arena arena = arena_make(ANSWER_ARENA_MAX);
    SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
    struct errbuf why = { 0 };
    struct rpc_call call = { .rpc = rpc,
                             .arena = &arena,
                             .deadline_ns = deadline_ns,
                             .trace_id = f->trace_id,
                             .exchange = x,
                             .frame = f };
    const enum shoal_err rc = serve(handler, owner, &call, &reply, &why);
    if (call.exchange != NULL) {
        rpc_reply(x, f, rc, &reply, &why);
    }
}

void rpc_reply(struct transport_exchange *x, const struct frame *f, enum shoal_err rc,
               struct buf *reply, const struct errbuf *why)
{
    if (rc != SHOAL_OK) {
        buf_reset(reply);
        (void)frame_encode_failure(reply, f->kind, f->trace_id, rc, why);
    }
    transport_answer(x, buf_slice(reply));
}
