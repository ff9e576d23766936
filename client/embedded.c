/* The engine in the caller's process, over a data directory of its own: what a shoald with the
 * roles gateway, node and catalog does, without its sockets. The HTTP API's routes are called as
 * functions; upserts and searches do not pass through JSON.
 *
 * What needs a model starts a generator in a process of its own (embedded_models.h).
 *
 * Parts, each standing on those before it; they go the other way round:
 *     metrics, transport, peers, models        what the engine is given
 *     engine                                   log, catalog, shards, gateway
 *     backups                                  of its snapshots
 *     service, rest                            the operations, and their routes
 *     generator                                its process, when it is needed */
#include "base/log.h"
#include "base/mem.h"
#include "base/metrics.h"
#include "base/rand.h"
#include "base/scope.h"
#include "client/backend.h"
#include "client/embedded_models.h"
#include "client/hits.h"
#include "server/background/health.h"
#include "server/backup/backups.h"
#include "server/engine.h"
#include "server/front/http/rest.h"
#include "server/service/points/points.h"
#include "wire/transport.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Opening replays what a crash left in the log. */
#define OPEN_TIMEOUT_MS 120000
/* Scratch and results of one call; one answer's JSON. */
#define CALL_ARENA_MAX (512u << 20)
#define ANSWER_BYTES_MAX (256u << 20)

struct embedded {
    struct backend base;
    const struct clock *clock;
    struct metrics *metrics;
    struct transport *transport;
    struct peers *peers;
    struct engine *engine;
    struct backups *backups;
    struct service *service;
    struct rest *rest;
    struct embedded_models *models;
    struct session session; /* of all calls */
};

static uint64_t deadline_in(const struct embedded *e, uint32_t ms)
{
    return clock_mono_ns(e->clock) + ms * UINT64_C(1000000);
}

/* --- routes --------------------------------------------------------------------------------- */

static enum shoal_err embedded_call(struct backend *b, const char *method, const char *path,
                                    struct slice body, struct backend_terms terms, char **json,
                                    struct errbuf *why)
{
    struct embedded *e = (struct embedded *)b;
    const struct front_routes *routes = rest_front_routes(e->rest);
    const struct front_request request = { .method = slice_from_str(method),
                                           .path = slice_from_str(path),
                                           .body = body,
                                           .credential = slice_from_str(terms.key),
                                           .session = &e->session };
    SCOPED(buf_release) struct buf answer = buf_make(ANSWER_BYTES_MAX);
    TRY(routes->call(routes->arg, &request, deadline_in(e, terms.timeout_ms), &answer, why));
    if (buf_cstr(&answer) == NULL) {
        return err_set(why, answer.failed, "the answer: %s", err_text(answer.failed));
    }
    size_t len;
    *json = buf_detach(&answer, &len);
    return SHOAL_OK;
}

/* All that comes in pieces is generated. */
static enum shoal_err embedded_stream(struct backend *b, const char *method, const char *path,
                                      struct slice body, struct backend_terms terms,
                                      bool (*piece)(void *arg, struct slice json), void *arg,
                                      struct errbuf *why)
{
    struct embedded *e = (struct embedded *)b;
    struct backend *self = NULL;
    const enum shoal_err rc = embedded_models_backend(e->models, &self, why);
    return rc == SHOAL_OK ? self->ops->stream(self, method, path, body, terms, piece, arg, why)
                          : rc;
}

/* --- points --------------------------------------------------------------------------------- */

struct embedded_call {
    struct call base;
    const struct shoal_points *points; /* to upsert, */
    const struct shoal_search *search; /* or to search */
    struct shoal_hits **hits;
};

static void begin_call(struct embedded *e, struct call *call, const struct operation *operation,
                       struct arena *arena, const char *collection, struct backend_terms terms)
{
    arena_init(arena, CALL_ARENA_MAX);
    service_begin(e->service, call, operation, arena, deadline_in(e, terms.timeout_ms));
    call->deadline_is_given = true;
    call->names[0] = slice_from_str(collection);
    call->ctx.session = &e->session;
}

