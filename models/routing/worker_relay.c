#include "models/routing/worker_relay.h"

#include "base/mem.h"
#include "models/routing/model_router_private.h"
#include "models/workers/lent_parts.h"

#define TIMEOUT_MAX_MS 60000

/* A call that is on its way to a worker. */
struct relayed_call {
    struct transport_exchange *exchange;
    uint64_t trace_id;
};

static void refuse(struct transport_exchange *x, uint64_t trace_id, enum shoal_err rc,
                   const char *text)
{
    SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
    (void)frame_encode_error(&reply, WIRE_WORKER_CALL, trace_id, rc, text);
    transport_answer(x, buf_slice(&reply));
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
    SCOPED(buf_release) struct buf request = buf_make(WIRE_MESSAGE_MAX);
    TRY(frame_encode(&request, f));
    struct relayed_call *call = mem_alloc(sizeof(*call));
    TRY_ALLOC(call);
    *call = (struct relayed_call){ .exchange = x, .trace_id = f->trace_id };
    const enum shoal_err rc = model_router__send_to(router, to, buf_slice(&request), timeout_ms,
                                                    on_reply, call);
    if (rc != SHOAL_OK) {
        mem_free(call);
    }
    return rc == SHOAL_ENOTFOUND
               ? err_set(why, SHOAL_EUNAVAILABLE, "it is not registered at its gateway")
               : rc;
}

/* On success the exchange is answered, now or later. */
static enum shoal_err dispatch(struct model_router *router, bool has_authenticated_links,
                               struct transport_exchange *x, const struct frame *f,
                               struct errbuf *why)
{
    static const struct rpc list_rpc = { WORKER_LIST_RPC, .handler = model_router__list_peers };
    SCOPED(arena_release) struct arena arena = arena_make(WIRE_MESSAGE_MAX);
    struct wire_worker_call call;
    TRY(wire_decode_worker_call(f, &arena, &call, why));
    if (router == NULL) {
        return err_set(why, SHOAL_EUNSUPPORTED, "this process has no workers");
    }
    TRY(lent_parts_admit(call.op, has_authenticated_links, why));
    if (call.to.len > 0) {
        return relay(router, x, f, call.to, why);
    }
    if (!slice_is(call.op, list_rpc.name)) {
        return err_set(why, SHOAL_EPROTO, "a gateway knows no such call of workers");
    }
    rpc_answer(&list_rpc, router, x, f, UINT64_MAX);
    return SHOAL_OK;
}

void worker_relay_answer(struct model_router *router, bool has_authenticated_links,
                         struct transport_exchange *x, const struct frame *f)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = dispatch(router, has_authenticated_links, x, f, &why);
    if (rc != SHOAL_OK) {
        refuse(x, f->trace_id, rc, err_why(&why, rc));
    }
}
