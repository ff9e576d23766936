#include "server/backup/sleeper.h"

#include "base/job.h"
#include "base/log.h"
#include "base/mem.h"
#include "server/backup/idle_shards.h"
#include "server/backup/sealed_copy.h"
#include "server/backup/sleep_changes.h"
#include "server/backup/sleep_store.h"
#include "server/backup/sleep_sync.h"
#include "server/backup/store_mark.h"
#include "server/backup/store_sharing.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_sleep.h"
#include "server/catalog/refusals.h"

/* The job looks for work so often. */
#define LOOK_MS 250
#define LOOK_NS (LOOK_MS * NS_PER_MS)
/* Idle collections are looked for four times in --sleep-after, and at least so often. */
#define ROUND_NS_MAX (60 * NS_PER_S)
/* What the nodes have said of their shards is trusted for so long. */
#define FRESH_NS (2 * NS_PER_S)
#define STEP_NS (10 * NS_PER_S)
#define SEND_NS (3600 * NS_PER_S)
/* The pause after a sync that failed doubles up to this. */
#define RETRY_NS_MAX (10 * NS_PER_S)
#define FULL_SYNC_NS (60 * NS_PER_S)
/* A gateway that has just started has so long to show that it shares the store. */
#define SHARING_NS (3 * NS_PER_S)
/* A store that lacks so many of its sleepers, and shows none, is taken for another one. */
#define WITNESSES_MAX 8U

struct sleeper {
    const struct backups_config *config;
    struct backup_target *target;
    const atomic_bool *stopping;
    struct job job;
    struct metric_counter *sleeps;
    struct metric_gauge *sleeping;
    atomic_bool is_busy; /* The job looks for idle collections. */
    /* Of the job: */
    uint64_t mark_ns;  /* when the store is next given its mark, if it has had none */
    uint64_t round_ns; /* when idle collections are next looked for */
    struct sleep_sync_state sync;
    uint64_t full_ns; /* when the next full sync is due */
    uint64_t retry_ns;
    uint64_t backoff_ns; /* 0: the last sync did not fail */
};

static uint64_t after_ns(const struct sleeper *s, uint64_t ns)
{
    return clock_mono_ns(s->config->clock) + ns;
}

/* --- falling asleep --------------------------------------------------------------------------- */

/* Returns the revision of the collection, or 0 if there is none. */
static uint64_t revision_of(const struct sleeper *s, struct slice name)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(s->config->directory);
    const struct catalog_collection *c = catalog_map_find(m, name);
    return c == NULL ? 0 : c->revision;
}

/* The directory of a lost mount takes writes as well as the store did. One snapshot that the
 * catalog names shows that it is still the store, or else its mark. The caller has the turn, so no
 * snapshot is removed. */
static enum shoal_err check_same_store(const struct sleeper *s, struct errbuf *why)
{
    struct backup_target *t = s->target;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(s->config->directory);
    const char *lacking = NULL;
    size_t looks = 0;
    for (size_t i = 0; i < m->collections_len && looks < WITNESSES_MAX; i++) {
        const struct catalog_collection *c = m->collections[i];
        if (!catalog_is_asleep(c) || !backup_target_drew(t, c->sleep.object) ||
            backup_targets_locate(t->all, c) != t ||
            gateway_check_zones(s->config->gateway, &c->zones, NULL) != SHOAL_OK) {
            continue;
        }
        struct sleep_store objects = sleep_store_make(backup_target_store(t, CHANNEL_SLEEP),
                                                      c->sleep.object);
        const enum shoal_err rc = sleep_store_look(&objects, why);
        if (rc != SHOAL_ENOTFOUND) {
            return rc;
        }
        err_clear(why);
        lacking = looks++ == 0 ? c->name : lacking;
    }
    return lacking == NULL
               ? store_mark_check(t, CHANNEL_SLEEP, why)
               : err_set(why, SHOAL_EUNAVAILABLE,
                         "nothing falls asleep while the store lacks the collections that sleep in "
                         "it, such as `%s`: it is not mounted, or --backup-to names another store. "
                         "Bring it back, or restore or delete those that are lost",
                         lacking);
}

