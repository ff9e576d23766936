#include "rag/background/sources.h"

#include "base/disk.h"
#include "base/hash.h"
#include "base/job.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/scope.h"
#include "rag/background/source_job.h"
#include "rag/backlog.h"
#include "rag/parts.h"
#include "server/directory/record_change.h"
#include "server/gateway/gateway_config.h"

#include <inttypes.h>
#include <stdio.h>

#define RETRY_MS 1000
#define ARENA_BYTES_MAX (16U << 20)
#define NOT_ERASED "deleted data is not erased yet; it is tried again"
#define EXPIRIES_A_LIFE 16 /* Replaced vectors are looked at so often while they are kept. */

struct source_entry {
    char key[RECORD_NAME_MAX + 1];
    struct source_runner *runner;
    atomic_uint refs; /* of calls; it grows only under the mutex */
    struct source_entry *next;
};

struct source_registry {
    struct service *service;
    char dir[DISK_PATH_MAX - 32];
    uint64_t keep_vectors_ms;
    struct job matching, expiry; /* One gives each source a runner, and one removes old vectors. */
    struct mutex mutex; /* It guards the rest, after the backlog's mutex and before a runner's. */
    struct source_entry *entries;
    bool is_stopping;
};

/* --- replaced vectors ------------------------------------------------------------------------- */

static void dir_of(const struct source_registry *s, const char *key, char out[DISK_PATH_MAX])
{
    (void)snprintf(out, DISK_PATH_MAX, "%s/%016" PRIx64, s->dir, hash64(key, strlen(key)));
}

static bool expire_vectors(void *arg, const char *name)
{
    const struct source_registry *s = arg;
    char dir[2 * DISK_PATH_MAX];
    struct errbuf why = { 0 };
    (void)snprintf(dir, sizeof(dir), "%s/%s/" SOURCE_VECTORS_DIR, s->dir, name);
    const enum shoal_err rc = vector_cache_expire(dir, s->keep_vectors_ms / 1000, &why);
    if (rc != SHOAL_OK) {
        log_warn(NOT_ERASED, LOG_ERR(rc, &why));
    }
    return true;
}

