#include "server/backup/sleeper.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "server/backup/idle_shards.h"
#include "server/backup/sleep_store.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_sleep.h"
#include "server/catalog/refusals.h"

#define NS_PER_MS UINT64_C(1000000)
#define NS_PER_S UINT64_C(1000000000)
/* The thread looks for work and for its end so often. */
#define LOOK_NS (250 * NS_PER_MS)
/* Idle collections are looked for four times in --sleep-after, and at least so often. */
#define ROUND_NS_MAX (60 * NS_PER_S)
/* What the nodes have said of their shards is trusted for so long. */
#define FRESH_NS (2 * NS_PER_S)
#define STEP_NS (10 * NS_PER_S)
#define SEND_NS (3600 * NS_PER_S)
#define RETRY_NS (10 * NS_PER_S)

struct sleeper {
    const struct backups_config *config;
    struct backup_turn *turn;
    const atomic_bool *stopping;
    struct thread thread;
    struct metric_counter *sleeps;
    struct metric_gauge *sleeping;
    atomic_bool is_busy; /* the thread does not pause */
    struct mutex mutex;
    struct cond changed;
    bool has_turn; /* guarded by mutex; a thread has the turn, or asks for it */
};

static uint64_t after_ns(const struct sleeper *s, uint64_t ns)
{
    return clock_mono_ns(s->config->clock) + ns;
}

static void leave(struct sleeper *s)
{
    mutex_lock(&s->mutex);
    s->has_turn = false;
    cond_broadcast(&s->changed);
    mutex_unlock(&s->mutex);
}

static enum shoal_err begin_turn(struct sleeper *s, uint64_t deadline_ns, struct errbuf *why)
{
    bool in_time = true;
    mutex_lock(&s->mutex);
    while (s->has_turn && in_time) {
        in_time = clock_wait_until(s->config->clock, &s->changed, &s->mutex, deadline_ns);
    }
    const bool was_taken = s->has_turn;
    s->has_turn = true;
    mutex_unlock(&s->mutex);
    if (was_taken) {
        return err_set(why, SHOAL_ETIMEOUT, "another collection is still falling asleep");
    }
    const enum shoal_err rc = backup_turn_begin(s->turn, deadline_ns, why);
    if (rc != SHOAL_OK) {
        leave(s);
    }
    return rc;
}

static void end_turn(struct sleeper *s)
{
    backup_turn_end(s->turn);
    leave(s);
}

/* --- falling asleep --------------------------------------------------------------------------- */

/* Returns the revision of the collection, or 0 if there is none. */
static uint64_t revision_of(const struct sleeper *s, struct slice name)
{
    struct catalog_map *m = directory_map(s->config->directory);
    const struct catalog_collection *c = catalog_map_find(m, name);
    const uint64_t revision = c == NULL ? 0 : c->revision;
    catalog_map_unref(m);
    return revision;
}

/* Sends the snapshot of a collection that was closed with this revision, and gives its shards up.
 */
