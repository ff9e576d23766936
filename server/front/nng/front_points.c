#include "server/front/nng/front_points.h"

#include "server/service/points/point_blocks.h"
#include "wire/rpc.h"

#include <assert.h>

/* Scratch and results of one request. */
#define POINTS_ARENA_MAX (512u << 20)
/* A quick read has at most so many ids, and so many bytes without its vector. */
#define QUICK_IDS_MAX 64
#define QUICK_HEAD_MAX 8192

struct points_call {
    struct call base;
    const struct frame *frame;
    struct frame replied; /* has the kind and the trace id of the reply */
    union {
        struct wire_upsert upsert;
        struct wire_read read;
        struct wire_search search;
    };
    struct buf reply;
};

static enum shoal_err count_reply(struct points_call *call, enum shoal_err encoded)
{
    call->base.reply_bytes = call->reply.len;
    call_lap(&call->base, STAGE_WRITE);
    return encoded == SHOAL_ETOOBIG
               ? err_set(&call->base.why, encoded,
                         "the reply is larger than the %u MiB or %u points of a message; ask for "
                         "less at a time",
                         WIRE_MESSAGE_MAX >> 20, WIRE_RECORDS_MAX)
               : encoded;
}

static enum shoal_err reply_with(struct points_call *call, enum shard_request_kind kind,
                                 const struct shard_answer *answer)
{
    return count_reply(call, wire_reply_shard(&call->reply, &call->replied, kind, answer));
}

static enum shoal_err read_points(struct call *base)
{
    struct points_call *call = (struct points_call *)base;
    struct wire_points points;
    TRY(point_blocks_read(base, &call->read, &points));
    return count_reply(
        call, wire_reply_points(&call->reply, WIRE_POINTS, call->replied.trace_id, &points));
}

static enum shoal_err upsert(struct call *base)
{
    struct points_call *call = (struct points_call *)base;
    struct query_written written;
    char session[SESSION_TEXT_MAX];
    TRY(point_blocks_upsert(base, &call->upsert, &written));
    session_print(base->ctx.session, session);
    const struct shard_answer answer = { .written = { .index = written.operation_id,
                                                      .visible = written.visible,
                                                      .changed = written.changed },
                                         .session = slice_from_str(session) };
    return reply_with(call, SHARD_WRITE, &answer);
}

/* Clients before 0.7.0 search by this message. */
static enum shoal_err search(struct call *base)
{
    struct points_call *call = (struct points_call *)base;
    const struct wire_search *msg = &call->search;
    const struct shard_query *q = &msg->of.search;
    if (q->scorer.kind != SCORER_NEAREST || q->scorer.examples_len != 1 || q->ids != NULL) {
        return err_set(&base->why, SHOAL_EUNSUPPORTED, "a search by this message is by one vector");
    }
    const struct point_blocks_search request = {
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
    struct wire_points found;
    TRY(point_blocks_search(base, &request, 1, &found));
    const struct shard_answer answer = { .records = found.records,
                                         .len = found.len,
                                         .spaces = found.spaces,
                                         .shards_asked = found.shards_asked,
                                         .shards_answered = found.shards_answered,
                                         .took_ns = base->lap_ns - base->start_ns };
    return reply_with(call, SHARD_SEARCH, &answer);
}

/* Decodes the frame, and tells the call what the service needs of it. */
static enum shoal_err decode(struct points_call *call, struct slice *credential)
{
    struct call *base = &call->base;
    enum shoal_err rc;
    if (front_points_writes(call->frame)) {
        rc = wire_decode_upsert(call->frame, base->arena, &call->upsert, &base->why);
        *credential = call->upsert.credential;
        base->names[0] = call->upsert.collection;
        base->session = call->upsert.session;
        base->write_id = call->upsert.op_id;
        base->options = (struct call_options){ .wait = call->upsert.wait,
                                               .durable_is_enough = true };
    } else if (call->frame->kind == WIRE_READ) {
        rc = wire_decode_read(call->frame, base->arena, &call->read, &base->why);
        *credential = call->read.credential;
        base->operation = point_blocks_operation(base->service, &call->read);
        base->names[0] = call->read.collection;
        base->session = call->read.session;
        base->options.latest = call->read.latest;
        base->options.partial = call->read.partial;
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

bool front_points_is_quick(const struct frame *f)
{
    SCOPED(arena_release) struct arena arena = arena_make(POINTS_ARENA_MAX);
    struct wire_read read;
    if (f->kind != WIRE_READ) {
        return f->kind == WIRE_SEARCH;
    }
    if (f->head.len > QUICK_HEAD_MAX || wire_decode_read(f, &arena, &read, NULL) != SHOAL_OK) {
        return false;
    }
    return read.kind == WIRE_READ_IDS ? read.ids_len <= QUICK_IDS_MAX
                                      : read.kind == WIRE_READ_NEAREST && read.searches_len == 1;
}

struct frame front_points_replied(const struct frame *f)
{
    const bool is_repeated = f->kind == WIRE_UPSERT || f->kind == WIRE_SEARCH;
    return (struct frame){ .kind = is_repeated ? f->kind : WIRE_POINTS, .trace_id = f->trace_id };
}

void front_points_answer(struct service *service, struct transport_exchange *x,
                         const struct frame *f, uint64_t deadline_ns)
{
    const bool writes = front_points_writes(f);
    service_work_fn *const reading = f->kind == WIRE_READ ? read_points : search;
    struct points_call call = { .frame = f, .replied = front_points_replied(f) };
    struct arena arena;
    struct slice credential;
    assert(front_points_takes(f));
    arena_init(&arena, POINTS_ARENA_MAX);
    buf_init(&call.reply, WIRE_MESSAGE_MAX);
    service_begin(service, &call.base, writes ? service->upsert : service->search, &arena,
                  deadline_ns);
    enum shoal_err rc = decode(&call, &credential);
    if (rc == SHOAL_OK) {
        rc = service_call(&call.base, credential, !x->is_stranger, writes ? upsert : reading);
    } else {
        call.base.names[0] = (struct slice){ 0 };
        service_finish(&call.base, service_status(rc));
    }
    rpc_reply(x, &call.replied, rc, &call.reply, &call.base.why);
    buf_release(&call.reply);
    arena_release(&arena);
}
