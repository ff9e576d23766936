#include "server/front/nng/front_nng.h"

#include "base/err_cause.h"
#include "base/mem.h"
#include "base/memory_budget.h"
#include "base/pool.h"
#include "query/query.h"
#include "server/directory/catalog_seat.h"
#include "server/front/nng/front_calls.h"
#include "server/front/nng/front_points.h"
#include "server/front/nng/search_jobs.h"
#include "server/gateway/gateway_session.h"
#include "server/module.h"
#include "server/service/operation.h"
#include "wire/bundle.h"

#include <assert.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

/* Scratch of one call. */
#define CALL_ARENA_MAX (64u << 20)
/* For requests that came without a deadline. */
#define FRONT_TIMEOUT_MS 60000
/* Each call that waits for a language model holds an exchange, and must leave some to searches. */
#define GENERATE_THREADS 96
#define GENERATE_QUEUE_MAX 96
_Static_assert(GENERATE_THREADS + GENERATE_QUEUE_MAX < TRANSPORT_EXCHANGES_MAX, "some stay free");
/* Requests of one pool that wait for another process without a slot. */
#define SEARCHES_WAITING_MAX 128
#define WAITING_MAX 96

struct front_nng {
    const struct clock *clock;
    struct transport *transport;
    struct transport_listener *listener;
    struct transport_listener *second; /* NULL: none */
    struct pool *pool;  /* for what is quick, such as the messages of the replicated logs */
    struct pool *reads; /* of shards, which may be thousands */
    /* What would hold up those: */
    struct pool *writes;          /* which may be held back */
    struct pool *catalog;         /* its changes and reads, which wait for a majority */
    struct pool *calls;           /* which may last for minutes */
    struct pool *rights;          /* changes of keys and rights */
    struct pool *models;          /* for other gateways, whose calls may wait for ours */
    struct pool *generations;     /* which wait for a language model */
    struct pool *searches;        /* of clients, which wait for the shards of other nodes */
    struct pool *upserts;         /* of clients, as well */
    struct pool *pieces;          /* of shards that are copied: others go first */
    struct front_nng_parts parts; /* set once, before `serving` */
    atomic_bool serving;
    atomic_uint lent; /* transport threads that work on a request just now */
};

struct front_job {
    struct pool_job base;
    struct front_nng *front;
    struct transport_exchange *exchange;
    struct slice message;
};

/* A process may be let in a moment later, during an upgrade or a change of keys. Meanwhile it is to
 * ask another replica. */
static enum shoal_err refuse_client(struct front_message *m)
{
    return err_set(&m->why, m->exchange->has_shaken_hands ? SHOAL_EUNAVAILABLE : SHOAL_EDENIED,
                   "only processes of the cluster may ask this: give them all the same --api-key "
                   "or --cluster-secret");
}

static enum shoal_err check_gateway(struct front_message *m)
{
    return m->parts->routes != NULL
               ? SHOAL_OK
               : err_set(&m->why, SHOAL_EUNSUPPORTED, "this process has no gateway role");
}

/* --- routes ----------------------------------------------------------------------------------- */

static bool is_route(struct slice op)
{
    return memchr(op.data, ' ', op.len) != NULL;
}

static enum shoal_err split_route(struct slice op, struct slice *method, struct slice *path,
                                  struct errbuf *why)
{
    const char *space = memchr(op.data, ' ', op.len);
    if (space == NULL) {
        return err_set(why, SHOAL_EPROTO, "unknown call \"%.*s\"", (int)op.len, op.data);
    }
    *method = slice_make(op.data, (size_t)(space - op.data));
    *path = slice_make(space + 1, op.len - method->len - 1);
    return SHOAL_OK;
}

static enum shoal_err call_route(struct front_message *m, const struct front_request *request)
{
    const struct front_routes *routes = m->parts->routes;
    MEMORY_CLAIMING(m->memory);
    SCOPED(buf_release) struct buf json = buf_make(WIRE_MESSAGE_MAX / 2);
    char session[SESSION_TEXT_MAX] = "";
    TRY(routes->call(routes->arg, request, m->deadline_ns, &json, &m->why));
    if (request->session->has_written) {
        session_print(request->session, session);
    }
    const struct wire_answer answer = { buf_slice(&json), slice_from_str(session) };
    return wire_reply_answer(m->reply, m->frame.kind, m->frame.trace_id, &answer);
}

