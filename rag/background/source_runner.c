#include "rag/background/source_runner.h"

#include "base/hash.h"
#include "base/job.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/scope.h"
#include "rag/background/source_job.h"
#include "rag/background/source_patterns.h"
#include "rag/background/source_stamps.h"
#include "server/directory/cluster_lock.h"
#include "server/directory/record_change.h"
#include "server/gateway/gateway_config.h"
#include "server/node/eraser.h"
#include "sync/files.h"

#define STEP_MS 1000
#define CATALOG_WAIT_NS (2 * NS_PER_S)
/* A job that has failed for so long leaves its lock to the others for so long. */
#define OFFER_NS (3 * NS_PER_S)
#define OFFER_EVERY_NS (60 * NS_PER_S)
#define PROGRESS_EVERY_NS (10 * NS_PER_S)
#define BEHIND_WAIT_NS (NS_PER_S / 4)
#define ERASE_WAIT_NS (2 * NS_PER_S)
#define ERASE_TIMEOUT_NS (30 * NS_PER_S)
#define ERASE_EVERY_NS (60 * NS_PER_S)
#define RULES_WAIT_NS (60 * NS_PER_S)
#define ARENA_BYTES_MAX (4U << 20)

struct source_runner {
    struct service *service;
    const struct gateway_config *g;
    char key[RECORD_NAME_MAX + 1];
    char dir[DISK_PATH_MAX];
    struct job steps;
    atomic_bool is_behind; /* The last read has waited in vain. */

    /* The steps alone use these. */
    struct cluster_lock lock;
    uint64_t ask_ns, offer_ns; /* when the lock may next be taken, and offered to others */
    uint64_t revision, shard;  /* for which the job has looked */
    uint64_t value;            /* a hash of the record at that revision */
    uint64_t ruled;            /* the later revision, of record or collection, whose rules it has */
    uint64_t ruled_value, stores_from_ns; /* the record of the last job, and when it may store */
    uint64_t looked_ns;                   /* the wall time at which it was asked to */
    uint64_t published, published_ns;
    uint64_t logged, logged_problem;
    uint64_t erased_changes, erase_ns;

    struct mutex mutex; /* It guards the rest. Only the steps change `job`. */
    struct cond changed;
    atomic_bool is_stopping;
    uint64_t epoch;
    struct source_job *job; /* started; NULL: the source does not run here */
    unsigned waiters;       /* who use the job without the mutex */
    struct errbuf problem;  /* why this gateway cannot run it */
    uint64_t erased_removals, told_cursor;
    struct ingest_sums told;
};

static uint64_t now_ns(const struct source_runner *r)
{
    return clock_mono_ns(r->g->clock);
}

/* --- the lock and the job --------------------------------------------------------------------- */

/* Tries to take the lock. Returns whether another gateway is known to have it. */
static bool loses_lock(struct source_runner *r)
{
    return now_ns(r) >= r->ask_ns &&
           cluster_lock_try(&r->lock, now_ns(r) + CATALOG_WAIT_NS, NULL) == SHOAL_EEXISTS;
}

static void end_job(struct source_runner *r)
{
    struct source_job *job = r->job;
    if (job == NULL) {
        return;
    }
    mutex_lock(&r->mutex);
    source_job_stop(job);
    r->job = NULL;
    r->epoch = 0; /* Reads wait for the next job. */
    while (r->waiters > 0) {
        cond_wait(&r->changed, &r->mutex);
    }
    r->erased_removals = r->told_cursor = 0;
    r->told = (struct ingest_sums){ .stored = 0 };
    mutex_unlock(&r->mutex);
    source_job_free(job);
    r->logged = r->published = r->erased_changes = 0;
}

static bool note_name(void *is_empty, const char *name)
{
    *(bool *)is_empty = strcmp(name, "lost+found") == 0;
    return *(bool *)is_empty;
}

