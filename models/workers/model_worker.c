#include "models/workers/model_worker.h"

#include "base/clock.h"
#include "base/job.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/pool.h"
#include "base/thread.h"
#include "models/generate_json.h"
#include "models/model_call.h"
#include "models/workers/lent_parts.h"
#include "models/workers/model_cache.h"
#include "models/workers/model_transfer.h"
#include "models/workers/model_worker_calls.h"
#include "models/workers/model_worker_generate.h"
#include "models/workers/model_worker_orders.h"
#include "models/workers/worker_gateways.h"
#include "models/workers/worker_peers.h"
#include "server/catalog/cluster_version.h"
#include "slm/embedder.h"
#include "wire/streams.h"

/* So many calls run, and so many wait, at once. A call blocks its thread. Generations are opened by
 * as many other threads, since they may wait a long time for their model to load. */
#define CALL_THREADS 8
#define CALL_QUEUE_MAX 256
#define REGISTER_MS 1000
#define DEFAULT_TIMEOUT_MS 60000
#define ARENA_MAX ((size_t)2 * WIRE_MESSAGE_MAX) /* A request's texts are copied into it. */

struct model_worker {
    const struct clock *clock;
    const struct rand_source *rand;
    struct transport_listener *listener;
    struct worker_gateways gateways;
    struct worker_link *gateway; /* to the present one */
    const char *name;
    const char *advertise; /* NULL: the listener's address */
    struct worker_peers *peers;
    struct lent_parts *lent;
    bool has_authenticated_links;
    const char *labels;
    struct model_cache *cache;
    struct worker_orders orders;
    uint64_t changes_told; /* of the cache */
    struct streams *streams;
    struct pool *pool;
    struct pool *openings;   /* of generations */
    struct pool *peer_calls; /* of other workers, which must not wait for a model */
    struct job loads;        /* It loads the default models, and ends. */
    struct job registers;
    unsigned looks_left; /* until the next registration is due; 0 before the first */
    bool is_registered, has_warned;
    struct mutex mutex;
    bool stopping; /* guarded by mutex */
};

struct worker_job {
    struct pool_job base;
    struct model_worker *worker;
    struct transport_exchange *exchange;
    struct slice message;
};

static uint64_t deadline_of(const struct model_worker *r, const struct frame *f)
{
    const uint64_t timeout_ms = f->timeout_ms == 0 ? DEFAULT_TIMEOUT_MS : f->timeout_ms;
    return clock_mono_ns(r->clock) + timeout_ms * NS_PER_MS;
}

/* --- embed ---------------------------------------------------------------------------------- */

static enum shoal_err embed(struct model_worker *r, const struct frame *f, struct arena *arena,
                            struct buf *reply, struct errbuf *why)
{
    struct wire_embed msg;
    TRY(wire_decode_embed(f, arena, &msg, why));
    struct model_handle handle;
    const uint64_t deadline_ns = deadline_of(r, f);
    TRY(model_cache_acquire(r->cache, MODEL_EMBEDDER, msg.model, deadline_ns, &handle, why));
    const uint32_t dim = embedder_info(handle.embedder)->dim;
    float *vectors = arena_array(arena, (size_t)msg.texts_len * dim, sizeof(*vectors));
    struct model_input *each = arena_array(arena, msg.texts_len, sizeof(*each));
    uint8_t *truncated = arena_alloc(arena, msg.texts_len + 1);
    const struct embedder_texts texts = { .list = msg.texts,
                                          .len = msg.texts_len,
                                          .deadline_ns = deadline_ns,
                                          .prefix_len = msg.prefix_len,
                                          .truncates = msg.long_texts == LONG_TEXTS_CUT,
                                          .is_background = msg.flow == EMBED_FLOW_BACKGROUND };
    const enum shoal_err rc = vectors == NULL || each == NULL || truncated == NULL
                                  ? SHOAL_ENOMEM
                                  : embedder_embed_texts(handle.embedder, &texts, vectors, each,
                                                         why);
    model_cache_release(r->cache, &handle);
    TRY(rc);
    struct wire_embed_reply out = { .texts_len = msg.texts_len,
                                    .dim = dim,
                                    .vectors = vectors,
                                    .truncated = slice_make(truncated, msg.texts_len) };
    for (uint32_t i = 0; i < msg.texts_len; i++) {
        out.tokens += each[i].tokens;
        truncated[i] = each[i].truncated;
    }
    return wire_reply_embed_reply(reply, f->kind, f->trace_id, &out);
}

