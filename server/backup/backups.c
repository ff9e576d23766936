#include "server/backup/backups.h"

#include "base/log.h"
#include "base/mem.h"
#include "server/backup/backups_private.h"
#include "server/backup/sleeper.h"
#include "server/backup/waker.h"

#include <assert.h>

#define ARENA_MAX (64u << 20)
#define NS_PER_MS UINT64_C(1000000)
#define NS_PER_S UINT64_C(1000000000)
/* One that the schedule makes may take so long. */
#define SCHEDULED_NS (UINT64_C(24) * 3600 * NS_PER_S)
/* After a failure the schedule tries again, at the latest after this. */
#define RETRY_MS_MAX (UINT64_C(5) * 60 * 1000)

/* --- one at a time ---------------------------------------------------------------------------- */

static enum shoal_err enter(struct backups *b, uint64_t deadline_ns, struct errbuf *why)
{
    mutex_lock(&b->mutex);
    bool in_time = true;
    while (b->working && in_time && !atomic_load(&b->stopping)) {
        in_time = clock_wait_until(b->config.clock, &b->changed, &b->mutex, deadline_ns);
    }
    const bool may = !b->working && !atomic_load(&b->stopping);
    b->working = b->working || may;
    mutex_unlock(&b->mutex);
    if (may) {
        return SHOAL_OK;
    }
    return in_time ? SHOAL_ECANCELED
                   : err_set(why, SHOAL_ETIMEOUT, "another backup is still being made");
}

static void leave(struct backups *b)
{
    mutex_lock(&b->mutex);
    assert(b->working);
    b->working = false;
    cond_broadcast(&b->changed);
    mutex_unlock(&b->mutex);
}

/* A process that has just started may not know yet which cluster it is of, and what that has. */
static enum shoal_err await_catalog(struct backups *b, uint64_t deadline_ns, struct errbuf *why)
{
    const enum shoal_err rc = directory_wait(b->config.directory, 0, deadline_ns);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "the catalog has not answered yet");
}

