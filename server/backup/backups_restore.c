/* A restore brings collections first, and aliases and tenants after them, so that no client is let
 * in before its data is there. A restore that failed half-way can be repeated. */
#include "base/log.h"
#include "server/backup/backup_catalog.h"
#include "server/backup/backup_parts.h"
#include "server/backup/backup_quotas.h"
#include "server/backup/backups_private.h"
#include "server/backup/catalog_restore.h"

#include <string.h>

struct restore {
    struct backups *b;
    struct backups_work work;
    const struct restore_request *request;
    const struct backup *backup;
    struct catalog_map *saved;
    struct backup_report *report;
};

/* --- collections ------------------------------------------------------------------------------ */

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

static enum shoal_err restore_collections(struct restore *r, struct errbuf *why)
{
    const struct slice only = r->request->collection;
    struct backup_report *report = r->report;
    report->collections = arena_array(r->work.arena, r->backup->collections_len + 1,
                                      sizeof(*report->collections));
    if (report->collections == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < r->backup->collections_len; i++) {
        const struct backup_collection *c = &r->backup->collections[i];
        if (c->bytes == 0 || (only.len > 0 && !slice_is(only, c->name))) {
            continue;
        }
        const enum shoal_err rc = restore_collection(r->b, r->backup, i, r->work.deadline_ns, why);
        if (rc != SHOAL_OK) {
            return err_prefix(why, rc, "collection %s, the %zu before it are restored", c->name,
                              report->collections_len);
        }
        report->collections[report->collections_len++] = slice_from_str(c->name);
    }
    return SHOAL_OK;
}

/* --- the store's line ------------------------------------------------------------------------- */

/* A cluster that has brought back only a part must not prune the backups with the rest. */
static bool carries_line_on(const struct restore *r)
{
    const struct backup *latest = backup_owner_latest(&r->work.index, r->work.owner.cluster,
                                                      SLICE_LIT(""));
    const bool has_all = r->report->collections_len == backup_stored_len(r->backup) &&
                         (r->request->collection.len == 0 ||
                          r->saved->tenants_len + r->saved->records_len == 0);
    return has_all && !r->backup->is_detached && !backup_is_empty(r->backup) &&
           (r->backup->is_of_all || r->backup == latest);
}

/* The data is back also if the store cannot be written to. */
static void inherit(struct restore *r)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = carries_line_on(r)
                                  ? backup_owner_inherit(&r->work.owner, r->b->store, &why)
                                  : SHOAL_OK;
    if (rc != SHOAL_OK) {
        backup_report_note(r->report, "this cluster could not take the store over: %s",
                           err_why(&why, rc));
    } else if (!r->work.owner.is_owner) {
        backup_report_note(r->report, "this cluster's backups are detached: %s",
                           BACKUP_DETACHED_ADVICE);
    }
    r->report->owns_store = r->work.owner.is_owner;
    metric_set(r->b->detached_gauge, !r->work.owner.is_owner);
}

static void note_passed_over(struct restore *r)
{
    struct name_list newer = { .count = 0 };
    const struct backup *last = &r->work.index.list[r->work.index.len - 1];
    for (const struct backup *other = last; other > r->backup; other--) {
        if (other->is_whole && other->is_detached && !backup_is_empty(other)) {
            name_list_add(&newer, other->name);
        }
    }
    backup_report_names(r->report, "these backups are newer, but detached, and not \"latest\"",
                        &newer);
}

/* --- aliases and tenants ---------------------------------------------------------------------- */

/* Returns what the last backup of the same line knows of tenants, if that is a later one. */
static struct catalog_map *load_later(struct restore *r)
{
    const struct backup *later = &r->work.index.list[r->work.index.len - 1];
    while (later > r->backup && (!later->is_whole || !later->is_of_all || backup_is_empty(later) ||
                                 later->is_detached != r->backup->is_detached ||
                                 (later->is_detached && later->cluster != r->backup->cluster))) {
        later--;
    }
    if (later == r->backup || r->saved->tenants_len == 0) {
        return NULL;
    }
    struct catalog_map *m = NULL;
    struct errbuf why = { 0 };
    const enum shoal_err rc = backup_catalog_load(r->b->store, later, &m, &why);
    if (rc != SHOAL_OK) {
        backup_report_note(r->report, "keys that were revoked before %s may work again: %s",
                           later->name, err_why(&why, rc));
    }
    return m;
}

