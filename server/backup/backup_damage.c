#include "server/backup/backup_damage.h"

#include "base/array.h"
#include "server/backup/store_contents.h"

#include <string.h>

static const atomic_bool *stopping(const struct backups_work *work)
{
    return &work->site->backups->targets.stopping;
}

/* Drops the parts that are not known to be bad from the list. */
static void keep_bad_parts(const struct backups_work *work, uint64_t object,
                           struct backup_parts *parts)
{
    const size_t had = parts->len;
    backup_checks_mark(&work->checks, object, parts);
    parts->len = 0;
    for (size_t i = 0; i < had; i++) {
        if (parts->list[i].health == PART_BAD) {
            parts->list[parts->len++] = parts->list[i];
        }
    }
}

/* Records what a call has found out about the parts, and passes its error on unless that is damage.
 */
static enum shoal_err learn(struct backups_work *work, uint64_t object,
                            const struct backup_parts *parts, enum shoal_err rc)
{
    TRY(backup_checks_learn(&work->checks, object, parts));
    return rc == SHOAL_ECORRUPT ? SHOAL_OK : rc;
}

/* --- assessing -------------------------------------------------------------------------------- */

/* Reads those of the bad parts that were not read during this work. */
static enum shoal_err read_again(struct backups_work *work, const struct stored_copy *copy,
                                 struct backup_parts *bad, struct errbuf *why)
{
    struct sleep_store sleeper;
    struct backup_parts unseen = { .list = bad->list };
    for (size_t i = 0; i < bad->len; i++) {
        const struct backup_part part = bad->list[i];
        if (!backup_checks_find(&work->checks, copy->object, part.sha256)->was_seen) {
            bad->list[i] = bad->list[unseen.len];
            bad->list[unseen.len++] = part;
        }
    }
    return learn(
        work, copy->object, &unseen,
        backup_parts_check(&unseen, stored_copy_store(work, copy, &sleeper), stopping(work), why));
}

/* SHOAL_ECORRUPT: the copy cannot be restored. */
static enum shoal_err assess_copy(struct backups_work *work, const struct stored_copy *copy,
                                  struct errbuf *why)
{
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    TRY(stored_copy_load(work, copy, &parts, why));
    keep_bad_parts(work, copy->object, &parts);
    TRY(copy->may_read ? read_again(work, copy, &parts, why) : SHOAL_OK);
    const char *first = NULL;
    size_t count = 0;
    for (size_t i = 0; i < parts.len; i++) {
        struct bad_part *bad = backup_checks_find(&work->checks, copy->object,
                                                  parts.list[i].sha256);
        if (bad != NULL) {
            bad->is_needed = true;
            first = count++ == 0 ? bad->sha256 : first;
        }
    }
    err_clear(why);
    if (count > 1) {
        return err_set(why, SHOAL_ECORRUPT, "%zu parts are lost, damaged or unreadable, such as %s",
                       count, first);
    }
    return count == 0
               ? SHOAL_OK
               : err_set(why, SHOAL_ECORRUPT, "the part %s is lost, damaged or unreadable", first);
}

static enum shoal_err describe_loss(struct arena *arena, const struct stored_copy *copy,
                                    const char *reason, struct backup_loss *out)
{
    char sleeper[BACKUP_NAME_MAX];
    backups_name_copy(copy->object, sleeper);
    const char *name = copy->backup != NULL ? copy->backup->name : sleeper;
    *out = (struct backup_loss){
        .backup = arena_strndup(arena, name, strlen(name)),
        .collection = arena_strndup(arena, copy->collection, strlen(copy->collection)),
        .object = copy->object,
        .reason = arena_strndup(arena, reason, strlen(reason)),
    };
    return out->backup == NULL || out->collection == NULL || out->reason == NULL ? SHOAL_ENOMEM
                                                                                 : SHOAL_OK;
}

enum shoal_err backup_damage_assess(struct backups_work *work, struct errbuf *why)
{
    struct backup_checks *checks = &work->checks;
    SCOPED(store_contents_release) struct store_contents all = { .list = NULL };
    struct backup_loss *losses = NULL;
    size_t len = 0;
    size_t cap = 0;
    if (!checks->has_findings) {
        return SHOAL_OK;
    }
    TRY(store_contents_list(work, &all, why));
    for (size_t i = 0; i < all.len; i++) {
        struct errbuf cause = { 0 };
        const enum shoal_err rc = assess_copy(work, &all.list[i], &cause);
        if (rc == SHOAL_ECORRUPT) {
            TRY(ARRAY_RESERVE(checks->arena, losses, len, &cap, 1));
            TRY(describe_loss(checks->arena, &all.list[i], err_why(&cause, rc), &losses[len++]));
        } else if (rc != SHOAL_OK) {
            return err_set(why, rc, "%s", err_why(&cause, rc));
        }
    }
    checks->losses = losses;
    checks->losses_len = len;
    backup_checks_forget_unneeded(checks);
    backup_checks_apply(checks, &work->index);
    return SHOAL_OK;
}