/* Seals a collection that was closed with this revision, and gives its shards up.
 * The store lists it first, so that it never has the only copy without saying so. */
static enum shoal_err send_closed(struct sleeper *s, const struct catalog_collection *c,
                                  uint64_t revision, uint64_t object, uint64_t deadline_ns,
                                  uint64_t *sent, struct errbuf *why)
{
    const struct backups_config *config = s->config;
    const struct slice name = slice_from_str(c->name);
    struct sleep_order order = {
        .collection = name, .revision = revision, .object = object, .deadline_ns = deadline_ns
    };
    struct sent_copy copy;
    struct buf command;
    TRY(sleep_sync_find_last(s->target, c->name, &order.earlier, why));
    TRY(sealed_copy_send(s->target, &order, &copy, why));
    *sent = copy.sent;
    TRY(backup_target_check_expiry(s->target, why)); /* The rule may cover only these objects. */
    TRY(check_same_store(s, why));                   /* It may have gone meanwhile. */
    TRY(sleep_sync_list(s->target, c, &copy.sleep, copy.bytes, why));
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_sleep(&command, name, revision, copy.sleep.points, copy.sleep.sha256);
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

/* Every gateway that serves the collection must be able to wake it. */
static enum shoal_err check_sharing(struct sleeper *s, const struct catalog_collection *c,
                                    uint64_t until_ns, struct errbuf *why)
{
    directory_gossip(s->config->directory);
    for (;;) {
        const enum shoal_err rc = store_sharing_check(s->target, CHANNEL_SLEEP, &c->zones, why);
        if (rc != SHOAL_ECONFLICT || after_ns(s, 0) >= until_ns || atomic_load(s->stopping)) {
            return rc;
        }
        clock_pause_until(s->config->clock, after_ns(s, LOOK_NS));
    }
}

/* The caller has the turn. */
static enum shoal_err fall_asleep(struct sleeper *s, const struct catalog_collection *c,
                                  uint64_t deadline_ns, struct errbuf *why)
{
    const struct slice name = slice_from_str(c->name);
    const uint64_t object = backup_target_draw_object(s->target);
    struct buf command;
    uint64_t revision = 0;
    uint64_t sent = 0;
    TRY(snapshots_check_sealing(s->config->snapshots, why));
    TRY(backup_target_check_expiry(s->target, why));
    TRY(store_keys_check_ready(&s->target->keys, why));
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_close(&command, name, c->revision, object);
    TRY(directory_propose_printed(s->config->directory, &command, deadline_ns, &revision, why));
    const enum shoal_err rc = send_closed(s, c, revision, object, deadline_ns, &sent, why);
    if (rc != SHOAL_OK) {
        reopen(s, name, object);
        return rc;
    }
    metric_add(s->sleeps, 1);
    log_info("a collection fell asleep", LOG_STR("collection", c->name),
             LOG_U64("sent_bytes", sent));
    return SHOAL_OK;
}

static enum shoal_err sleep_in_turn(struct sleeper *s, struct slice name, uint64_t deadline_ns,
                                    struct errbuf *why)
{
    TRY(directory_confirm(s->config->directory, deadline_ns, why));
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(s->config->directory);
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    const uint64_t until_ns = after_ns(s, SHARING_NS);
    if (c == NULL || catalog_is_asleep(c)) {
        return c == NULL ? refuse_no_collection(why, name) : SHOAL_OK;
    }
    TRY_PREFIX(backup_target_admit(s->target, c, why), why, "collection %s", c->name);
    TRY(check_same_store(s, why));
    TRY(check_sharing(s, c, until_ns < deadline_ns ? until_ns : deadline_ns, why));
    return fall_asleep(s, c, deadline_ns, why);
}

enum shoal_err sleeper_put_to_sleep(struct sleeper *s, struct slice name, uint64_t deadline_ns,
                                    struct errbuf *why)
{
    TRY(backup_target_begin(s->target, CHANNEL_SLEEP, deadline_ns, why));
    const enum shoal_err rc = sleep_in_turn(s, name, deadline_ns, why);
    backup_target_end(s->target, CHANNEL_SLEEP);
    return rc;
}

/* --- the job ---------------------------------------------------------------------------------- */

/* Returns false if the store has failed, and would do so for the next collection too. */
static bool sleep_if_idle(struct sleeper *s, const struct catalog_collection *c,
                          const struct catalog_map *m, struct idle_shards *idle)
{
    struct errbuf why = { 0 };
    if (idle->asked_ns + FRESH_NS < after_ns(s, 0)) {
        idle_shards_ask(idle, s->config, m);
    }
    if (!idle_shards_cover(idle, c)) {
        return true;
    }
    enum shoal_err rc = backup_target_begin(s->target, CHANNEL_SLEEP, after_ns(s, FRESH_NS), &why);
    if (rc != SHOAL_OK) {
        return true; /* Somebody else is at work, and the next round comes back to it. */
    }
    rc = check_same_store(s, &why);
    rc = rc != SHOAL_OK ? rc : check_sharing(s, c, 0, &why);
    const bool store_answers = rc == SHOAL_OK || rc == SHOAL_ECONFLICT;
    if (rc == SHOAL_OK) {
        const uint64_t deadline_ns = after_ns(s, SEND_NS);
        atomic_store(&s->target->channels[CHANNEL_SLEEP].deadline_ns, deadline_ns);
        rc = fall_asleep(s, c, deadline_ns, &why);
    }
    backup_target_end(s->target, CHANNEL_SLEEP);
    if (rc != SHOAL_OK && rc != SHOAL_ECONFLICT && rc != SHOAL_ENOTFOUND && rc != SHOAL_ETIMEOUT &&
        rc != SHOAL_ECANCELED) {
        log_warn("an idle collection stays awake", LOG_STR("collection", c->name),
                 LOG_ERR(rc, &why));
    }
    return store_answers;
}

static void sleep_all_idle(struct sleeper *s, const struct catalog_map *m)
{
    struct idle_shards idle = { .asked_ns = 0 };
    bool goes_on = true;
    for (size_t i = 0; i < m->active_len && goes_on && !atomic_load(s->stopping); i++) {
        const struct catalog_collection *c = m->collections[m->active[i]];
        if (!catalog_is_pending(c) &&
            backup_targets_choose(s->target->all, &c->zones) == s->target &&
            backup_target_admit(s->target, c, NULL) == SHOAL_OK &&
            revision_of(s, slice_from_str(c->name)) == c->revision) {
            goes_on = sleep_if_idle(s, c, m, &idle);
        }
    }
    idle_shards_release(&idle);
}

/* Tells whether the store's list may lag behind the map. */
static bool is_behind(struct sleeper *s, struct catalog_map *m)
{
    struct sleep_pages pages = {};
    if (s->sync.synced == m) {
        return false;
    }
    if (s->sync.synced == NULL || sleep_changes_find(s->sync.synced, m, &pages)) {
        return true;
    }
    catalog_map_ref(m);
    catalog_map_unref(s->sync.synced);
    s->sync.synced = m;
    return false;
}

/* The first run is a full one, since only the store knows what an older disk has forgotten. */
static void sync_when_due(struct sleeper *s, struct catalog_map *m)
{
    struct errbuf why = { 0 };
    const uint64_t now_ns = after_ns(s, 0);
    const bool is_used = atomic_load(&s->target->has_entries) || m->discarded_len > 0 ||
                         m->collections_len > m->active_len;
    if (!is_used || now_ns < s->retry_ns) { /* No old map is kept for long. */
        catalog_map_unref(TAKE(s->sync.synced));
    }
    if (now_ns < s->retry_ns) {
        return;
    }
    const bool is_asked = is_used && atomic_exchange(&s->target->needs_sync, false);
    const bool is_full = s->full_ns == 0 || is_asked || (is_used && now_ns >= s->full_ns);
    if (!is_full && !(is_used && is_behind(s, m))) {
        return;
    }
    const enum shoal_err rc = sleep_sync_run(s->target, is_full, &s->sync, &why);
    if (rc == SHOAL_OK) {
        s->backoff_ns = 0;
        s->full_ns = is_full ? after_ns(s, FULL_SYNC_NS) : s->full_ns;
        backup_target_set_trouble(s->target, TROUBLE_SLEEPERS, "");
        return;
    }
    s->full_ns = 0;
    if (rc != SHOAL_ECANCELED && rc != SHOAL_ETIMEOUT) { /* Otherwise another one has the turn. */
        log_warn("the store's list of sleeping collections is behind for now", LOG_ERR(rc, &why));
        (void)err_prefix(&why, rc, "the list of sleeping collections is behind");
        backup_target_set_trouble(s->target, TROUBLE_SLEEPERS, is_used ? why.text : "");
        s->backoff_ns = s->backoff_ns < RETRY_NS_MAX / 2 ? (2 * s->backoff_ns) + LOOK_NS
                                                         : RETRY_NS_MAX;
        s->retry_ns = after_ns(s, s->backoff_ns);
    }
}

static void mark_when_due(struct sleeper *s)
{
    struct errbuf why = { 0 };
    if (!s->config->takes_sleepers || after_ns(s, 0) < s->mark_ns) {
        return;
    }
    const enum shoal_err rc = store_mark_set(s->target, after_ns(s, FRESH_NS), &why);
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED) {
        log_warn("the store has not got its mark yet", LOG_ERR(rc, &why));
        s->mark_ns = after_ns(s, FULL_SYNC_NS);
    }
}

