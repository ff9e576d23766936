#include "rag/background/source_job.h"

#include "base/encoding.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/scope.h"
#include "extract/extract.h"
#include "rag/background/source_stamps.h"
#include "rag/parts.h"
#include "server/catalog/settings_access.h"

#define ARENA_BYTES_MAX (32U << 20)
#define REMOTE_INTERVAL_MS 300000
#define STEP_NS UINT64_C(5000000000)
#define TURN_POLL_NS UINT64_C(50000000)
#define TURN_POLLS_MAX 200

bool source_job_fits(const struct source_job *job, const struct catalog_record *r)
{
    if (r == NULL || slice_equal(r->value, job->settings.json)) {
        return r != NULL;
    }
    const struct slice no_rules = SLICE_LIT("{\"readers\":null}");
    struct slice own = job->settings.json;
    struct slice other = r->value;
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_BYTES_MAX);
    return job->settings.has_rules && source_has_rules(r) &&
           settings_access_patch(&own, no_rules, &arena) == SHOAL_OK &&
           settings_access_patch(&other, no_rules, &arena) == SHOAL_OK && slice_equal(own, other);
}

/* The runner stops a job only some time after its record has changed or its turn has ended. */
static enum shoal_err guard(const struct service_store *store, bool stores, struct errbuf *why)
{
    const struct source_job *job = (const struct source_job *)store;
    const struct clock *clock = store->store.clock;
    while (stores && clock_mono_ns(clock) < job->stores_from_ns && !job->is_canceled) {
        clock_pause_until(clock, clock_mono_ns(clock) + TURN_POLL_NS);
    }
    for (int polls = 0; job->lock != NULL && !cluster_lock_is_held(job->lock); polls++) {
        if (job->is_canceled || polls == TURN_POLLS_MAX) {
            return err_set(why, SHOAL_EUNAVAILABLE, "the catalog does not renew the source's turn");
        }
        clock_pause_until(clock, clock_mono_ns(clock) + TURN_POLL_NS);
    }
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(job->gateway);
    const struct catalog_record *r = catalog_records_find(m, SOURCE_KIND, slice_from_str(job->key));
    const bool is_wanted = source_job_fits(job, r) &&
                           (!stores || clock_mono_ns(clock) >= job->stores_from_ns);
    return is_wanted ? SHOAL_OK : err_set(why, SHOAL_ECANCELED, "the source has changed");
}

/* If the rules cannot be read, each document has an audience of its own. */
static uint64_t audience_of(void *arg, const char *id)
{
    const struct source_job *job = arg;
    SCOPED(collection_unref) struct collection *c = NULL;
    struct slice text = slice_from_str(id);
    if (gateway_collection(job->gateway, job->collection, &c, NULL) == SHOAL_OK) {
        text = access_rules_readers(c->access_rules, SLICE_LIT(""), text);
    }
    return text.len == 0 ? 0 : hash64(text.data, text.len);
}

/* The collection may still have the rules of a source that was removed. */
static bool may_have_rules(const struct source_job *job)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(job->gateway);
    const struct catalog_collection *c = catalog_map_find(m, job->collection);
    return job->settings.has_rules || (c != NULL && settings_access_has_rules(c->settings));
}

static enum shoal_err resolve_roots(struct source_job *job, const char *name, struct errbuf *why)
{
    const struct source_settings *s = &job->settings;
    const char *allowed = rag_parts(job->to.service->config.gateway)->source_roots;
    struct source_place *place = &job->remote.place;
    const size_t len = s->paths_len > 0 ? s->paths_len : 1;
    struct follower_root *roots = arena_array(&job->arena, len, sizeof(*roots));
    TRY_ALLOC(roots);
    job->config.roots = roots;
    job->config.roots_len = len;
    /* A link may lead anywhere, and past the rules for readers. */
    job->config.follows_links = s->mirror && !may_have_rules(job) &&
                                source_roots_resolve(allowed, "/", NULL, place, NULL) == SHOAL_OK;
    for (size_t i = 0; i < len; i++) {
        const struct source_path p = s->paths_len > 0 ? s->paths[i]
                                                      : (struct source_path){ NULL, name };
        TRY(source_roots_resolve(allowed, s->address, p.path, place, why));
        roots[i].name = p.name;
        roots[i].path = arena_strndup(&job->arena, place->address, strlen(place->address));
        TRY_ALLOC(roots[i].path);
    }
    return SHOAL_OK;
}

static enum shoal_err open_remote(struct source_job *job, struct errbuf *why)
{
    struct follower_config *c = &job->config;
    job->remote.clock = job->to.store.clock;
    job->remote.cancel = &job->is_canceled;
    job->remote.scratch_dir = job->scratch_dir;
    c->origin = &job->remote.origin;
    c->file_bytes_max = REMOTE_FILE_BYTES_MAX;
    c->interval_ms = c->interval_ms > 0 ? c->interval_ms : REMOTE_INTERVAL_MS;
    return job->remote.place.kind == PLACE_S3 ? remote_open_s3(&job->remote, why)
                                              : remote_open_rclone(&job->remote, why);
}