static enum shoal_err restore_access(struct restore *r, struct catalog_restore *catalog,
                                     struct errbuf *why)
{
    /* A program may have made its tenants anew in a successor. They get their keys back, but only
     * by the first restore: after that, a key that is missing may have been revoked. */
    const bool adds_keys = r->saved->tenants_len > 0 &&
                           r->backup->cluster != r->work.owner.cluster &&
                           backup_owner_note_keys(&r->work.owner, r->b->store, &r->work.index);
    struct catalog_map *later = load_later(r);
    catalog->later = later;
    enum shoal_err rc = SHOAL_OK;
    if (r->backup->cluster != r->work.owner.cluster) { /* Its own ledger knows better. */
        rc = backup_quotas_restore(&r->b->config, later != NULL ? later : r->saved,
                                   r->work.deadline_ns, why);
    }
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = catalog_restore_tenants(catalog, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = catalog_restore_keys(catalog, adds_keys, why);
done:
    catalog_map_unref(later);
    return rc;
}

/* One collection can be restored also when the backup's catalog is lost. */
static enum shoal_err load_saved(struct restore *r, struct errbuf *why)
{
    const enum shoal_err rc = backup_catalog_load(r->b->store, r->backup, &r->saved, why);
    if (rc != SHOAL_ECORRUPT) {
        return rc;
    }
    if (r->request->collection.len == 0) {
        return err_set(why, rc, "%s; restore another backup, or each collection by its name",
                       err_why(why, rc));
    }
    backup_report_note(r->report, "no aliases were restored: %s", err_why(why, rc));
    err_clear(why);
    return catalog_map_new(&r->saved);
}

/* --- all of it -------------------------------------------------------------------------------- */

static enum shoal_err choose(struct restore *r, struct errbuf *why)
{
    const struct slice collection = r->request->collection;
    const bool wants_latest = slice_is(r->request->name, "latest");
    r->backup = wants_latest
                    ? backup_owner_latest(&r->work.index, r->work.owner.cluster, collection)
                    : backup_index_find(&r->work.index, r->request->name);
    if (r->backup == NULL || !r->backup->is_whole) {
        return backups__refuse_missing(why, r->request->name);
    }
    if (collection.len > 0 && !backup_has(r->backup, collection)) {
        return err_set(why, SHOAL_ENOTFOUND, "the backup %s has no collection %.*s",
                       r->backup->name, (int)collection.len, collection.data);
    }
    r->report->backup = r->backup->name;
    if (wants_latest) {
        note_passed_over(r);
    }
    return SHOAL_OK;
}

static enum shoal_err bring_back(struct restore *r, struct errbuf *why)
{
    struct catalog_restore catalog = { .directory = r->b->config.directory,
                                       .saved = r->saved,
                                       .deadline_ns = r->work.deadline_ns,
                                       .report = r->report };
    if (r->request->tenants_only) {
        return restore_access(r, &catalog, why);
    }
    enum shoal_err rc = restore_collections(r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = catalog_restore_aliases(&catalog, r->request->collection, why);
    if (rc == SHOAL_OK && r->request->collection.len == 0) {
        rc = restore_access(r, &catalog, why);
    }
    if (rc == SHOAL_OK && r->request->collection.len == 0) {
        rc = catalog_restore_records(&catalog, why);
    }
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "only the collections are restored");
}

static enum shoal_err restore(struct restore *r, struct errbuf *why)
{
    enum shoal_err rc = choose(r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = load_saved(r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (r->backup->cluster == 0 && r->saved->aliases_len == 0 && r->saved->tenants_len == 0) {
        backup_report_note(r->report, "an earlier version made this backup, without aliases, "
                                      "tenants and keys");
    }
    rc = bring_back(r, why);
    if (rc == SHOAL_OK) {
        inherit(r);
    }
    return rc;
}

enum shoal_err backups_restore(struct backups *b, const struct restore_request *request,
                               struct arena *arena, struct backup_report *out, struct errbuf *why)
{
    struct restore r = { .b = b, .request = request, .report = out };
    memset(out, 0, sizeof(*out));
    enum shoal_err rc = backups__begin(b, request->deadline_ns, arena, &r.work, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = restore(&r, why);
    catalog_map_unref(r.saved);
    backups__end(b);
    if (rc != SHOAL_OK) {
        return rc;
    }
    out->shards_short_of_copies = snapshots_await_replicas(
        b->config.snapshots, out->collections, out->collections_len, request->deadline_ns);
    log_info("backup restored", LOG_STR("name", out->backup),
             LOG_U64("collections", out->collections_len), LOG_U64("aliases", out->aliases),
             LOG_U64("tenants", out->tenants), LOG_U64("keys", out->keys),
             LOG_U64("shards_short_of_copies", out->shards_short_of_copies));
    for (size_t i = 0; i < out->notes_len; i++) {
        log_info("a note of the restore", LOG_STR("note", out->notes[i]));
    }
    return SHOAL_OK;
}
