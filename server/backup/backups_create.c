#include "base/log.h"
#include "server/backup/backup_catalog.h"
#include "server/backup/backup_parts.h"
#include "server/backup/backups_private.h"
#include "server/backup/sealed_copy.h"
#include "server/backup/sleep_store.h"
#include "server/backup/store_sharing.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

/* When the store refuses so many collections in a row, the fault is not theirs. */
#define REFUSALS_MAX 3u

/* A backup while it is made or completed. */
struct backup_job {
    struct backups_work *work;
    struct backup_target *target;
    const struct backups_config *config;
    struct backup *backup;
    uint64_t sent;
    struct collection_key key; /* of the collection that is being saved */
    bool is_partial;           /* It goes on without a collection that cannot be saved. */
    bool is_store_at_fault;    /* for the last failure */
    unsigned refusals;         /* by the store, since a collection was last saved */
    struct errbuf refusal;     /* the last of them */
};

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

void backups__prune(struct backups_work *work)
{
    struct errbuf why = { 0 };
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = work->index.len; i-- > 0 && rc == SHOAL_OK;) {
        struct backup *backup = &work->index.list[i];
        if (!backup->is_whole && backup_owner_may_prune(&work->owner, backup)) {
            rc = backup_remove(&work->index, work->store, backup, &why);
        }
    }
    if (rc != SHOAL_OK) {
        log_warn("old backups stay in the store", LOG_ERR(rc, &why));
        (void)err_prefix(&why, rc, "old backups cannot be removed");
    }
    backup_target_set_trouble(work->site->target, TROUBLE_PRUNING, rc == SHOAL_OK ? "" : why.text);
}

/* --- the lists of a backup -------------------------------------------------------------------- */

/* Makes room for `more` further collections, and for as many gaps as there can be then. */
static enum shoal_err make_room(struct backup_job *job, size_t more)
{
    struct backup *backup = job->backup;
    const size_t len = backup->collections_len + more + 1;
    struct backup_collection *list = arena_array(job->work->arena, len, sizeof(*list));
    struct backup_gap *gaps = arena_array(job->work->arena, backup->gaps_len + len, sizeof(*gaps));
    if (list == NULL || gaps == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < backup->collections_len; i++) {
        list[i] = backup->collections[i];
    }
    for (size_t i = 0; i < backup->gaps_len; i++) {
        gaps[i] = backup->gaps[i];
    }
    backup->collections = list;
    backup->gaps = gaps;
    /* Each further collection is added, and then opens a gap or moves one. */
    return backup_index_names(backup, 2 * more, job->work->arena);
}

static enum shoal_err add_collection(struct backup_job *job, const char *name)
{
    const char *kept = arena_strndup(job->work->arena, name, strlen(name));
    if (kept == NULL) {
        return SHOAL_ENOMEM;
    }
    hash_map_add(&job->backup->names, hash_slice(slice_from_str(kept)),
                 job->backup->collections_len);
    job->backup->collections[job->backup->collections_len++] =
        (struct backup_collection){ .name = kept };
    return SHOAL_OK;
}

/* The main store also lists the collections that have no store, so that they are named. */
static bool belongs_here(struct backup_target *t, const struct catalog_collection *c)
{
    const struct backup_target *chosen = backup_targets_choose(t->all, &c->zones);
    return !catalog_is_pending(c) && t == (chosen == NULL ? &t->all->list[0] : chosen);
}