/* --- calls ---------------------------------------------------------------------------------- */

static enum shoal_err generate(struct model_worker *r, const struct frame *f, struct arena *arena,
                               struct buf *reply, struct errbuf *why)
{
    const struct generation_config config = { .model_cache = r->cache,
                                              .streams = r->streams,
                                              .rand = r->rand };
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct wire_call call;
    uint64_t id = 0;
    TRY(wire_decode_call(f, arena, &call, why));
    if (!slice_is(call.op, "generate")) {
        return err_set(why, SHOAL_EPROTO, "unknown stream \"%.*s\"", (int)call.op.len,
                       call.op.data);
    }
    TRY(json_parse(call.json, &doc, why));
    const uint64_t deadline_ns = f->timeout_ms == 0 ? UINT64_MAX : deadline_of(r, f);
    TRY(generation_open(&config, json_root(doc), deadline_ns, arena, &id, why));
    return wire_reply_stream_id(reply, f->kind, f->trace_id, &id);
}

/* --- dispatch ------------------------------------------------------------------------------- */

static bool find_file(void *cache, struct slice name, struct listed_model *out)
{
    return model_cache_file(cache, name, out);
}

/* Answers a WIRE_CALL of a gateway or a WIRE_WORKER_CALL of another worker, unless it fails. */
static enum shoal_err answer_call(struct model_worker *r, struct transport_exchange *x,
                                  const struct frame *f, struct arena *arena, struct errbuf *why)
{
    struct worker_models models = { r->cache, r->clock };
    struct model_source files = { find_file, r->cache };
    const struct {
        const struct rpc *rpc;
        void *owner;
    } calls[] = {
        { &worker_read_rpc, &models },   { &worker_rank_rpc, &models },
        { &worker_locate_rpc, &models }, { &worker_entail_rpc, &models },
        { &worker_count_rpc, &models },  { &model_offer_rpc, &files },
        { &model_piece_rpc, &files },    { &part_room_rpc, r->lent },
        { &part_open_rpc, r->lent },     { &part_io_rpc, r->lent },
        { &part_keep_rpc, r->lent },     { &part_close_rpc, r->lent },
    };
    const bool has_bytes = f->kind == WIRE_WORKER_CALL;
    struct wire_worker_call of_worker;
    struct wire_call of_gateway;
    TRY(has_bytes ? wire_decode_worker_call(f, arena, &of_worker, why)
                  : wire_decode_call(f, arena, &of_gateway, why));
    const struct slice op = has_bytes ? of_worker.op : of_gateway.op;
    TRY(lent_parts_admit(op, r->has_authenticated_links, why));
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        if (calls[i].rpc->has_bytes == has_bytes && slice_is(op, calls[i].rpc->name)) {
            rpc_answer(calls[i].rpc, calls[i].owner, x, f, deadline_of(r, f));
            return SHOAL_OK;
        }
    }
    return err_set(why, SHOAL_EPROTO, "unknown call \"%.*s\"", (int)op.len, op.data);
}

/* On success the exchange has been answered. */
static enum shoal_err answer(const struct worker_job *job, struct frame *f, struct buf *reply,
                             struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_MAX);
    TRY(frame_decode(job->message, f, why));
    switch ((enum wire_kind)f->kind) {
    case WIRE_CALL:
    case WIRE_WORKER_CALL: return answer_call(job->worker, job->exchange, f, &arena, why);
    case WIRE_EMBED: TRY(embed(job->worker, f, &arena, reply, why)); break;
    case WIRE_STREAM_OPEN: TRY(generate(job->worker, f, &arena, reply, why)); break;
    default: return err_set(why, SHOAL_EUNSUPPORTED, "a generator does not take such messages");
    }
    transport_answer(job->exchange, buf_slice(reply));
    return SHOAL_OK;
}

