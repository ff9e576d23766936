#include "server/backup/backups_protections.h"

#include "base/order.h"
#include "server/backup/backups_private.h"
#include "server/backup/sleep_index.h"
#include "server/directory/protection_log.h"
#include "server/snapshot/snapshots_obey.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define OWNERS_OBJECT "protections.json"
#define OBJECT_NAME_MAX 48
/* An object is HEAD, the sum of the entries' text, MIDDLE, that text, and a brace. */
#define HEAD "{\"sha256\":\""
#define MIDDLE "\",\"protections\":"
#define TEXT_AT (sizeof(HEAD) - 1 + DIGEST_HEX_LEN + sizeof(MIDDLE) - 1)
/* A larger object drops the entries that are older than all of the store's copies. */
#define PRUNED_BYTES (16U << 20)

#define STORE_NS (15 * NS_PER_S)
/* One store of several gets less, as the others wait for it. */
#define SHORT_STORE_NS (5 * NS_PER_S)
#define LOCK_STEP_NS (20 * NS_PER_MS)
#define STOP_WAIT_NS (2 * NS_PER_S)
#define RETRY_MS 1000U
/* A store that needed no object, or is another cluster's, is looked at again after this time. */
#define LOOK_MS UINT64_C(60000)
/* So is any other, in case it has lost the object. */
#define RECHECK_MS (60 * LOOK_MS)
#define US_PER_MS 1000

static uint64_t store_deadline(const struct backups *b, uint64_t deadline_ns)
{
    return min_u64(deadline_ns, clock_mono_ns(b->config.clock) +
                                    (b->targets.len > 1 ? SHORT_STORE_NS : STORE_NS));
}

/* --- objects ---------------------------------------------------------------------------------- */

static const char *name_detached(uint64_t cluster, char out[OBJECT_NAME_MAX])
{
    (void)snprintf(out, OBJECT_NAME_MAX, "protections/%016" PRIx64 ".json", cluster);
    return out;
}

static enum shoal_err load(struct backup_store *store, const char *name, struct protections *p,
                           struct errbuf *why)
{
    SCOPED(buf_release) struct buf object = buf_make(BACKUP_OBJECT_MAX);
    char sum[DIGEST_HEX_LEN + 1] = "";
    const enum shoal_err rc = store->ops->get(store, name, &object, why);
    if (rc == SHOAL_ENOTFOUND) {
        err_clear(why);
        return SHOAL_OK;
    }
    TRY(rc);
    if (object.len > TEXT_AT) {
        const struct slice text = buf_part(&object, TEXT_AT, object.len - TEXT_AT - 1);
        digest_of(text.data, text.len, sum);
        if (memcmp(sum, object.data + strlen(HEAD), DIGEST_HEX_LEN) == 0) {
            return protections_parse(p, text);
        }
    }
    return err_set(why, SHOAL_ECORRUPT,
                   "%s in the store of the backups is damaged; put it back, or delete it to go on "
                   "without the erasures, readers and revocations that only it has",
                   name);
}

static enum shoal_err print_pruned(struct protections *p, uint64_t oldest_copy_us, struct buf *text)
{
    protections_group(p);
    const enum shoal_err rc = protections_print(p->list, p->len, text);
    if (rc != SHOAL_ETOOBIG && text->len <= PRUNED_BYTES) {
        return rc;
    }
    size_t first = 0;
    LOWER_BOUND(first, p->len, p->list[first].time_us < oldest_copy_us);
    buf_reset(text);
    return protections_print(p->list + first, p->len - first, text);
}

static enum shoal_err save(struct backup_store *store, const char *name, struct protections *p,
                           uint64_t oldest_copy_us, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(BACKUP_OBJECT_MAX);
    SCOPED(buf_release) struct buf object = buf_make(BACKUP_OBJECT_MAX);
    char sum[DIGEST_HEX_LEN + 1];
    TRY_PREFIX(print_pruned(p, oldest_copy_us, &text), why, "%s is full; delete old backups", name);
    digest_of(text.data, text.len, sum);
    (void)buf_printf(&object, HEAD "%s" MIDDLE, sum);
    (void)buf_append_slice(&object, buf_slice(&text));
    TRY(buf_append_char(&object, '}'));
    return store->ops->put(store, name, buf_slice(&object), why);
}

/* --- reading ---------------------------------------------------------------------------------- */