static enum shoal_err open_route(struct front_message *m, const struct front_request *request)
{
    const struct front_routes *routes = m->parts->routes;
    struct stream *stream = NULL;
    uint64_t id = 0;
    enum shoal_err rc = stream_open(m->parts->streams, &stream, &id);
    if (rc != SHOAL_OK) {
        return err_set(&m->why, rc, "too many answers are under way; repeat later");
    }
    rc = routes->open(routes->arg, request, stream, &m->why);
    if (rc != SHOAL_OK) {
        (void)streams_cancel(m->parts->streams, id);
        stream_finish(stream);
        return rc;
    }
    return wire_reply_stream_id(m->reply, m->frame.kind, m->frame.trace_id, &id);
}

SCOPE_POINTER(struct session, session_release);

/* Runs a route, or opens its stream, with the session that the call came with. */
static enum shoal_err run_route(struct front_message *m, const struct wire_call *call)
{
    struct session session;
    struct front_request request = { .body = call->json,
                                     .credential = call->credential,
                                     .is_stranger = m->exchange->is_stranger,
                                     .is_remote = m->exchange->host.is_other_machine,
                                     .session = &session };
    TRY(split_route(call->op, &request.method, &request.path, &m->why));
    TRY(check_gateway(m));
    SCOPED(session_release) struct session *owned = &session; /* It is made even on failure. */
    TRY(gateway_session_init(engine_gateway(m->parts->engine), call->session, &session, &m->why));
    return m->frame.kind == WIRE_CALL ? call_route(m, &request) : open_route(m, &request);
}

/* --- calls ------------------------------------------------------------------------------------ */

static enum shoal_err decode_call(struct front_message *m, struct wire_call *call)
{
    TRY(wire_decode_call(&m->frame, m->arena, call, &m->why));
    return m->exchange->is_client && !is_route(call->op) ? refuse_client(m) : SHOAL_OK;
}

static enum shoal_err run_call(struct front_message *m)
{
    struct wire_call call;
    TRY(decode_call(m, &call));
    const struct front_call *row = front_calls_find(call.op);
    void *owner = row != NULL ? front_call_owner(row, m->parts) : NULL;
    if (owner != NULL) {
        front_call_answer(row, owner, TAKE(m->exchange), &m->frame, m->deadline_ns);
        return SHOAL_OK;
    }
    if (row != NULL) {
        TRY(check_gateway(m));
    }
    return run_route(m, &call);
}

static enum shoal_err pass_to_module(struct front_message *m)
{
    return m->parts->module != NULL ? server_module.answer_frame(m)
                                    : module_refuse(&m->why, "models");
}

static enum shoal_err open_stream(struct front_message *m)
{
    struct wire_call call;
    TRY(decode_call(m, &call));
    TRY(check_gateway(m));
    return slice_is(call.op, "generate") ? pass_to_module(m) : run_route(m, &call);
}

/* --- dispatch --------------------------------------------------------------------------------- */

static bool reads_shard(const struct frame *f)
{
    return f->kind >= WIRE_SHARD_SEARCH && f->kind <= WIRE_SHARD_WORDS;
}

static enum shoal_err dispatch(struct front_message *m)
{
    const struct front_nng_parts *parts = m->parts;
    const struct frame *f = &m->frame;
    m->memory->part = reads_shard(f) ? MEMORY_SHARD_READS : MEMORY_REQUESTS;
    m->memory->deadline_ns = m->deadline_ns;
    MEMORY_CLAIMING(reads_shard(f) || front_points_takes(f) ? m->memory : NULL);
    /* Clients send the kinds up to this one, and those on points. Their calls are looked at one by
     * one. */
    if (m->exchange->is_client && f->kind > WIRE_STREAM_CANCEL && !front_points_takes(f)) {
        return refuse_client(m);
    }
    switch ((enum wire_kind)f->kind) {
    case WIRE_CALL: return run_call(m);
    case WIRE_STREAM_OPEN: return open_stream(m);
    case WIRE_EMBED:
    case WIRE_WORKER_CALL: return pass_to_module(m);
    case WIRE_STREAM_NEXT:
    case WIRE_STREAM_CANCEL: streams_answer(parts->streams, TAKE(m->exchange), f); return SHOAL_OK;
    case WIRE_UPSERT:
    case WIRE_UPSERT_KEYED:
    case WIRE_READ:
    case WIRE_SEARCH:
        TRY(check_gateway(m));
        parts->routes->points(parts->routes->arg, TAKE(m->exchange), f, m->deadline_ns);
        return SHOAL_OK;
    case WIRE_RAFT_CATALOG:
        if (engine_seat(parts->engine) == NULL) {
            return err_set(&m->why, SHOAL_EUNSUPPORTED, "this process has no data");
        }
        catalog_seat_answer(engine_seat(parts->engine), TAKE(m->exchange), f);
        return SHOAL_OK;
    default:
        if (engine_node(parts->engine) == NULL || f->is_reply) {
            return err_set(&m->why, SHOAL_EUNSUPPORTED, "this process does not take such messages");
        }
        node_answer(engine_node(parts->engine), TAKE(m->exchange), f);
        return SHOAL_OK;
    }
}