static void run_job(void *arg)
{
    SCOPED(mem_free) struct worker_job *job = arg;
    SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
    struct frame f = { 0 };
    struct errbuf why = { 0 };
    const enum shoal_err rc = answer(job, &f, &reply, &why);
    if (rc != SHOAL_OK) {
        rpc_reply(job->exchange, &f, rc, &reply, &why);
    }
}

static void refuse(struct transport_exchange *x, enum shoal_err rc, const char *text)
{
    SCOPED(buf_release) struct buf reply = buf_make(4096);
    (void)frame_encode_error(&reply, 0, 0, rc, text);
    transport_answer(x, buf_slice(&reply));
}

/* Returns the fair queue of a request, or 0 if it cannot be read. run_job reports that. */
static uint64_t flow_of(const struct frame *f)
{
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_MAX);
    struct wire_sender sender;
    (void)wire_decode_sender(f, &arena, &sender);
    return sender.flow;
}

/* This never blocks, so it needs no thread, and no text waits behind embeddings. The lock keeps the
 * streams from being freed meanwhile. */
static void answer_stream(struct model_worker *r, struct transport_exchange *x,
                          const struct frame *f)
{
    mutex_lock(&r->mutex);
    const bool stopping = r->stopping;
    if (!stopping) {
        streams_answer(r->streams, x, f);
    }
    mutex_unlock(&r->mutex);
    if (stopping) {
        refuse(x, SHOAL_EUNAVAILABLE, "the generator is closing");
    }
}

static void on_request(void *arg, struct transport_exchange *x, struct slice message)
{
    struct model_worker *r = arg;
    struct frame f;
    const bool is_frame = frame_decode(message, &f, NULL) == SHOAL_OK;
    if (f.kind == WIRE_PING) {
        transport_answer(x, message);
        return;
    }
    if (x->is_client) {
        refuse(x, SHOAL_EDENIED, "only processes of the cluster may ask a generator");
        return;
    }
    if (is_frame && (f.kind == WIRE_STREAM_NEXT || f.kind == WIRE_STREAM_CANCEL)) {
        answer_stream(r, x, &f);
        return;
    }
    struct worker_job *job = mem_alloc(sizeof(*job));
    enum shoal_err rc = SHOAL_ENOMEM;
    if (job != NULL) {
        *job =
            (struct worker_job){ .base = { .turn.flow = flow_of(&f), .run = run_job, .arg = job },
                                 .worker = r,
                                 .exchange = x,
                                 .message = message };
        struct pool *pool = f.kind == WIRE_WORKER_CALL ? r->peer_calls : r->pool;
        rc = pool_submit(f.kind == WIRE_STREAM_OPEN ? r->openings : pool, &job->base);
    }
    if (rc != SHOAL_OK) {
        mem_free(job);
        refuse(x, SHOAL_EBUSY, "the generator's queue is full");
    }
}

/* --- registration --------------------------------------------------------------------------- */

/* A text that does not fit is left empty, which the gateway refuses for a name or an address. */
static void put_whole(char *out, size_t size, const char *text)
{
    (void)slice_put(out, size, 0, slice_from_str(strlen(text) < size ? text : ""));
}

/* Fills the registration, whose list has room for all models. */
static void describe(struct model_worker *r, struct worker_registration *out)
{
    put_whole(out->name, sizeof(out->name), r->name);
    put_whole(out->zone, sizeof(out->zone), r->listener->transport->zone);
    put_whole(out->url, sizeof(out->url),
              r->advertise != NULL ? r->advertise : model_worker_url(r));
    out->facts = (struct worker_facts){ .memory_bytes = model_cache_memory_bytes(r->cache),
                                        .used_bytes = model_cache_used_bytes(r->cache) };
    (void)slice_put(out->facts.labels, sizeof(out->facts.labels), 0, slice_from_str(r->labels));
    worker_orders_tell(&r->orders, &out->facts);
    r->changes_told = model_cache_changes(r->cache);
    const size_t len = model_cache_list(r->cache, out->models);
    for (size_t i = 0; i < len; i++) {
        struct served_model m = out->models[i];
        m.version = GENERATE_VERSION;
        if (m.kind != MODEL_EMBEDDER || m.dim > 0) {
            out->models[out->models_len++] = m;
        }
    }
}