static enum shoal_err configure(struct source_job *job, struct service *service, struct errbuf *why)
{
    struct source_settings *s = &job->settings;
    const size_t len = strcspn(job->key, "/");
    job->to = service_store_of(service, arena_strndup(&job->arena, job->key, len), NULL);
    TRY_ALLOC(job->to.store.collection);
    job->gateway = service->config.gateway;
    job->collection = slice_make(job->to.store.collection, len);
    job->to.store.defers = true;
    job->to.store.reuse_from = s->reuse_from;
    job->to.tenant = s->tenant;
    job->to.guard = guard;
    job->to.prepare = source_stamps_adopt;
    job->config = (struct follower_config){ .store = &job->to.store,
                                            .include = s->include,
                                            .exclude = s->exclude,
                                            .ocr = s->ocr,
                                            .encoding = s->encoding,
                                            .stamps_path = job->stamps_path,
                                            .scratch_dir = job->scratch_dir,
                                            .interval_ms = s->interval_s * UINT64_C(1000),
                                            .keep_originals = s->originals,
                                            .is_anonymous = s->is_anonymous,
                                            .reads_tracked = s->reads_tracked,
                                            .owns_collection = s->mirror,
                                            .audience = may_have_rules(job) ? audience_of : NULL,
                                            .audience_arg = job };
    TRY(extract_check_ocr(extract_ocr(s->ocr), why));
    TRY(encoding_check(s->encoding, why));
    TRY(resolve_roots(job, job->key + len + 1, why));
    return job->remote.place.kind == PLACE_FOLDER ? SHOAL_OK : open_remote(job, why);
}

enum shoal_err source_job_new(struct service *service, const char *key, struct slice settings,
                              struct source_job **out, struct errbuf *why)
{
    SCOPED(source_job_free) struct source_job *job = mem_calloc(1, sizeof(*job));
    *out = NULL;
    TRY_ALLOC(job);
    job->key = key;
    arena_init(&job->arena, ARENA_BYTES_MAX);
    TRY(source_settings_parse(settings, &job->arena, &job->settings, why));
    TRY(configure(job, service, why));
    *out = TAKE(job);
    return SHOAL_OK;
}

enum shoal_err source_job_start(struct source_job *job, const char *dir, struct errbuf *why)
{
    const struct disk *disk = disk_real();
    char vectors_dir[DISK_PATH_MAX];
    if (disk_join(job->stamps_path, DISK_PATH_MAX, dir, "stamps") != SHOAL_OK ||
        disk_join(vectors_dir, DISK_PATH_MAX, dir, SOURCE_VECTORS_DIR) != SHOAL_OK ||
        disk_join(job->scratch_dir, DISK_PATH_MAX, dir, "scratch") != SHOAL_OK) {
        return err_set(why, SHOAL_ETOOBIG, "the path of the data directory is too long");
    }
    /* An erasure in a cluster would not reach the gateways, but this is a single server. */
    if (job->settings.on_demand) {
        vector_cache_init(&job->cache, vectors_dir, VECTOR_CACHE_BYTES_MAX);
        job->to.cache = &job->cache;
    }
    TRY(disk->remove_tree(disk->arg, job->scratch_dir, why));
    TRY(disk->make_dir(disk->arg, job->scratch_dir, why));
    return follower_start(&job->config, &job->follower, why);
}

bool source_job_is_valid(const struct source_job *job, const struct catalog_record *r)
{
    const struct follower_config *c = &job->config;
    struct source_place now;
    for (size_t i = 0; i < c->roots_len && !c->follows_links; i++) {
        if (source_roots_resolve(rag_parts(job->to.service->config.gateway)->source_roots,
                                 c->roots[i].path, NULL, &now, NULL) != SHOAL_OK ||
            strcmp(now.address, c->roots[i].path) != 0) {
            return false;
        }
    }
    return source_job_fits(job, r);
}

struct collection *source_job_collection(const struct source_job *job)
{
    struct collection *c = NULL;
    return gateway_collection_if_awake(job->gateway, job->collection, &c, NULL) == SHOAL_OK ? c
                                                                                            : NULL;
}

struct query_context source_job_context(const struct source_job *job, struct arena *arena)
{
    const struct clock *clock = job->to.store.clock;
    return (struct query_context){ .clock = clock,
                                   .deadline_ns = clock_mono_ns(clock) + STEP_NS,
                                   .arena = arena,
                                   .latest = true };
}

void source_job_stop(struct source_job *job)
{
    if (job->follower != NULL) {
        follower_stop(job->follower);
    }
    job->is_canceled = true;
}

void source_job_free(struct source_job *job)
{
    if (job == NULL) {
        return;
    }
    if (job->follower != NULL) {
        source_job_stop(job);
        follower_free(job->follower);
        /* If this fails, the next start tells why. */
        (void)disk_real()->remove_tree(disk_real()->arg, job->scratch_dir, NULL);
    }
    if (job->to.cache != NULL) {
        vector_cache_release(job->to.cache);
    }
    remote_close(&job->remote);
    source_rules_release(&job->rules);
    arena_release(&job->arena);
    mem_free(job);
}
