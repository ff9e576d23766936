#include "server/models/routing/worker_relay.h"

#include "base/json/json_members.h"
#include "base/mem.h"
#include "server/models/routing/model_router_private.h"
#include "server/models/workers/lent_parts.h"

#define TIMEOUT_MAX_MS 60000

/* A call that is on its way to a worker. */
struct relayed_call {
    struct transport_exchange *exchange;
    uint64_t trace_id;
};

static void refuse(struct transport_exchange *x, uint64_t trace_id, enum shoal_err rc,
                   const char *text)
{
    struct buf reply;
    buf_init(&reply, WIRE_MESSAGE_MAX);
    (void)frame_encode_error(&reply, WIRE_WORKER_CALL, trace_id, rc, text);
    transport_answer(x, buf_slice(&reply));
    buf_release(&reply);
}

static void on_reply(void *arg, enum shoal_err rc, struct transport_reply *reply)
{
    struct relayed_call *call = arg;
    if (rc == SHOAL_OK) {
        transport_answer(call->exchange, transport_reply_bytes(reply));
    } else {
        refuse(call->exchange, call->trace_id, SHOAL_EUNAVAILABLE,
               "it does not answer its gateway");
    }
    transport_reply_free(reply);
    mem_free(call);
}

/* On success the exchange will be answered. */
static enum shoal_err relay(struct model_router *router, struct transport_exchange *x,
                            const struct frame *f, struct slice to, struct errbuf *why)
{
    const uint32_t timeout_ms = f->timeout_ms == 0 || f->timeout_ms > TIMEOUT_MAX_MS
                                    ? TIMEOUT_MAX_MS
                                    : f->timeout_ms;
    struct relayed_call *call = mem_alloc(sizeof(*call));
    if (call == NULL) {
        return SHOAL_ENOMEM;
    }
    *call = (struct relayed_call){ .exchange = x, .trace_id = f->trace_id };
    struct buf request;
    buf_init(&request, WIRE_MESSAGE_MAX);
    enum shoal_err rc = frame_encode(&request, f);
    if (rc == SHOAL_OK) {
        rc = model_router__send_to(router, to, buf_slice(&request), timeout_ms, on_reply, call);
    }
    buf_release(&request);
    if (rc != SHOAL_OK) {
        mem_free(call);
    }
    return rc == SHOAL_ENOTFOUND
               ? err_set(why, SHOAL_EUNAVAILABLE, "it is not registered at its gateway")
               : rc;
}

/* On success the exchange has been answered. */
static enum shoal_err list(struct model_router *router, struct transport_exchange *x,
                           const struct frame *f, struct slice json, struct errbuf *why)
{
    struct json_doc *arg = NULL;
    enum shoal_err rc = json_parse(json, &arg, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct buf text;
    struct buf reply;
    struct json_writer w;
    buf_init(&text, WIRE_PIECE_MAX);
    buf_init(&reply, WIRE_MESSAGE_MAX);
    json_writer_init(&w, &text);
    model_router__print_peers(router, json_string_or(json_root(arg), "model", ""), &w);
    const struct slice bytes = buf_slice(&text);
    rc = text.failed != SHOAL_OK ? text.failed
                                 : wire_reply_piece_reply(&reply, f->kind, f->trace_id, &bytes);
    if (rc == SHOAL_OK) {
        transport_answer(x, buf_slice(&reply));
    }
    buf_release(&reply);
    buf_release(&text);
    json_free(arg);
    return rc;
}

static enum shoal_err dispatch(struct model_router *router, bool has_authenticated_links,
                               struct transport_exchange *x, const struct frame *f,
                               struct arena *arena, struct errbuf *why)
{
    struct wire_worker_call call;
    const enum shoal_err rc = wire_decode_worker_call(f, arena, &call, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (router == NULL) {
        return err_set(why, SHOAL_EUNSUPPORTED, "this process has no workers");
    }
    if (lent_parts_is_call(call.op) && !has_authenticated_links) {
        return err_set(why, SHOAL_EDENIED, LENT_PART_UNAUTHENTICATED);
    }
    if (call.to.len > 0) {
        return relay(router, x, f, call.to, why);
    }
    return slice_is(call.op, WORKER_RELAY_LIST)
               ? list(router, x, f, call.json, why)
               : err_set(why, SHOAL_EPROTO, "a gateway knows no such call of workers");
}

void worker_relay_answer(struct model_router *router, bool has_authenticated_links,
                         struct transport_exchange *x, const struct frame *f)
{
    struct errbuf why = { 0 };
    struct arena arena;
    arena_init(&arena, WIRE_MESSAGE_MAX);
    const enum shoal_err rc = dispatch(router, has_authenticated_links, x, f, &arena, &why);
    if (rc != SHOAL_OK) {
        refuse(x, f->trace_id, rc, err_why(&why, rc));
    }
    arena_release(&arena);
}