static enum shoal_err dial_gateway(struct model_worker *r, size_t at, struct worker_link **out,
                                   struct errbuf *why)
{
    struct worker_address address = { .relay = "" };
    memcpy(address.url, r->gateways.urls[at], sizeof(address.url));
    return worker_link_open(r->peers, &address, "", out, why);
}

/* Registers at the gateway in this place of the list. If that succeeds, it is the present one. */
static enum shoal_err register_at(struct model_worker *r, size_t at, struct errbuf *why)
{
    static const struct rpc register_rpc = { .name = WORKER_REGISTER_CALL,
                                             .request = &worker_registration_type,
                                             .reply = &worker_instructions_type };
    struct served_model models[MODELS_MAX];
    struct worker_registration own = { .release = CLUSTER_VERSION_OWN, .models = models };
    struct worker_instructions reply;
    SCOPED(arena_release) struct arena arena = arena_make(WIRE_MESSAGE_MAX);
    SCOPED(worker_link_close) struct worker_link *other = NULL;
    struct rpc_call call = { &register_rpc, &own, &reply, .arena = &arena };
    describe(r, &own);
    if (at != r->gateways.at) {
        TRY(dial_gateway(r, at, &other, why));
    }
    TRY(rpc_wait(&call, worker_link_peer(other != NULL ? other : r->gateway), REGISTER_MS, why));
    if (other != NULL) {
        log_info("generator registered at another gateway", LOG_STR("url", r->gateways.urls[at]));
        worker_link_close(r->gateway);
        r->gateway = TAKE(other);
        r->gateways.at = at;
        worker_peers_set_gateway(r->peers, r->gateways.urls[at]);
    }
    /* A gateway's own worker listens on a socket file, which the others cannot reach. */
    if (r->advertise != NULL || strncmp(model_worker_url(r), "ipc://", strlen("ipc://")) != 0) {
        worker_gateways_learn(&r->gateways, &reply, r->listener->transport->zone);
    }
    worker_orders_take(&r->orders, &reply);
    return SHOAL_OK;
}

/* Fails, with the present gateway's reason, if no gateway takes the worker. */
static enum shoal_err register_once(struct model_worker *r, struct errbuf *why)
{
    struct worker_gateways *g = &r->gateways;
    const enum shoal_err rc = register_at(r, g->at, why);
    if (rc == SHOAL_OK) {
        const size_t preferred = worker_gateways_preferred(g);
        if (preferred != g->at) {
            (void)register_at(r, preferred, NULL); /* While that one is away, nothing changes. */
        }
        return SHOAL_OK;
    }
    for (size_t i = 1; i < g->len; i++) {
        if (register_at(r, (g->at + i) % g->len, NULL) == SHOAL_OK) {
            return SHOAL_OK;
        }
    }
    return rc;
}

/* Runs every STORE_LOOK_MS. It registers when that is due, or when a model has changed. */
static enum shoal_err keep_registered(void *arg, struct errbuf *why)
{
    struct model_worker *r = arg;
    if (r->looks_left > 0 && !model_cache_follow_store(r->cache) &&
        !worker_orders_have_news(&r->orders) && model_cache_changes(r->cache) == r->changes_told &&
        --r->looks_left > 0) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = register_once(r, why);
    if (rc == SHOAL_OK && !r->is_registered) {
        log_info("generator registered");
    } else if (rc != SHOAL_OK && (r->is_registered || !r->has_warned)) {
        log_warn("generator is not registered", LOG_ERR(rc, why));
        r->has_warned = true;
    }
    r->is_registered = rc == SHOAL_OK;
    r->looks_left = REGISTER_MS / STORE_LOOK_MS;
    model_cache_tidy(r->cache);
    lent_parts_expire(r->lent);
    return rc;
}

/* --- life ----------------------------------------------------------------------------------- */

static enum shoal_err load_first_models(void *cache, struct errbuf *why)
{
    (void)why;
    model_cache_load_defaults(cache);
    return SHOAL_OK;
}

