/* The engine in the caller's process, over a data directory of its own: what a shoald with the
 * roles gateway, node and catalog does, without its sockets. The HTTP API's routes are called as
 * functions; blocks of points do not pass through JSON.
 *
 * What needs a model starts a generator in a process of its own (embedded_models.h).
 *
 * Parts, each standing on those before it; they go the other way round:
 *     temporary                                the directory, if the caller names none
 *     metrics, transport, peers, models        what the engine is given
 *     engine                                   log, catalog, shards, gateway
 *     backups                                  of its snapshots
 *     service, rest                            the operations, and their routes
 *     generator                                its process, when it is needed */
#include "base/log.h"
#include "base/mem.h"
#include "base/metrics.h"
#include "base/publication_address.h"
#include "base/rand.h"
#include "base/scope.h"
#include "base/temporary_directory.h"
#include "client/backend.h"
#include "client/block.h"
#include "client/embedded_models.h"
#include "server/background/health.h"
#include "server/backup/backups.h"
#include "server/engine.h"
#include "server/front/http/rest.h"
#include "server/publication/publications.h"
#include "server/service/points/point_blocks.h"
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
    struct temporary_directory *temporary; /* NULL: the directory is the caller's */
    const struct clock *clock;
    struct metrics *metrics;
    struct transport *transport;
    struct peers *peers;
    struct engine *engine;
    struct backups *backups;
    char *key_file, *key_command; /* of the master key; NULL: none, as for the next */
    char *publication_keys;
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
    const struct wire_upsert *upsert; /* what is written, */
    const struct wire_read *read;     /* or what is read */
    struct shoal_result **result;
};

