#include "base/log.h"
#include "server/backup/backup_catalog.h"
#include "server/backup/backup_parts.h"
#include "server/backup/backups_private.h"
#include "server/backup/sleep_store.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define NS_PER_S UINT64_C(1000000000)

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

/* Removes what was given up or has expired. Another cluster's may be under way, and stays. */
static enum shoal_err prune(struct backups *b, struct backups_work *work, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = work->index.len; i-- > 0 && rc == SHOAL_OK;) {
        struct backup *backup = &work->index.list[i];
        if (!backup->is_whole && backup_owner_may_prune(&work->owner, backup)) {
            rc = backup_remove(&work->index, b->store, backup, why);
        }
    }
    return rc;
}

/* --- collections ------------------------------------------------------------------------------ */

/* Adds the map's collections that the backup has not stored, or the one that is named. */
static enum shoal_err add_collections(const struct catalog_map *m, struct slice collection,
                                      struct arena *arena, struct backup *backup,
                                      struct errbuf *why)
{
    const struct catalog_collection *one = catalog_map_resolve(m, collection);
    if (collection.len > 0 && one == NULL) {
        return err_set(why, SHOAL_ENOTFOUND, "there is no collection %.*s", (int)collection.len,
                       collection.data);
    }
    size_t len = backup->collections_len;
    struct backup_collection *list = arena_array(arena, len + m->collections_len + 1,
                                                 sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        list[i] = backup->collections[i];
    }
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        if (catalog_is_pending(c) || (collection.len > 0 && c != one) ||
            backup_has(backup, slice_from_str(c->name))) {
            continue;
        }
        const char *name = arena_strndup(arena, c->name, strlen(c->name));
        if (name == NULL) {
            return SHOAL_ENOMEM;
        }
        list[len++] = (struct backup_collection){ .name = name };
    }
    backup->collections = list;
    backup->collections_len = len;
    return SHOAL_OK;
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

/* SHOAL_EDENIED: the collection may not go to the store. */
static enum shoal_err check_zones(struct backups *b, struct slice name, struct errbuf *why)
{
    struct catalog_map *m = directory_map(b->config.directory);
    const struct catalog_collection *c = catalog_map_find(m, name);
    const enum shoal_err rc =
        c == NULL || zone_set_allows(&c->zones, b->config.zone == NULL ? "" : b->config.zone)
            ? SHOAL_OK
            : err_set(why, SHOAL_EDENIED,
                      "collection %s must stay in the zones [%s], and the store of backups is "
                      "outside them; if it is inside, say so by --backup-zone",
                      c->name, c->zones.list);
    catalog_map_unref(m);
    return rc;
}

static enum shoal_err copy_sleeper(struct backups *b, const struct backup *backup, size_t i,
                                   const struct catalog_collection *asleep, uint64_t *sent,
                                   struct errbuf *why)
{
    char object[BACKUP_OBJECT_NAME_MAX];
    struct sleep_store from = sleep_store_make(b->store, asleep->sleep.object);
    struct backup_parts parts;
    backup_object(backup, i, object);
    enum shoal_err rc = sleep_store_load(&from, asleep, &parts, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = backup_parts_save(&parts, b->store, object, why);
    if (rc == SHOAL_OK) {
        rc = backup_parts_copy(&parts, &from.base, b->store, &b->stopping, sent, why);
    }
    backup->collections[i].bytes = rc == SHOAL_OK ? parts.bytes : 0;
    backup_parts_release(&parts);
    return rc;
}

/* Copies a sleeping collection within the store, and returns false if that was not done. The caller
 * then takes a snapshot, which finds out whether it has woken meanwhile, or is damaged. */
static bool back_up_sleeper(struct backups *b, const struct backup *backup, size_t i,
                            uint64_t *sent)
{
    struct catalog_map *m = directory_map(b->config.directory);
    const struct catalog_collection *c = catalog_map_find(
        m, slice_from_str(backup->collections[i].name));
    const bool is_copied = c != NULL && catalog_is_asleep(c) &&
                           gateway_check_zones(b->config.gateway, &c->zones, NULL) == SHOAL_OK &&
                           copy_sleeper(b, backup, i, c, sent, NULL) == SHOAL_OK;
    catalog_map_unref(m);
    return is_copied;
}

static bool is_dropped(struct backups *b, struct slice name)
{
    struct catalog_map *m = directory_map(b->config.directory);
    const bool is_gone = catalog_map_find(m, name) == NULL;
    catalog_map_unref(m);
    return is_gone;
}

/* A backup of all goes on without a collection that was dropped; its size stays 0. */
static enum shoal_err back_up_collection(struct backups *b, const struct backup *backup, size_t i,
                                         uint64_t deadline_ns, uint64_t *sent, struct errbuf *why)
{
    const struct disk *disk = b->config.disk;
    struct backup_collection *c = &backup->collections[i];
    const struct slice name = slice_from_str(c->name);
    struct snapshot_file file;
    char path[DISK_PATH_MAX];
    if (check_zones(b, name, why) != SHOAL_OK) {
        return SHOAL_EDENIED;
    }
    if (back_up_sleeper(b, backup, i, sent)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = snapshots_take(b->config.snapshots, name, deadline_ns, path, &file, why);
    if (rc == SHOAL_ENOTFOUND && !is_dropped(b, name)) { /* It was made anew just now. */
        rc = snapshots_take(b->config.snapshots, name, deadline_ns, path, &file, why);
    }
    if (rc != SHOAL_OK && backup->is_of_all && is_dropped(b, name)) {
        log_info("a collection was dropped during a backup", LOG_STR("collection", c->name));
        err_clear(why);
        return SHOAL_OK;
    }
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "collection %s", c->name);
    }
    c->bytes = file.bytes;
    rc = send_collection(b, backup, i, path, file.sha256, sent, why);
    (void)disk->remove_file(disk->arg, path, NULL); /* at the latest with the next start */
    return rc;
}