static enum shoal_err open_parts(struct model_worker *r, const struct model_worker_config *config,
                                 struct errbuf *why)
{
    const struct pool_config pool = { .name = "generator",
                                      .threads_len = CALL_THREADS,
                                      .queue_len_max = CALL_QUEUE_MAX };
    const struct model_cache_config model_cache = { .models = config->models,
                                                    .threads = config->threads,
                                                    .idle_ms = config->idle_ms,
                                                    .memory_bytes = config->memory_bytes,
                                                    .generator = config->generator,
                                                    .store = config->store,
                                                    .peers = r->peers,
                                                    .keys = config->keys,
                                                    .fit = config->fit,
                                                    .has_authenticated_links =
                                                        config->has_authenticated_links,
                                                    .zone = config->transport->zone,
                                                    .clock = config->clock };
    TRY(model_cache_open(&model_cache, &r->cache));
    const struct lent_parts_config lent = { .cache = r->cache,
                                            .zone = config->transport->zone,
                                            .threads = config->threads,
                                            .clock = r->clock,
                                            .rand = r->rand };
    TRY(lent_parts_new(&lent, &r->lent));
    r->orders = (struct worker_orders){ .cache = r->cache,
                                        .clock = r->clock,
                                        .peers = r->peers,
                                        .keys = config->keys,
                                        .has_store = config->store != NULL };
    (void)slice_put(r->orders.store, sizeof(r->orders.store), 0, slice_from_str(config->store));
    TRY(streams_new(r->clock, config->rand, &r->streams, why));
    TRY(pool_new(&pool, &r->pool, why));
    TRY(pool_new(&pool, &r->openings, why));
    TRY(pool_new(&pool, &r->peer_calls, why));
    TRY(transport_listen(config->transport, config->url, on_request, r, &r->listener, why));
    worker_peers_set_own_url(r->peers, r->advertise != NULL ? r->advertise : model_worker_url(r));
    TRY(dial_gateway(r, 0, &r->gateway, why));
    r->loads = (struct job){ .name = "load", .run = load_first_models, .arg = r->cache };
    r->registers = (struct job){
        .name = "register", .run = keep_registered, .arg = r, .every_ms = STORE_LOOK_MS
    };
    TRY(job_start(&r->loads, why));
    return job_start(&r->registers, why);
}

SCOPE_POINTER(struct model_worker, model_worker_close);

enum shoal_err model_worker_open(const struct model_worker_config *config,
                                 struct model_worker **out, struct errbuf *why)
{
    *out = NULL;
    if (config->models->len == 0) {
        log_info("this worker has no models yet; --models names a directory of them");
    }
    SCOPED(model_worker_close) struct model_worker *r = mem_calloc(1, sizeof(*r));
    TRY_ALLOC(r);
    r->clock = config->clock;
    r->rand = config->rand;
    r->name = config->name;
    r->labels = config->labels != NULL ? config->labels : "";
    r->advertise = config->advertise;
    r->has_authenticated_links = config->has_authenticated_links;
    mutex_init(&r->mutex);
    worker_gateways_init(&r->gateways, config->join);
    TRY(worker_peers_new(config->transport, config->rand, r->gateways.urls[0], &r->peers));
    TRY(open_parts(r, config, why));
    *out = TAKE(r);
    return SHOAL_OK;
}

const char *model_worker_url(const struct model_worker *r)
{
    return transport_listener_url(r->listener);
}

void model_worker_close(struct model_worker *r)
{
    if (r == NULL) {
        return;
    }
    mutex_lock(&r->mutex);
    r->stopping = true;
    mutex_unlock(&r->mutex);
    job_cancel(&r->registers);
    if (r->cache != NULL) {
        model_cache_stop(r->cache);
    }
    worker_peers_stop(r->peers);
    job_stop(&r->registers);
    job_stop(&r->loads);
    worker_orders_release(&r->orders);
    /* No call may reach the models while they close. Their last callbacks finish the streams, and
     * the listener waits for the requests that are parked at those. */
    if (r->pool != NULL) {
        pool_stop(r->pool);
    }
    if (r->openings != NULL) {
        pool_stop(r->openings);
    }
    if (r->peer_calls != NULL) {
        pool_stop(r->peer_calls);
    }
    lent_parts_free(r->lent);
    model_cache_close(r->cache);
    worker_link_close(r->gateway);
    worker_peers_free(r->peers);
    streams_free(r->streams);
    transport_listener_free(r->listener);
    pool_free(r->pool);
    pool_free(r->openings);
    pool_free(r->peer_calls);
    mutex_release(&r->mutex);
    mem_free(r);
}