/* The process's own calls are the operator's, unless their handle acts for a user. */
static enum shoal_err make_call(struct call *call, const char *key, service_work_fn *work,
                                struct errbuf *why)
{
    const enum shoal_err rc = service_call(call, slice_from_str(key), true, work);
    if (rc != SHOAL_OK && why != NULL) {
        *why = call->why;
    }
    arena_release(call->arena);
    return rc;
}

static enum shoal_err upsert(struct call *call)
{
    struct wire_upsert msg = { .points_len = 0 };
    struct query_written written;
    const enum shoal_err rc = upsert_from_public(((struct embedded_call *)call)->points,
                                                 call->arena, &msg);
    const struct points_upsert request = { msg.points_len, msg.ids, msg.payloads, msg.spaces,
                                           msg.vectors };
    return rc == SHOAL_OK ? points_upsert(call, &request, &written) : rc;
}

static enum shoal_err embedded_upsert(struct backend *b, const char *collection,
                                      const struct shoal_points *points, const uint8_t op_id[16],
                                      struct backend_terms terms, struct errbuf *why)
{
    struct embedded *e = (struct embedded *)b;
    struct embedded_call call = { .points = points };
    struct arena arena;
    if (points->len > OP_POINTS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "%zu points in one call; at most %d", points->len,
                       OP_POINTS_MAX);
    }
    begin_call(e, &call.base, e->service->upsert, &arena, collection, terms);
    call.base.write_id = op_id;
    call.base.options = (struct call_options){ .wait = points->wait, .durable_is_enough = true };
    return make_call(&call.base, terms.key, upsert, why);
}

static enum shoal_err search(struct call *base)
{
    const struct embedded_call *call = (struct embedded_call *)base;
    const struct shoal_search *s = call->search;
    const struct points_search request = {
        .using = slice_from_str(s->vector_name),
        .kind = VECTOR_DENSE,
        .dim = s->dim,
        .filter = slice_from_str(s->filter),
        .with_vector = s->with_vector,
        .search = { .vector = s->vector,
                    .k = s->limit,
                    .params = { .ef = s->ef, .exact = s->exact },
                    .has_threshold = s->score_threshold != NULL,
                    .threshold = s->score_threshold != NULL ? *s->score_threshold : 0,
                    .what.with_payload = s->with_payload },
    };
    struct shard_answer answer;
    const enum shoal_err rc = points_search(base, &request, &answer);
    return rc == SHOAL_OK ? hits_from_answer(&answer, s->vector_name, call->hits) : rc;
}

static enum shoal_err embedded_search(struct backend *b, const char *collection,
                                      const struct shoal_search *s, struct backend_reading how,
                                      struct backend_terms terms, struct shoal_hits **out,
                                      struct errbuf *why)
{
    struct embedded *e = (struct embedded *)b;
    struct embedded_call call = { .search = s, .hits = out };
    struct arena arena;
    begin_call(e, &call.base, e->service->search, &arena, collection, terms);
    call.base.options.latest = how.latest;
    call.base.options.partial = how.partial;
    return make_call(&call.base, terms.key, search, why);
}

/* --- life ----------------------------------------------------------------------------------- */

static void embedded_close(struct backend *b)
{
    struct embedded *e = (struct embedded *)b;
    embedded_models_stop(e->models);
    if (e->backups != NULL) {
        backups_stop(e->backups);
    }
    if (e->engine != NULL) {
        engine_stop(e->engine);
    }
    if (e->service != NULL) {
        service_stop(e->service);
    }
    health_stop(e->service);
    embedded_models_end_generator(e->models);
    rest_free(e->rest);
    embedded_models_free(e->models);
    service_free(e->service);
    backups_free(e->backups);
    engine_close(e->engine);
    peers_free(e->peers);
    if (e->transport != NULL) {
        transport_free(e->transport);
    }
    metrics_free(e->metrics);
    session_release(&e->session);
    mem_free(e);
}
SCOPE_POINTER(struct backend, embedded_close);

static const struct backend_ops embedded_ops = {
    .call = embedded_call,
    .upsert = embedded_upsert,
    .search = embedded_search,
    .stream = embedded_stream,
    .close = embedded_close,
};