/* An empty folder says nothing of the files that another gateway has stored. */
static bool lacks_files(const struct source_runner *r, const struct catalog_map *m,
                        const struct source_place *place)
{
    const struct catalog_record *status = catalog_records_find(m, SOURCE_STATUS_KIND,
                                                               slice_from_str(r->key));
    const struct disk *disk = disk_real();
    SCOPED(json_free) struct json_doc *doc = NULL;
    bool is_empty = true;
    if (status == NULL || place->kind != PLACE_FOLDER ||
        disk->list_dir(disk->arg, place->address, note_name, &is_empty, NULL) != SHOAL_OK ||
        !is_empty) {
        return false;
    }
    return json_parse(status->value, &doc, NULL) != SHOAL_OK ||
           !json_has_string(json_root(doc), "gateway", r->service->config.name);
}

/* A gateway with an older map would show what the job stores to all. Such a gateway stops serving
 * tenants after DIRECTORY_AGE_MAX_MS. */
static enum shoal_err begin_rules(struct source_runner *r, struct source_job *job,
                                  struct errbuf *why)
{
    const enum shoal_err rc = source_rules_apply(job, now_ns(r) + RULES_WAIT_NS, why);
    if (rc == SHOAL_OK && job->settings.has_rules && r->ruled_value != r->value) {
        r->ruled_value = r->value;
        r->stores_from_ns = directory_is_alone(r->g->directory)
                                ? 0
                                : now_ns(r) + (DIRECTORY_AGE_MAX_MS * (NS_PER_S / 1000));
    }
    job->stores_from_ns = r->stores_from_ns;
    return rc;
}

static enum shoal_err begin_job(struct source_runner *r, const struct catalog_map *m,
                                const struct catalog_record *record, struct errbuf *why)
{
    SCOPED(source_job_free) struct source_job *job = NULL;
    TRY(source_job_new(r->service, r->key, record->value, &job, why));
    if (r->ruled_value != r->value) {
        TRY(begin_rules(r, job, why));
    }
    if (lacks_files(r, m, &job->remote.place)) {
        return err_set(why, SHOAL_EUNAVAILABLE, FILES_UNMOUNTED);
    }
    if (r->ask_ns == 0 && job->remote.place.is_missing) {
        r->ask_ns = now_ns(r) + OFFER_NS;
    }
    job->lock = job->settings.on_demand ? NULL : &r->lock;
    if (job->lock != NULL && (loses_lock(r) || !cluster_lock_is_held(job->lock))) {
        return SHOAL_OK;
    }
    TRY(begin_rules(r, job, why));
    TRY(source_job_start(job, r->dir, why));
    SCOPED_LOCK(&r->mutex);
    r->job = TAKE(job);
    return SHOAL_OK;
}

static enum shoal_err keep_job(struct source_runner *r, const struct catalog_map *m,
                               const struct catalog_record *record,
                               const struct catalog_collection *c, struct errbuf *why)
{
    const uint64_t ruled = record->revision > c->revision ? record->revision : c->revision;
    const uint64_t value = hash64(record->value.data, record->value.len);
    enum shoal_err rc = gateway_check_zones(r->service->config.gateway, &c->zones, why);
    if (r->job != NULL && (rc != SHOAL_OK || !source_job_is_valid(r->job, record) ||
                           (r->job->lock != NULL && loses_lock(r)))) {
        end_job(r);
    }
    if (r->job != NULL && r->ruled != ruled &&
        (rc = source_rules_apply(r->job, now_ns(r) + RULES_WAIT_NS, why)) != SHOAL_OK) {
        end_job(r);
    }
    /* A record that is written again as it is asks for a look. New rules need none. */
    const uint64_t shard = c->shards_len > 0 ? c->shards[0].id : r->shard;
    if (r->job != NULL &&
        ((r->revision != record->revision && r->value == value) || r->shard != shard)) {
        r->looked_ns = clock_wall_ns(r->g->clock);
        follower_look(r->job->follower);
    }
    r->revision = record->revision;
    r->value = value;
    r->ruled = ruled;
    r->shard = shard;
    return rc == SHOAL_OK && r->job == NULL ? begin_job(r, m, record, why) : rc;
}