static void run_job(void *arg)
{
    SCOPED(mem_free) struct front_job *job = arg;
    SCOPED(arena_release) struct arena arena = arena_make(CALL_ARENA_MAX);
    SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
    struct front_nng *front = job->front;
    struct memory_claim memory = { .flow = job->base.turn.flow };
    struct front_message m = { .parts = &front->parts,
                               .memory = &memory,
                               .generations = front->generations,
                               .exchange = job->exchange,
                               .arena = &arena,
                               .reply = &reply };
    enum shoal_err rc = frame_decode(job->message, &m.frame, &m.why);
    if (rc != SHOAL_OK) {
        m.frame = (struct frame){ 0 };
    } else if (!atomic_load_explicit(&front->serving, memory_order_acquire)) {
        rc = err_set(&m.why, SHOAL_EUNAVAILABLE, "this process is starting; repeat later");
    } else {
        const uint64_t ms = m.frame.timeout_ms == 0 ? FRONT_TIMEOUT_MS : m.frame.timeout_ms;
        m.deadline_ns = clock_mono_ns(front->clock) + ms * 1000000u;
        rc = dispatch(&m);
    }
    if (m.exchange != NULL) {
        rpc_reply(m.exchange, &m.frame, rc, &reply, &m.why);
    }
    memory_claim_release(&memory);
}

static void refuse(struct transport_exchange *x, const struct frame *f, enum shoal_err rc,
                   const char *text)
{
    SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
    struct errbuf why = { 0 };
    rpc_reply(x, f, err_set(&why, rc, "%s", text), &reply, &why);
}

/* Whether the job was run on the transport's thread. */
static bool run_here(struct front_nng *front, struct pool_job *job)
{
    const bool may = atomic_fetch_add(&front->lent, 1) < front->transport->lent;
    if (may) {
        job->run(job->arg);
    }
    (void)atomic_fetch_sub(&front->lent, 1);
    return may;
}

/* That saves a search a wake-up, and so it does an idle node, which only gets the empty frames that
 * probe its links. */
static bool likes_to_stay(const struct frame *f)
{
    const bool is_probe = f->kind == WIRE_RAFT && f->raw.len == 0;
    return f->kind == WIRE_SHARD_SEARCH || is_probe || front_points_is_quick(f);
}

static unsigned flags_of(const struct front_nng *front, struct slice op)
{
    struct slice method = { 0 };
    struct slice path = { 0 };
    if (!atomic_load_explicit(&front->serving, memory_order_acquire)) {
        return 0;
    }
    const struct front_routes *routes = front->parts.routes;
    return routes != NULL && routes->flags != NULL &&
                   split_route(op, &method, &path, NULL) == SHOAL_OK
               ? routes->flags(method, path)
               : 0;
}

/* All that a gateway does on the way of a route may last. */
static struct pool *pool_for_call(const struct front_nng *front, const struct frame *f)
{
    SCOPED(arena_release) struct arena arena = arena_make(CALL_ARENA_MAX);
    struct wire_call call;
    if (wire_decode_call(f, &arena, &call, NULL) != SHOAL_OK) {
        return front->pool;
    }
    const struct front_call *row = front_calls_find(call.op);
    if (row != NULL) {
        struct pool *const queues[] = { [QUEUE_QUICK] = front->pool,
                                        [QUEUE_CATALOG] = front->catalog,
                                        [QUEUE_LASTING] = front->calls,
                                        [QUEUE_MODELS] = front->models };
        return queues[row->queue];
    }
    const unsigned flags = flags_of(front, call.op);
    if ((flags & OPERATION_RIGHTS) != 0) {
        return front->rights;
    }
    return (flags & OPERATION_GENERATES) != 0 ? front->generations : front->calls;
}