/* It goes by the directories, since a source that rests has no runner. */
static enum shoal_err expire_all(void *arg, struct errbuf *why)
{
    struct source_registry *s = arg;
    const struct disk *disk = disk_real();
    const enum shoal_err rc = disk->list_dir(disk->arg, s->dir, expire_vectors, s, why);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

enum shoal_err sources_erase_vectors(struct call *call, struct slice collection)
{
    const struct source_registry *s = rag_parts(call->gateway)->sources;
    const struct disk *disk = disk_real();
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    size_t len = 0;
    struct catalog_record *const *records = catalog_records_list(m, SOURCE_KIND, &len);
    for (size_t i = 0; s != NULL && i < len; i++) {
        const char *key = records[i]->name;
        char dir[DISK_PATH_MAX];
        dir_of(s, key, dir);
        (void)slice_put(dir, sizeof(dir), strlen(dir), SLICE_LIT("/" SOURCE_VECTORS_DIR));
        if (collection.len == 0 || slice_equal(collection, slice_make(key, strcspn(key, "/")))) {
            TRY(disk->remove_tree(disk->arg, dir, &call->why));
        }
    }
    return SHOAL_OK;
}

/* --- entries; the mutex is held --------------------------------------------------------------- */

static struct source_entry *find(const struct source_registry *s, const char *key)
{
    struct source_entry *e = s->entries;
    while (e != NULL && strcmp(e->key, key) != 0) {
        e = e->next;
    }
    return e;
}

static enum shoal_err find_or_add(struct source_registry *s, const char *key,
                                  struct source_entry **out)
{
    char dir[DISK_PATH_MAX];
    *out = find(s, key);
    if (*out != NULL || s->is_stopping) {
        return *out != NULL ? SHOAL_OK : SHOAL_ECANCELED;
    }
    dir_of(s, key, dir);
    struct source_entry *e = mem_calloc(1, sizeof(*e));
    const enum shoal_err rc = e == NULL ? SHOAL_ENOMEM
                                        : source_runner_new(s->service, key, dir, &e->runner);
    if (rc != SHOAL_OK) {
        mem_free(e);
        return rc;
    }
    (void)slice_put(e->key, sizeof(e->key), 0, slice_from_str(key));
    e->next = s->entries;
    *out = s->entries = e;
    return SHOAL_OK;
}

static void retire_entry(struct source_entry **at, struct source_entry **retired)
{
    struct source_entry *e = *at;
    source_runner_stop(e->runner);
    *at = e->next;
    e->next = *retired;
    *retired = e;
}

/* --- life ------------------------------------------------------------------------------------- */

/* The mutex is not held, since a runner's last call may need it. */
static void free_entries(struct source_entry *e)
{
    while (e != NULL) {
        struct source_entry *next = e->next;
        source_runner_free(e->runner);
        mem_free(e);
        e = next;
    }
}

static enum shoal_err match_catalog(void *arg, struct errbuf *why)
{
    struct source_registry *s = arg;
    struct source_entry *e = NULL;
    struct source_entry *retired = NULL;
    size_t len = 0;
    bool is_done = true;
    (void)why;
    mutex_lock(&s->mutex);
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(s->service->config.gateway);
    struct catalog_record *const *records = catalog_records_list(m, SOURCE_KIND, &len);
    for (size_t i = 0; i < len; i++) {
        if (!source_is_on_demand(records[i])) {
            is_done &= find_or_add(s, records[i]->name, &e) == SHOAL_OK;
        }
    }
    for (struct source_entry **at = &s->entries; *at != NULL;) {
        const struct catalog_record *r = catalog_records_find(m, SOURCE_KIND,
                                                              slice_from_str((*at)->key));
        const bool knows = source_runner_await((*at)->runner, r != NULL ? r->revision : m->epoch,
                                               0);
        if (r == NULL && knows && (*at)->refs == 0) {
            retire_entry(at, &retired);
        } else {
            is_done &= r != NULL;
            at = &(*at)->next;
        }
    }
    mutex_unlock(&s->mutex);
    free_entries(retired);
    if (!is_done) {
        job_wake_in(&s->matching, RETRY_MS);
    }
    return SHOAL_OK;
}

static bool is_open(void *arg, const char *key)
{
    struct source_registry *s = arg;
    SCOPED_LOCK(&s->mutex);
    return find(s, key) != NULL;
}

static bool await_removals(void *arg, const struct catalog_record *source)
{
    struct source_registry *s = arg;
    mutex_lock(&s->mutex);
    struct source_entry *e = find(s, source->name);
    if (e != NULL) {
        e->refs++;
    }
    mutex_unlock(&s->mutex);
    if (e == NULL) { /* Any other source is about to get its runner. */
        return source_is_on_demand(source);
    }
    const bool is_done = source_runner_await_removals(e->runner, source->revision);
    e->refs--;
    return is_done;
}

static void tell_backlog(struct gateway *g, struct source_registry *s)
{
    struct backlog *b = rag_parts(g)->backlog;
    mutex_lock(&b->mutex);
    while (b->awaits_source) {
        cond_wait(&b->changed, &b->mutex);
    }
    b->await_removals = s != NULL ? await_removals : NULL;
    b->is_source_open = s != NULL ? is_open : NULL;
    b->sources = s;
    mutex_unlock(&b->mutex);
}

enum shoal_err sources_new(const char *data_dir, uint64_t erase_within_ms,
                           struct source_registry **out)
{
    struct source_registry *s = mem_calloc(1, sizeof(*s));
    *out = NULL;
    const enum shoal_err rc = s == NULL ? SHOAL_ENOMEM
                                        : disk_join(s->dir, sizeof(s->dir), data_dir, "sources");
    if (rc != SHOAL_OK) {
        mem_free(s);
        return rc;
    }
    s->keep_vectors_ms = erase_within_ms / 2;
    mutex_init(&s->mutex);
    *out = s;
    return SHOAL_OK;
}

enum shoal_err sources_start(struct source_registry *s, struct service *service, struct errbuf *why)
{
    struct gateway *g = service->config.gateway;
    struct job_group *group = directory_jobs(gateway_parts(g)->directory);
    /* A request may open a runner after its source is gone, so the matching has a period too. */
    const uint64_t every_ms = (s->keep_vectors_ms / EXPIRIES_A_LIFE) + 1;
    s->service = service;
    s->matching = (struct job){ .name = "sources",
                                .run = match_catalog,
                                .arg = s,
                                .every_ms = every_ms,
                                .group = group,
                                .follows_catalog = true };
    s->expiry = (struct job){ .name = "vector-expiry",
                              .run = expire_all,
                              .arg = s,
                              .every_ms = every_ms,
                              .group = group,
                              .failure = NOT_ERASED };
    tell_backlog(g, s);
    TRY(job_start(&s->matching, why));
    return job_start(&s->expiry, why);
}

void sources_stop(struct source_registry *s)
{
    if (s == NULL) {
        return;
    }
    mutex_lock(&s->mutex);
    s->is_stopping = true;
    for (const struct source_entry *e = s->entries; e != NULL; e = e->next) {
        source_runner_stop(e->runner);
    }
    mutex_unlock(&s->mutex);
}

void sources_free(struct source_registry *s)
{
    if (s == NULL) {
        return;
    }
    job_stop(&s->matching);
    job_stop(&s->expiry);
    if (s->service != NULL) {
        tell_backlog(s->service->config.gateway, NULL);
    }
    mutex_lock(&s->mutex);
    struct source_entry *entries = s->entries;
    s->entries = NULL;
    mutex_unlock(&s->mutex);
    free_entries(entries);
    mutex_release(&s->mutex);
    mem_free(s);
}

/* Returns whether the source has a runner. */
static bool add_own_status(struct source_registry *s, const char *key, size_t failures_max,
                           struct source_status *status)
{
    mutex_lock(&s->mutex);
    const struct source_entry *e = find(s, key);
    if (e != NULL) {
        source_runner_status(e->runner, failures_max, status);
    }
    mutex_unlock(&s->mutex);
    return e != NULL;
}

static bool is_embedding(struct gateway *g, struct slice name)
{
    SCOPED(arena_release) struct arena arena = arena_make(ARENA_BYTES_MAX);
    SCOPED(collection_unref) struct collection *c = NULL;
    struct backlog_status backlog = { .pending = 0 };
    const struct query_context ctx = { .clock = gateway_clock(g),
                                       .deadline_ns = clock_mono_ns(gateway_clock(g)) + NS_PER_S,
                                       .arena = &arena };
    return gateway_collection_if_awake(g, name, &c, NULL) == SHOAL_OK &&
           backlog_status(g, c, &ctx, &backlog) == SHOAL_OK && backlog.pending > 0 &&
           backlog.problem.len == 0;
}

bool sources_are_busy(struct source_registry *s)
{
    if (s == NULL) {
        return false;
    }
    struct gateway *g = s->service->config.gateway;
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(g);
    size_t len = 0;
    struct catalog_record *const *records = catalog_records_list(m, SOURCE_KIND, &len);
    for (size_t i = 0; i < len; i++) {
        const char *key = records[i]->name;
        struct source_status status = { .state = SOURCE_WAITING };
        if (add_own_status(s, key, 0, &status) &&
            (status.state == SOURCE_SYNCING ||
             is_embedding(g, slice_make(key, strcspn(key, "/"))))) {
            return true;
        }
    }
    return false;
}

/* --- for calls -------------------------------------------------------------------------------- */

static void release_entry(void *entry)
{
    ((struct source_entry *)entry)->refs--;
}

enum shoal_err sources_open(struct call *call, const char *key, struct source_runner **out)
{
    struct source_registry *s = rag_parts(call->gateway)->sources;
    struct source_entry *e = NULL;
    *out = NULL;
    mutex_lock(&s->mutex);
    const struct source_entry *newest = s->entries;
    const enum shoal_err rc = find_or_add(s, key, &e);
    if (rc != SHOAL_OK) {
        mutex_unlock(&s->mutex);
        return rc;
    }
    const bool is_new = s->entries != newest;
    e->refs++;
    mutex_unlock(&s->mutex);
    if (is_new) {
        backlog_wake(call->gateway);
    }
    *out = e->runner;
    return call_defer(call, release_entry, e);
}

enum shoal_err sources_status(struct call *call, const struct catalog_map *m,
                              const struct catalog_record *source, size_t failures_max,
                              struct source_status *out)
{
    const enum shoal_err rc = source_status_read(m, source, call_now_s(call), call->arena, out);
    if (rag_parts(call->gateway)->sources != NULL) {
        (void)add_own_status(rag_parts(call->gateway)->sources, source->name, failures_max, out);
    }
    return out->failures.is_incomplete ? SHOAL_ENOMEM : rc;
}

enum shoal_err sources_list(struct call *call, size_t failures_max, struct source_status **out,
                            size_t *len)
{
    const struct catalog_map *m = call_map(call);
    TRY_ALLOC(m);
    struct catalog_record *const *records = catalog_records_list(m, SOURCE_KIND, len);
    *out = arena_array(call->arena, *len, sizeof(**out));
    TRY_ALLOC(*out);
    for (size_t i = 0; i < *len; i++) {
        TRY(sources_status(call, m, records[i], failures_max, &(*out)[i]));
    }
    return SHOAL_OK;
}

void sources_left_out(struct source_registry *s, const char *key,
                      struct left_out_entries out[SELECTION_RULES])
{
    mutex_lock(&s->mutex);
    const struct source_entry *e = find(s, key);
    if (e != NULL) {
        source_runner_left_out(e->runner, out);
    }
    mutex_unlock(&s->mutex);
}

enum shoal_err sources_delete(struct call *call, const char *key)
{
    struct source_runner *runner = NULL;
    TRY(record_delete(call_directory(call), SOURCE_KIND, slice_from_str(key), RECORD_ANY,
                      call->ctx.deadline_ns, &call->why));
    if (rag_parts(call->gateway)->sources == NULL) {
        return SHOAL_OK;
    }
    const struct catalog_map *m = call_map(call);
    TRY_ALLOC(m);
    TRY(sources_open(call, key, &runner));
    return source_runner_await(runner, m->epoch, call->ctx.deadline_ns)
               ? SHOAL_OK
               : call_warn(call, "the source is deleted, but has not stopped yet");
}

enum shoal_err sources_delete_all(struct call *call, struct slice collection, struct slice tenant)
{
    const struct catalog_map *m = call_map(call);
    if (m == NULL) {
        return SHOAL_ENOMEM;
    }
    size_t len = 0;
    struct catalog_record *const *records = catalog_records_list(m, SOURCE_KIND, &len);
    for (size_t i = 0; i < len; i++) {
        const char *key = records[i]->name;
        const bool is_meant = slice_equal(collection, slice_make(key, strcspn(key, "/"))) ||
                              (tenant.len > 0 && slice_is(tenant, source_tenant(records[i]).text));
        const enum shoal_err rc = is_meant ? sources_delete(call, key) : SHOAL_OK;
        if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
            return rc;
        }
    }
    return SHOAL_OK;
}
