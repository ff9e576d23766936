/* A restore brings collections first, and aliases and tenants after them, so that no client is let
 * in before its data is there. A restore that failed half-way can be repeated. */
#include "base/log.h"
#include "base/order.h"
#include "server/backup/backup_catalog.h"
#include "server/backup/backup_quotas.h"
#include "server/backup/catalog_restore.h"
#include "server/backup/restore_plan.h"
#include "server/directory/protection_log.h"
#include "server/snapshot/snapshots_obey.h"

#include <string.h>

/* --- the store's line ------------------------------------------------------------------------- */

/* A cluster that has brought back only a part must not prune the backups with the rest. */
static bool carries_line_on(const struct restore_plan *plan, const struct restore_source *r)
{
    const struct backup *latest = backup_owner_latest(&r->work.index, r->work.owner.cluster,
                                                      SLICE_LIT(""));
    const bool has_all = !r->is_short && (plan->request->collection.len == 0 ||
                                          r->saved->tenants_len + r->saved->records_len == 0);
    if (r->backup != NULL && !r->backup->is_detached && !backup_is_empty(r->backup)) {
        return has_all && (r->backup->is_of_all || r->backup == latest);
    }
    /* A store without a line of backups belongs to whoever has its sleeping collections. */
    return has_all && slice_is(plan->request->name, "latest") && r->sleepers.len > 0 &&
           (latest == NULL || latest->is_detached || backup_is_empty(latest));
}

/* The data is back also if the store cannot be written to. */
static void inherit(const struct restore_plan *plan, struct restore_source *r)
{
    struct errbuf why = { 0 };
    enum shoal_err rc = carries_line_on(plan, r)
                            ? backup_owner_inherit(&r->work.owner, r->work.store, &why)
                            : SHOAL_OK;
    rc = rc != SHOAL_OK ? rc : backups__remember(&r->work);
    if (backups__name_store(r->work.site, rc, &why) != SHOAL_OK) {
        backup_report_note(plan->report, "this cluster could not take the store over: %s",
                           err_why(&why, rc));
    } else if (!r->work.owner.is_owner && plan->report->owns_store) {
        backup_report_note(plan->report, "this cluster's backups are detached: %s",
                           BACKUP_DETACHED_ADVICE);
    }
    plan->report->owns_store = plan->report->owns_store && r->work.owner.is_owner;
}

static void note_passed_over(const struct restore_source *r, struct backup_report *report)
{
    struct name_list newer = { .count = 0 };
    struct name_list damaged = { .count = 0 };
    const struct backup *last = &r->work.index.list[r->work.index.len - 1];
    for (const struct backup *other = last; other > r->backup; other--) {
        if (other->is_whole && other->is_detached && !backup_is_empty(other)) {
            name_list_add(&newer, other->name);
        } else if (other->is_damaged) {
            name_list_add(&damaged, other->name);
        }
    }
    backup_report_names(report, "these backups are newer, but damaged, and not \"latest\"",
                        &damaged);
    backup_report_names(report, "these backups are newer, but detached, and not \"latest\"",
                        &newer);
}

/* --- aliases and tenants ---------------------------------------------------------------------- */

/* Returns what the last backup of the same line knows of tenants, if that is a later one. */
static struct catalog_map *load_later(const struct restore_source *r, struct backup_report *report)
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
    const enum shoal_err rc = backup_catalog_load(r->work.store, later, &m, &why);
    if (rc != SHOAL_OK) {
        backup_report_note(report, "keys that were revoked before %s may work again: %s",
                           later->name, err_why(&why, rc));
    }
    return m;
}

