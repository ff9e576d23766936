#include "server/front/nng/front_points.h"

#include "limit/budget.h"
#include "query/query.h"
#include "server/collection/strict_hold.h"
#include "server/front/nng/front_nng.h"
#include "server/gateway/gateway_session.h"
#include "server/service/operation_id.h"
#include "wire/message.h"

#include <assert.h>

/* Scratch and results of one request. */
#define POINTS_ARENA_MAX (512u << 20)

struct points_request {
    struct gateway *gateway;
    const struct front_routes *routes; /* which know who has which key; NULL: nobody is asked */
    bool is_stranger;
    struct caller caller;
    struct slice named; /* the collection that it asked for */
    const struct frame *frame;
    struct arena arena;
    struct buf reply;
    struct errbuf why;
    struct query_context ctx;
    struct query_stats stats;
    struct session session;
    struct budget budget;
    struct collection *collection;
    uint64_t retry_after_s; /* a reply tells it in its text */
};

static enum shoal_err find_space(struct points_request *r, struct slice name, uint32_t *space)
{
    return schema_find(&r->collection->schema, name, space) ? SHOAL_OK
                                                            : schema_refuse_name(&r->why, name);
}

/* From the message's order of spaces to the collection's. */
static enum shoal_err take_vectors(struct points_request *r, const struct wire_upsert *msg,
                                   struct op *op)
{
    uint32_t numbers[SPACES_MAX];
    struct vectors *vectors = arena_array(&r->arena, msg->points_len, sizeof(*vectors));
    if (vectors == NULL) {
        return SHOAL_ENOMEM;
    }
    for (uint32_t i = 0; i < msg->spaces.len; i++) {
        enum shoal_err rc = find_space(r, msg->spaces.list[i].name, &numbers[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
        op->of[numbers[i]] = (struct op_space){ .kind = msg->spaces.list[i].kind,
                                                .dim = msg->spaces.list[i].dim };
    }
    for (uint32_t p = 0; p < msg->points_len; p++) {
        vectors[p] = (struct vectors){ .of = { NULL } };
        for (uint32_t i = 0; i < msg->spaces.len; i++) {
            vectors[p].of[numbers[i]] = msg->vectors[p].of[i];
            vectors[p].len[numbers[i]] = msg->vectors[p].len[i];
        }
    }
    op->vectors = vectors;
    return SHOAL_OK;
}

static struct vector_spaces spaces_of(const struct schema *schema)
{
    struct vector_spaces spaces = { .len = schema->spaces_len };
    for (uint32_t i = 0; i < spaces.len; i++) {
        spaces.list[i].name = slice_from_str(schema->spaces[i].name);
        spaces.list[i].kind = schema->spaces[i].kind;
        spaces.list[i].dim = schema->spaces[i].dim;
    }
    return spaces;
}

static struct strict_request strict(struct points_request *r)
{
    return (struct strict_request){ .collection = r->collection,
                                    .ctx = &r->ctx,
                                    .retry_after_s = &r->retry_after_s,
                                    .why = &r->why };
}

/* In the place of the request's own, which is new. */
static enum shoal_err go_on(struct points_request *r, struct slice session)
{
    session_release(&r->session);
    return gateway_session_init(r->gateway, session, &r->session, &r->why);
}

/* `is_latest`: an alias has to mean what it means now. */
static enum shoal_err find_collection(struct points_request *r, struct slice name, bool is_latest)
{
    const enum shoal_err rc =
        is_latest ? gateway_confirm_alias(r->gateway, name, r->ctx.deadline_ns, &r->why) : SHOAL_OK;
    return rc == SHOAL_OK ? caller_collection(&r->caller, r->gateway, name, &r->collection, &r->why)
                          : rc;
}

/* Who asks, whether that one may, and what it may use. */
static enum shoal_err admit(struct points_request *r, struct slice credential,
                            enum caller_need need, struct slice collection)
{
    uint64_t wait_ns;
    enum shoal_err rc = SHOAL_OK;
    r->named = collection;
    caller_trust(&r->caller);
    if ((credential.len > 0 || r->is_stranger) && r->routes != NULL) {
        rc = r->routes->identify(r->routes->arg, credential, &r->arena, &r->caller, &r->why);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    r->ctx.flow = r->caller.flow;
    if (r->caller.kind == CALLER_READER && need == NEEDS_WRITE) {
        return err_set(&r->why, SHOAL_EDENIED, "this key is for reading");
    }
    rc = caller_check(&r->caller, need, collection, &r->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = caller_confirm(&r->caller, r->gateway, &r->ctx, &r->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct limiter *limiter = gateway_limiter(r->gateway);
    if (limiter == NULL || !limiter_has_rules(limiter, &r->caller.who)) {
        return SHOAL_OK;
    }
    budget_init(&r->budget, limiter, &r->caller.who, r->ctx.clock);
    rc = budget_begin(&r->budget, &wait_ns, &r->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (wait_ns > 0) {
        clock_pause_until(r->ctx.clock, clock_mono_ns(r->ctx.clock) + wait_ns);
    }
    r->ctx.budget = &r->budget;
    return budget_enter(r->ctx.budget, r->frame->head.len + r->frame->raw.len, &r->why);
}

static enum shoal_err upsert(struct points_request *r)
{
    struct wire_upsert msg;
    enum shoal_err rc = wire_decode_upsert(r->frame, &r->arena, &msg, &r->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = admit(r, msg.credential, NEEDS_WRITE, msg.collection);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = go_on(r, msg.session);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_collection(r, msg.collection, true);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct op op = {
        .kind = OP_UPSERT,
        .points_len = msg.points_len,
        .points = msg.ids,
        .payloads = msg.payloads,
    };
    rc = take_vectors(r, &msg, &op);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = strict_hold_updates(strict(r), &op, 1);
    if (rc != SHOAL_OK) {
        return rc;
    }
    memcpy(op.id, msg.op_id, sizeof(op.id));
    if (!operation_ids_are_former(r->gateway)) {
        operation_id_bind(&r->caller, r->collection, op.id);
    }
    struct query_written written = { .visible = true }; /* without points all is done */
    if (op.points_len > 0) {
        rc = query_write(r->collection, &r->ctx, &op, msg.wait ? SHARD_VISIBLE : SHARD_DURABLE,
                         &written, &r->why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    char text[SESSION_TEXT_MAX];
    session_print(&r->session, text);
    const struct shard_answer answer = { .written = { .index = written.operation_id,
                                                      .visible = written.visible,
                                                      .changed = written.changed },
                                         .session = slice_from_str(text) };
    return wire_reply_shard(&r->reply, r->frame, SHARD_WRITE, &answer);
}

static enum shoal_err reply_hits(struct points_request *r, const struct query_answer *answer,
                                 bool with_vectors, uint64_t start_ns)
{
    struct shard_answer reply = {
        .records = arena_array(&r->arena, answer->len, sizeof(*reply.records)),
        .len = answer->len,
        .shards_asked = answer->coverage.asked,
        .shards_answered = answer->coverage.answered,
        .took_ns = clock_mono_ns(r->ctx.clock) - start_ns,
    };
    if (reply.records == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < answer->len; i++) {
        const struct query_hit *h = &answer->hits[i];
        reply.records[i] = (struct shard_record){ .id = h->id,
                                                  .version = h->version,
                                                  .score = h->score,
                                                  .payload = h->payload,
                                                  .vectors = h->vectors };
    }
    memcpy(reply.plan.text, answer->shards[0].plan, sizeof(reply.plan.text));
    if (with_vectors) {
        reply.spaces = spaces_of(&r->collection->schema);
    }
    return wire_reply_shard(&r->reply, r->frame, SHARD_SEARCH, &reply);
}

/* Whether the vector is one of the space's. */
static enum shoal_err check_vector(struct points_request *r, const struct shard_query *q,
                                   uint32_t space)
{
    const struct space *own = &r->collection->schema.spaces[space];
    if (q->scorer.kind != SCORER_NEAREST || q->scorer.examples_len != 1 || q->ids != NULL) {
        return err_set(&r->why, SHOAL_EUNSUPPORTED, "a search by this message is by one vector");
    }
    if (q->kind != own->kind) {
        return err_set(&r->why, SHOAL_EINVAL,
                       "the vector is of another kind than the collection's");
    }
    return q->dim == own->dim ? SHOAL_OK : schema_refuse_dim(&r->why, own->dim, q->dim);
}

static enum shoal_err search(struct points_request *r)
{
    struct wire_search msg;
    struct query_answer answer;
    uint32_t space = 0;
    const uint64_t start_ns = clock_mono_ns(r->ctx.clock);
    enum shoal_err rc = wire_decode_search(r->frame, &r->arena, &msg, &r->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = admit(r, msg.credential, NEEDS_READ, msg.collection);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = go_on(r, msg.session);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_collection(r, msg.collection, msg.of.fresh.latest);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_space(r, msg.using, &space);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = check_vector(r, &msg.of.search, space);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct shard_query *asked = &msg.of.search;
    r->ctx.latest = msg.of.fresh.latest;
    const struct filter *filter = NULL;
    if (msg.of.filter_json.len > 0) {
        rc = filter_parse_text(msg.of.filter_json, &r->arena, &filter, &r->why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    const bool with_vectors = msg.of.what.spaces != 0;
    const struct query_search q = {
        .space = space,
        .vector = asked->vector,
        .vector_len = asked->vector_len,
        .k = asked->k,
        .offset = msg.offset,
        .params = asked->params,
        .has_threshold = asked->has_threshold,
        .threshold = asked->threshold,
        .filter = filter,
        .what = { .with_payload = msg.of.what.with_payload,
                  .spaces = with_vectors ? 1u << space : 0 },
        .complete_only = msg.complete_only,
    };
    rc = strict_hold_search(strict(r), &q);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_search(r->collection, &r->ctx, &q, &answer, &r->why);
    return rc != SHOAL_OK ? rc : reply_hits(r, &answer, with_vectors, start_ns);
}

static void note(const struct points_request *r, enum shoal_err rc, uint64_t start_ns)
{
    char path[256];
    const bool writes = r->frame->kind == WIRE_UPSERT;
    if (r->routes == NULL || r->routes->note == NULL) {
        return;
    }
    size_t len = slice_put(path, sizeof(path), 0, SLICE_LIT("/collections/"));
    len = slice_put(path, sizeof(path), len, r->named);
    (void)slice_put(path, sizeof(path), len, slice_from_str(writes ? "/points" : "/points/search"));
    const struct front_note told = { .who = r->caller.name,
                                     .method = writes ? "PUT" : "POST",
                                     .path = slice_from_str(path),
                                     .rc = rc,
                                     .took_ns = clock_mono_ns(r->ctx.clock) - start_ns };
    r->routes->note(r->routes->arg, &told);
}

void front_points_answer(struct gateway *g, const struct front_routes *routes,
                         struct transport_exchange *x, const struct frame *f, uint64_t deadline_ns)
{
    struct points_request r = {
        .gateway = g, .routes = routes, .is_stranger = x->is_stranger, .frame = f
    };
    assert(f->kind == WIRE_UPSERT || f->kind == WIRE_SEARCH);
    arena_init(&r.arena, POINTS_ARENA_MAX);
    buf_init(&r.reply, WIRE_MESSAGE_MAX);
    r.ctx = (struct query_context){ .clock = gateway_clock(g),
                                    .deadline_ns = deadline_ns,
                                    .trace_id = f->trace_id,
                                    .arena = &r.arena,
                                    .session = &r.session,
                                    .stats = &r.stats };
    session_init(&r.session);
    const uint64_t start_ns = clock_mono_ns(r.ctx.clock);
    const enum shoal_err rc = f->kind == WIRE_UPSERT ? upsert(&r) : search(&r);
    if (rc != SHOAL_OK) {
        buf_reset(&r.reply);
        (void)frame_encode_error(&r.reply, f->kind, f->trace_id, rc, err_why(&r.why, rc));
    }
    budget_add_work(r.ctx.budget, r.stats.work, r.stats.points);
    budget_leave(r.ctx.budget, r.reply.len, true);
    note(&r, rc, start_ns);
    transport_answer(x, buf_slice(&r.reply));
    collection_unref(r.collection);
    session_release(&r.session);
    buf_release(&r.reply);
    arena_release(&r.arena);
}