static enum shoal_err read_store(struct backups *b, struct backups_work *work, struct errbuf *why)
{
    enum shoal_err rc = backup_index_load(b->store, work->arena, &work->index, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = backup_owner_find(&b->config, b->store, &work->index, &work->owner, why);
    if (rc == SHOAL_OK) {
        metric_set(b->detached_gauge, !work->owner.is_owner);
    }
    return rc;
}

void backups__end(struct backups *b)
{
    backup_turn_end(b->turn);
    leave(b);
}

enum shoal_err backups__begin(struct backups *b, uint64_t deadline_ns, struct arena *arena,
                              struct backups_work *out, struct errbuf *why)
{
    *out = (struct backups_work){ .arena = arena, .deadline_ns = deadline_ns };
    enum shoal_err rc = await_catalog(b, deadline_ns, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = enter(b, deadline_ns, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = backup_turn_begin(b->turn, deadline_ns, why);
    if (rc != SHOAL_OK) {
        leave(b);
        return rc;
    }
    rc = read_store(b, out, why);
    if (rc != SHOAL_OK) {
        backups__end(b);
    }
    return rc;
}

/* --- listing and removing --------------------------------------------------------------------- */

enum shoal_err backups__refuse_missing(struct errbuf *why, struct slice name)
{
    return err_set(why, SHOAL_ENOTFOUND, "there is no backup %.*s", (int)name.len, name.data);
}

enum shoal_err backups_list(struct backups *b, struct arena *arena, struct backup **out,
                            size_t *len, struct errbuf *why)
{
    struct backup_index index;
    const enum shoal_err rc = backup_index_load(b->store, arena, &index, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct backup *latest = backup_owner_latest(
        &index, directory_cluster(b->config.directory), SLICE_LIT(""));
    for (size_t i = 0; i < index.len; i++) {
        index.list[i].is_latest = &index.list[i] == latest;
    }
    *out = index.list;
    *len = index.len;
    return SHOAL_OK;
}

/* The owner stays the owner when it removes its last backup before those of a predecessor. */
static enum shoal_err remove_backup(struct backups *b, struct backups_work *work,
                                    struct backup *gone, struct errbuf *why)
{
    const bool was_owner = work->owner.is_owner && !work->owner.is_heir;
    enum shoal_err rc = backup_remove(&work->index, b->store, gone, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!was_owner || work->owner.cluster == 0) {
        return backup_owner_tidy(&work->owner, b->store, &work->index, why);
    }
    rc = backup_owner_find(&b->config, b->store, &work->index, &work->owner, why);
    return rc == SHOAL_OK ? backup_owner_inherit(&work->owner, b->store, why) : rc;
}

enum shoal_err backups_remove(struct backups *b, struct slice name, uint64_t deadline_ns,
                              struct errbuf *why)
{
    struct arena arena;
    struct backups_work work;
    arena_init(&arena, ARENA_MAX);
    enum shoal_err rc = backups__begin(b, deadline_ns, &arena, &work, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    struct backup *gone = backup_index_find(&work.index, name);
    rc = gone == NULL ? backups__refuse_missing(why, name) : remove_backup(b, &work, gone, why);
    backups__end(b);
done:
    arena_release(&arena);
    return rc;
}

/* --- the schedule ----------------------------------------------------------------------------- */

static uint64_t retry_ms(const struct backups *b)
{
    return b->config.every_ms < RETRY_MS_MAX ? b->config.every_ms : RETRY_MS_MAX;
}

static bool has_nothing(struct backups *b)
{
    struct catalog_map *m = directory_map(b->config.directory);
    const bool is_empty = m->collections_len == 0 && m->tenants_len == 0 && m->records_len == 0;
    catalog_map_unref(m);
    return is_empty;
}

/* Returns the milliseconds until the schedule is to look again; 0: a backup is due. An empty
 * successor leaves the store alone. */
static uint64_t due_in(struct backups *b, const struct backups_work *work)
{
    const uint64_t last_s = backup_owner_last_scheduled_s(&work->owner, &work->index);
    metric_set(b->last_gauge, (double)last_s);
    if (!work->owner.is_owner && has_nothing(b)) {
        log_warn("this cluster is empty and makes no backups: " BACKUP_DETACHED_ADVICE);
        return retry_ms(b);
    }
    const uint64_t now_ms = clock_wall_ns(b->config.clock) / NS_PER_MS;
    const uint64_t due_ms = last_s * 1000 + b->config.every_ms;
    const uint64_t ms = due_ms <= now_ms ? 0 : due_ms - now_ms;
    return ms > b->config.every_ms ? b->config.every_ms : ms; /* the clock was set back */
}

/* It looks without the turn first, and again with it: another process may have been faster. */
static enum shoal_err make_when_due(struct backups *b, struct arena *arena, uint64_t *pause_ms,
                                    struct errbuf *why)
{
    const uint64_t deadline_ns = clock_mono_ns(b->config.clock) + SCHEDULED_NS;
    struct backups_work work = { .arena = arena };
    struct backup made;
    uint64_t sent = 0;
    enum shoal_err rc = await_catalog(b, deadline_ns, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_store(b, &work, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *pause_ms = due_in(b, &work);
    if (*pause_ms > 0) {
        return SHOAL_OK;
    }
    rc = backups__begin(b, deadline_ns, arena, &work, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *pause_ms = due_in(b, &work);
    if (*pause_ms == 0) {
        rc = backups__make(b, &work, SLICE_LIT(""), true, &made, &sent, why);
        *pause_ms = b->config.every_ms;
    }
    backups__end(b);
    return rc;
}

static void run_schedule(void *arg)
{
    struct backups *b = arg;
    while (!atomic_load(&b->stopping)) {
        uint64_t pause_ms = 0;
        struct errbuf why = { 0 };
        struct arena arena;
        arena_init(&arena, ARENA_MAX);
        atomic_store(&b->is_looking, true);
        const enum shoal_err rc = make_when_due(b, &arena, &pause_ms, &why);
        atomic_store(&b->is_looking, false);
        arena_release(&arena);
        if (rc != SHOAL_OK && rc != SHOAL_ECANCELED) {
            pause_ms = retry_ms(b);
            log_error("no backup was made on schedule; it is tried again", LOG_ERR(rc, &why),
                      LOG_U64("after_ms", pause_ms));
        }
        const uint64_t until_ns = clock_mono_ns(b->config.clock) + pause_ms * NS_PER_MS;
        mutex_lock(&b->mutex);
        bool in_time = true;
        while (!atomic_load(&b->stopping) && in_time) {
            in_time = clock_wait_until(b->config.clock, &b->changed, &b->mutex, until_ns);
        }
        mutex_unlock(&b->mutex);
    }
}

/* --- life ------------------------------------------------------------------------------------- */

static enum shoal_err open_turn(struct backups *b, const char *url, const char *name,
                                struct backup_turn **out, struct errbuf *why)
{
    const struct backup_turn_config turn = { .url = name,
                                             .directory = b->config.directory,
                                             .clock = b->config.clock,
                                             .rand = b->config.rand };
    const struct backup_store_config config = { .disk = b->config.disk,
                                                .clock = b->config.clock,
                                                .rand = b->config.rand,
                                                .cancel = &b->stopping };
    struct backup_store *store = NULL;
    enum shoal_err rc = backup_store_open(url, &config, &store, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = backup_turn_new(&turn, store, out);
    if (rc != SHOAL_OK) {
        store->ops->free(store);
    }
    return rc;
}

static enum shoal_err open_store(struct backups *b, const char *url, struct errbuf *why)
{
    enum shoal_err rc = open_turn(b, url, url, &b->turn, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    b->store = backup_turn_store(b->turn);
    rc = waker_new(&b->config, b->store, &b->stopping, &b->waker, why);
    if (rc != SHOAL_OK || !b->config.takes_sleepers) {
        return rc;
    }
    rc = open_turn(b, url, "sleeping", &b->sleep_turn, why);
    return rc != SHOAL_OK ? rc
                          : sleeper_new(&b->config, b->sleep_turn, &b->stopping, &b->sleeper, why);
}

enum shoal_err backups_new(const struct backups_config *config, struct backups **out,
                           struct errbuf *why)
{
    static const struct metric_desc last = { .name = "shoal_backup_timestamp_seconds",
                                             .help =
                                                 "When the last backup was made; 0 without one." };
    static const struct metric_desc detached = {
        .name = "shoal_backup_detached",
        .help = "1 while the store of the backups belongs to another cluster."
    };
    *out = NULL;
    struct backups *b = mem_calloc(1, sizeof(*b));
    if (b == NULL) {
        return SHOAL_ENOMEM;
    }
    b->config = *config;
    b->config.url = NULL; /* not kept: the caller's */
    mutex_init(&b->mutex);
    cond_init(&b->changed);
    enum shoal_err rc = open_store(b, config->url, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    if (config->every_ms > 0) {
        (void)metrics_gauge(config->metrics, &last, &b->last_gauge); /* NULL does nothing */
        (void)metrics_gauge(config->metrics, &detached, &b->detached_gauge);
        rc = thread_start(&b->thread, "backup", run_schedule, b, why);
        if (rc != SHOAL_OK) {
            goto fail;
        }
    }
    *out = b;
    return SHOAL_OK;
fail:
    backups_free(b);
    return rc;
}

bool backups_are_busy(struct backups *b)
{
    return atomic_load(&b->is_looking) || waker_is_busy(b->waker) ||
           (b->sleeper != NULL && sleeper_is_busy(b->sleeper));
}

struct sleeper *backups_sleeper(struct backups *b)
{
    return b->sleeper;
}

void backups_stop(struct backups *b)
{
    mutex_lock(&b->mutex);
    atomic_store(&b->stopping, true);
    cond_broadcast(&b->changed);
    mutex_unlock(&b->mutex);
    if (b->turn != NULL) {
        backup_turn_stop(b->turn);
    }
    if (b->sleep_turn != NULL) {
        backup_turn_stop(b->sleep_turn);
    }
}

void backups_free(struct backups *b)
{
    if (b == NULL) {
        return;
    }
    backups_stop(b);
    thread_join(&b->thread);
    sleeper_free(b->sleeper);
    waker_free(b->waker);
    backup_turn_free(b->sleep_turn);
    backup_turn_free(b->turn);
    cond_release(&b->changed);
    mutex_release(&b->mutex);
    mem_free(b);
}