/* Adds the map's collections that the backup has not tried, or the one that is named. */
static enum shoal_err add_collections(struct backup_job *job, const struct catalog_map *m,
                                      struct slice collection, struct errbuf *why)
{
    const struct catalog_collection *one = catalog_map_resolve(m, collection);
    if (collection.len > 0 && one == NULL) {
        return err_set(why, SHOAL_ENOTFOUND, "there is no collection %.*s", (int)collection.len,
                       collection.data);
    }
    TRY(make_room(job, m->collections_len));
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        const struct slice name = slice_from_str(c->name);
        if ((collection.len > 0 ? c == one : belongs_here(job->target, c)) &&
            !backup_has(job->backup, name) && backup_find_gap(job->backup, name) == NULL) {
            TRY(add_collection(job, c->name));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err open_gap(struct backup_job *job, const char *name, enum shoal_err rc,
                               const struct errbuf *why)
{
    const char *reason = err_why(why, rc);
    const struct backup_gap gap = { .name = name,
                                    .reason = arena_strndup(job->work->arena, reason,
                                                            strlen(reason)),
                                    .is_denied = rc == SHOAL_EDENIED };
    if (gap.reason == NULL) {
        return SHOAL_ENOMEM;
    }
    /* Zones are no failure if another gateway saves the collection. The status knows that. */
    LOG_AT(gap.is_denied ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, "a backup goes on without a collection",
           LOG_STR("collection", name), LOG_ERR(rc, why), LOG_END);
    struct backup_gap *known = backup_find_gap(job->backup, slice_from_str(name));
    if (known == NULL) {
        hash_map_add(&job->backup->names, hash_slice(slice_from_str(name)), job->backup->gaps_len);
        known = &job->backup->gaps[job->backup->gaps_len++];
    }
    *known = gap;
    return SHOAL_OK;
}

/* The n-th collection is saved, and takes the place of a copy that was taken over. */
static void close_gap(struct backup *backup, size_t n)
{
    struct backup_gap *gap = backup_find_gap(backup, slice_from_str(backup->collections[n].name));
    if (gap == NULL) {
        return;
    }
    const struct slice name = slice_from_str(gap->name);
    const uint64_t hash = hash_slice(name);
    for (struct hash_cursor c = hash_map_find(&backup->names, hash); hash_map_next(&c);) {
        const size_t i = c.position;
        if (i < n && slice_is(name, backup->collections[i].name)) {
            backup->collections[i].bytes = 0;
        }
    }
    *gap = backup->gaps[--backup->gaps_len];
    hash_map_add(&backup->names, hash_slice(slice_from_str(gap->name)),
                 (size_t)(gap - backup->gaps));
}

/* --- one collection --------------------------------------------------------------------------- */

/* Loads the parts that the n-th collection has in the latest earlier backup of the same line.
 * *found is its entry there, or NULL. */
static enum shoal_err load_last_copy(const struct backup_job *job, size_t n, bool may_be_damaged,
                                     const struct backup_collection **found,
                                     struct backup_parts *parts, struct errbuf *why)
{
    const struct backups_work *work = job->work;
    const struct slice name = slice_from_str(job->backup->collections[n].name);
    *found = NULL;
    for (size_t i = work->index.len - 1; i-- > 0 && *found == NULL;) {
        const struct backup *earlier = &work->index.list[i];
        const struct backup_collection *c = backup_find(earlier, name);
        char object[BACKUP_OBJECT_NAME_MAX];
        if (c == NULL || !earlier->is_whole || !backup_owner_may_prune(&work->owner, earlier) ||
            (c->is_damaged && !may_be_damaged)) {
            continue;
        }
        backup_object(earlier, (size_t)(c - earlier->collections), object);
        const enum shoal_err rc = backup_store_blame(
            work->store, object, backup_parts_load(work->store, object, parts, why), why);
        TRY(rc == SHOAL_ECORRUPT ? SHOAL_OK : rc);
        job->work->checks.has_findings |= rc == SHOAL_ECORRUPT;
        *found = rc == SHOAL_OK ? c : NULL;
        err_clear(why);
    }
    return SHOAL_OK;
}

static enum shoal_err send_collection(struct backup_job *job, size_t i, const char *path,
                                      const char *sha256, const struct snapshot_reuse *reuse,
                                      const struct backup_parts *earlier, struct errbuf *why)
{
    char object[BACKUP_OBJECT_NAME_MAX];
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    backup_object(job->backup, i, object);
    TRY(backup_parts_cut(path, sha256, &job->key.key, reuse, earlier, &parts, why));
    job->is_store_at_fault = true; /* until the parts are sent */
    TRY(backup_parts_save(&parts, job->work->store, object, why));
    backup_checks_mark(&job->work->checks, 0, &parts);
    const enum shoal_err rc = backup_parts_send(&parts, path, job->work->store,
                                                &job->target->all->stopping, &job->sent, why);
    TRY(backup_checks_learn(&job->work->checks, 0, &parts));
    TRY(rc);
    job->is_store_at_fault = false;
    job->backup->collections[i].bytes = parts.bytes;
    return SHOAL_OK;
}

/* Gives the n-th collection the parts of the last backup, if that has them of the same sleep and
 * under the same key. SHOAL_ENOTFOUND: it has not, or one is bad. */
static enum shoal_err repeat_last_copy(struct backup_job *job, size_t n, uint64_t sleep_object,
                                       struct errbuf *why)
{
    struct backups_work *work = job->work;
    const struct backup_collection *found = NULL;
    char object[BACKUP_OBJECT_NAME_MAX];
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    TRY(load_last_copy(job, n, true, &found, &parts, why));
    if (found == NULL || found->object != sleep_object ||
        !backup_parts_have_key(&parts, &job->key.key)) {
        return SHOAL_ENOTFOUND;
    }
    backup_checks_mark(&work->checks, 0, &parts);
    const enum shoal_err rc = backup_parts_look(&parts, work->store, &job->target->all->stopping,
                                                why);
    TRY(rc == SHOAL_ECORRUPT ? SHOAL_ENOTFOUND : rc);
    backup_object(job->backup, n, object);
    TRY(backup_parts_save(&parts, work->store, object, why));
    job->backup->collections[n].bytes = parts.bytes;
    return SHOAL_OK;
}

static enum shoal_err recut_through(struct backup_job *job, size_t i, struct backup_target *home,
                                    struct sleep_store *from, const struct backup_parts *parts,
                                    const char *path, struct errbuf *why)
{
    char sha256[DIGEST_HEX_LEN + 1];
    TRY(parts->is_sealed
            ? sealed_copy_write_file(home, from->object, parts->sha256, path, why)
            : backup_parts_fetch(parts, &from->base, NULL, path, &home->all->stopping, why));
    TRY(digest_path(path, sha256, why));
    return send_collection(job, i, path, sha256, NULL, NULL, why);
}

/* A collection that sleeps plain, or under another store's key, passes through a file once. */
static enum shoal_err encrypt_sleeper(struct backup_job *job, size_t i, struct backup_target *home,
                                      struct sleep_store *from, const struct backup_parts *parts,
                                      struct errbuf *why)
{
    const struct disk *disk = job->config->disk;
    char path[DISK_PATH_MAX];
    const enum shoal_err repeated = repeat_last_copy(job, i, from->object, why);
    if (repeated != SHOAL_ENOTFOUND) {
        return repeated;
    }
    err_clear(why);
    TRY(snapshots_upload_path(job->config->snapshots, path, why));
    const enum shoal_err rc = recut_through(job, i, home, from, parts, path, why);
    (void)disk->remove_file(disk->arg, path, NULL); /* A start removes it too. */
    return rc;
}

/* Copies a sleeping collection without waking it. */
static enum shoal_err copy_sleeper(struct backup_job *job, size_t i,
                                   const struct catalog_collection *asleep, struct errbuf *why)
{
    char object[BACKUP_OBJECT_NAME_MAX];
    struct backup_target *home = backup_targets_locate(job->target->all, asleep);
    struct sleep_store from = sleep_store_make(
        home == job->target ? job->work->store : backup_target_store(home, CHANNEL_WAKE),
        asleep->sleep.object);
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    backup_object(job->backup, i, object);
    TRY(sleep_store_load(&from, asleep->sleep.sha256, &parts, why));
    if (!backup_parts_have_key(&parts, &job->key.key)) {
        TRY(encrypt_sleeper(job, i, home, &from, &parts, why));
        job->backup->collections[i].object = asleep->sleep.object;
        return SHOAL_OK;
    }
    TRY(backup_parts_save(&parts, job->work->store, object, why));
    backup_checks_mark(&job->work->checks, 0, &parts);
    const enum shoal_err rc = backup_parts_copy(&parts, &from.base, job->work->store,
                                                &job->target->all->stopping, &job->sent, why);
    TRY(backup_checks_learn(&job->work->checks, 0, &parts));
    TRY(rc);
    job->backup->collections[i].bytes = parts.bytes;
    job->backup->collections[i].object = asleep->sleep.object;
    return SHOAL_OK;
}

static bool is_dropped(const struct backup_job *job, const char *name)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(job->config->directory);
    return catalog_map_find(m, slice_from_str(name)) == NULL;
}

/* What is unchanged since `earlier` is not read. */
static enum shoal_err take_and_send(struct backup_job *job, size_t i,
                                    const struct backup_parts *earlier, struct errbuf *why)
{
    struct snapshots *snapshots = job->config->snapshots;
    const struct disk *disk = job->config->disk;
    const struct slice name = slice_from_str(job->backup->collections[i].name);
    const uint64_t deadline_ns = job->work->deadline_ns;
    SCOPED(buf_release) struct buf stamps = buf_make(BACKUP_OBJECT_MAX);
    const struct snapshot_reuse reuse = { earlier->members, earlier->members_len, &stamps };
    struct snapshot_file file;
    char path[DISK_PATH_MAX];
    enum shoal_err rc = snapshots_take(snapshots, name, &reuse, deadline_ns, path, &file, why);
    if (rc == SHOAL_ENOTFOUND && !is_dropped(job, name.data)) { /* It was made anew just now. */
        rc = snapshots_take(snapshots, name, &reuse, deadline_ns, path, &file, why);
    }
    TRY(rc);
    rc = send_collection(job, i, path, file.sha256, &reuse, earlier, why);
    (void)disk->remove_file(disk->arg, path, NULL); /* A start removes it too. */
    return rc;
}

/* If a part that is to be reused is bad in the store, all is read again. */
static enum shoal_err save_changes(struct backup_job *job, size_t i, struct errbuf *why)
{
    const struct backup_collection *found = NULL;
    SCOPED(backup_parts_release) struct backup_parts earlier = { .list = NULL };
    job->is_store_at_fault = true;
    TRY(load_last_copy(job, i, true, &found, &earlier, why));
    if (!backup_parts_have_key(&earlier, &job->key.key)) {
        backup_parts_release(&earlier);
    }
    job->is_store_at_fault = false;
    const enum shoal_err rc = take_and_send(job, i, &earlier, why);
    if (rc != SHOAL_ECORRUPT || !job->is_store_at_fault || earlier.members_len == 0) {
        return rc;
    }
    log_warn("a backup reads a whole collection again", LOG_ERR(rc, why));
    err_clear(why);
    job->is_store_at_fault = false;
    return take_and_send(job, i, &(struct backup_parts){ .list = NULL }, why);
}

static enum shoal_err save_collection(struct backup_job *job, size_t i, struct errbuf *why)
{
    struct backup_collection *saved = &job->backup->collections[i];
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(job->config->directory);
    const struct catalog_collection *c = catalog_map_find(m, slice_from_str(saved->name));
    job->is_store_at_fault = false;
    job->key = store_keys_collection(&job->target->keys, slice_from_str(saved->name));
    saved->is_encrypted = cipher_key_is_set(&job->key.key);
    saved->saved_ms = directory_time_ns(job->config->directory, TIME_OF_BACKUPS) / NS_PER_MS;
    TRY(c == NULL ? SHOAL_OK : backup_target_admit(job->target, c, why));
    if (c != NULL && c->zones.is_limited) {
        TRY_ALLOC(
            saved->zones = arena_strndup(job->work->arena, c->zones.list, strlen(c->zones.list)));
    }
    if (c != NULL && catalog_is_asleep(c)) {
        const enum shoal_err rc = copy_sleeper(job, i, c, why);
        /* Taking a snapshot finds out whether it has woken meanwhile, or is damaged. */
        if (rc != SHOAL_ECORRUPT) {
            job->is_store_at_fault = rc != SHOAL_OK;
            return rc;
        }
    }
    return save_changes(job, i, why);
}

static enum shoal_err refuse_gap(const struct backup_job *job, const char *name, enum shoal_err rc,
                                 const struct errbuf *cause, struct errbuf *why)
{
    if (job->is_store_at_fault) {
        return err_set(why, rc, "collection %s: %s", name, err_why(cause, rc));
    }
    return err_set(why, rc == SHOAL_EDENIED ? rc : SHOAL_EUNAVAILABLE,
                   "collection %s cannot be saved, so no backup was made (`partial` saves the "
                   "others): %s",
                   name, err_why(cause, rc));
}

/* Names the collections from `from` on in the index, and then stores them. A backup of all goes on
 * without one that was dropped, and a partial one without one that cannot be saved. Its size then
 * stays 0. */
static enum shoal_err save_from(struct backup_job *job, size_t from, struct errbuf *why)
{
    struct backup *backup = job->backup;
    enum shoal_err rc = backup_index_save(&job->work->index, job->work->store, why);
    job->is_store_at_fault = rc != SHOAL_OK;
    for (size_t i = from; i < backup->collections_len && rc == SHOAL_OK; i++) {
        const char *name = backup->collections[i].name;
        struct errbuf cause = { 0 };
        const enum shoal_err failure = save_collection(job, i, &cause);
        if (failure == SHOAL_OK) {
            job->refusals = 0;
            close_gap(backup, i);
            continue;
        }
        if (job->is_store_at_fault) {
            job->refusals++;
            (void)err_set(&job->refusal, failure, "%s", err_why(&cause, failure));
        }
        if (!backup->is_of_all || job->refusals == REFUSALS_MAX ||
            atomic_load(&job->target->all->stopping)) {
            return err_set(why, failure, "collection %s: %s", name, err_why(&cause, failure));
        }
        if (is_dropped(job, name)) {
            log_info("a collection was dropped during a backup", LOG_STR("collection", name));
        } else if (job->is_partial) {
            rc = open_gap(job, name, failure, &cause);
        } else {
            return refuse_gap(job, name, failure, &cause, why);
        }
    }
    return rc;
}

/* A job that replaces a collection makes the new one before it drops the old one. So if one was
 * dropped before its turn, those that were made since the backup began are stored as well. */
static enum shoal_err save_successors(struct backup_job *job, struct errbuf *why)
{
    const size_t had = job->backup->collections_len;
    if (backup_stored_len(job->backup) + job->backup->gaps_len == had) {
        return SHOAL_OK;
    }
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(job->config->directory);
    TRY(add_collections(job, m, SLICE_LIT(""), why));
    return job->backup->collections_len == had ? SHOAL_OK : save_from(job, had, why);
}

/* --- last good copies ------------------------------------------------------------------------- */

/* Gives the n-th collection its last sound copy, or else a damaged one, which may yet be repaired.
 */
static enum shoal_err take_over(struct backup_job *job, size_t n, struct errbuf *why)
{
    struct backups_work *work = job->work;
    const struct backup_collection *found = NULL;
    char object[BACKUP_OBJECT_NAME_MAX];
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    TRY(load_last_copy(job, n, false, &found, &parts, why));
    TRY(found == NULL ? load_last_copy(job, n, true, &found, &parts, why) : SHOAL_OK);
    if (found == NULL) {
        return SHOAL_OK;
    }
    backup_object(job->backup, n, object);
    TRY(backup_parts_save(&parts, work->store, object, why));
    job->backup->collections[n] = *found;
    const enum shoal_err rc = backup_parts_look(&parts, work->store, &job->target->all->stopping,
                                                why);
    TRY(rc == SHOAL_ECORRUPT ? SHOAL_OK : rc);
    err_clear(why);
    return backup_checks_learn(&work->checks, 0, &parts);
}

/* A collection that has moved to the store of another gateway leaves this one with the old backups.
 */
static bool is_kept_elsewhere(const struct backup_job *job, const struct gateway_notices *others,
                              const char *name)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(job->config->directory);
    const struct catalog_collection *c = catalog_map_find(m, slice_from_str(name));
    return c != NULL && !zone_set_allows(&c->zones, job->target->zone) &&
           store_sharing_covers(job->config, others, &c->zones);
}