static enum shoal_err restore_access(struct restore_source *r, struct catalog_restore *catalog,
                                     struct errbuf *why)
{
    /* A program may have made its tenants anew in a successor. They get their keys back, but only
     * by the first restore: after that, a key that is missing may have been revoked. */
    const bool adds_keys = r->saved->tenants_len > 0 &&
                           r->backup->cluster != r->work.owner.cluster &&
                           backup_owner_note_keys(&r->work.owner, r->work.store, &r->work.index);
    SCOPED(catalog_map_unref) struct catalog_map *later = load_later(r, catalog->report);
    catalog->later = later;
    if (r->backup->cluster != r->work.owner.cluster) { /* Its own ledger knows better. */
        TRY(backup_quotas_restore(&r->work.site->backups->config, later != NULL ? later : r->saved,
                                  r->work.deadline_ns, why));
    }
    TRY(catalog_restore_tenants(catalog, why));
    return catalog_restore_keys(catalog, adds_keys, why);
}

/* One collection can be restored also when the backup's catalog is lost. */
static enum shoal_err load_saved(const struct restore_plan *plan, struct restore_source *r,
                                 struct errbuf *why)
{
    const enum shoal_err rc = r->backup == NULL
                                  ? catalog_map_new(&r->saved)
                                  : backup_catalog_load(r->work.store, r->backup, &r->saved, why);
    if (rc != SHOAL_ECORRUPT) {
        return rc;
    }
    r->work.checks.has_findings = true;
    if (plan->request->collection.len == 0) {
        return err_set(why, rc, "%s; restore another backup, or each collection by its name",
                       err_why(why, rc));
    }
    backup_report_note(plan->report, "no aliases were restored: %s", err_why(why, rc));
    err_clear(why);
    return catalog_map_new(&r->saved);
}

/* Each store has all tenants. They come from the latest backup, which knows most of revoked keys.
 */
static struct restore_source *find_tenants(struct restore_plan *plan)
{
    struct restore_source *found = NULL;
    for (size_t i = 0; i < plan->sources_len; i++) {
        struct restore_source *r = &plan->sources[i];
        if (r->backup != NULL &&
            (found == NULL || (r->backup->is_of_all && !r->backup->is_detached &&
                               (!found->backup->is_of_all || found->backup->is_detached ||
                                r->backup->created_s > found->backup->created_s)))) {
            found = r;
        }
    }
    return found;
}

static enum shoal_err restore_aliases(const struct restore_plan *plan,
                                      struct catalog_restore *catalog, struct errbuf *why)
{
    for (size_t i = 0; i < plan->sources_len && !plan->request->tenants_only; i++) {
        catalog->saved = plan->sources[i].saved;
        TRY(catalog_restore_aliases(catalog, plan->request->collection, why));
    }
    return SHOAL_OK;
}

/* Returns a time at which the backup had not yet read its tenants. The index has only the second of
 * its beginning, so a collection that was saved in that second tells more. */
static uint64_t saved_us(const struct restore_source *r)
{
    const struct backup *b = r->backup;
    uint64_t ms = b->created_s * 1000;
    for (const struct backup_collection *c = b->collections;
         c < b->collections + b->collections_len; c++) {
        ms = c->saved_ms / 1000 == b->created_s ? max_u64(ms, c->saved_ms) : ms;
    }
    return max_u64(ms * 1000, protection_log_latest(r->saved));
}

static enum shoal_err restore_catalog(struct restore_plan *plan, struct errbuf *why)
{
    const struct restore_request *request = plan->request;
    struct restore_source *tenants = find_tenants(plan);
    struct catalog_restore catalog = { .directory = plan->backups->config.directory,
                                       .protections = &plan->protections,
                                       .deadline_ns = request->deadline_ns,
                                       .report = plan->report,
                                       .arena = plan->arena };
    const enum shoal_err rc = restore_aliases(plan, &catalog, why);
    if (tenants == NULL) {
        return rc;
    }
    catalog.saved = tenants->saved;
    catalog.saved_us = saved_us(tenants);
    if (tenants->backup->cluster == tenants->work.owner.cluster && !request->tenants_only) {
        catalog_restore_note_deleted(&catalog);
    }
    if (rc != SHOAL_OK || request->collection.len > 0) {
        return rc;
    }
    /* Keys come last, so that no later failure keeps the report from naming them. */
    TRY(request->tenants_only ? SHOAL_OK : catalog_restore_records(&catalog, why));
    return restore_access(tenants, &catalog, why);
}

