#include "server/backup/backups.h"

#include "base/mem.h"
#include "server/backup/backups_private.h"
#include "server/backup/sealed_copy.h"
#include "server/backup/sleep_index.h"
#include "server/backup/sleep_reader.h"
#include "server/backup/sleep_sync.h"
#include "server/backup/sleeper.h"
#include "server/backup/store_sharing.h"
#include "server/backup/waker.h"
#include "server/catalog/refusals.h"
#include "server/snapshot/snapshots_obey.h"

/* A store has so long to show its lists. That is enough for all tries of a request to S3. */
#define READ_NS (15 * NS_PER_S)
/* It has less if the process has other stores, which would wait for it. */
#define SHORT_READ_NS (5 * NS_PER_S)
#define WATCH_MS 250u
#define SCRUB_MS (UINT64_C(3600) * 1000)
#define SCRUB_RETRY_MS 2000u

uint64_t backups__now_s(const struct backups *b)
{
    return directory_time_s(b->config.directory, TIME_OF_BACKUPS);
}

struct backup_site *backups__site_of(struct backups *b, const struct catalog_collection *c)
{
    const struct backup_target *t = c == NULL ? NULL
                                              : backup_targets_choose(&b->targets, &c->zones);
    return &b->sites[t == NULL ? 0 : t - b->targets.list];
}

enum shoal_err backups__name_store(const struct backup_site *site, enum shoal_err rc,
                                   struct errbuf *why)
{
    return rc == SHOAL_OK || site->backups->targets.len == 1
               ? rc
               : err_prefix(why, rc, "%s", site->target->url);
}

/* --- reading a store -------------------------------------------------------------------------- */

/* A process that has just started may not know yet which cluster it is of, and what that has. */
static enum shoal_err await_catalog(struct backups *b, uint64_t deadline_ns, struct errbuf *why)
{
    const enum shoal_err rc = directory_wait(b->config.directory, 0, deadline_ns);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "the catalog has not answered yet");
}

static enum shoal_err lock_for_reading(struct backup_site *site, uint64_t deadline_ns,
                                       struct errbuf *why)
{
    const struct backups *b = site->backups;
    const uint64_t until_ns = clock_mono_ns(b->config.clock) +
                              (b->targets.len > 1 ? SHORT_READ_NS : READ_NS);
    return backup_target_lock(site->target, CHANNEL_READ,
                              until_ns < deadline_ns ? until_ns : deadline_ns, why);
}

static enum shoal_err read_store(struct backups_work *work, struct errbuf *why)
{
    struct backup_target *t = work->site->target;
    if (!work->has_turn &&
        store_keys_have_master(&t->keys)) { /* The status tells of a wrong one. */
        TRY(backup_target_renew_keys(t, CHANNEL_READ, why));
    }
    TRY(backup_index_load(work->store, work->arena, &work->index, why));
    TRY(backup_checks_load(work->store, work->arena, &work->checks, why));
    backup_checks_apply(&work->checks, &work->index);
    backup_target_look_at_expiring(work->site->target, work->store, work->checks.expiring);
    TRY(backup_owner_find(&work->site->backups->config, work->store, &work->index, &work->owner,
                          why));
    return backups__remember(work);
}

enum shoal_err backups__look(struct backup_site *site, uint64_t deadline_ns, struct arena *arena,
                             struct backups_work *out, struct errbuf *why)
{
    *out = (struct backups_work){ .site = site,
                                  .store = backup_target_store(site->target, CHANNEL_READ),
                                  .arena = arena };
    TRY(await_catalog(site->backups, deadline_ns, why));
    enum shoal_err rc = lock_for_reading(site, deadline_ns, why);
    if (rc == SHOAL_OK) {
        mutex_lock(&site->backups->mutex);
        out->writes = site->writes;
        mutex_unlock(&site->backups->mutex);
        rc = read_store(out, why);
        backup_target_unlock(site->target, CHANNEL_READ);
    }
    backup_target_set_trouble(site->target, TROUBLE_READ, rc == SHOAL_OK ? "" : err_why(why, rc));
    return rc;
}

void backups__end(struct backups_work *work)
{
    backup_target_end(work->site->target, CHANNEL_BACKUPS);
}