static enum shoal_err read_objects(struct backup_target *t, uint64_t cluster, struct protections *p,
                                   struct errbuf *why)
{
    struct backup_store *store = backup_target_store(t, CHANNEL_READ);
    const uint64_t own = directory_cluster(t->config->directory);
    char name[OBJECT_NAME_MAX];
    TRY(load(store, OWNERS_OBJECT, p, why));
    TRY(load(store, name_detached(own, name), p, why));
    return cluster == own || cluster == 0 ? SHOAL_OK
                                          : load(store, name_detached(cluster, name), p, why);
}

static enum shoal_err read_store(struct backup_target *t, uint64_t cluster, struct protections *p,
                                 uint64_t deadline_ns, struct errbuf *why)
{
    TRY(backup_target_lock(t, CHANNEL_READ, deadline_ns, why));
    const enum shoal_err rc = read_objects(t, cluster, p, why);
    backup_target_unlock(t, CHANNEL_READ);
    return rc;
}

/* A stored_protections_fn. All stores get the same entries, so one that answers is enough. Without
 * any, the catalog's log will do for a snapshot of this cluster, if it was never trimmed. */
static enum shoal_err read_stores(void *arg, uint64_t cluster, struct protections *p,
                                  struct warning *warning, uint64_t deadline_ns, struct errbuf *why)
{
    struct backups *b = arg;
    struct errbuf failure = { 0 };
    size_t read = 0;
    for (size_t i = 0; i < b->targets.len; i++) {
        struct errbuf cause = { 0 };
        const enum shoal_err rc = read_store(b->sites[i].target, cluster, p,
                                             store_deadline(b, deadline_ns), &cause);
        read += rc == SHOAL_OK;
        if (backups__name_store(&b->sites[i], rc, &cause) != SHOAL_OK) {
            (void)err_set(&failure, rc, "%s", err_why(&cause, rc));
        }
    }
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(b->config.directory);
    if (read == 0 &&
        (cluster != directory_cluster(b->config.directory) || protection_log_trims(m) != 0)) {
        return err_set(why, failure.code == SHOAL_ECORRUPT ? SHOAL_ECONFLICT : SHOAL_EUNAVAILABLE,
                       "it is not known what was erased since the snapshot: %s", failure.text);
    }
    if (read < b->targets.len) {
        warning_set(warning, "a store was not asked what was erased: %s", failure.text);
    }
    return SHOAL_OK;
}

/* --- telling ---------------------------------------------------------------------------------- */

struct telling {
    struct backups_work work;
    const struct catalog_map *map;
    uint64_t deadline_ns;
    bool has_written; /* The store has an object with all of the log. */
};

/* Returns when the store's oldest copy was begun, or UINT64_MAX without one. */
static uint64_t oldest_copy_us(const struct backup_index *index, const struct sleep_index *sleepers)
{
    uint64_t ms = sleepers->is_damaged ? 0 : UINT64_MAX;
    for (const struct backup *b = index->list; b < index->list + index->len; b++) {
        ms = min_u64(ms, b->created_s * 1000);
        for (size_t i = 0; i < b->collections_len; i++) { /* It may have taken an older one over. */
            ms = b->collections[i].saved_ms == 0 ? ms : min_u64(ms, b->collections[i].saved_ms);
        }
    }
    for (size_t i = 0; i < sleepers->len; i++) {
        ms = min_u64(ms, sleepers->list[i].slept_ms);
    }
    return ms == UINT64_MAX ? ms : ms * US_PER_MS;
}

static bool has_own_copy(const struct backups_work *work, const struct sleep_index *sleepers)
{
    bool has = false;
    for (size_t i = 0; i < work->index.len; i++) {
        has = has || work->index.list[i].cluster == work->owner.cluster;
    }
    for (size_t i = 0; i < sleepers->len; i++) {
        has = has || sleepers->list[i].cluster == work->owner.cluster;
    }
    return has;
}

static enum shoal_err await_lock(const struct backup_target *target, uint64_t deadline_ns,
                                 struct cluster_lock *lock, struct errbuf *why)
{
    const struct clock *clock = target->config->clock;
    char name[DISK_PATH_MAX];
    (void)snprintf(name, sizeof(name), "protections %s", target->url);
    cluster_lock_init(lock, target->config->directory, name);
    for (;;) {
        const enum shoal_err rc = cluster_lock_try(lock, deadline_ns, why);
        const uint64_t next_ns = clock_mono_ns(clock) + LOCK_STEP_NS;
        if (rc != SHOAL_EEXISTS || next_ns >= deadline_ns || atomic_load(&target->all->stopping)) {
            return rc == SHOAL_EEXISTS ? SHOAL_ETIMEOUT : rc;
        }
        err_clear(why);
        clock_pause_until(clock, next_ns);
    }
}

