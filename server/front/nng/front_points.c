#include "server/front/nng/front_points.h"

#include "server/service/points/points.h"
#include "wire/message.h"
#include "wire/rpc.h"

#include <assert.h>

/* Scratch and results of one request. */
#define POINTS_ARENA_MAX (512u << 20)

struct points_call {
    struct call base;
    const struct frame *frame;
    union {
        struct wire_upsert upsert;
        struct wire_search search;
    };
    struct buf reply;
};

static enum shoal_err reply_with(struct points_call *call, enum shard_request_kind kind,
                                 const struct shard_answer *answer)
{
    const enum shoal_err rc = wire_reply_shard(&call->reply, call->frame, kind, answer);
    call->base.reply_bytes = call->reply.len;
    call_lap(&call->base, STAGE_WRITE);
    return rc;
}

static enum shoal_err upsert(struct call *base)
{
    struct points_call *call = (struct points_call *)base;
    const struct wire_upsert *msg = &call->upsert;
    const struct points_upsert request = { .len = msg->points_len,
                                           .ids = msg->ids,
                                           .payloads = msg->payloads,
                                           .spaces = msg->spaces,
                                           .vectors = msg->vectors };
    struct query_written written;
    char session[SESSION_TEXT_MAX];
    TRY(points_upsert(base, &request, &written));
    session_print(base->ctx.session, session);
    const struct shard_answer answer = { .written = { .index = written.operation_id,
                                                      .visible = written.visible,
                                                      .changed = written.changed },
                                         .session = slice_from_str(session) };
    return reply_with(call, SHARD_WRITE, &answer);
}

static enum shoal_err search(struct call *base)
{
    struct points_call *call = (struct points_call *)base;
    const struct wire_search *msg = &call->search;
    const struct shard_query *q = &msg->of.search;
    if (q->scorer.kind != SCORER_NEAREST || q->scorer.examples_len != 1 || q->ids != NULL) {
        return err_set(&base->why, SHOAL_EUNSUPPORTED, "a search by this message is by one vector");
    }
    const struct points_search request = {
        .using = msg->using,
        .kind = q->kind,
        .dim = q->dim,
        .filter = msg->of.filter_json,
        .with_vector = msg->of.what.spaces != 0,
        .search = { .vector = q->vector,
                    .vector_len = q->vector_len,
                    .k = q->k,
                    .offset = msg->offset,
                    .params = q->params,
                    .has_threshold = q->has_threshold,
                    .threshold = q->threshold,
                    .what.with_payload = msg->of.what.with_payload },
    };
    struct shard_answer answer;
    const enum shoal_err rc = points_search(base, &request, &answer);
    return rc == SHOAL_OK ? reply_with(call, SHARD_SEARCH, &answer) : rc;
}

/* Decodes the frame, and tells the call what the service needs of it. */
static enum shoal_err decode(struct points_call *call, struct slice *credential)
{
    struct call *base = &call->base;
    enum shoal_err rc;
    if (call->frame->kind == WIRE_UPSERT) {
        rc = wire_decode_upsert(call->frame, base->arena, &call->upsert, &base->why);
        *credential = call->upsert.credential;
        base->names[0] = call->upsert.collection;
        base->session = call->upsert.session;
        base->write_id = call->upsert.op_id;
        base->options = (struct call_options){ .wait = call->upsert.wait,
                                               .durable_is_enough = true };
    } else {
        rc = wire_decode_search(call->frame, base->arena, &call->search, &base->why);
        *credential = call->search.credential;
        base->names[0] = call->search.collection;
        base->session = call->search.session;
        base->options.latest = call->search.of.fresh.latest;
        base->options.partial = call->search.partial;
    }
    base->request_bytes = call->frame->head.len + call->frame->raw.len;
    base->ctx.trace_id = call->frame->trace_id;
    base->deadline_is_given = true;
    return rc;
}

void front_points_answer(struct service *service, struct transport_exchange *x,
                         const struct frame *f, uint64_t deadline_ns)
{
    const bool writes = f->kind == WIRE_UPSERT;
    struct points_call call = { .frame = f };
    struct arena arena;
    struct slice credential;
    assert(writes || f->kind == WIRE_SEARCH);
    arena_init(&arena, POINTS_ARENA_MAX);
    buf_init(&call.reply, WIRE_MESSAGE_MAX);
    service_begin(service, &call.base, writes ? service->upsert : service->search, &arena,
                  deadline_ns);
    enum shoal_err rc = decode(&call, &credential);
    if (rc == SHOAL_OK) {
        rc = service_call(&call.base, credential, !x->is_stranger, writes ? upsert : search);
    } else {
        call.base.names[0] = (struct slice){ 0 };
        service_finish(&call.base, service_status(rc));
    }
    rpc_reply(x, f, rc, &call.reply, &call.base.why);
    buf_release(&call.reply);
    arena_release(&arena);
}