enum shoal_err backups__begin(struct backup_site *site, uint64_t deadline_ns, struct arena *arena,
                              struct backups_work *out, struct errbuf *why)
{
    /* Work at several stores must not wait for the turn of one that hangs. */
    enum shoal_err rc = site->backups->targets.len > 1
                            ? backups__look(site, deadline_ns, arena, out, why)
                            : await_catalog(site->backups, deadline_ns, why);
    *out = (struct backups_work){ .site = site,
                                  .store = backup_target_store(site->target, CHANNEL_BACKUPS),
                                  .arena = arena,
                                  .deadline_ns = deadline_ns,
                                  .has_turn = true };
    rc = rc != SHOAL_OK ? rc : backup_target_begin(site->target, CHANNEL_BACKUPS, deadline_ns, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    out->begun_ms = directory_time_ns(site->backups->config.directory, TIME_OF_BACKUPS) / NS_PER_MS;
    rc = read_store(out, why);
    if (rc != SHOAL_OK) {
        backups__end(out);
    }
    return rc;
}

/* --- listing ---------------------------------------------------------------------------------- */

enum shoal_err backups__refuse_missing(struct errbuf *why, struct slice name)
{
    return err_set(why, SHOAL_ENOTFOUND, "there is no backup %.*s", (int)name.len, name.data);
}

static enum shoal_err extend_listing(const struct backup_target *t,
                                     const struct backup_index *index,
                                     const struct sleep_index *sleepers,
                                     const struct backup_checks *checks, struct backup_listing *out)
{
    const struct backup *latest = backup_owner_latest(
        index, directory_cluster(t->config->directory), SLICE_LIT(""));
    struct backup *backups = arena_array(sleepers->arena, out->backups_len + index->len + 1,
                                         sizeof(*backups));
    struct sleep_copy *copies = arena_array(sleepers->arena, out->copies_len + sleepers->len + 1,
                                            sizeof(*copies));
    if (backups == NULL || copies == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < out->backups_len; i++) {
        backups[i] = out->backups[i];
    }
    for (size_t i = 0; i < out->copies_len; i++) {
        copies[i] = out->copies[i];
    }
    for (size_t i = 0; i < index->len; i++) {
        backups[out->backups_len] = index->list[i];
        backups[out->backups_len].zone = t->zone;
        backups[out->backups_len++].is_latest = &index->list[i] == latest && !latest->is_damaged;
    }
    for (size_t i = 0; i < sleepers->len; i++) {
        if (sleepers->list[i].state != COPY_REMOVING) {
            copies[out->copies_len] = sleepers->list[i];
            copies[out->copies_len].is_damaged = backup_checks_have_lost(checks,
                                                                         sleepers->list[i].object);
            copies[out->copies_len++].zone = t->zone;
        }
    }
    out->backups = backups;
    out->copies = copies;
    return SHOAL_OK;
}

static enum shoal_err list_store(struct backup_site *site, uint64_t deadline_ns,
                                 struct arena *arena, struct backup_listing *out,
                                 struct errbuf *why)
{
    struct backup_store *store = backup_target_store(site->target, CHANNEL_READ);
    struct backup_index index;
    struct sleep_index sleepers;
    struct backup_checks checks;
    TRY(lock_for_reading(site, deadline_ns, why));
    enum shoal_err rc = backup_index_load(store, arena, &index, why);
    rc = rc != SHOAL_OK ? rc : sleep_index_load(store, arena, &sleepers, why);
    rc = rc != SHOAL_OK ? rc : backup_checks_load(store, arena, &checks, why);
    backup_target_unlock(site->target, CHANNEL_READ);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (sleepers.is_damaged) {
        (void)err_set(&out->warning, SHOAL_ECORRUPT, "%s in %s is damaged",
                      sleep_index_damage(&sleepers), site->target->url);
    }
    backup_checks_apply(&checks, &index);
    return extend_listing(site->target, &index, &sleepers, &checks, out);
}

enum shoal_err backups_list(struct backups *b, uint64_t deadline_ns, struct arena *arena,
                            struct backup_listing *out, struct errbuf *why)
{
    size_t failures = 0;
    *out = (struct backup_listing){ .backups = NULL };
    for (size_t i = 0; i < b->targets.len; i++) {
        struct errbuf cause = { 0 };
        const enum shoal_err rc = list_store(&b->sites[i], deadline_ns, arena, out, &cause);
        if (backups__name_store(&b->sites[i], rc, &cause) != SHOAL_OK) {
            (void)err_set(&out->warning, rc, "%s", err_why(&cause, rc));
            failures++;
        }
    }
    return failures == b->targets.len ? err_pass(why, &out->warning) : SHOAL_OK;
}

/* --- removing --------------------------------------------------------------------------------- */

/* The owner stays the owner when it removes its last backup before those of a predecessor. */
static enum shoal_err remove_backup(struct backups_work *work, struct backup *gone,
                                    struct errbuf *why)
{
    const bool was_owner = work->owner.is_owner && !work->owner.is_heir;
    const enum shoal_err rc = backup_remove(&work->index, work->store, gone, why);
    TRY(rc == SHOAL_ECONFLICT ? SHOAL_OK : rc);
    err_clear(why);
    backups__prune(work); /* It takes up the parts that have had to stay, or tells why they do. */
    TRY(backups__record_checks(work));
    if (!was_owner || work->owner.cluster == 0) {
        return backup_owner_tidy(&work->owner, work->store, &work->index, why);
    }
    TRY(backup_owner_find(&work->site->backups->config, work->store, &work->index, &work->owner,
                          why));
    return backup_owner_inherit(&work->owner, work->store, why);
}

static enum shoal_err remove_from(struct backup_site *site, struct slice name, uint64_t deadline_ns,
                                  struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(BACKUP_ARENA_MAX);
    struct backups_work work;
    if (backups_names_a_copy(name)) {
        return sleep_sync_delete(site->target, name, deadline_ns, why);
    }
    TRY(backups__begin(site, deadline_ns, &arena, &work, why));
    struct backup *gone = backup_index_find(&work.index, name);
    const enum shoal_err rc = gone == NULL ? SHOAL_ENOTFOUND : remove_backup(&work, gone, why);
    backups__end(&work);
    return rc;
}

enum shoal_err backups_remove(struct backups *b, struct slice name, uint64_t deadline_ns,
                              struct errbuf *why)
{
    enum shoal_err failure = SHOAL_OK;
    bool was_found = false;
    for (size_t i = 0; i < b->targets.len; i++) {
        struct errbuf cause = { 0 };
        const enum shoal_err rc = remove_from(&b->sites[i], name, deadline_ns, &cause);
        was_found = was_found || rc == SHOAL_OK;
        if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
            failure = backups__name_store(&b->sites[i], err_set(why, rc, "%s", err_why(&cause, rc)),
                                          why);
        }
    }
    return failure != SHOAL_OK || was_found ? failure : backups__refuse_missing(why, name);
}