/* --- all of it -------------------------------------------------------------------------------- */

/* The caller has the store's turn. */
static enum shoal_err read_source(struct restore_plan *plan, struct restore_source *r,
                                  struct errbuf *why)
{
    const struct restore_request *request = plan->request;
    const bool wants_latest = slice_is(request->name, "latest");
    backups__assess(&r->work); /* What was damaged may have been put back. */
    r->backup = wants_latest ? backup_owner_latest(&r->work.index, r->work.owner.cluster,
                                                   request->collection)
                             : backup_index_find(&r->work.index, request->name);
    r->backup = r->backup != NULL && r->backup->is_whole ? r->backup : NULL;
    if (r->backup != NULL && plan->report->backup[0] == '\0') {
        plan->report->backup = r->backup->name;
    }
    if (r->backup != NULL && wants_latest) {
        note_passed_over(r, plan->report);
    }
    TRY(sleep_index_load(r->work.store, plan->arena, &r->sleepers, why));
    TRY(load_saved(plan, r, why));
    if (r->sleepers.is_damaged) {
        backup_report_note(
            plan->report,
            "%s in %s is damaged, so no sleeping collection that it lists was adopted",
            sleep_index_damage(&r->sleepers), r->work.site->target->url);
    }
    if (r->backup != NULL && r->backup->cluster == 0 && r->saved->aliases_len == 0 &&
        r->saved->tenants_len == 0) {
        backup_report_note(plan->report, "an earlier version made this backup, without aliases, "
                                         "tenants and keys");
    }
    return SHOAL_OK;
}

static void close_source(struct restore_source *r)
{
    catalog_map_unref(r->saved);
    if (backups__record_findings(&r->work) != SHOAL_OK) {
        log_warn("the status lacks what a restore has found, until the store is next looked at");
    }
    atomic_store(&r->work.site->target->needs_sync, true);
    backups__end(&r->work);
}

/* A store that cannot be read keeps no other from being restored. Returns the last such failure. */
static enum shoal_err open_sources(struct restore_plan *plan, struct errbuf *why)
{
    struct backups *b = plan->backups;
    enum shoal_err failure = SHOAL_OK;
    for (size_t i = 0; i < b->targets.len; i++) {
        struct restore_source *r = &plan->sources[plan->sources_len];
        struct errbuf cause = { 0 };
        *r = (struct restore_source){ .backup = NULL };
        enum shoal_err rc = backups__begin(&b->sites[i], plan->request->deadline_ns, plan->arena,
                                           &r->work, &cause);
        if (rc == SHOAL_OK) {
            rc = read_source(plan, r, &cause);
            plan->sources_len += rc == SHOAL_OK;
            if (rc != SHOAL_OK) {
                close_source(r);
            }
        }
        if (backups__name_store(&b->sites[i], rc, &cause) != SHOAL_OK) {
            failure = err_set(why, rc, "%s", err_why(&cause, rc));
            backup_report_note(plan->report, "NOTHING was restored from %s", why->text);
        }
    }
    return failure;
}

static enum shoal_err refuse_empty(const struct restore_plan *plan, struct errbuf *why)
{
    const struct slice collection = plan->request->collection;
    for (size_t i = 0; i < plan->sources_len && plan->report->backup[0] == '\0'; i++) {
        const struct backup *begun = backup_index_find(&plan->sources[i].work.index,
                                                       plan->request->name);
        if (begun != NULL) {
            return err_set(why, SHOAL_ENOTFOUND, "the backup %s is unfinished", begun->name);
        }
    }
    if (plan->report->backup[0] == '\0') {
        return backups__refuse_missing(why, plan->request->name);
    }
    const char *reason = "";
    for (size_t i = 0; i < plan->sources_len; i++) {
        const struct backup *backup = plan->sources[i].backup;
        const struct backup_gap *gap = backup == NULL ? NULL : backup_find_gap(backup, collection);
        reason = gap == NULL ? reason : gap->reason;
    }
    return err_set(why, SHOAL_ENOTFOUND, "the backup %s has no collection %.*s%s%s",
                   plan->report->backup, (int)collection.len, collection.data,
                   reason[0] == '\0' ? "" : ": ", reason);
}