static uint64_t round_every_ns(const struct backups_config *config)
{
    const uint64_t quarter_ms = config->sleep_after_ms / 4;
    return quarter_ms < ROUND_NS_MAX / NS_PER_MS ? quarter_ms * NS_PER_MS : ROUND_NS_MAX;
}

static enum shoal_err run(void *arg, struct errbuf *why)
{
    struct sleeper *s = arg;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(s->config->directory);
    (void)why; /* What fails goes into the status of the store. */
    metric_set(s->sleeping, (double)(m->collections_len - m->active_len));
    if (m->epoch > 0) {
        mark_when_due(s);
        sync_when_due(s, m);
    }
    if (s->config->sleep_after_ms > 0 && after_ns(s, 0) >= s->round_ns) {
        atomic_store(&s->is_busy, true);
        sleep_all_idle(s, m);
        atomic_store(&s->is_busy, false);
        s->round_ns = after_ns(s, round_every_ns(s->config));
    }
    return SHOAL_OK;
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err sleeper_new(struct backup_target *target, struct sleeper **out, struct errbuf *why)
{
    const struct backups_config *config = target->config;
    static const struct metric_desc sleeps = {
        .name = "shoal_collection_sleeps_total",
        .help = "Collections that this process has moved to the store."
    };
    static const struct metric_desc sleeping = { .name = "shoal_collections_sleeping",
                                                 .help = "Collections of the cluster that sleep." };
    const uint64_t every_ns = round_every_ns(config);
    SCOPED(mem_free) struct sleeper *s = mem_calloc(1, sizeof(*s));
    *out = NULL;
    TRY_ALLOC(s);
    s->config = config;
    s->target = target;
    s->stopping = &target->all->stopping;
    s->round_ns = after_ns(s, FRESH_NS < every_ns ? FRESH_NS : every_ns);
    s->job = (struct job){ .name = "sleeper", .run = run, .arg = s, .every_ms = LOOK_MS };
    (void)metrics_counter(config->metrics, &sleeps, &s->sleeps); /* NULL does nothing. */
    (void)metrics_gauge(config->metrics, &sleeping, &s->sleeping);
    TRY(job_start(&s->job, why));
    *out = TAKE(s);
    return SHOAL_OK;
}

bool sleeper_is_busy(struct sleeper *s)
{
    return atomic_load(&s->is_busy) || atomic_load(&s->sync.is_writing);
}

void sleeper_free(struct sleeper *s)
{
    if (s != NULL) {
        job_stop(&s->job);
        catalog_map_unref(s->sync.synced);
        mem_free(s);
    }
}