/* --- sleep ------------------------------------------------------------------------------------ */

enum shoal_err backups_put_to_sleep(struct backups *b, struct slice name, uint64_t deadline_ns,
                                    struct errbuf *why)
{
    if (!b->config.takes_sleepers) {
        return err_set(why, SHOAL_EINVAL,
                       "collections sleep only in a store that --backup-to names");
    }
    TRY(directory_confirm(b->config.directory, deadline_ns, why));
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(b->config.directory);
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    if (c == NULL) {
        return refuse_no_collection(why, name);
    }
    TRY(backups__encrypt_site(backups__site_of(b, c), deadline_ns, why));
    return sleeper_put_to_sleep(backups__site_of(b, c)->sleeper, name, deadline_ns, why);
}

enum shoal_err backups_await_caches(struct backups *b, uint64_t epoch, uint64_t deadline_ns,
                                    stale_cache_fn *each, void *arg)
{
    return sleep_reader_await(b->reader, epoch, deadline_ns, each, arg);
}

/* --- life ------------------------------------------------------------------------------------- */

static enum shoal_err start_site(struct backup_site *site, struct errbuf *why)
{
    const struct backups_config *config = &site->backups->config;
    site->watch = (struct job){
        .name = "backup-watch", .run = backups__run_watch, .arg = site, .every_ms = WATCH_MS
    };
    site->schedule = (struct job){ .name = "backup", .run = backups__run_schedule, .arg = site };
    /* The watch wakes the scrub for its first round. A library has no regular rounds. */
    const bool is_watched = config->takes_sleepers || config->every_ms > 0;
    const bool is_server = config->name != NULL;
    site->scrub = (struct job){ .name = "backup-scrub",
                                .run = backups__run_scrub,
                                .arg = site,
                                .first_ms = is_server ? is_watched * SCRUB_MS : JOB_WHEN_WOKEN,
                                .every_ms = is_server ? SCRUB_MS : 0,
                                .retry_ms = SCRUB_RETRY_MS,
                                .retry_ms_max = SCRUB_MS };
    backups__register_counters(site);
    TRY(job_start(&site->scrub, why));
    TRY(config->takes_sleepers ? sleeper_new(site->target, &site->sleeper, why) : SHOAL_OK);
    TRY(is_watched ? job_start(&site->watch, why) : SHOAL_OK);
    return config->every_ms > 0 ? job_start(&site->schedule, why) : SHOAL_OK;
}