static bool lacks_any(const struct protections *stored, const struct protections *news)
{
    for (const struct protection *e = news->list; e < news->list + news->len; e++) {
        const struct protection *known = protections_find(stored, e->scope, e->key);
        if (known == NULL || known->time_us < e->time_us) {
            return true;
        }
    }
    return false;
}

SCOPE_VALUE(struct cluster_lock, cluster_lock_release);

/* An owner brings along what it has logged while it was detached. */
static enum shoal_err update_object(struct telling *t, uint64_t oldest_us, struct errbuf *why)
{
    SCOPED(protections_release) struct protections news = protections_make();
    SCOPED(protections_release) struct protections stored = protections_make();
    SCOPED(cluster_lock_release) struct cluster_lock lock = { .directory = NULL };
    char detached[OBJECT_NAME_MAX];
    (void)name_detached(t->work.owner.cluster, detached);
    const char *name = t->work.owner.is_owner ? OWNERS_OBJECT : detached;
    TRY(protection_log_read(t->map, &news));
    TRY(t->work.owner.is_owner ? load(t->work.store, detached, &news, why) : SHOAL_OK);
    TRY(await_lock(t->work.site->target, t->deadline_ns, &lock, why));
    TRY(backup_target_renew_keys(t->work.site->target, CHANNEL_READ, why));
    TRY(load(t->work.store, name, &stored, why));
    protections_index(&stored, 0);
    if (lacks_any(&stored, &news)) {
        for (size_t i = 0; i < news.len; i++) {
            TRY(protections_add(&stored, news.list[i]));
        }
        protections_index(&stored, 0);
        TRY(save(t->work.store, name, &stored, oldest_us == UINT64_MAX ? 0 : oldest_us, why));
    }
    t->has_written = true;
    return SHOAL_OK;
}

/* The caller has the channel. SHOAL_EDENIED: the store has another cluster's backups. */
static enum shoal_err tell_locked(struct telling *t, struct errbuf *why)
{
    struct backups_work *work = &t->work;
    struct sleep_index sleepers;
    TRY(backup_index_load(work->store, work->arena, &work->index, why));
    TRY(sleep_index_load(work->store, work->arena, &sleepers, why));
    TRY(backup_owner_find(&work->site->backups->config, work->store, &work->index, &work->owner,
                          why));
    const uint64_t oldest_us = oldest_copy_us(&work->index, &sleepers);
    if (protection_log_is_large(t->map) ||
        (work->owner.is_owner ? oldest_us != UINT64_MAX : has_own_copy(work, &sleepers))) {
        TRY(update_object(t, oldest_us, why));
    }
    return work->owner.is_owner
               ? SHOAL_OK
               : err_set(why, SHOAL_EDENIED,
                         "the store belongs to another cluster, whose restores do not learn this");
}

static enum shoal_err tell_store(struct backup_site *site, const struct catalog_map *m,
                                 uint64_t deadline_ns, struct errbuf *why)
{
    const struct backups *b = site->backups;
    SCOPED(arena_release) struct arena arena = arena_make(BACKUP_ARENA_MAX);
    struct telling t = { .work = { .site = site,
                                   .store = backup_target_store(site->target, CHANNEL_READ),
                                   .arena = &arena },
                         .map = m,
                         .deadline_ns = store_deadline(b, deadline_ns) };
    TRY(backup_target_lock(site->target, CHANNEL_READ, t.deadline_ns, why));
    const enum shoal_err rc = tell_locked(&t, why);
    if (rc == SHOAL_OK || rc == SHOAL_EDENIED) {
        const bool is_settled = rc == SHOAL_OK && t.has_written;
        atomic_store(&site->told_mark, protection_log_mark(m));
        atomic_store(&site->retell_ms,
                     clock_mono_ms(b->config.clock) + (is_settled ? RECHECK_MS : LOOK_MS));
    }
    backup_target_unlock(site->target, CHANNEL_READ);
    /* A store's own refusal must not be taken for that of another owner. */
    return rc == SHOAL_EDENIED && (t.work.owner.is_owner || t.work.owner.cluster == 0 ||
                                   (protection_log_is_large(m) && !t.has_written))
               ? SHOAL_EIO
               : rc;
}