static void offer_lock_if_failing(struct source_runner *r, const struct source_status *s)
{
    const uint64_t soon_ns = now_ns(r) + OFFER_NS;
    if (s->state != SOURCE_FAILING || r->offer_ns == 0) {
        r->offer_ns = soon_ns > r->offer_ns ? soon_ns : r->offer_ns;
    } else if (now_ns(r) >= r->offer_ns) {
        cluster_lock_release(&r->lock);
        r->ask_ns = soon_ns;
        r->offer_ns = now_ns(r) + OFFER_EVERY_NS;
    }
}

/* --- what follows from the status ------------------------------------------------------------- */

static void log_failure(void *key, const struct follower_note *note)
{
    if (note->kind == INGEST_FAILED) {
        log_warn("a source cannot read a file", LOG_STR("source", key), LOG_STR("path", note->path),
                 LOG_STR("why", note->text));
    }
}

/* The catalog is in all zones, so it gets no name of a file that must stay in some. A failure is
 * tried again in the next step, and the others see a status that grows old. */
static void publish(struct source_runner *r, struct source_status *s, bool has_zones)
{
    const uint64_t facts[] = { r->revision,
                               s->state,
                               s->stages,
                               s->of.failures,
                               s->of.is_away,
                               r->logged_problem,
                               s->state == SOURCE_CURRENT ? s->of.documents : 0 };
    const uint64_t sum = hash64_seeded(s->warning, strlen(s->warning),
                                       hash64(facts, sizeof(facts)));
    const uint64_t every_ns = s->state == SOURCE_SYNCING ? PROGRESS_EVERY_NS
                                                         : SOURCE_HEARTBEAT_S * NS_PER_S;
    if (!cluster_lock_is_held(&r->lock) ||
        (sum == r->published && now_ns(r) < r->published_ns + every_ns)) {
        return;
    }
    s->failures.len = has_zones ? 0 : s->failures.len;
    if (has_zones && s->state == SOURCE_FAILING) {
        (void)slice_put(s->of.problem, ERRBUF_TEXT_MAX, 0, SLICE_LIT("its gateway tells why"));
    }
    SCOPED(buf_release) struct buf value = { .data = NULL };
    source_status_print(s, r->revision, clock_wall_ns(r->g->clock) / NS_PER_S, &value);
    if (value.failed == SHOAL_OK &&
        record_put(r->g->directory, SOURCE_STATUS_KIND, slice_from_str(r->key), buf_slice(&value),
                   RECORD_ANY, now_ns(r) + CATALOG_WAIT_NS, NULL) == SHOAL_OK) {
        r->published = sum;
        r->published_ns = now_ns(r);
    }
}

/* A removal is erased at once. Edits are frequent, so what they overwrite is erased in batches. */
static void erase(struct source_runner *r, const struct source_status *s)
{
    const uint64_t changes = s->of.sums.stored + s->of.sums.empty + s->of.sums.removed;
    struct errbuf why = { 0 };
    if (s->of.sums.removed == r->erased_removals &&
        (changes == r->erased_changes || s->unread > 0 || now_ns(r) < r->erase_ns)) {
        return;
    }
    const enum shoal_err rc = r->g->node == NULL
                                  ? SHOAL_OK
                                  : node_erase_text(r->g->node, s->collection,
                                                    now_ns(r) + ERASE_TIMEOUT_NS, &why);
    if (rc == SHOAL_OK) {
        r->erased_changes = changes;
    } else if (rc != SHOAL_ECANCELED) {
        log_warn("deleted data is not erased yet; it is tried again", LOG_ERR(rc, &why));
    }
    r->erase_ns = now_ns(r) + ERASE_EVERY_NS;
    mutex_lock(&r->mutex);
    r->erased_removals = s->of.sums.removed;
    cond_broadcast(&r->changed);
    mutex_unlock(&r->mutex);
}

