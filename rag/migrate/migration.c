#include "rag/migrate/migration.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/order.h"
#include "rag/migrate/import_record.h"
#include "rag/migrate/layout_step.h"
#include "rag/migrate/record_step.h"
#include "server/directory/directory_version.h"
#include "server/directory/record_change.h"
#include "server/documents/layout.h"
#include "server/documents/move_lock.h"
#include "server/documents/payload.h"
#include "server/gateway/gateway_config.h"
#include "server/gateway/gateway_fence.h"

#include <stdlib.h>

#define LOOK_NS (2 * NS_PER_S) /* The process cannot stop while it waits for a shard. */
#define WORK_NS (30 * NS_PER_S)
#define TURN_NS (3 * NS_PER_S)
#define YIELD_MS 600 /* A backup that waits asks twice a second. */
#define RETRY_MS 1000
#define RETRY_MS_MAX 30000
#define LOOK_BYTES_MAX (64U << 20)

/* Records count these, so none is ever removed. */
static const struct migration_step *const steps[] = { &layout_step, &record_step };
#define STEPS_LEN (sizeof(steps) / sizeof(steps[0]))

static struct directory *directory_of(const struct migration *m)
{
    return gateway_parts(m->gateway)->directory;
}

static uint64_t deadline_in(const struct migration *m, uint64_t ns)
{
    return clock_mono_ns(gateway_clock(m->gateway)) + ns;
}

static void release_turns(struct migration *m)
{
    for (size_t i = 0; i < m->turns_len; i++) {
        cluster_lock_release(&m->turns[i]);
    }
    m->yield_ns = 0;
}

/* SHOAL_EEXISTS: a backup or a snapshot has the turn. */
static enum shoal_err hold_turns(struct migration *m, struct errbuf *why)
{
    if (m->yield_ns != 0 && deadline_in(m, 0) > m->yield_ns) {
        return SHOAL_EEXISTS;
    }
    for (size_t i = 0; i < m->turns_len; i++) {
        TRY(cluster_lock_try(&m->turns[i], deadline_in(m, LOOK_NS), why));
    }
    m->yield_ns = m->yield_ns != 0 ? m->yield_ns : deadline_in(m, TURN_NS);
    return SHOAL_OK;
}

enum shoal_err migration_run_continue(const struct migration_run *run)
{
    struct migration *m = run->migration;
    while (!job_is_cancelled(&m->job) && cluster_lock_is_held(&m->lock)) {
        const enum shoal_err held = hold_turns(m, run->why);
        if (held != SHOAL_EEXISTS) {
            return held;
        }
        err_clear(run->why);
        release_turns(m);
        (void)job_pause(&m->job, YIELD_MS);
    }
    return SHOAL_ECANCELED;
}

enum shoal_err migration_run_read_on(const struct migration_run *run)
{
    struct migration *m = run->migration;
    if (m->yield_ns != 0 && deadline_in(m, 0) > m->yield_ns) {
        release_turns(m);
    }
    return !job_is_cancelled(&m->job) && cluster_lock_is_held(&m->lock) ? SHOAL_OK
                                                                        : SHOAL_ECANCELED;
}

enum shoal_err migration_run_check_imports(const struct migration_run *run)
{
    uint64_t left_s = 0;
    TRY(directory_confirm(directory_of(run->migration), migration_run_deadline_ns(run), run->why));
    TRY(import_record_left(run->gateway, run->collection->name, &left_s));
    return left_s == 0 ? SHOAL_OK : SHOAL_ECANCELED;
}

uint64_t migration_run_deadline_ns(const struct migration_run *run)
{
    return deadline_in(run->migration, WORK_NS);
}

/* --- records ---------------------------------------------------------------------------------- */

/* The end of an import makes all steps due again. */
static enum shoal_err count_done(const struct catalog_map *map, const struct catalog_collection *c,
                                 uint64_t import_end_s, size_t *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    const struct catalog_record *r = catalog_records_find(map, DOCUMENTS_MIGRATED_KIND,
                                                          slice_from_str(c->name));
    TRY(payload_parse(r == NULL ? SLICE_LIT("") : r->value, &doc));
    *out = json_u64_or(json_root(doc), "shard", 0) == c->shards[0].id &&
                   json_u64_or(json_root(doc), "import", 0) >= import_end_s
               ? json_u32_or(json_root(doc), "steps", 0)
               : 0;
    return SHOAL_OK;
}

static enum shoal_err record_done(const struct migration_run *run, size_t done,
                                  uint64_t import_end_s, struct arena *arena)
{
    struct slice value;
    TRY(JSON_BUILD_IN(arena, &value, KV("shard", run->collection->shards[0].id), KV("steps", done),
                      KV_IF(import_end_s > 0, KV("import", import_end_s))));
    return record_put(directory_of(run->migration), DOCUMENTS_MIGRATED_KIND,
                      slice_from_str(run->collection->name), value, RECORD_ANY,
                      migration_run_deadline_ns(run), run->why);
}