void backups_tell_stores(struct backups *b, uint64_t deadline_ns, struct untold_stores *out)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(b->config.directory);
    out->len = 0;
    for (size_t i = 0; i < b->targets.len && protection_log_mark(m) != 0; i++) {
        struct errbuf why = { 0 };
        const enum shoal_err rc = tell_store(&b->sites[i], m, deadline_ns, &why);
        if (backups__name_store(&b->sites[i], rc, &why) != SHOAL_OK) {
            out->list[out->len].zone = b->sites[i].target->zone;
            out->list[out->len].why = (struct errbuf){ 0 };
            (void)err_set(&out->list[out->len++].why, rc, "%s", err_why(&why, rc));
        }
    }
}

/* --- encrypting ------------------------------------------------------------------------------- */

enum shoal_err backups__convert_protections(const struct backups_work *work,
                                            const struct sleep_index *sleepers, struct errbuf *why)
{
    struct backup_target *t = work->site->target;
    struct store_cipher *store = &t->channels[CHANNEL_BACKUPS].cipher;
    SCOPED(cluster_lock_release) struct cluster_lock lock = { .directory = NULL };
    const size_t len = work->index.len + sleepers->len + 1;
    uint64_t *clusters = arena_array(work->arena, len, sizeof(*clusters));
    char name[OBJECT_NAME_MAX];
    TRY_ALLOC(clusters);
    for (size_t i = 0; i < work->index.len; i++) {
        clusters[i] = work->index.list[i].cluster;
    }
    for (size_t i = 0; i < sleepers->len; i++) {
        clusters[work->index.len + i] = sleepers->list[i].cluster;
    }
    clusters[len - 1] = work->owner.cluster;
    qsort(clusters, len, sizeof(*clusters), order_u64);
    TRY(await_lock(t, work->deadline_ns, &lock, why));
    for (size_t i = 0; i < len; i++) {
        if (i == 0 || clusters[i] != clusters[i - 1]) {
            TRY(store_cipher_convert(store, name_detached(clusters[i], name), why));
        }
    }
    return store_cipher_convert(store, OWNERS_OBJECT, why);
}

/* --- the job ---------------------------------------------------------------------------------- */

static enum shoal_err run(void *arg, struct errbuf *why)
{
    struct backups *b = arg;
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(b->config.directory);
    const uint64_t mark = protection_log_mark(m);
    const bool trims = protection_log_is_large(m);
    enum shoal_err failure = SHOAL_OK;
    for (size_t i = 0; i < b->targets.len && mark != 0; i++) {
        struct backup_site *site = &b->sites[i];
        struct errbuf cause = { 0 };
        if (!trims && atomic_load(&site->told_mark) == mark &&
            clock_mono_ms(b->config.clock) < atomic_load(&site->retell_ms)) {
            continue;
        }
        const enum shoal_err rc = tell_store(site, m, UINT64_MAX, &cause);
        if (rc != SHOAL_EDENIED && backups__name_store(site, rc, &cause) != SHOAL_OK) {
            failure = err_set(why, rc, "%s", err_why(&cause, rc));
        }
    }
    TRY(failure);
    return trims ? protection_log_trim(b->config.directory, m, store_deadline(b, UINT64_MAX), why)
                 : SHOAL_OK;
}

enum shoal_err backups__start_telling(struct backups *b, struct errbuf *why)
{
    b->teller = (struct job){
        .name = "protections",
        .run = run,
        .arg = b,
        .every_ms = LOOK_MS,
        .retry_ms = RETRY_MS,
        .retry_ms_max = LOOK_MS,
        .group = directory_jobs(b->config.directory),
        .follows_catalog = true,
        .failure = "a store of backups does not learn of erasures, readers and revocations",
    };
    snapshots_set_stores(b->config.snapshots, read_stores, b);
    return job_start(&b->teller, why);
}

void backups__finish_telling(struct backups *b)
{
    const struct clock *clock = b->config.clock;
    const uint64_t until_ns = clock_mono_ns(clock) + STOP_WAIT_NS;
    while (!job_is_cancelled(&b->teller) && job_is_busy(&b->teller) &&
           clock_mono_ns(clock) < until_ns) {
        clock_pause_until(clock, clock_mono_ns(clock) + NS_PER_MS);
    }
    job_cancel(&b->teller);
}
