#include "server/backup/backups.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "server/backup/backup_index.h"
#include "server/backup/backup_parts.h"
#include "server/backup/backup_turn.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ARENA_MAX (64u << 20)
#define NS_PER_MS UINT64_C(1000000)
#define NS_PER_S UINT64_C(1000000000)
/* One that the schedule makes may take so long. */
#define SCHEDULED_NS (UINT64_C(24) * 3600 * NS_PER_S)
/* After a failure the schedule tries again, at the latest after this. */
#define RETRY_MS_MAX (UINT64_C(5) * 60 * 1000)

struct backups {
    struct backups_config config;
    struct backup_turn *turn;
    struct backup_store *store; /* as the turn lets write to it */
    struct thread thread;       /* of the schedule */
    struct metric_gauge *last_gauge;
    atomic_bool stopping;
    struct mutex mutex;
    struct cond changed;
    /* guarded by mutex */
    bool working; /* one at a time changes the store */
};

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

static void end_work(struct backups *b)
{
    backup_turn_end(b->turn);
    leave(b);
}

/* With the index as it is then, in the arena. Only after success does end_work follow. */
static enum shoal_err begin_work(struct backups *b, uint64_t deadline_ns, struct arena *arena,
                                 struct backup_index *out, struct errbuf *why)
{
    enum shoal_err rc = enter(b, deadline_ns, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = backup_turn_begin(b->turn, deadline_ns, why);
    if (rc != SHOAL_OK) {
        leave(b);
        return rc;
    }
    rc = backup_index_load(b->store, arena, out, why);
    if (rc != SHOAL_OK) {
        end_work(b);
    }
    return rc;
}

static enum shoal_err refuse_no_backup(struct errbuf *why, struct slice name)
{
    return err_set(why, SHOAL_ENOTFOUND, "there is no backup %.*s", (int)name.len, name.data);
}

/* --- removing --------------------------------------------------------------------------------- */

static enum shoal_err remove_given_up(struct backups *b, struct backup_index *index,
                                      struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = index->len; i-- > 0 && rc == SHOAL_OK;) {
        rc = index->list[i].is_whole ? SHOAL_OK
                                     : backup_remove(index, b->store, &index->list[i], why);
    }
    return rc;
}