static enum shoal_err send_closed(struct sleeper *s, struct slice name, uint64_t revision,
                                  uint64_t object, uint64_t deadline_ns, struct errbuf *why)
{
    const struct backups_config *config = s->config;
    struct sleep_store store = sleep_store_make(backup_turn_store(s->turn), object);
    struct snapshot_file file;
    struct buf command;
    char path[DISK_PATH_MAX];
    enum shoal_err rc = snapshots_take(config->snapshots, name, deadline_ns, path, &file, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = revision_of(s, name) == revision
             ? sleep_store_send(&store, path, file.sha256, s->stopping, why)
             : err_set(why, SHOAL_ECONFLICT,
                       "the collection was written to or changed meanwhile, and stays awake");
    (void)config->disk->remove_file(config->disk->arg, path, NULL); /* A start removes it too. */
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_sleep(&command, name, revision, file.points, file.sha256);
    return directory_propose_printed(config->directory, &command, after_ns(s, STEP_NS), &revision,
                                     why);
}

/* If this fails, the next write opens the collection. */
static void reopen(struct sleeper *s, struct slice name, uint64_t object)
{
    struct buf command;
    struct errbuf why = { 0 };
    uint64_t value = 0;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_reopen(&command, name, object);
    const enum shoal_err rc = directory_propose_printed(s->config->directory, &command,
                                                        after_ns(s, STEP_NS), &value, &why);
    if (rc != SHOAL_OK && rc != SHOAL_ECONFLICT && rc != SHOAL_ENOTFOUND) {
        log_warn("a collection stays closed until it is written to", LOG_ERR(rc, &why));
    }
}

/* The caller has the turn. */
static enum shoal_err fall_asleep(struct sleeper *s, const struct catalog_collection *c,
                                  uint64_t deadline_ns, struct errbuf *why)
{
    const struct slice name = slice_from_str(c->name);
    const uint64_t object = rand_u64(s->config->rand) | 1u;
    struct buf command;
    uint64_t revision = 0;
    if (!zone_set_allows(&c->zones, s->config->zone == NULL ? "" : s->config->zone)) {
        return err_set(why, SHOAL_EDENIED,
                       "collection %s must stay in the zones [%s], and the store of backups is "
                       "outside them; if it is inside, say so by --backup-zone",
                       c->name, c->zones.list);
    }
    if (gateway_check_zones(s->config->gateway, &c->zones, why) != SHOAL_OK) {
        return SHOAL_EDENIED;
    }
    if (directory_has_earlier_nodes(s->config->directory)) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "a node runs an earlier version; finish the upgrade first");
    }
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_close(&command, name, c->revision, object);
    enum shoal_err rc = directory_propose_printed(s->config->directory, &command, deadline_ns,
                                                  &revision, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = send_closed(s, name, revision, object, deadline_ns, why);
    if (rc != SHOAL_OK) {
        reopen(s, name, object);
        return rc;
    }
    metric_add(s->sleeps, 1);
    log_info("a collection fell asleep", LOG_STR("collection", c->name));
    return SHOAL_OK;
}

enum shoal_err sleeper_put_to_sleep(struct sleeper *s, struct slice name, uint64_t deadline_ns,
                                    struct errbuf *why)
{
    enum shoal_err rc = begin_turn(s, deadline_ns, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = directory_confirm(s->config->directory, deadline_ns, why);
    struct catalog_map *m = directory_map(s->config->directory);
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    if (rc == SHOAL_OK && c == NULL) {
        rc = refuse_no_collection(why, name);
    } else if (rc == SHOAL_OK && !catalog_is_asleep(c)) {
        rc = fall_asleep(s, c, deadline_ns, why);
    }
    catalog_map_unref(m);
    end_turn(s);
    return rc;
}

/* --- the thread ------------------------------------------------------------------------------- */

static void sleep_if_idle(struct sleeper *s, const struct catalog_collection *c,
                          const struct catalog_map *m, struct idle_shards *idle)
{
    struct errbuf why = { 0 };
    if (idle->asked_ns + FRESH_NS < after_ns(s, 0)) {
        idle_shards_ask(idle, s->config, m);
    }
    if (!idle_shards_cover(idle, c)) {
        return;
    }
    enum shoal_err rc = begin_turn(s, after_ns(s, FRESH_NS), &why);
    if (rc == SHOAL_OK) {
        rc = fall_asleep(s, c, after_ns(s, SEND_NS), &why);
        end_turn(s);
    }
    if (rc != SHOAL_OK && rc != SHOAL_ECONFLICT && rc != SHOAL_ENOTFOUND && rc != SHOAL_ETIMEOUT &&
        rc != SHOAL_ECANCELED && rc != SHOAL_EDENIED) {
        log_warn("an idle collection stays awake", LOG_STR("collection", c->name),
                 LOG_ERR(rc, &why));
    }
}

static void sleep_all_idle(struct sleeper *s, const struct catalog_map *m)
{
    struct idle_shards idle = { .asked_ns = 0 };
    for (size_t i = 0; i < m->collections_len && !atomic_load(s->stopping); i++) {
        const struct catalog_collection *c = m->collections[i];
        if (!catalog_is_pending(c) && !catalog_is_asleep(c) &&
            revision_of(s, slice_from_str(c->name)) == c->revision) {
            sleep_if_idle(s, c, m, &idle);
        }
    }
    idle_shards_release(&idle);
}

static enum shoal_err remove_discarded(struct sleeper *s, uint64_t object, struct errbuf *why)
{
    struct sleep_store store = sleep_store_make(backup_turn_store(s->turn), object);
    struct buf command;
    uint64_t value = 0;
    enum shoal_err rc = begin_turn(s, after_ns(s, STEP_NS), why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = sleep_store_remove(&store, why);
    end_turn(s);
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_forget(&command, object);
    return directory_propose_printed(s->config->directory, &command, after_ns(s, STEP_NS), &value,
                                     why);
}

/* Returns the time before which it is not to be tried again. */
static uint64_t remove_all_discarded(struct sleeper *s, const struct catalog_map *m)
{
    struct errbuf why = { 0 };
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < m->discarded_len && rc == SHOAL_OK; i++) {
        rc = atomic_load(s->stopping) ? SHOAL_ECANCELED
                                      : remove_discarded(s, m->discarded[i], &why);
    }
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED && rc != SHOAL_ETIMEOUT) {
        log_warn("a snapshot that is not needed stays in the store for now", LOG_ERR(rc, &why));
    }
    return rc == SHOAL_OK ? 0 : after_ns(s, RETRY_NS);
}