/* Deletes the records of collections that are gone. The next change of the catalog tries again. */
static void sweep_records(const struct migration *m, const struct catalog_map *map,
                          const char *kind)
{
    size_t len = 0;
    struct catalog_record *const *records = catalog_records_list(map, kind, &len);
    for (size_t i = 0; i < len && !job_is_cancelled(&m->job); i++) {
        const struct slice name = slice_from_str(records[i]->name);
        struct errbuf why = { 0 };
        const enum shoal_err rc = catalog_map_find(map, name) != NULL
                                      ? SHOAL_OK
                                      : record_delete(directory_of(m), kind, name,
                                                      records[i]->revision, deadline_in(m, LOOK_NS),
                                                      &why);
        if (rc != SHOAL_OK) {
            log_debug("the record of a migration stays", LOG_ERR(rc, &why));
        }
    }
}

/* --- one collection --------------------------------------------------------------------------- */

enum migration_state {
    MIGRATION_SETTLED,
    MIGRATION_RESTING, /* Only a change of the catalog can make it due here. */
    MIGRATION_WAITING, /* for a shard, for the lock or for an upgrade */
};

/* What keeps this from telling is reported by others, and is no failure of a migration. */
static enum migration_state look(const struct migration *m, const char *name, struct arena *arena,
                                 struct collection **c, struct query_info *info)
{
    const struct query_context ctx = { .clock = gateway_clock(m->gateway),
                                       .deadline_ns = deadline_in(m, LOOK_NS),
                                       .arena = arena };
    const enum shoal_err rc = gateway_collection_if_awake(m->gateway, slice_from_str(name), c,
                                                          NULL);
    if (rc == SHOAL_EDENIED) {
        return MIGRATION_RESTING; /* It is for the gateways in its zones. */
    }
    if (rc == SHOAL_OK &&
        gateway_await_copy(m->gateway, slice_from_str(name), 0, NULL) != SHOAL_OK) {
        return MIGRATION_RESTING; /* Its documents are not complete yet. */
    }
    if (rc != SHOAL_OK || query_info(*c, &ctx, info, NULL) != SHOAL_OK) {
        return MIGRATION_WAITING;
    }
    for (size_t i = 0; i < (*c)->shards_len; i++) {
        if (!info->shards[i].answered) {
            return MIGRATION_WAITING;
        }
    }
    return MIGRATION_SETTLED;
}

static enum shoal_err run_step(const struct migration_step *step, struct migration_run *run)
{
    const struct collection *all = run->collection;
    for (size_t i = 0; i < all->groups_len; i++) {
        SCOPED(arena_release) struct arena arena = arena_make(LOOK_BYTES_MAX);
        const struct slice key = collection_group_key(all, i);
        const struct collection_keys keys = { .list = &key, .len = 1 };
        const struct collection *c = all;
        TRY(all->wants_key ? collection_choose(all, &keys, &arena, &c, run->why) : SHOAL_OK);
        TRY(step->run(run, c));
    }
    return SHOAL_OK;
}

static enum shoal_err migrate(struct migration *m, const struct catalog_map *map,
                              const struct catalog_collection *entry, uint64_t import_end_s,
                              enum migration_state *state, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(LOOK_BYTES_MAX);
    SCOPED(collection_unref) struct collection *c = NULL;
    struct collection_settings settings;
    struct query_info info;
    size_t done = 0;
    TRY(count_done(map, entry, import_end_s, &done));
    TRY(settings_parse(slice_from_str(entry->settings), &arena, &settings, why));
    if (done >= STEPS_LEN || settings.embedder.len == 0) {
        *state = MIGRATION_SETTLED;
        return SHOAL_OK;
    }
    *state = look(m, entry->name, &arena, &c, &info);
    struct migration_run run = {
        .migration = m, .gateway = m->gateway, .collection = c, .info = &info, .why = why
    };
    for (; *state == MIGRATION_SETTLED && done < STEPS_LEN; done++) {
        if (!steps[done]->may_be_due(&info)) {
            log_debug("a step of the migration is not due", LOG_STR("collection", c->name));
            continue;
        }
        uint64_t left_s = 0;
        TRY(steps[done]->waits_for_imports ? import_record_left(m->gateway, c->name, &left_s)
                                           : SHOAL_OK);
        if (left_s > 0) {
            log_debug("the migration waits for an import", LOG_STR("collection", c->name));
            *state = MIGRATION_RESTING;
            return SHOAL_OK;
        }
        if (directory_version(directory_of(m)) < CLUSTER_0_7 ||
            cluster_lock_try(&m->lock, deadline_in(m, LOOK_NS), NULL) != SHOAL_OK) {
            *state = MIGRATION_WAITING;
            return SHOAL_OK;
        }
        move_lock_init(&m->turns[0], directory_of(m), c->name);
        const enum shoal_err code = run_step(steps[done], &run);
        release_turns(m);
        TRY(code);
        TRY(record_done(&run, done + 1, import_end_s, &arena));
        log_info("a collection's documents have today's form", LOG_STR("collection", c->name),
                 LOG_STR("step", steps[done]->name));
    }
    return SHOAL_OK;
}