enum shoal_err backups_remove(struct backups *b, struct slice name, uint64_t deadline_ns,
                              struct errbuf *why)
{
    struct arena arena;
    struct backup_index index;
    arena_init(&arena, ARENA_MAX);
    enum shoal_err rc = begin_work(b, deadline_ns, &arena, &index, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    struct backup *gone = backup_index_find(&index, name);
    rc = gone == NULL ? refuse_no_backup(why, name) : backup_remove(&index, b->store, gone, why);
    end_work(b);
done:
    arena_release(&arena);
    return rc;
}

/* --- making ----------------------------------------------------------------------------------- */

/* The time, and a number when it is taken. */
static void name_backup(const struct backup_index *index, uint64_t now_s, char out[BACKUP_NAME_MAX])
{
    char stamp[24] = "";
    struct tm utc;
    const time_t t = (time_t)now_s;
    if (gmtime_r(&t, &utc) != NULL) {
        (void)strftime(stamp, sizeof(stamp), "%Y-%m-%dT%H-%M-%SZ", &utc);
    }
    (void)snprintf(out, BACKUP_NAME_MAX, "%s", stamp);
    for (unsigned i = 2; backup_index_find(index, slice_from_str(out)) != NULL; i++) {
        (void)snprintf(out, BACKUP_NAME_MAX, "%s-%u", stamp, i);
    }
}

static enum shoal_err list_collections(struct backups *b, struct slice collection,
                                       struct arena *arena, struct backup *out, struct errbuf *why)
{
    struct catalog_map *m = gateway_map(b->config.gateway);
    const struct catalog_collection *one = catalog_map_resolve(m, collection);
    enum shoal_err rc = SHOAL_OK;
    out->collections = arena_array(arena, m->collections_len + 1, sizeof(*out->collections));
    if (out->collections == NULL) {
        rc = SHOAL_ENOMEM;
    } else if (collection.len > 0 && one == NULL) {
        rc = err_set(why, SHOAL_ENOTFOUND, "there is no collection %.*s", (int)collection.len,
                     collection.data);
    }
    for (size_t i = 0; i < m->collections_len && rc == SHOAL_OK; i++) {
        const struct catalog_collection *c = m->collections[i];
        if (catalog_is_pending(c) || (collection.len > 0 && c != one)) {
            continue;
        }
        const char *name = arena_strndup(arena, c->name, strlen(c->name));
        rc = name == NULL ? SHOAL_ENOMEM : SHOAL_OK;
        out->collections[out->collections_len++] = (struct backup_collection){ .name = name };
    }
    catalog_map_unref(m);
    return rc;
}

static enum shoal_err send_collection(struct backups *b, const struct backup *backup, size_t i,
                                      const char *path, const char *sha256, uint64_t *sent,
                                      struct errbuf *why)
{
    char object[BACKUP_OBJECT_NAME_MAX];
    struct backup_parts parts;
    backup_object(backup, i, object);
    enum shoal_err rc = backup_parts_cut(path, sha256, &parts, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = backup_parts_save(&parts, b->store, object, why);
    if (rc == SHOAL_OK) {
        rc = backup_parts_send(&parts, path, b->store, &b->stopping, sent, why);
    }
    backup_parts_release(&parts);
    return rc;
}

/* By a snapshot in a file of this process, which goes again. */
static enum shoal_err back_up_collection(struct backups *b, const struct backup *backup, size_t i,
                                         uint64_t deadline_ns, uint64_t *sent, struct errbuf *why)
{
    struct backup_collection *c = &backup->collections[i];
    struct snapshot_file file;
    char path[DISK_PATH_MAX];
    const struct slice name = slice_from_str(c->name);
    enum shoal_err rc = snapshots_create(b->config.snapshots, name, deadline_ns, &file, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    c->bytes = file.bytes;
    rc = snapshots_find(b->config.snapshots, name, slice_from_str(file.name), path, why);
    if (rc == SHOAL_OK) {
        rc = send_collection(b, backup, i, path, file.sha256, sent, why);
    }
    struct errbuf ignored = { 0 };
    const enum shoal_err removed = snapshots_delete(b->config.snapshots, name,
                                                    slice_from_str(file.name), &ignored);
    if (removed != SHOAL_OK) {
        log_warn("a snapshot that was backed up could not be removed", LOG_STR("name", file.name),
                 LOG_ERR(removed, &ignored));
    }
    return rc;
}

/* Every collection that was there when it began and still is. */
static enum shoal_err back_up_all(struct backups *b, struct backup *backup, bool is_one,
                                  uint64_t deadline_ns, uint64_t *sent, struct errbuf *why)
{
    for (size_t i = 0; i < backup->collections_len; i++) {
        const enum shoal_err rc = back_up_collection(b, backup, i, deadline_ns, sent, why);
        if (rc == SHOAL_ENOTFOUND && !is_one) {
            err_clear(why);
            backup->collections[i].bytes = 0;
            continue;
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err create_in(struct backups *b, struct backup_index *index,
                                struct slice collection, bool is_scheduled, uint64_t deadline_ns,
                                struct arena *arena, uint64_t *sent, struct errbuf *why)
{
    enum shoal_err rc = remove_given_up(b, index, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct backup *backup = &index->list[index->len];
    *backup = (struct backup){ .created_s = clock_wall_ns(b->config.clock) / NS_PER_S,
                               .is_scheduled = is_scheduled,
                               .is_of_all = collection.len == 0 };
    name_backup(index, backup->created_s, backup->name);
    rc = list_collections(b, collection, arena, backup, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    index->len++;
    rc = backup_index_save(index, b->store, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = back_up_all(b, backup, collection.len > 0, deadline_ns, sent, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    backup->is_whole = true;
    return backup_index_save(index, b->store, why);
}

/* Milliseconds until the next one of the schedule is due. */
static uint64_t due_in(struct backups *b, const struct backup *list, size_t len)
{
    uint64_t last_s = 0;
    for (size_t i = 0; i < len; i++) {
        last_s = list[i].is_scheduled && list[i].is_whole ? list[i].created_s : last_s;
    }
    metric_set(b->last_gauge, (double)last_s);
    const uint64_t now_ms = clock_wall_ns(b->config.clock) / NS_PER_MS;
    const uint64_t due_ms = last_s * 1000 + b->config.every_ms;
    const uint64_t ms = due_ms <= now_ms ? 0 : due_ms - now_ms;
    return ms > b->config.every_ms ? b->config.every_ms : ms; /* the clock was set back */
}

/* Those of the schedule that are more than are to be kept. */
static enum shoal_err prune(struct backups *b, struct backup_index *index, struct errbuf *why)
{
    uint32_t found = 0;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = index->len; i-- > 0 && rc == SHOAL_OK && b->config.keep > 0;) {
        found += index->list[i].is_scheduled;
        if (index->list[i].is_scheduled && found > b->config.keep) {
            rc = backup_remove(index, b->store, &index->list[i], why);
        }
    }
    return rc;
}

/* One that was due may have been made by another process meanwhile: *out is zeroed then. */
static enum shoal_err create(struct backups *b, struct slice collection, bool is_scheduled,
                             uint64_t deadline_ns, struct arena *arena, struct backup *out,
                             uint64_t *sent, struct errbuf *why)
{
    struct backup_index index;
    *out = (struct backup){ .created_s = 0 };
    *sent = 0;
    /* A process that has just started may not know yet which collections there are. */
    enum shoal_err rc = directory_wait(b->config.directory, 0, deadline_ns);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "the catalog has not answered yet");
    }
    rc = begin_work(b, deadline_ns, arena, &index, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (is_scheduled && due_in(b, index.list, index.len) > 0) {
        goto done;
    }
    rc = create_in(b, &index, collection, is_scheduled, deadline_ns, arena, sent, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    *out = index.list[index.len - 1];
    metric_set(b->last_gauge, (double)out->created_s);
    log_info("backup made", LOG_STR("name", out->name),
             LOG_U64("collections", out->collections_len), LOG_U64("sent_bytes", *sent));
    if (is_scheduled) {
        rc = prune(b, &index, why);
    }
done:
    end_work(b);
    return rc;
}

enum shoal_err backups_create(struct backups *b, struct slice collection, uint64_t deadline_ns,
                              struct arena *arena, struct backup *out, uint64_t *sent,
                              struct errbuf *why)
{
    return create(b, collection, false, deadline_ns, arena, out, sent, why);
}

enum shoal_err backups_list(struct backups *b, struct arena *arena, struct backup **out,
                            size_t *len, struct errbuf *why)
{
    struct backup_index index;
    const enum shoal_err rc = backup_index_load(b->store, arena, &index, why);
    *out = index.list;
    *len = index.len;
    return rc;
}

/* --- restoring -------------------------------------------------------------------------------- */

static enum shoal_err restore_collection(struct backups *b, const struct backup *backup, size_t i,
                                         uint64_t deadline_ns, struct errbuf *why)
{
    char object[BACKUP_OBJECT_NAME_MAX];
    char path[DISK_PATH_MAX];
    struct backup_parts parts;
    const struct disk *disk = b->config.disk;
    backup_object(backup, i, object);
    enum shoal_err rc = backup_parts_load(b->store, object, &parts, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTFOUND
                   ? err_set(why, SHOAL_ECORRUPT, "the store of the backups has lost %s", object)
                   : rc;
    }
    rc = snapshots_upload_path(b->config.snapshots, path, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = backup_parts_fetch(&parts, b->store, path, &b->stopping, why);
    if (rc == SHOAL_OK) {
        rc = snapshots_recover(b->config.snapshots, slice_from_str(backup->collections[i].name),
                               path, slice_from_str(parts.sha256), deadline_ns, why);
    }
    (void)disk->remove_file(disk->arg, path, NULL); /* at the latest with the next start */
done:
    backup_parts_release(&parts);
    return rc;
}

static bool has_collection(const struct backup *backup, struct slice name)
{
    for (size_t i = 0; i < backup->collections_len; i++) {
        if (slice_is(name, backup->collections[i].name)) {
            return backup->collections[i].bytes > 0; /* 0: it was deleted meanwhile */
        }
    }
    return false;
}

/* The latest one with the collection, or of all; where there is none, the latest of any kind. */
static const struct backup *find_latest(const struct backup_index *index, struct slice collection)
{
    const struct backup *latest = NULL;
    for (size_t i = index->len; i-- > 0;) {
        const struct backup *backup = &index->list[i];
        if (!backup->is_whole) {
            continue;
        }
        if (collection.len > 0 ? has_collection(backup, collection) : backup->is_of_all) {
            return backup;
        }
        latest = latest == NULL ? backup : latest;
    }
    return latest;
}

/* NULL: there is none, or it is not whole. */
static const struct backup *find_whole(const struct backup_index *index, struct slice name,
                                       struct slice collection)
{
    const struct backup *found = backup_index_find(index, name);
    if (found == NULL && slice_is(name, "latest")) {
        return find_latest(index, collection);
    }
    return found != NULL && found->is_whole ? found : NULL;
}

static enum shoal_err restore_from(struct backups *b, const struct backup *backup,
                                   struct slice collection, uint64_t deadline_ns,
                                   struct errbuf *why)
{
    size_t restored = 0;
    for (size_t i = 0; i < backup->collections_len; i++) {
        const struct backup_collection *c = &backup->collections[i];
        if (c->bytes == 0 || (collection.len > 0 && !slice_is(collection, c->name))) {
            continue; /* 0: it was deleted while the backup was made */
        }
        const enum shoal_err rc = restore_collection(b, backup, i, deadline_ns, why);
        if (rc != SHOAL_OK) {
            return err_prefix(why, rc, "collection %s, the %zu before it are restored", c->name,
                              restored);
        }
        restored++;
    }
    return restored > 0 || collection.len == 0
               ? SHOAL_OK
               : err_set(why, SHOAL_ENOTFOUND, "the backup %s has no collection %.*s", backup->name,
                         (int)collection.len, collection.data);
}

enum shoal_err backups_restore(struct backups *b, struct slice name, struct slice collection,
                               uint64_t deadline_ns, struct errbuf *why)
{
    struct arena arena;
    struct backup_index index;
    arena_init(&arena, ARENA_MAX);
    enum shoal_err rc = begin_work(b, deadline_ns, &arena, &index, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    const struct backup *backup = find_whole(&index, name, collection);
    rc = backup == NULL ? refuse_no_backup(why, name)
                        : restore_from(b, backup, collection, deadline_ns, why);
    end_work(b);
done:
    arena_release(&arena);
    return rc;
}

/* --- the schedule ----------------------------------------------------------------------------- */

static enum shoal_err make_when_due(struct backups *b, uint64_t *pause_ms, struct errbuf *why)
{
    struct arena arena;
    struct backup *list = NULL;
    struct backup made;
    size_t len = 0;
    uint64_t sent = 0;
    arena_init(&arena, ARENA_MAX);
    enum shoal_err rc = backups_list(b, &arena, &list, &len, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    *pause_ms = due_in(b, list, len);
    if (*pause_ms > 0) {
        goto done;
    }
    rc = create(b, SLICE_LIT(""), true, clock_mono_ns(b->config.clock) + SCHEDULED_NS, &arena,
                &made, &sent, why);
    *pause_ms = made.created_s > 0 ? b->config.every_ms : 0;
done:
    arena_release(&arena);
    return rc;
}

static void run_schedule(void *arg)
{
    struct backups *b = arg;
    while (!atomic_load(&b->stopping)) {
        uint64_t pause_ms = 0;
        struct errbuf why = { 0 };
        const enum shoal_err rc = make_when_due(b, &pause_ms, &why);
        if (rc != SHOAL_OK && rc != SHOAL_ECANCELED) {
            pause_ms = b->config.every_ms < RETRY_MS_MAX ? b->config.every_ms : RETRY_MS_MAX;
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

static enum shoal_err open_store(struct backups *b, const char *url, struct errbuf *why)
{
    const struct backup_turn_config turn = { .url = url,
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
    rc = backup_turn_new(&turn, store, &b->turn);
    if (rc != SHOAL_OK) {
        store->ops->free(store);
        return rc;
    }
    b->store = backup_turn_store(b->turn);
    return SHOAL_OK;
}

enum shoal_err backups_new(const struct backups_config *config, struct backups **out,
                           struct errbuf *why)
{
    static const struct metric_desc last = { .name = "shoal_backup_timestamp_seconds",
                                             .help =
                                                 "When the last backup was made; 0 without one." };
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

void backups_stop(struct backups *b)
{
    mutex_lock(&b->mutex);
    atomic_store(&b->stopping, true);
    cond_broadcast(&b->changed);
    mutex_unlock(&b->mutex);
    if (b->turn != NULL) {
        backup_turn_stop(b->turn);
    }
}

void backups_free(struct backups *b)
{
    if (b == NULL) {
        return;
    }
    backups_stop(b);
    thread_join(&b->thread);
    backup_turn_free(b->turn);
    cond_release(&b->changed);
    mutex_release(&b->mutex);
    mem_free(b);
}