static void report(struct source_runner *r, struct source_status *s, bool has_zones)
{
    const bool is_shared = r->job != NULL && !r->job->settings.on_demand;
    s->stages = 0;
    while (is_shared && s->stages <= FOLLOWER_ALL &&
           follower_catch_up(r->job->follower, (enum follower_stage)s->stages, 0, NULL) ==
               SHOAL_OK) {
        s->stages++;
    }
    source_runner_status(r, is_shared ? SOURCE_FAILURES_SHARED : 0, s);
    /* Without events a folder is never known to have caught up, but a later listing tells. */
    if (is_shared && s->stages == 0 && s->state == SOURCE_CURRENT &&
        s->of.success_ns > r->looked_ns && r->job->config.origin == NULL && !s->of.is_watching) {
        s->stages = FOLLOWER_ALL + 1;
    }
    source_status_observe(s, r->key, r->g->metrics);
    const uint64_t problem = hash64(s->of.problem, strlen(s->of.problem));
    if (problem != r->logged_problem && s->of.problem[0] != '\0') {
        log_warn("a source is not kept in step", LOG_STR("source", r->key),
                 LOG_STR("why", s->of.problem));
    }
    r->logged_problem = problem;
    if (is_shared) {
        r->logged = follower_notes(r->job->follower, r->logged, log_failure, r->key);
        publish(r, s, has_zones);
        offer_lock_if_failing(r, s);
    } else if (r->job != NULL) {
        erase(r, s);
    }
}

/* --- the steps -------------------------------------------------------------------------------- */

/* Other gateways delete the same records. */
static void clear_away(struct source_runner *r, const struct catalog_map *m)
{
    static const char *const kinds[] = { SOURCE_STATUS_KIND, SOURCE_KIND };
    const struct slice key = slice_from_str(r->key);
    struct errbuf why = { 0 };
    end_job(r);
    source_status_observe(NULL, r->key, r->g->metrics);
    enum shoal_err rc = disk_real()->remove_tree(disk_real()->arg, r->dir, &why);
    for (size_t i = 0; i < 2 && rc == SHOAL_OK; i++) {
        const struct catalog_record *record = catalog_records_find(m, kinds[i], key);
        if (record != NULL) {
            rc = record_delete(r->g->directory, kinds[i], key, record->revision,
                               now_ns(r) + CATALOG_WAIT_NS, &why);
        }
    }
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND && rc != SHOAL_ECONFLICT) {
        log_warn("a source is not cleared away", LOG_STR("source", r->key), LOG_ERR(rc, &why));
    }
}

/* Returns whether more work is due at once. */
static bool act(struct source_runner *r, const struct catalog_map *m)
{
    const struct catalog_record *record = catalog_records_find(m, SOURCE_KIND,
                                                               slice_from_str(r->key));
    const struct catalog_collection *c = catalog_map_find(m,
                                                          slice_make(r->key, strcspn(r->key, "/")));
    const bool is_gone = record == NULL || c == NULL;
    struct errbuf why = { 0 };
    const enum shoal_err rc = is_gone ? SHOAL_OK : keep_job(r, m, record, c, &why);
    if (is_gone) {
        clear_away(r, m);
    }
    if (r->job == NULL || r->job->lock == NULL) {
        cluster_lock_release(&r->lock);
    }
    mutex_lock(&r->mutex);
    r->epoch = m->epoch;
    r->problem = why;
    r->problem.code = rc;
    cond_broadcast(&r->changed);
    mutex_unlock(&r->mutex);

    SCOPED(arena_release) struct arena arena = arena_make(ARENA_BYTES_MAX);
    struct source_status status;
    if (is_gone || source_status_read(m, record, clock_wall_ns(r->g->clock) / NS_PER_S, &arena,
                                      &status) != SHOAL_OK) {
        return false;
    }
    report(r, &status, c->zones.is_limited);
    if (r->job != NULL && r->job->rules.stamps != NULL && now_ns(r) >= r->job->stores_from_ns) {
        return source_stamps_remove(r->job);
    }
    if (r->job != NULL) {
        source_patterns_check(r->job, &status);
    }
    return false;
}