static struct pool *pool_for(const struct front_nng *front, const struct frame *f)
{
    if (front_points_takes(f)) {
        return front_points_writes(f) ? front->upserts : front->searches;
    }
    if (f->kind == WIRE_SHARD_WRITE) {
        return front->writes;
    }
    if (f->kind == WIRE_EMBED) {
        return front->models;
    }
    if (f->kind == WIRE_SHARD_PIECE_GET || f->kind == WIRE_SHARD_PIECE_PUT) {
        return front->pieces;
    }
    if (reads_shard(f)) {
        return front->reads;
    }
    return f->kind == WIRE_CALL ? pool_for_call(front, f) : front->pool;
}

/* Whom the request takes turns with. A client's key says so, and only processes of the cluster are
 * believed without one. Of what will be refused it is 0; run_job tells why. */
static uint64_t flow_of(const struct front_nng *front, const struct frame *f, bool is_client)
{
    struct arena arena;
    struct wire_sender sender;
    struct caller caller;
    arena_init(&arena, CALL_ARENA_MAX);
    (void)wire_decode_sender(f, &arena, &sender);
    uint64_t flow = is_client ? 0 : sender.flow;
    if (sender.credential.len > 0 && atomic_load_explicit(&front->serving, memory_order_acquire)) {
        const struct front_routes *routes = front->parts.routes;
        const bool is_known = routes != NULL && routes->identify(routes->arg, sender.credential,
                                                                 &arena, &caller, NULL) == SHOAL_OK;
        flow = is_known ? caller.flow : 0;
    }
    arena_release(&arena);
    return flow;
}

static enum shoal_err submit(struct pool *pool, struct pool_job *job, struct errbuf *why)
{
    if (pool_submit(pool, job) == SHOAL_OK) {
        return SHOAL_OK;
    }
    return err_set_later(why, SHOAL_EBUSY, "too many requests wait already",
                         pool_retry_after_s(pool, job->turn.flow));
}

static void take_alone(struct front_nng *front, struct transport_exchange *x, struct slice message,
                       const struct frame *f, bool may_stay)
{
    struct front_job *job = mem_alloc(sizeof(*job));
    if (job == NULL) {
        refuse(x, f, SHOAL_EBUSY, "no memory for the request now; repeat later");
        return;
    }
    *job = (struct front_job){
        .base = { .run = run_job, .arg = job }, .front = front, .exchange = x, .message = message
    };
    if (may_stay && likes_to_stay(f) && run_here(front, &job->base)) {
        return;
    }
    struct errbuf why = { 0 };
    job->base.turn.flow = flow_of(front, f, x->is_client);
    if (submit(pool_for(front, f), &job->base, &why) != SHOAL_OK) {
        SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
        mem_free(job);
        rpc_reply(x, f, SHOAL_EBUSY, &reply, &why);
    }
}

/* The messages that came at once. Only the last job may stay on this thread, so that all run side
 * by side. */
struct intake {
    struct front_nng *front;
    struct search_jobs searches;         /* Without a node they get none. */
    const struct transport_request *now; /* the message that is being taken */
    bool is_last;                        /* No other one follows that. */
};

static void take_request(void *arg, struct transport_exchange *x, struct slice message,
                         bool is_last_part)
{
    struct intake *in = arg;
    struct frame f;
    (void)frame_decode(message, &f, NULL); /* run_job tells what is wrong with it */
    const bool is_lone = !in->searches.is_burst && x == in->now->exchange;
    if (f.kind == WIRE_PING) {
        transport_answer(x, message);
    } else if (f.kind == WIRE_SHARD_BUNDLE && !x->is_client) {
        bundle_serve(x, &f, take_request, in);
    } else if (is_lone || in->searches.node == NULL ||
               !search_jobs_add(&in->searches, x, &f, in->now)) {
        take_alone(in->front, x, message, &f,
                   is_last_part && in->is_last && in->searches.first == NULL);
    }
}