static void count_sleeping(struct sleeper *s, const struct catalog_map *m)
{
    size_t count = 0;
    for (size_t i = 0; i < m->collections_len; i++) {
        count += catalog_is_asleep(m->collections[i]);
    }
    metric_set(s->sleeping, (double)count);
}

static void run(void *arg)
{
    struct sleeper *s = arg;
    const uint64_t quarter_ms = s->config->sleep_after_ms / 4;
    const uint64_t every_ns = quarter_ms < ROUND_NS_MAX / NS_PER_MS ? quarter_ms * NS_PER_MS
                                                                    : ROUND_NS_MAX;
    uint64_t round_ns = after_ns(s, FRESH_NS < every_ns ? FRESH_NS : every_ns);
    uint64_t removal_ns = 0;
    uint64_t counted = 0;
    while (!atomic_load(s->stopping)) {
        struct catalog_map *m = directory_map(s->config->directory);
        if (m->epoch != counted) {
            count_sleeping(s, m);
            counted = m->epoch;
        }
        if (m->discarded_len > 0 && after_ns(s, 0) >= removal_ns) {
            atomic_store(&s->is_busy, true);
            removal_ns = remove_all_discarded(s, m);
        }
        if (s->config->sleep_after_ms > 0 && after_ns(s, 0) >= round_ns) {
            atomic_store(&s->is_busy, true);
            sleep_all_idle(s, m);
            round_ns = after_ns(s, every_ns);
        }
        atomic_store(&s->is_busy, false);
        catalog_map_unref(m);
        mutex_lock(&s->mutex);
        if (!atomic_load(s->stopping)) {
            (void)clock_wait_until(s->config->clock, &s->changed, &s->mutex, after_ns(s, LOOK_NS));
        }
        mutex_unlock(&s->mutex);
    }
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err sleeper_new(const struct backups_config *config, struct backup_turn *turn,
                           const atomic_bool *stopping, struct sleeper **out, struct errbuf *why)
{
    static const struct metric_desc sleeps = {
        .name = "shoal_collection_sleeps_total",
        .help = "Collections that this process has moved to the store."
    };
    static const struct metric_desc sleeping = { .name = "shoal_collections_sleeping",
                                                 .help = "Collections of the cluster that sleep." };
    struct sleeper *s = mem_calloc(1, sizeof(*s));
    *out = NULL;
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    s->config = config;
    s->turn = turn;
    s->stopping = stopping;
    mutex_init(&s->mutex);
    cond_init(&s->changed);
    (void)metrics_counter(config->metrics, &sleeps, &s->sleeps); /* NULL does nothing. */
    (void)metrics_gauge(config->metrics, &sleeping, &s->sleeping);
    const enum shoal_err rc = thread_start(&s->thread, "sleeper", run, s, why);
    if (rc != SHOAL_OK) {
        sleeper_free(s);
        return rc;
    }
    *out = s;
    return SHOAL_OK;
}

bool sleeper_is_busy(struct sleeper *s)
{
    return atomic_load(&s->is_busy);
}

void sleeper_free(struct sleeper *s)
{
    if (s == NULL) {
        return;
    }
    mutex_lock(&s->mutex);
    cond_broadcast(&s->changed);
    mutex_unlock(&s->mutex);
    thread_join(&s->thread);
    cond_release(&s->changed);
    mutex_release(&s->mutex);
    mem_free(s);
}