/* Names the collections from `from` on in the index, and then stores them. */
static enum shoal_err back_up_from(struct backups *b, struct backups_work *work,
                                   const struct backup *backup, size_t from, uint64_t *sent,
                                   struct errbuf *why)
{
    enum shoal_err rc = backup_index_save(&work->index, b->store, why);
    for (size_t i = from; i < backup->collections_len && rc == SHOAL_OK; i++) {
        rc = back_up_collection(b, backup, i, work->deadline_ns, sent, why);
    }
    return rc;
}

/* A job that replaces a collection makes the new one before it drops the old one. So if one was
 * dropped before its turn, those that were made since the backup began are stored as well. */
static enum shoal_err back_up_successors(struct backups *b, struct backups_work *work,
                                         struct backup *backup, uint64_t *sent, struct errbuf *why)
{
    const size_t had = backup->collections_len;
    if (backup_stored_len(backup) == had) {
        return SHOAL_OK;
    }
    struct catalog_map *m = directory_map(b->config.directory);
    const enum shoal_err rc = add_collections(m, SLICE_LIT(""), work->arena, backup, why);
    catalog_map_unref(m);
    return rc != SHOAL_OK || backup->collections_len == had
               ? rc
               : back_up_from(b, work, backup, had, sent, why);
}

/* --- a backup --------------------------------------------------------------------------------- */

/* Fills in the backup, which lies just behind the index's list, and stores all that it holds. */
static enum shoal_err store_all(struct backups *b, struct backups_work *work, struct backup *backup,
                                struct slice collection, uint64_t *sent, struct errbuf *why)
{
    struct catalog_map *first = directory_map(b->config.directory);
    enum shoal_err rc = add_collections(first, collection, work->arena, backup, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    work->index.len++;
    rc = back_up_from(b, work, backup, 0, sent, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = back_up_successors(b, work, backup, sent, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = backup_catalog_save(&b->config, b->store, first, work->deadline_ns, backup, why);
done:
    catalog_map_unref(first);
    return rc;
}

enum shoal_err backups__make(struct backups *b, struct backups_work *work, struct slice collection,
                             bool is_scheduled, struct backup *out, uint64_t *sent,
                             struct errbuf *why)
{
    enum shoal_err rc = prune(b, work, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct backup *backup = &work->index.list[work->index.len];
    *backup = (struct backup){ .created_s = clock_wall_ns(b->config.clock) / NS_PER_S,
                               .cluster = work->owner.cluster,
                               .is_detached = !work->owner.is_owner,
                               .is_scheduled = is_scheduled,
                               .is_of_all = collection.len == 0 };
    name_backup(&work->index, backup->created_s, backup->name);
    rc = store_all(b, work, backup, collection, sent, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    backup->is_whole = true;
    backup_owner_expire(&work->owner, &work->index, is_scheduled ? b->config.keep : 0);
    rc = backup_index_save(&work->index, b->store, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    backup->is_latest = backup == backup_owner_latest(&work->index, backup->cluster, SLICE_LIT(""));
    *out = *backup;
    metric_set(b->last_gauge, (double)out->created_s);
    log_info("backup made", LOG_STR("name", out->name),
             LOG_U64("collections", backup_stored_len(out)), LOG_U64("tenants", out->tenants),
             LOG_U64("sent_bytes", *sent));
    if (out->is_detached) {
        log_warn("the backup is detached: " BACKUP_DETACHED_ADVICE, LOG_STR("name", out->name));
    }
    rc = backup_owner_tidy(&work->owner, b->store, &work->index, why);
    return rc == SHOAL_OK ? prune(b, work, why) : rc;
}

enum shoal_err backups_create(struct backups *b, const struct backup_request *request,
                              struct arena *arena, struct backup *out, uint64_t *sent,
                              struct errbuf *why)
{
    struct backups_work work;
    *sent = 0;
    enum shoal_err rc = backups__begin(b, request->deadline_ns, arena, &work, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (request->adopts) {
        rc = backup_owner_inherit(&work.owner, b->store, why);
    }
    if (rc == SHOAL_OK) {
        rc = backups__make(b, &work, request->collection, false, out, sent, why);
    }
    metric_set(b->detached_gauge, !work.owner.is_owner);
    backups__end(b);
    return rc;
}