static void on_burst(void *arg, const struct transport_request *list, size_t len)
{
    struct front_nng *front = arg;
    const bool is_serving = atomic_load_explicit(&front->serving, memory_order_acquire);
    struct intake in = { .front = front,
                         .searches = { .node = is_serving ? engine_node(front->parts.engine) : NULL,
                                       .clock = front->clock,
                                       .is_burst = len > 1 } };
    for (size_t i = 0; i < len; i++) {
        in.now = &list[i];
        in.is_last = i + 1 == len;
        take_request(&in, list[i].exchange, list[i].message, true);
    }
    for (struct pool_job *job = NULL; (job = search_jobs_take(&in.searches)) != NULL;) {
        struct errbuf why = { 0 };
        const bool has_run = in.searches.first == NULL && run_here(front, job);
        if (!has_run && submit(front->reads, job, &why) != SHOAL_OK) {
            search_job_refuse(job, SHOAL_EBUSY, &why);
        }
    }
}

static void on_request(void *arg, struct transport_exchange *x, struct slice message)
{
    on_burst(arg, &(struct transport_request){ x, message }, 1);
}

static enum shoal_err open_pools(struct front_nng *f, const struct front_nng_config *config,
                                 struct errbuf *why)
{
    const struct {
        struct pool **out;
        const char *name;
        unsigned waiting_max;
        bool low_priority;
    } pools[] = {
        { &f->pool, "nng", 0, false },
        { &f->reads, "nng-shard", WAITING_MAX, false },
        { &f->writes, "nng-write", WAITING_MAX, false },
        { &f->catalog, "nng-catalog", 0, false },
        { &f->calls, "nng-call", WAITING_MAX, false },
        { &f->rights, "nng-rights", WAITING_MAX, false },
        { &f->models, "nng-models", WAITING_MAX, false },
        { &f->searches, "nng-search", SEARCHES_WAITING_MAX, false },
        { &f->upserts, "nng-upsert", WAITING_MAX, false },
        { &f->pieces, "nng-pieces", 0, true },
    };
    const struct pool_config generations = { .name = "nng-generate",
                                             .threads_len = GENERATE_THREADS,
                                             .queue_len_max = GENERATE_QUEUE_MAX,
                                             .clock = config->clock };
    TRY(pool_new(&generations, &f->generations, why));
    for (size_t i = 0; i < sizeof(pools) / sizeof(pools[0]); i++) {
        const struct pool_config pool = { .name = pools[i].name,
                                          .threads_len = config->threads_len,
                                          .waiting_max = pools[i].waiting_max,
                                          .queue_len_max = config->queue_len_max,
                                          .low_priority = pools[i].low_priority,
                                          .clock = config->clock };
        TRY(pool_new(&pool, pools[i].out, why));
    }
    return SHOAL_OK;
}

SCOPE_POINTER(struct front_nng, front_nng_close);

enum shoal_err front_nng_open(const struct front_nng_config *config, struct front_nng **out,
                              struct errbuf *why)
{
    *out = NULL;
    SCOPED(front_nng_close) struct front_nng *f = mem_calloc(1, sizeof(*f));
    TRY_ALLOC(f);
    f->transport = config->transport;
    f->clock = config->clock;
    TRY(open_pools(f, config, why));
    TRY(transport_listen(config->transport, config->url, on_request, f, &f->listener, why));
    f->listener->on_burst = on_burst;
    *out = TAKE(f);
    return SHOAL_OK;
}

const char *front_nng_url(const struct front_nng *f)
{
    return transport_listener_url(f->listener);
}

enum shoal_err front_nng_listen_also(struct front_nng *f, const char *url, const char **real_url,
                                     struct errbuf *why)
{
    assert(f->second == NULL);
    *real_url = NULL;
    TRY(transport_listen(f->transport, url, on_request, f, &f->second, why));
    f->second->on_burst = on_burst;
    *real_url = transport_listener_url(f->second);
    return SHOAL_OK;
}

void front_nng_serve(struct front_nng *f, const struct front_nng_parts *parts)
{
    assert(parts->engine != NULL && parts->streams != NULL);
    assert(!atomic_load(&f->serving));
    f->parts = *parts;
    f->parts.clock = f->clock;
    f->parts.zone = f->transport->zone;
    atomic_store_explicit(&f->serving, true, memory_order_release);
}

void front_nng_close(struct front_nng *f)
{
    if (f == NULL) {
        return;
    }
    transport_listener_free(f->second);
    transport_listener_free(f->listener);
    pool_free(f->searches);
    pool_free(f->upserts);
    pool_free(f->pool);
    pool_free(f->reads);
    pool_free(f->writes);
    pool_free(f->catalog);
    pool_free(f->calls);
    pool_free(f->rights);
    pool_free(f->models);
    pool_free(f->generations);
    pool_free(f->pieces);
    mem_free(f);
}