static void begin_call(struct embedded *e, struct call *call, const struct operation *operation,
                       struct arena *arena, struct slice collection, struct backend_terms terms)
{
    arena_init(arena, CALL_ARENA_MAX);
    service_begin(e->service, call, operation, arena, deadline_in(e, terms.timeout_ms));
    call->deadline_is_given = true;
    call->names[0] = collection;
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

static enum shoal_err write_points(struct call *call)
{
    struct query_written written;
    return point_blocks_upsert(call, ((struct embedded_call *)call)->upsert, &written);
}

static enum shoal_err embedded_upsert(struct backend *b, const struct wire_upsert *upsert,
                                      struct backend_terms terms, struct errbuf *why)
{
    struct embedded *e = (struct embedded *)b;
    struct embedded_call call;
    struct arena arena;
    begin_call(e, &call.base, e->service->upsert, &arena, upsert->collection, terms);
    call.upsert = upsert;
    call.base.write_id = upsert->op_id;
    call.base.options = (struct call_options){ .wait = upsert->wait, .durable_is_enough = true };
    return make_call(&call.base, terms.key, write_points, why);
}

static enum shoal_err read_points(struct call *base)
{
    const struct embedded_call *call = (struct embedded_call *)base;
    struct wire_points points;
    TRY(point_blocks_read(base, call->read, &points));
    return block_to_result(call->read, &points, call->result, &base->why);
}

static enum shoal_err embedded_read(struct backend *b, const struct wire_read *read,
                                    struct backend_terms terms, struct shoal_result **out,
                                    struct errbuf *why)
{
    struct embedded *e = (struct embedded *)b;
    struct embedded_call call;
    struct arena arena;
    begin_call(e, &call.base, point_blocks_operation(e->service, read), &arena, read->collection,
               terms);
    call.read = read;
    call.result = out;
    call.base.options.latest = read->latest;
    call.base.options.partial = read->partial;
    return make_call(&call.base, terms.key, read_points, why);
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
    temporary_directory_free(e->temporary);
    mem_free(e->key_file);
    mem_free(e->key_command);
    mem_free(e->publication_keys);
    mem_free(e);
}
SCOPE_POINTER(struct backend, embedded_close);

static const struct backend_ops embedded_ops = {
    .call = embedded_call,
    .upsert = embedded_upsert,
    .read = embedded_read,
    .stream = embedded_stream,
    .close = embedded_close,
};

static struct key_source master_keys_of(const struct embedded *e)
{
    return (struct key_source){ .file = e->key_file, .command = e->key_command };
}

static enum shoal_err open_engine(struct embedded *e, const char *dir, struct errbuf *why)
{
    TRY(metrics_new(&e->metrics));
    TRY(transport_nng_new(0, e->clock, &e->transport, why));
    TRY(peers_new(e->transport, &e->peers));
    TRY(embedded_models_new(e->peers, e->clock, e->metrics, &e->models));
    struct engine_config config = {
        .data_dir = dir,
        .roles = ENGINE_GATEWAY | ENGINE_NODE | ENGINE_CATALOG,
        .url = "",
        .transport = e->transport,
        .peers = e->peers,
        .module = e->models,
        .publication_roots = PUBLICATION_ANYWHERE,
        .publication_keys = e->publication_keys != NULL
                                ? (struct key_source){ .text = e->publication_keys }
                                : master_keys_of(e),
        .metrics = e->metrics,
        .clock = e->clock,
        .rand = rand_system(),
    };
    TRY(store_cache_configure_by_variables(&config.store_cache, why));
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
        .key_source = master_keys_of(e),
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

static enum shoal_err open_routes(struct embedded *e, bool is_for_publication, struct errbuf *why)
{
    const struct service_config config = {
        .gateway = engine_gateway(e->engine),
        .snapshots = engine_snapshots(e->engine),
        .backups = e->backups,
        .publications = engine_publications(e->engine),
        .is_for_publication = is_for_publication,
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

static enum shoal_err attach(struct embedded *e, const char *address, uint32_t timeout_ms,
                             struct errbuf *why)
{
    struct attachment_record record =
        *(const struct attachment_record *)attachment_record_type.defaults;
    record.is_encrypted = e->publication_keys != NULL;
    if (slice_put(record.address, sizeof(record.address), 0, slice_from_str(address)) <
        strlen(address)) {
        return err_set(why, SHOAL_EINVAL, "the address is too long");
    }
    return publications_attach(engine_publications(e->engine), SLICE_LIT(PUBLICATION_COLLECTION),
                               &record,
                               deadline_in(e, timeout_ms > 0 ? timeout_ms : OPEN_TIMEOUT_MS), why);
}

static enum shoal_err keep_text(const char *text, char **out)
{
    *out = text == NULL ? NULL : mem_strdup(text);
    return text != NULL && *out == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* `publication` is an address, or NULL. */
static enum shoal_err open_backend(const char *dir, const char *publication,
                                   const struct shoal_options *options, const struct clock *clock,
                                   struct backend **out, struct errbuf *why)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    *out = NULL;
    if (dir != NULL && dir[0] != '/') {
        return err_set(why, SHOAL_EINVAL, "file://%s: give the whole path, file:///DIR", dir);
    }
    struct embedded *e = mem_calloc(1, sizeof(*e));
    TRY_ALLOC(e);
    SCOPED(embedded_close) struct backend *b = &e->base;
    b->ops = &embedded_ops;
    session_init(&e->session);
    e->clock = clock;
    (void)pthread_once(&once, be_quiet);
    if (dir == NULL) {
        TRY_PREFIX(temporary_directory_new(&e->temporary, why), why, "a temporary database");
        dir = temporary_directory_path(e->temporary);
    }
    TRY(keep_text(getenv("SHOALD_MASTER_KEY_FILE"), &e->key_file));
    TRY(keep_text(getenv("SHOALD_MASTER_KEY_COMMAND"), &e->key_command));
    TRY(keep_text(publication != NULL ? options->api_key : NULL, &e->publication_keys));
    TRY_PREFIX(open_engine(e, dir, why), why, "file://%s", dir);
    TRY(publication != NULL ? attach(e, publication, options->timeout_ms, why) : SHOAL_OK);
    TRY_PREFIX(publication == NULL ? open_backups(e, dir, why) : SHOAL_OK, why, "file://%s", dir);
    TRY_PREFIX(open_routes(e, publication != NULL, why), why, "file://%s", dir);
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

enum shoal_err backend_embedded_open(const char *dir, const struct shoal_options *options,
                                     const struct clock *clock, struct backend **out,
                                     struct errbuf *why)
{
    return open_backend(dir, NULL, options, clock, out, why);
}

enum shoal_err backend_publication_open(const char *address, const struct shoal_options *options,
                                        const struct clock *clock, struct backend **out,
                                        struct errbuf *why)
{
    return open_backend(NULL, address, options, clock, out, why);
}