enum shoal_err backups_new(const struct backups_config *config, struct backups **out,
                           struct errbuf *why)
{
    *out = NULL;
    SCOPED(backups_free) struct backups *b = mem_calloc(1, sizeof(*b));
    TRY_ALLOC(b);
    b->config = *config;
    b->started_s = backups__now_s(b);
    mutex_init(&b->mutex);
    for (size_t i = 0; i < BACKUP_STORES_MAX; i++) {
        b->sites[i].backups = b;
        b->sites[i].target = &b->targets.list[i];
        b->targets.list[i].scrub = &b->sites[i].scrub;
        arena_init(&b->sites[i].arena, BACKUP_ARENA_MAX);
    }
    TRY(backup_targets_open(&b->targets, &b->config, why));
    b->config.url = NULL; /* It is the caller's. */
    TRY(waker_new(&b->targets, &b->waker, why));
    TRY(sleep_reader_new(&b->targets, &b->reader, why));
    snapshots_set_lender(config->snapshots, sealed_copy_lend, &b->targets);
    store_sharing_post(&b->targets, 0, "");
    for (size_t i = 0; i < b->targets.len; i++) {
        TRY(start_site(&b->sites[i], why));
    }
    TRY(backups__start_telling(b, why));
    *out = TAKE(b);
    return SHOAL_OK;
}

const char *backups_lock_name(const struct backups *b, size_t store)
{
    return store < b->targets.len ? b->targets.list[store].url : NULL;
}

bool backups_are_busy(struct backups *b)
{
    bool is_busy = waker_is_busy(b->waker) || job_is_busy(&b->teller);
    for (size_t i = 0; i < b->targets.len; i++) {
        struct backup_site *site = &b->sites[i];
        is_busy = is_busy || job_is_busy(&site->schedule) || job_is_busy(&site->scrub) ||
                  (site->sleeper != NULL && sleeper_is_busy(site->sleeper));
    }
    return is_busy;
}

void backups_stop(struct backups *b)
{
    backups__finish_telling(b);
    backup_targets_stop(&b->targets);
    for (size_t i = 0; i < b->targets.len; i++) {
        job_cancel(&b->sites[i].schedule);
        job_cancel(&b->sites[i].watch);
        job_cancel(&b->sites[i].scrub);
    }
}

void backups_free(struct backups *b)
{
    if (b == NULL) {
        return;
    }
    backups_stop(b);
    job_stop(&b->teller);
    snapshots_set_stores(b->config.snapshots, NULL, NULL);
    snapshots_set_lender(b->config.snapshots, NULL, NULL);
    for (size_t i = 0; i < b->targets.len; i++) {
        job_stop(&b->sites[i].schedule);
        job_stop(&b->sites[i].watch);
        job_stop(&b->sites[i].scrub);
        sleeper_free(b->sites[i].sleeper);
    }
    for (size_t i = 0; i < b->targets.len; i++) { /* Each watch has read all sites. */
        arena_release(&b->sites[i].arena);
    }
    waker_free(b->waker);
    sleep_reader_free(b->reader);
    backup_targets_release(&b->targets);
    mutex_release(&b->mutex);
    mem_free(b);
}