/* New zones have given the collection another store of this gateway, which has no copy yet. */
static bool is_in_transit(const struct backup_job *job, const struct catalog_map *m,
                          const char *name)
{
    const struct catalog_collection *c = catalog_map_find(m, slice_from_str(name));
    return c != NULL && !belongs_here(job->target, c) &&
           !backups__has_saved(backups__site_of(job->work->site->backups, c), name) &&
           !backup_has(job->backup, slice_from_str(name)) &&
           backup_find_gap(job->backup, slice_from_str(name)) == NULL;
}

/* Only the schedule prunes, so only its backups need these. */
static enum shoal_err add_those_in_transit(struct backup_job *job)
{
    const struct backup *last = backup_owner_last(&job->work->owner, &job->work->index, true);
    if (last == NULL || !job->backup->is_scheduled) {
        return SHOAL_OK;
    }
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(job->config->directory);
    TRY(make_room(job, last->collections_len));
    for (size_t i = 0; i < last->collections_len; i++) {
        if (last->collections[i].bytes > 0 && is_in_transit(job, m, last->collections[i].name)) {
            TRY(add_collection(job, last->collections[i].name));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err keep_last_copies(struct backup_job *job, struct errbuf *why)
{
    struct backup *backup = job->backup;
    SCOPED(gateway_notices_release) struct gateway_notices others = { .list = NULL };
    const size_t had = backup->collections_len;
    TRY(store_sharing_read(job->config, &others));
    TRY(make_room(job, backup->gaps_len));
    for (size_t i = 0; i < backup->gaps_len; i++) {
        if (!is_kept_elsewhere(job, &others, backup->gaps[i].name)) {
            TRY(add_collection(job, backup->gaps[i].name));
        }
    }
    TRY(add_those_in_transit(job));
    if (backup->collections_len > had) {
        TRY(backup_index_save(&job->work->index, job->work->store, why));
    }
    for (size_t i = had; i < backup->collections_len; i++) {
        TRY(take_over(job, i, why));
    }
    return SHOAL_OK;
}

/* --- a backup --------------------------------------------------------------------------------- */

static struct backup_job begin_job(struct backups_work *work, struct backup *backup,
                                   bool is_partial)
{
    struct backup_target *t = work->site->target;
    return (struct backup_job){
        .work = work, .target = t, .config = t->config, .backup = backup, .is_partial = is_partial
    };
}

/* A backup that has saved no collection has failed. The exception is a scheduled one whose
 * collections only wait for a gateway in their zones, which adds them to it. */
static enum shoal_err check_some_saved(const struct backup_job *job, struct errbuf *why)
{
    const struct backup *backup = job->backup;
    if (backup_stored_len(backup) > 0) {
        return SHOAL_OK;
    }
    if (job->refusals > 0) {
        return err_pass(why, &job->refusal);
    }
    for (const struct backup_gap *gap = backup->gaps; gap < backup->gaps + backup->gaps_len;
         gap++) {
        if (!gap->is_denied || !backup->is_scheduled) {
            return err_set(why, gap->is_denied ? SHOAL_EDENIED : SHOAL_EUNAVAILABLE,
                           "nothing was saved: collection %s: %s", gap->name, gap->reason);
        }
    }
    return SHOAL_OK;
}

/* Fills in the backup, which lies just behind the index's list, and stores all that it holds. */
static enum shoal_err store_all(struct backup_job *job, struct slice collection, struct errbuf *why)
{
    struct backups_work *work = job->work;
    SCOPED(catalog_map_unref) struct catalog_map *first = directory_map(job->config->directory);
    TRY(add_collections(job, first, collection, why));
    work->index.len++;
    TRY(save_from(job, 0, why));
    TRY(save_successors(job, why));
    TRY(check_some_saved(job, why));
    TRY(keep_last_copies(job, why));
    return backup_catalog_save(job->config, work->store, first, work->deadline_ns, job->backup,
                               why);
}

enum shoal_err backups__make(struct backups_work *work, const struct backup_order *order,
                             struct backup *out, uint64_t *sent, struct errbuf *why)
{
    TRY(backups__encrypt(work, why));
    backups__prune(work);
    backups__scrub_share(work); /* It comes first, so that this backup replaces what it finds. */
    struct backup *backup = &work->index.list[work->index.len];
    struct backup_job job = begin_job(work, backup, order->is_partial);
    *backup = (struct backup){ .created_s = order->created_s,
                               .cluster = work->owner.cluster,
                               .zone = job.target->zone,
                               .is_detached = !work->owner.is_owner,
                               .is_encrypted = store_keys_have_master(&job.target->keys),
                               .is_scheduled = order->is_scheduled,
                               .is_of_all = order->collection.len == 0 };
    name_backup(&work->index, backup->created_s, backup->name);
    enum shoal_err rc = store_all(&job, order->collection, why);
    *sent += job.sent;
    if (rc != SHOAL_OK) {
        if (!job.is_store_at_fault && !atomic_load(&job.target->all->stopping)) {
            backups__prune(work);
        }
        TRY(backups__record_findings(work));
        return rc;
    }
    backup->is_whole = true;
    backups__assess(work);
    backup_owner_expire(&work->owner, &work->index, order->is_scheduled ? job.config->keep : 0);
    TRY(backup_index_save(&work->index, work->store, why));
    backup->is_latest = !backup->is_damaged &&
                        backup == backup_owner_latest(&work->index, backup->cluster, SLICE_LIT(""));
    *out = *backup;
    log_info("backup made", LOG_STR("name", out->name), LOG_STR("store", job.target->url),
             LOG_U64("collections", backup_stored_len(out)), LOG_U64("missing", out->gaps_len),
             LOG_U64("tenants", out->tenants), LOG_U64("sent_bytes", job.sent));
    if (out->is_detached) {
        log_warn("the backup is detached: " BACKUP_DETACHED_ADVICE, LOG_STR("name", out->name));
    }
    atomic_store(&job.target->needs_sync, true);
    rc = backup_owner_tidy(&work->owner, work->store, &work->index, why);
    backups__prune(work);
    TRY(backups__record_for_repair(work));
    return rc;
}

static bool may_retry(struct backup_target *t, const struct backup_gap *gap)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(t->config->directory);
    const struct catalog_collection *c = catalog_map_find(m, slice_from_str(gap->name));
    return c != NULL && belongs_here(t, c) && backup_target_admit(t, c, NULL) == SHOAL_OK;
}

bool backups__can_complete(const struct backups_work *work, const struct backup *backup)
{
    size_t i = 0;
    while (i < backup->gaps_len && !may_retry(work->site->target, &backup->gaps[i])) {
        i++;
    }
    return i < backup->gaps_len;
}

/* Drops the entries from `from` on that have left nothing in the store, so that a collection which
 * fails for days does not fill the index. */
static void drop_empty_tries(struct backup_job *job, size_t from)
{
    char object[BACKUP_OBJECT_NAME_MAX];
    struct backup_store *store = job->work->store;
    for (; job->backup->collections_len > from; job->backup->collections_len--) {
        backup_object(job->backup, job->backup->collections_len - 1, object);
        if (job->backup->collections[job->backup->collections_len - 1].bytes > 0 ||
            store->ops->look(store, object, NULL, NULL) != SHOAL_ENOTFOUND) {
            return;
        }
    }
}

enum shoal_err backups__complete(struct backups_work *work, struct backup *backup,
                                 struct errbuf *why)
{
    struct backup_job job = begin_job(work, backup, true);
    const size_t had = backup->collections_len;
    const size_t gaps_len = backup->gaps_len;
    TRY(backups__encrypt(work, why));
    TRY(make_room(&job, gaps_len));
    for (size_t i = 0; i < gaps_len; i++) {
        if (may_retry(job.target, &backup->gaps[i])) {
            TRY(add_collection(&job, backup->gaps[i].name));
        }
    }
    TRY(save_from(&job, had, why));
    drop_empty_tries(&job, had);
    TRY(backup_index_save(&work->index, work->store, why));
    if (backup->gaps_len < gaps_len) {
        log_info("a backup got collections that it lacked", LOG_STR("name", backup->name),
                 LOG_U64("missing", backup->gaps_len));
        atomic_store(&job.target->needs_sync, true);
    }
    TRY(backups__record_findings(work));
    return backups__remember(work);
}

/* --- when asked ------------------------------------------------------------------------------- */

static enum shoal_err make_next(struct backups_work *work, bool adopts,
                                const struct backup_order *order, struct made_backups *out,
                                struct errbuf *why)
{
    TRY(adopts ? backup_owner_inherit(&work->owner, work->store, why) : SHOAL_OK);
    TRY(backups__make(work, order, &out->list[out->len], &out->sent, why));
    out->len++;
    return SHOAL_OK;
}

static enum shoal_err create_in(struct backup_site *site, const struct backup_request *request,
                                struct arena *arena, struct made_backups *out, struct errbuf *why)
{
    struct backups_work work;
    TRY(backups__begin(site, request->deadline_ns, arena, &work, why));
    /* The backups of one request have one name, unless a store has a later one already. */
    const uint64_t last_s = work.index.len == 0 ? 0 : work.index.list[work.index.len - 1].created_s;
    const bool follows_first = out->len > 0 && out->list[0].created_s >= last_s;
    const struct backup_order order = {
        .collection = request->collection,
        .is_partial = request->is_partial,
        .created_s = follows_first ? out->list[0].created_s : backups__now_s(site->backups),
    };
    const enum shoal_err rc = make_next(&work, request->adopts, &order, out, why);
    if (request->collection.len == 0) {
        backups__note_outcome(site, rc, why);
    }
    backups__end(&work);
    return rc;
}

enum shoal_err backups_create(struct backups *b, const struct backup_request *request,
                              struct arena *arena, struct made_backups *out, struct errbuf *why)
{
    enum shoal_err failure = SHOAL_OK;
    out->len = 0;
    out->sent = 0;
    if (request->collection.len > 0) {
        struct catalog_map *m = directory_map(b->config.directory);
        struct backup_site *site = backups__site_of(b, catalog_map_resolve(m, request->collection));
        catalog_map_unref(m);
        return create_in(site, request, arena, out, why);
    }
    for (size_t i = 0; i < b->targets.len; i++) {
        struct errbuf cause = { 0 };
        const enum shoal_err rc = create_in(&b->sites[i], request, arena, out, &cause);
        if (backups__name_store(&b->sites[i], rc, &cause) != SHOAL_OK) {
            failure = err_set(why, rc, "%s", err_why(&cause, rc));
        }
    }
    return failure == SHOAL_OK || out->len == 0
               ? failure
               : err_prefix(why, failure, "only %zu of %zu stores got a backup", out->len,
                            b->targets.len);
}