static enum shoal_err open_engine(struct embedded *e, const char *dir, struct errbuf *why)
{
    TRY(metrics_new(&e->metrics));
    TRY(transport_nng_new(0, e->clock, &e->transport, why));
    TRY(peers_new(e->transport, &e->peers));
    TRY(embedded_models_new(e->peers, e->clock, e->metrics, &e->models));
    const struct engine_config config = {
        .data_dir = dir,
        .roles = ENGINE_GATEWAY | ENGINE_NODE | ENGINE_CATALOG,
        .url = "",
        .transport = e->transport,
        .peers = e->peers,
        .module = e->models,
        .metrics = e->metrics,
        .clock = e->clock,
        .rand = rand_system(),
    };
    const enum shoal_err rc = engine_open(&config, &e->engine, why);
    if (rc == SHOAL_EBUSY) { /* the engine's own sentence names an option of the server */
        return err_set(why, rc,
                       "the directory is in use by another process or handle; close it there, or "
                       "start shoald on it and give all of them its address (Python's "
                       "shared=True does that)");
    }
    TRY(rc);
    return engine_wait_ready(e->engine, deadline_in(e, OPEN_TIMEOUT_MS), why);
}

/* Where the server's option would say, which the models' process also takes from there. */
static enum shoal_err open_backups(struct embedded *e, const char *dir, struct errbuf *why)
{
    const char *place = getenv("SHOALD_BACKUP_TO");
    char url[DISK_PATH_MAX + 32];
    (void)snprintf(url, sizeof(url), "file://%s/backups", dir);
    const struct backups_config config = {
        .url = place == NULL ? url : place,
        .snapshots = engine_snapshots(e->engine),
        .gateway = engine_gateway(e->engine),
        .directory = engine_directory(e->engine),
        .disk = disk_real(),
        .clock = e->clock,
        .rand = rand_system(),
        .metrics = e->metrics,
    };
    const enum shoal_err rc = backups_new(&config, &e->backups, why);
    return rc == SHOAL_OK || place == NULL ? rc : err_prefix(why, rc, "SHOALD_BACKUP_TO");
}

static enum shoal_err open_routes(struct embedded *e, struct errbuf *why)
{
    const struct service_config config = {
        .gateway = engine_gateway(e->engine),
        .snapshots = engine_snapshots(e->engine),
        .backups = e->backups,
        .version = SHOAL_VERSION,
        .name = engine_name(e->engine),
        .roles = "gateway,node,catalog",
    };
    enum shoal_err rc = service_new(&config, &e->service);
    rc = rc == SHOAL_OK ? health_start(e->service, why) : rc;
    return rc == SHOAL_OK ? rest_new(e->service, &e->rest, why) : rc;
}

/* A library does not tell its user's terminal about every shard it opens. */
static void be_quiet(void)
{
    const struct log_config config = { .level = LOG_LEVEL_WARN, .fd = 2 };
    log_setup(&config);
}

enum shoal_err backend_embedded_open(const char *dir, const struct shoal_options *options,
                                     const struct clock *clock, struct backend **out,
                                     struct errbuf *why)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    *out = NULL;
    if (dir[0] != '/') {
        return err_set(why, SHOAL_EINVAL, "file://%s: give the whole path, file:///DIR", dir);
    }
    struct embedded *e = mem_calloc(1, sizeof(*e));
    TRY_ALLOC(e);
    SCOPED(embedded_close) struct backend *b = &e->base;
    b->ops = &embedded_ops;
    session_init(&e->session);
    e->clock = clock;
    (void)pthread_once(&once, be_quiet);
    TRY_PREFIX(open_engine(e, dir, why), why, "file://%s", dir);
    TRY_PREFIX(open_backups(e, dir, why), why, "file://%s", dir);
    TRY_PREFIX(open_routes(e, why), why, "file://%s", dir);
    const struct embedded_models_config config = { .dir = dir,
                                                   .options = options,
                                                   .transport = e->transport,
                                                   .engine = e->engine,
                                                   .clock = e->clock,
                                                   .routes = rest_front_routes(e->rest) };
    TRY_PREFIX(embedded_models_start(e->models, &config, why), why, "file://%s", dir);
    *out = TAKE(b);
    return SHOAL_OK;
}