/* Each collection reads them again when its turn comes. These are for the catalog. */
static enum shoal_err read_protections(struct restore_plan *plan, struct errbuf *why)
{
    const struct restore_source *tenants = find_tenants(plan);
    TRY(directory_confirm(plan->backups->config.directory, plan->request->deadline_ns, why));
    TRY(snapshots_read_protections(plan->backups->config.snapshots,
                                   tenants == NULL ? 0 : tenants->backup->cluster,
                                   &plan->protections, NULL, plan->request->deadline_ns, why));
    protections_index(&plan->protections, 0);
    return SHOAL_OK;
}

static enum shoal_err restore(struct restore_plan *plan, struct errbuf *why)
{
    struct errbuf unread = { 0 };
    const enum shoal_err failure = open_sources(plan, &unread);
    TRY(plan->sources_len > 0 ? read_protections(plan, why) : SHOAL_OK);
    TRY(restore_plan_choose(plan));
    if (plan->items_len == 0 &&
        (plan->request->collection.len > 0 || plan->report->backup[0] == '\0')) {
        return failure != SHOAL_OK ? err_pass(why, &unread) : refuse_empty(plan, why);
    }
    TRY(restore_plan_run(plan, why));
    backup_report_names(plan->report, "these copies were not encrypted", &plan->plain);
    /* The tenants wait for the data of every store, as they do for that of every collection. */
    if (failure != SHOAL_OK && plan->request->collection.len == 0 && !plan->request->tenants_only) {
        return err_set(why, failure,
                       "only the %zu collections of the other stores are restored: %s",
                       plan->report->collections_len, unread.text);
    }
    TRY(read_protections(plan, why)); /* The collections may have taken hours. */
    const enum shoal_err rc = restore_catalog(plan, why);
    if (rc != SHOAL_OK) {
        return plan->request->tenants_only
                   ? rc
                   : err_prefix(why, rc, "only the collections are restored");
    }
    plan->report->owns_store = true;
    for (size_t i = 0; i < plan->sources_len; i++) {
        inherit(plan, &plan->sources[i]);
    }
    return SHOAL_OK;
}

enum shoal_err backups_restore(struct backups *b, const struct restore_request *request,
                               struct arena *arena, struct backup_report *out, struct errbuf *why)
{
    struct restore_plan plan = { .backups = b,
                                 .request = request,
                                 .arena = arena,
                                 .report = out,
                                 .protections = protections_make() };
    memset(out, 0, sizeof(*out));
    out->backup = "";
    const enum shoal_err rc = restore(&plan, why);
    bool may_be_repaired = false;
    protections_release(&plan.protections);
    for (size_t i = 0; i < plan.sources_len; i++) {
        may_be_repaired |= plan.sources[i].work.checks.wants_repair;
        close_source(&plan.sources[i]);
    }
    if (rc == SHOAL_ECORRUPT && may_be_repaired) {
        return err_set(why, rc, "%s; repeat the restore if `shoal snapshot verify` can repair that",
                       err_why(why, rc));
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    out->shards_short_of_copies = snapshots_await_replicas(
        b->config.snapshots, out->collections, out->collections_len, request->deadline_ns);
    log_info("backup restored", LOG_STR("name", out->backup),
             LOG_U64("collections", out->collections_len), LOG_U64("aliases", out->aliases),
             LOG_U64("tenants", out->tenants), LOG_U64("keys", out->keys),
             LOG_U64("shards_short_of_copies", out->shards_short_of_copies));
    return SHOAL_OK;
}