/* --- the job ---------------------------------------------------------------------------------- */

static bool is_settled(const struct migration *m, uint64_t mark)
{
    return m->settled_len > 0 &&
           bsearch(&mark, m->settled, m->settled_len, sizeof(mark), order_u64) != NULL;
}

/* *mark stands for the collection's shards and its last import. */
static enum shoal_err settle(struct migration *m, const struct catalog_map *map,
                             const struct catalog_collection *c, uint64_t *mark,
                             enum migration_state *state, struct errbuf *why)
{
    uint64_t left_s = 0;
    uint64_t import_end_s = 0;
    TRY(import_record_left(m->gateway, c->name, &left_s));
    TRY(import_record_ended(m->gateway, c->name, &import_end_s));
    if (left_s > 0) {
        job_wake_in(&m->job, (left_s + 1) * 1000);
    }
    *mark = c->shards[0].id ^ (import_end_s << 32);
    return is_settled(m, *mark) ? SHOAL_OK : migrate(m, map, c, import_end_s, state, why);
}

/* One collection that fails does not hold up the others. The first failure is returned. */
static enum shoal_err run_round(void *arg, struct errbuf *why)
{
    struct migration *m = arg;
    SCOPED(catalog_map_unref) struct catalog_map *map = gateway_map(m->gateway);
    uint64_t *settled = mem_calloc(map->collections_len + 1, sizeof(*settled));
    size_t settled_len = 0;
    enum shoal_err failure = SHOAL_OK;
    bool is_waiting = false;
    const uint64_t start_ns = deadline_in(m, 0);
    TRY_ALLOC(settled);
    for (size_t i = 0; i < map->active_len && !job_is_cancelled(&m->job); i++) {
        const struct catalog_collection *c = map->collections[map->active[i]];
        if (catalog_is_pending(c)) {
            continue;
        }
        enum migration_state state = MIGRATION_SETTLED;
        struct errbuf problem = { 0 };
        uint64_t mark = 0;
        const enum shoal_err code = settle(m, map, c, &mark, &state, &problem);
        if (code == SHOAL_OK && state == MIGRATION_SETTLED) {
            settled[settled_len++] = mark;
        } else if (code == SHOAL_ECANCELED || (code == SHOAL_OK && state == MIGRATION_WAITING)) {
            is_waiting = true;
        } else if (code != SHOAL_OK && failure == SHOAL_OK) {
            failure = err_set(why, code, "collection `%s`: %s", c->name, err_why(&problem, code));
        }
    }
    cluster_lock_release(&m->lock);
    if (is_waiting) { /* Many collections may wait long for a node that is down. */
        const uint64_t pause_ms = RETRY_MS + (10 * (deadline_in(m, 0) - start_ns) / NS_PER_MS);
        job_wake_in(&m->job, pause_ms < RETRY_MS_MAX ? pause_ms : RETRY_MS_MAX);
    }
    sweep_records(m, map, DOCUMENTS_MIGRATED_KIND);
    sweep_records(m, map, IMPORT_RECORD_KIND);
    qsort(settled, settled_len, sizeof(*settled), order_u64);
    mem_free(m->settled);
    m->settled = settled;
    m->settled_len = settled_len;
    return failure;
}

enum shoal_err migration_start(struct migration *m, struct gateway *g,
                               const struct backups *backups)
{
    m->gateway = g;
    cluster_lock_init(&m->lock, directory_of(m), "documents-migration");
    for (m->turns_len = 1; backups != NULL && backups_lock_name(backups, m->turns_len - 1) != NULL;
         m->turns_len++) {
        cluster_lock_init(&m->turns[m->turns_len], directory_of(m),
                          backups_lock_name(backups, m->turns_len - 1));
    }
    m->job = (struct job){ .name = "migration",
                           .run = run_round,
                           .arg = m,
                           .retry_ms = RETRY_MS,
                           .retry_ms_max = RETRY_MS_MAX,
                           .group = directory_jobs(directory_of(m)),
                           .follows_catalog = true,
                           .failure = "stored documents were not converted" };
    return job_start(&m->job, NULL);
}

void migration_stop(struct migration *m)
{
    job_stop(&m->job);
    mem_free(m->settled);
    m->settled = NULL;
}