/* --- repairing -------------------------------------------------------------------------------- */

/* Takes the parts of a sleeping snapshot that are bad in `object`, which is that snapshot or 0 for
 * the backups, from the other of the two. */
static enum shoal_err copy_bad_parts(struct backups_work *work, const struct stored_copy *sleeper,
                                     uint64_t object, struct errbuf *why)
{
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    struct sleep_store objects = sleep_store_make(work->store, sleeper->object);
    uint64_t sent = 0;
    const enum shoal_err rc = stored_copy_load(work, sleeper, &parts, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ECORRUPT ? SHOAL_OK : rc;
    }
    keep_bad_parts(work, object, &parts);
    return learn(work, object, &parts,
                 backup_parts_copy(&parts, object == 0 ? &objects.base : work->store,
                                   object == 0 ? work->store : &objects.base, stopping(work), &sent,
                                   why));
}

/* The turn of sleep keeps the snapshot from being removed meanwhile, which would leave the part. */
static enum shoal_err repair_sleeper(struct backups_work *work, const struct stored_copy *sleeper,
                                     struct errbuf *why)
{
    TRY(backup_target_begin(work->site->target, CHANNEL_SLEEP, work->deadline_ns, why));
    const enum shoal_err rc = copy_bad_parts(work, sleeper, sleeper->object, why);
    backup_target_end(work->site->target, CHANNEL_SLEEP);
    return rc;
}

/* Plain parts of a store that has a key by now are not sent again. */
static enum shoal_err send_bad_parts(struct backups_work *work, struct slice name, const char *path,
                                     const char *sha256, struct errbuf *why)
{
    SCOPED(backup_parts_release) struct backup_parts parts = { .list = NULL };
    uint64_t sent = 0;
    SCOPED(collection_key_wipe)
    struct collection_key key = store_keys_collection(&work->site->target->keys, name);
    TRY(backup_parts_cut(path, sha256, &key.key, NULL, NULL, &parts, why));
    keep_bad_parts(work, 0, &parts);
    return learn(work, 0, &parts,
                 backup_parts_send(&parts, path, work->store, stopping(work), &sent, why));
}

/* Takes a snapshot of the collection, if that is awake and may go to this store. */
static enum shoal_err repair_from_live(struct backups_work *work, const char *collection,
                                       struct errbuf *why)
{
    const struct backups_config *config = &work->site->backups->config;
    const struct slice name = slice_from_str(collection);
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(config->directory);
    const struct catalog_collection *c = catalog_map_find(m, name);
    struct snapshot_file file;
    char path[DISK_PATH_MAX];
    if (c == NULL || catalog_is_asleep(c) ||
        backup_target_admit(work->site->target, c, NULL) != SHOAL_OK) {
        return SHOAL_OK;
    }
    TRY(snapshots_take(config->snapshots, name, NULL, work->deadline_ns, path, &file, why));
    const enum shoal_err rc = send_bad_parts(work, name, path, file.sha256, why);
    (void)config->disk->remove_file(config->disk->arg, path, NULL); /* A start removes it too. */
    return rc;
}

static bool is_damaged_in_backups(const struct backups_work *work, const char *collection)
{
    for (size_t i = 0; i < work->index.len; i++) {
        const struct backup_collection *c = backup_find(&work->index.list[i],
                                                        slice_from_str(collection));
        if (c != NULL && c->is_damaged) {
            return true;
        }
    }
    return false;
}

static enum shoal_err repair_subject(struct backups_work *work, const struct stored_copy *copy,
                                     struct errbuf *why)
{
    if (copy->object != 0 && backup_checks_have_lost(&work->checks, copy->object)) {
        TRY(repair_sleeper(work, copy, why));
    }
    if (!is_damaged_in_backups(work, copy->collection)) {
        return SHOAL_OK;
    }
    return copy->object != 0 ? copy_bad_parts(work, copy, 0, why)
                             : repair_from_live(work, copy->collection, why);
}

enum shoal_err backup_damage_repair(struct backups_work *work, struct errbuf *why)
{
    SCOPED(store_contents_release) struct store_contents all = { .list = NULL };
    struct errbuf failure = { 0 };
    if (work->checks.bad_len == 0) {
        return SHOAL_OK;
    }
    TRY(store_contents_list(work, &all, why));
    for (size_t i = 0; i < all.len; i += store_contents_run(&all, &all.list[i])) {
        const struct stored_copy *copy = &all.list[i];
        struct errbuf cause = { 0 };
        const enum shoal_err rc = copy->may_read ? repair_subject(work, copy, &cause) : SHOAL_OK;
        if (rc != SHOAL_OK) {
            (void)err_set(&failure, rc, "collection %s is not repaired: %s", copy->collection,
                          err_why(&cause, rc));
        }
    }
    work->checks.wants_repair = failure.code != SHOAL_OK;
    TRY(backup_damage_assess(work, why));
    return failure.code == SHOAL_OK ? SHOAL_OK : err_pass(why, &failure);
}