/* The source's status reports what fails. */
static enum shoal_err step(void *arg, struct errbuf *why)
{
    struct source_runner *r = arg;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(r->g->directory);
    (void)why;
    if (r->is_stopping) {
        end_job(r);
        cluster_lock_release(&r->lock);
        job_cancel(&r->steps);
    } else if (act(r, m)) {
        job_wake(&r->steps);
    }
    return SHOAL_OK;
}

enum shoal_err source_runner_new(struct service *service, const char *key, const char *dir,
                                 struct source_runner **out)
{
    SCOPED(source_runner_free) struct source_runner *r = mem_calloc(1, sizeof(*r));
    *out = NULL;
    TRY_ALLOC(r);
    r->service = service;
    r->g = gateway_parts(service->config.gateway);
    (void)slice_put(r->key, sizeof(r->key), 0, slice_from_str(key));
    (void)slice_put(r->dir, sizeof(r->dir), 0, slice_from_str(dir));
    cluster_lock_init(&r->lock, r->g->directory, key);
    r->erase_ns = now_ns(r) + ERASE_EVERY_NS;
    mutex_init(&r->mutex);
    cond_init(&r->changed);
    r->steps = (struct job){ .name = "source",
                             .run = step,
                             .arg = r,
                             .every_ms = STEP_MS,
                             .group = directory_jobs(r->g->directory) };
    TRY(job_start(&r->steps, NULL));
    *out = TAKE(r);
    return SHOAL_OK;
}

void source_runner_stop(struct source_runner *r)
{
    SCOPED_LOCK(&r->mutex);
    r->is_stopping = true;
    if (r->job != NULL) {
        source_job_stop(r->job);
    }
    cond_broadcast(&r->changed);
    job_wake(&r->steps);
}

void source_runner_free(struct source_runner *r)
{
    source_runner_stop(r);
    job_stop(&r->steps);
    end_job(r);
    cluster_lock_release(&r->lock);
    cond_release(&r->changed);
    mutex_release(&r->mutex);
    mem_free(r);
}

/* --- for requests ----------------------------------------------------------------------------- */

/* Asks for a step, and waits until a counter has reached the goal. The mutex is held. */
static bool await(struct source_runner *r, const uint64_t *counter, uint64_t goal,
                  uint64_t deadline_ns)
{
    if (*counter < goal) {
        job_wake(&r->steps);
    }
    while (*counter < goal && !r->is_stopping &&
           clock_wait_until(r->g->clock, &r->changed, &r->mutex, deadline_ns)) {
    }
    return *counter >= goal;
}

bool source_runner_await(struct source_runner *r, uint64_t epoch, uint64_t deadline_ns)
{
    SCOPED_LOCK(&r->mutex);
    return await(r, &r->epoch, epoch, deadline_ns);
}

enum shoal_err source_runner_catch_up(struct source_runner *r, enum follower_stage stage,
                                      uint64_t deadline_ns, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_ECANCELED;
    mutex_lock(&r->mutex);
    while (rc == SHOAL_ECANCELED && await(r, &r->epoch, 1, deadline_ns) && !r->is_stopping) {
        const struct source_job *job = r->job;
        r->waiters++;
        mutex_unlock(&r->mutex);
        rc = job == NULL ? SHOAL_ENOTFOUND
                         : follower_catch_up(job->follower, stage, deadline_ns, why);
        mutex_lock(&r->mutex);
        if (--r->waiters == 0 && r->job != job) {
            cond_broadcast(&r->changed);
        }
    }
    mutex_unlock(&r->mutex);
    return rc;
}

enum shoal_err source_runner_before_read(struct source_runner *r, uint64_t deadline_ns)
{
    mutex_lock(&r->mutex);
    const bool is_polled = r->job != NULL && !r->job->settings.on_demand &&
                           follower_lacks_events(r->job->follower);
    mutex_unlock(&r->mutex);
    if (is_polled) {
        return SHOAL_OK;
    }
    const uint64_t soon_ns = now_ns(r) + BEHIND_WAIT_NS;
    const enum shoal_err rc = source_runner_catch_up(
        r, FOLLOWER_CURRENT, r->is_behind && soon_ns < deadline_ns ? soon_ns : deadline_ns, NULL);
    if (rc == SHOAL_OK || deadline_ns > soon_ns) {
        r->is_behind = rc != SHOAL_OK && rc != SHOAL_ENOTFOUND;
    }
    return rc;
}

