/* The engine in the caller's process, over a data directory of its own: what a shoald with the
 * roles gateway, node and catalog does, without its sockets. The HTTP API's routes are called as
 * functions; upserts and searches do not pass through JSON.
 *
 * What needs a model starts a generator in a process of its own (embedded_models.h).
 *
 * Parts, each standing on those before it; they go the other way round:
 *     metrics, transport, peers, generators    what the engine is given
 *     engine                                   log, catalog, shards, gateway
 *     backups                                  of its snapshots
 *     rest                                     the routes
 *     models                                   the generator's process, when it is needed */
#include "base/log.h"
#include "base/mem.h"
#include "base/metrics.h"
#include "base/rand.h"
#include "client/backend.h"
#include "client/embedded_models.h"
#include "client/hits.h"
#include "query/query.h"
#include "server/backup/backups.h"
#include "server/collection/strict_hold.h"
#include "server/engine.h"
#include "server/front/http/rest.h"
#include "server/front/routes.h"
#include "server/models/model_router.h"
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
    struct model_router *model_router;
    struct engine *engine;
    struct backups *backups;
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
                                    struct slice body, uint32_t timeout_ms, char **json,
                                    struct errbuf *why)
{
    struct embedded *e = (struct embedded *)b;
    const struct front_routes *routes = rest_front_routes(e->rest);
    const struct front_request request = { .method = slice_from_str(method),
                                           .path = slice_from_str(path),
                                           .body = body,
                                           .session = &e->session };
    struct buf answer;
    buf_init(&answer, ANSWER_BYTES_MAX);
    enum shoal_err rc = routes->call(routes->arg, &request, deadline_in(e, timeout_ms), &answer,
                                     why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (buf_cstr(&answer) == NULL) {
        rc = err_set(why, answer.failed, "the answer: %s", err_text(answer.failed));
        goto done;
    }
    size_t len;
    *json = buf_detach(&answer, &len);
done:
    buf_release(&answer);
    return rc;
}

/* All that comes in pieces is generated. */
static enum shoal_err embedded_stream(struct backend *b, const char *method, const char *path,
                                      struct slice body, uint32_t timeout_ms,
                                      bool (*piece)(void *arg, struct slice json), void *arg,
                                      struct errbuf *why)
{
    struct embedded *e = (struct embedded *)b;
    struct backend *self = NULL;
    const enum shoal_err rc = embedded_models_backend(e->models, &self, why);
    return rc == SHOAL_OK ? self->ops->stream(self, method, path, body, timeout_ms, piece, arg, why)
                          : rc;
}

/* --- points --------------------------------------------------------------------------------- */

/* One call on a collection. */
struct request {
    struct arena arena;
    struct query_context ctx;
    struct collection *collection;
    uint64_t retry_after_s; /* the text says it, too */
};

/* The process's own calls are held to a collection's limits like any other's. */
static struct strict_request strict(struct request *r, struct errbuf *why)
{
    return (struct strict_request){
        .collection = r->collection, .ctx = &r->ctx, .retry_after_s = &r->retry_after_s, .why = why
    };
}

static enum shoal_err request_begin(struct request *r, struct embedded *e, const char *collection,
                                    uint32_t timeout_ms, struct errbuf *why)
{
    arena_init(&r->arena, CALL_ARENA_MAX);
    r->ctx = (struct query_context){ .clock = e->clock,
                                     .deadline_ns = deadline_in(e, timeout_ms),
                                     .arena = &r->arena,
                                     .session = &e->session };
    r->collection = NULL;
    return gateway_collection(engine_gateway(e->engine), slice_from_str(collection), &r->collection,
                              why);
}

static void request_end(struct request *r)
{
    collection_unref(r->collection);
    arena_release(&r->arena);
}

static enum shoal_err find_space(const struct collection *c, const char *name, uint32_t *space,
                                 struct errbuf *why)
{
    const char *wanted = name == NULL ? "" : name;
    return schema_find(&c->schema, slice_from_str(wanted), space)
               ? SHOAL_OK
               : schema_refuse_name(why, slice_from_str(wanted));
}

static enum shoal_err fill_op(const struct shoal_points *points, uint32_t space,
                              struct arena *arena, struct op *op)
{
    struct point_id *ids = arena_array(arena, points->len, sizeof(*ids));
    struct slice *payloads = arena_array(arena, points->len, sizeof(*payloads));
    struct vectors *vectors = arena_array(arena, points->len, sizeof(*vectors));
    if (ids == NULL || payloads == NULL || vectors == NULL) {
        return SHOAL_ENOMEM;
    }
    memset(vectors, 0, points->len * sizeof(*vectors));
    vectors_rows(vectors, space, points->vectors, points->len, points->dim);
    for (size_t i = 0; i < points->len; i++) {
        ids[i] = id_from_public(&points->ids[i]);
        if (points->payloads != NULL) {
            payloads[i] = slice_from_str(points->payloads[i]);
        }
    }
    op->kind = OP_UPSERT;
    op->points_len = (uint32_t)points->len;
    op->points = ids;
    op->of[space].dim = points->dim;
    op->vectors = vectors;
    op->payloads = payloads;
    return SHOAL_OK;
}

static enum shoal_err embedded_upsert(struct backend *b, const char *collection,
                                      const struct shoal_points *points, const uint8_t op_id[16],
                                      uint32_t timeout_ms, struct errbuf *why)
{
    if (points->len > OP_POINTS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "%zu points in one call; at most %d", points->len,
                       OP_POINTS_MAX);
    }
    struct request r;
    struct op op = { 0 };
    struct query_written written;
    memcpy(op.id, op_id, sizeof(op.id));
    enum shoal_err rc = request_begin(&r, (struct embedded *)b, collection, timeout_ms, why);
    uint32_t space = 0;
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = find_space(r.collection, points->vector_name, &space, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = fill_op(points, space, &r.arena, &op);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = strict_hold_updates(strict(&r, why), &op, 1);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = query_write(r.collection, &r.ctx, &op, points->wait ? SHARD_VISIBLE : SHARD_DURABLE,
                     &written, why);
done:
    request_end(&r);
    return rc;
}

static enum shoal_err take_hits(const struct query_answer *answer, uint32_t space, uint32_t dim,
                                struct shoal_hits **out)
{
    struct hits *h = NULL;
    struct shoal_hit *room = NULL;
    enum shoal_err rc = hits_new(answer->len, &h, &room);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < answer->len; i++) {
        const struct query_hit *from = &answer->hits[i];
        room[i].id = id_to_public(&from->id);
        room[i].score = from->score;
        room[i].version = from->version;
        rc = hits_set_payload(h, &room[i], from->payload);
        if (rc != SHOAL_OK) {
            goto fail;
        }
        if (from->vectors != NULL) {
            rc = hits_set_vector(h, &room[i], from->vectors->of[space], dim);
            if (rc != SHOAL_OK) {
                goto fail;
            }
        }
    }
    h->pub.shards_asked = answer->coverage.asked;
    h->pub.shards_answered = answer->coverage.answered;
    *out = &h->pub;
    return SHOAL_OK;
fail:
    shoal_hits_free(&h->pub);
    return rc;
}