bool source_runner_await_removals(struct source_runner *r, uint64_t revision)
{
    const uint64_t deadline_ns = now_ns(r) + BEHIND_WAIT_NS;
    SCOPED_LOCK(&r->mutex);
    if (!await(r, &r->epoch, revision, deadline_ns)) {
        return false;
    }
    const struct source_job *job = r->job;
    if (job == NULL) {
        return r->problem.code != SHOAL_OK || !directory_is_alone(r->g->directory);
    }
    r->waiters++;
    mutex_unlock(&r->mutex);
    const bool is_done = follower_await_removals(job->follower, deadline_ns);
    mutex_lock(&r->mutex);
    if (--r->waiters == 0 && r->job != job) {
        cond_broadcast(&r->changed);
    }
    return is_done;
}

bool source_runner_look(struct source_runner *r)
{
    SCOPED_LOCK(&r->mutex);
    if (r->job != NULL) {
        follower_look(r->job->follower);
    }
    return r->job != NULL;
}

void source_runner_await_erasure(struct source_runner *r)
{
    struct follower_state state;
    mutex_lock(&r->mutex);
    if (r->job != NULL && r->job->settings.on_demand) {
        follower_get_state(r->job->follower, &state);
        (void)await(r, &r->erased_removals, state.sums.removed, now_ns(r) + ERASE_WAIT_NS);
    }
    mutex_unlock(&r->mutex);
}

void source_runner_status(struct source_runner *r, size_t failures_max, struct source_status *s)
{
    const struct slice self = slice_from_str(r->service->config.name);
    mutex_lock(&r->mutex);
    if (r->job != NULL) {
        source_status_take(s, r->job->follower, failures_max);
        if (failures_max > 0 && r->job->settings.has_rules) {
            source_status_check_rules(s, r->job->follower, r->job->rules.unmatched);
        }
        (void)slice_put(s->gateway, sizeof(s->gateway), 0, self);
    } else if (s->state == SOURCE_WAITING || slice_is(self, s->gateway)) {
        s->state = SOURCE_WAITING;
        s->stages = 0;
        s->gateway[0] = s->of.problem[0] = '\0';
        if (r->problem.code != SHOAL_OK) {
            (void)slice_put(s->of.problem, ERRBUF_TEXT_MAX, 0,
                            slice_from_str(err_why(&r->problem, r->problem.code)));
            s->state = s->is_on_demand ? SOURCE_FAILING : SOURCE_WAITING;
            s->of.is_away = true;
        }
    }
    mutex_unlock(&r->mutex);
}

void source_runner_left_out(struct source_runner *r, struct left_out_entries out[SELECTION_RULES])
{
    mutex_lock(&r->mutex);
    if (r->job != NULL) {
        follower_left_out(r->job->follower, out);
    }
    mutex_unlock(&r->mutex);
}

static void reduce(uint64_t *sum, uint64_t *told)
{
    *sum = *sum > *told ? *sum - *told : 0;
    *told += *sum;
}

uint64_t source_runner_notes(struct source_runner *r, uint64_t cursor, struct ingest_sums *unseen,
                             struct source_notes *out)
{
    mutex_lock(&r->mutex);
    if (r->job != NULL) {
        cursor = follower_notes(r->job->follower, unseen != NULL ? r->told_cursor : cursor,
                                source_notes_add, out);
    }
    if (r->job != NULL && unseen != NULL) {
        r->told_cursor = cursor;
        reduce(&unseen->stored, &r->told.stored);
        reduce(&unseen->removed, &r->told.removed);
        reduce(&unseen->empty, &r->told.empty);
        reduce(&unseen->left_out, &r->told.left_out);
    }
    mutex_unlock(&r->mutex);
    return cursor;
}