static enum shoal_err search_in(struct request *r, const struct shoal_search *search,
                                struct shoal_hits **out, struct errbuf *why)
{
    uint32_t space = 0;
    enum shoal_err rc = find_space(r->collection, search->vector_name, &space, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const uint32_t dim = r->collection->schema.spaces[space].dim;
    if (search->dim != dim) {
        return schema_refuse_dim(why, dim, search->dim);
    }
    const struct filter *filter = NULL;
    if (search->filter != NULL && search->filter[0] != '\0') {
        enum shoal_err bad = filter_parse_text(slice_from_str(search->filter), r->ctx.arena,
                                               &filter, why);
        if (bad != SHOAL_OK) {
            return bad;
        }
    }
    const struct query_search q = {
        .space = space,
        .vector = search->vector,
        .k = search->limit,
        .params = { .ef = search->ef, .exact = search->exact },
        .has_threshold = search->score_threshold != NULL,
        .threshold = search->score_threshold != NULL ? *search->score_threshold : 0,
        .filter = filter,
        .what = { .with_payload = search->with_payload,
                  .spaces = search->with_vector ? 1u << space : 0 },
    };
    struct query_answer answer;
    rc = strict_hold_search(strict(r, why), &q);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_search(r->collection, &r->ctx, &q, &answer, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return take_hits(&answer, space, dim, out);
}

static enum shoal_err embedded_search(struct backend *b, const char *collection,
                                      const struct shoal_search *search, bool latest,
                                      uint32_t timeout_ms, struct shoal_hits **out,
                                      struct errbuf *why)
{
    struct request r;
    enum shoal_err rc = request_begin(&r, (struct embedded *)b, collection, timeout_ms, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    r.ctx.latest = latest;
    rc = search_in(&r, search, out, why);
done:
    request_end(&r);
    return rc;
}

/* --- life ----------------------------------------------------------------------------------- */

static void embedded_close(struct backend *b)
{
    struct embedded *e = (struct embedded *)b;
    if (e->model_router != NULL) {
        model_router_stop(e->model_router);
    }
    if (e->backups != NULL) {
        backups_stop(e->backups);
    }
    if (e->engine != NULL) {
        engine_stop(e->engine);
    }
    if (e->rest != NULL) {
        rest_stop(e->rest);
    }
    embedded_models_free(e->models);
    rest_free(e->rest);
    backups_free(e->backups);
    engine_close(e->engine);
    model_router_free(e->model_router);
    peers_free(e->peers);
    if (e->transport != NULL) {
        transport_free(e->transport);
    }
    metrics_free(e->metrics);
    session_release(&e->session);
    mem_free(e);
}

static const struct backend_ops embedded_ops = {
    .call = embedded_call,
    .upsert = embedded_upsert,
    .search = embedded_search,
    .stream = embedded_stream,
    .close = embedded_close,
};

static enum shoal_err open_engine(struct embedded *e, const char *dir, struct errbuf *why)
{
    enum shoal_err rc = metrics_new(&e->metrics);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = transport_nng_new(0, e->clock, &e->transport, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = peers_new(e->transport, &e->peers);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = model_router_new(e->peers, e->clock, &e->model_router);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct engine_config config = {
        .data_dir = dir,
        .roles = ENGINE_GATEWAY | ENGINE_NODE | ENGINE_CATALOG,
        .url = "",
        .transport = e->transport,
        .peers = e->peers,
        .model_router = e->model_router,
        .metrics = e->metrics,
        .clock = e->clock,
        .rand = rand_system(),
    };
    rc = engine_open(&config, &e->engine, why);
    if (rc == SHOAL_EBUSY) { /* the engine's own sentence names an option of the server */
        return err_set(why, rc,
                       "the directory is in use by another process or handle; close it there, or "
                       "start shoald on it and give all of them its address");
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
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
    const struct rest_config config = {
        .gateway = engine_gateway(e->engine),
        .snapshots = engine_snapshots(e->engine),
        .backups = e->backups,
        .routes = rest_routes,
        .routes_len = rest_routes_len,
        .version = SHOAL_VERSION,
        .name = engine_name(e->engine),
        .roles = "gateway,node,catalog",
    };
    return rest_new(&config, &e->rest, why);
}

/* A library does not tell its user's terminal about every shard it opens. */
static void be_quiet(void)
{
    const struct log_config config = { .level = LOG_LEVEL_WARN, .fd = 2 };
    log_setup(&config);
}

enum shoal_err backend_embedded_open(const char *dir, const struct clock *clock,
                                     struct backend **out, struct errbuf *why)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    *out = NULL;
    if (dir[0] != '/') {
        return err_set(why, SHOAL_EINVAL, "file://%s: give the whole path, file:///DIR", dir);
    }
    struct embedded *e = mem_calloc(1, sizeof(*e));
    if (e == NULL) {
        return SHOAL_ENOMEM;
    }
    e->base.ops = &embedded_ops;
    session_init(&e->session);
    e->clock = clock;
    (void)pthread_once(&once, be_quiet);
    enum shoal_err rc = open_engine(e, dir, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = open_backups(e, dir, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = open_routes(e, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    const struct embedded_models_config config = { .dir = dir,
                                                   .transport = e->transport,
                                                   .engine = e->engine,
                                                   .model_router = e->model_router,
                                                   .clock = e->clock,
                                                   .routes = rest_front_routes(e->rest) };
    rc = embedded_models_new(&config, &e->models);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    *out = &e->base;
    return SHOAL_OK;
fail:
    embedded_close(&e->base);
    return err_prefix(why, rc, "file://%s", dir);
}
