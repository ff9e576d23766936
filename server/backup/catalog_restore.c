#include "server/backup/catalog_restore.h"

#include "base/json/json_literal.h"
#include "base/log.h"
#include "server/catalog/catalog_aliases.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_records.h"
#include "server/catalog/source_records.h"
#include "server/directory/record_change.h"
#include "server/directory/tenant_change.h"
#include "server/documents/layout.h"

#include <string.h>

/* So many aliases fit one command, whatever their names are. */
#define ALIASES_AT_ONCE 256

/* --- aliases ---------------------------------------------------------------------------------- */

static enum shoal_err propose_aliases(const struct catalog_restore *r,
                                      const struct catalog_alias *const *list, size_t len,
                                      struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(CATALOG_COMMAND_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    struct json_writer w;
    uint64_t value = 0;
    json_writer_init(&w, &text);
    json_begin_array(&w);
    for (size_t i = 0; i < len; i++) {
        JSON_PUT(&w, KV_OBJECT("create_alias", KV("alias_name", list[i]->name),
                               KV("collection_name", list[i]->collection)));
    }
    json_end_array(&w);
    TRY(text.failed);
    TRY(json_parse(buf_slice(&text), &doc, why));
    (void)catalog_command_aliases(&command, json_root(doc));
    return directory_propose_printed(r->directory, &command, r->deadline_ns, &value, why);
}

enum shoal_err catalog_restore_aliases(const struct catalog_restore *r, struct slice collection,
                                       struct errbuf *why)
{
    const struct catalog_alias *batch[ALIASES_AT_ONCE];
    struct name_list taken = { .count = 0 };
    struct catalog_map *m = directory_map(r->directory);
    size_t len = 0;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < r->saved->aliases_len && rc == SHOAL_OK; i++) {
        const struct catalog_alias *a = &r->saved->aliases[i];
        const struct catalog_alias *now = catalog_aliases_find(m, slice_from_str(a->name));
        const bool leads_elsewhere = now != NULL && strcmp(now->collection, a->collection) != 0;
        if ((collection.len > 0 && !slice_is(collection, a->collection)) ||
            catalog_map_find(m, slice_from_str(a->collection)) == NULL) {
            continue;
        }
        if (catalog_map_find(m, slice_from_str(a->name)) != NULL ||
            (collection.len > 0 && leads_elsewhere)) {
            name_list_add(&taken, a->name);
            continue;
        }
        r->report->aliases++;
        batch[len++] = a;
        if (len == ALIASES_AT_ONCE) {
            rc = propose_aliases(r, batch, len, why);
            len = 0;
        }
    }
    if (rc == SHOAL_OK && len > 0) {
        rc = propose_aliases(r, batch, len, why);
    }
    catalog_map_unref(m);
    backup_report_names(r->report, "these aliases were not restored, as their names are in use",
                        &taken);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "aliases");
}

/* --- records ---------------------------------------------------------------------------------- */

void catalog_restore_note_deleted(const struct catalog_restore *r)
{
    struct name_list free_names = { .count = 0 };
    struct name_list taken_names = { .count = 0 };
    struct catalog_map *m = directory_map(r->directory);
    for (size_t i = 0; i < r->saved->tenants_len; i++) {
        const struct slice name = slice_from_str(r->saved->tenants[i]->name);
        const struct catalog_record *now = catalog_records_find(m, TENANT_TOMBSTONE_KIND, name);
        if (now != NULL && now->revision > r->saved->tenants[i]->revision) {
            name_list_add(catalog_tenants_find(m, name) != NULL ? &taken_names : &free_names,
                          name.data);
        }
    }
    catalog_map_unref(m);
    backup_report_names(r->report,
                        "these tenants were deleted after the backup, and NEW TENANTS of their "
                        "names can now read the points that it has of them",
                        &taken_names);
    backup_report_names(
        r->report,
        "these tenants were deleted after the backup, and the points that it has of "
        "them are back",
        &free_names);
}

enum shoal_err catalog_restore_records(const struct catalog_restore *r, struct errbuf *why)
{
    struct name_list kept = { .count = 0 };
    struct name_list ruled = { .count = 0 };
    struct catalog_map *m = directory_map(r->directory);
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < r->saved->records_len && rc == SHOAL_OK; i++) {
        const struct catalog_record *saved = r->saved->records[i];
        const struct slice name = slice_from_str(saved->name);
        const struct catalog_record *now = catalog_records_find(m, saved->kind, name);
        if (strcmp(saved->kind, SOURCE_STATUS_KIND) == 0 ||
            strcmp(saved->kind, DOCUMENTS_MIGRATED_KIND) == 0) {
            continue;
        }
        if (now == NULL) {
            rc = record_put(r->directory, saved->kind, name, saved->value, 0, r->deadline_ns, why);
            if (strcmp(saved->kind, SOURCE_KIND) == 0 && source_has_rules(saved)) {
                name_list_add(&ruled, saved->name);
            }
        } else if (!slice_equal(now->value, saved->value)) {
            name_list_add(&kept, saved->name);
        }
        if (rc != SHOAL_OK) {
            (void)err_prefix(why, rc, "%s %s", saved->kind, saved->name);
        }
    }
    catalog_map_unref(m);
    backup_report_names(r->report, "these have other settings here, and keep them", &kept);
    backup_report_names(r->report, "these sources are back, and their rules of that time hold",
                        &ruled);
    return rc;
}

/* --- tenants ---------------------------------------------------------------------------------- */

/* Returns a saved key as it is last known, which may be rotated, or NULL if it was revoked. */
static const struct access_key *last_known(const struct catalog_restore *r,
                                           const struct catalog_tenant *t, size_t key)
{
    const struct catalog_tenant *later =
        r->later == NULL ? NULL : catalog_tenants_find(r->later, slice_from_str(t->name));
    return later == NULL ? &t->keys[key]
                         : catalog_tenant_key(later, slice_from_str(t->keys[key].id));
}

static enum shoal_err report_key(const struct catalog_restore *r, const char *tenant,
                                 const char *id)
{
    const struct revived_key key = { .tenant = arena_strndup(r->arena, tenant, strlen(tenant)),
                                     .id = arena_strndup(r->arena, id, strlen(id)) };
    log_info("a restore has made a key work again", LOG_STR("tenant", tenant), LOG_STR("key", id));
    if (key.tenant == NULL || key.id == NULL) {
        return SHOAL_ENOMEM;
    }
    r->report->revived[r->report->keys++] = key;
    return SHOAL_OK;
}

static enum shoal_err make_tenant(const struct catalog_restore *r, const struct catalog_tenant *t,
                                  struct errbuf *why)
{
    struct access_key keys[ACCESS_KEYS_MAX];
    struct buf command;
    uint64_t value = 0;
    struct catalog_tenant made = { .name = t->name,
                                   .parent = t->parent,
                                   .limits = t->limits,
                                   .zones = t->zones,
                                   .weight = t->weight,
                                   .keys = keys };
    for (size_t i = 0; i < t->keys_len; i++) {
        const struct access_key *key = last_known(r, t, i);
        if (key != NULL) {
            keys[made.keys_len++] = *key;
        }
    }
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_tenant(&command, &made);
    enum shoal_err rc = directory_propose_printed(r->directory, &command, r->deadline_ns, &value,
                                                  why);
    r->report->tenants += rc == SHOAL_OK;
    for (size_t i = 0; i < made.keys_len && rc == SHOAL_OK; i++) {
        rc = report_key(r, t->name, keys[i].id);
    }
    return rc;
}

enum shoal_err catalog_restore_tenants(const struct catalog_restore *r, struct errbuf *why)
{
    struct name_list made = { .count = 0 };
    struct name_list kept = { .count = 0 };
    struct name_list refused = { .count = 0 };
    size_t keys = 0;
    for (size_t i = 0; i < r->saved->tenants_len; i++) {
        keys += r->saved->tenants[i]->keys_len;
    }
    r->report->revived = arena_array(r->arena, keys + 1, sizeof(*r->report->revived));
    struct catalog_map *m = directory_map(r->directory);
    enum shoal_err rc = r->report->revived == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    /* The list is gone through twice: for tenants without a parent, and then for the others. */
    const size_t len = r->saved->tenants_len;
    for (size_t i = 0; i < 2 * len && rc == SHOAL_OK; i++) {
        const struct catalog_tenant *t = r->saved->tenants[i < len ? i : i - len];
        if ((t->parent[0] == '\0') != (i < len)) {
            continue;
        }
        rc = catalog_tenants_find(m, slice_from_str(t->name)) != NULL ? SHOAL_EEXISTS
                                                                      : make_tenant(r, t, why);
        if (rc == SHOAL_EEXISTS || rc == SHOAL_EINVAL) {
            name_list_add(rc == SHOAL_EEXISTS ? &kept : &refused, t->name);
            err_clear(why);
            rc = SHOAL_OK;
        } else if (rc == SHOAL_OK) {
            name_list_add(&made, t->name);
        } else {
            (void)err_prefix(why, rc, "tenant %s", t->name);
        }
    }
    catalog_map_unref(m);
    backup_report_names(r->report, "these tenants were restored, and their keys work", &made);
    backup_report_names(r->report, "these tenants were here already, and keep their limits", &kept);
    backup_report_names(r->report,
                        "these tenants were not restored, as their parents have a parent here",
                        &refused);
    return rc;
}

/* --- keys ------------------------------------------------------------------------------------- */

struct key_merge {
    const struct catalog_restore *r;
    const struct catalog_tenant *saved;
    const char *ids[ACCESS_KEYS_MAX];
    size_t added;
};

/* A tenant_edit_fn. */
static enum shoal_err merge_keys(void *arg, struct catalog_tenant *t, struct errbuf *why)
{
    struct key_merge *merge = arg;
    (void)why;
    merge->added = 0;
    for (size_t i = 0; i < merge->saved->keys_len && t->keys_len < ACCESS_KEYS_MAX; i++) {
        const struct access_key *key = last_known(merge->r, merge->saved, i);
        if (key != NULL && catalog_tenant_key(t, slice_from_str(key->id)) == NULL) {
            t->keys[t->keys_len++] = *key;
            merge->ids[merge->added++] = key->id;
        }
    }
    return SHOAL_OK;
}

/* Counts the saved keys that the cluster's tenant of that name lacks; 0 if there is none. */
static size_t count_lacking(const struct catalog_map *m, const struct catalog_tenant *saved)
{
    const struct catalog_tenant *t = catalog_tenants_find(m, slice_from_str(saved->name));
    size_t count = 0;
    for (size_t i = 0; t != NULL && i < saved->keys_len; i++) {
        count += catalog_tenant_key(t, slice_from_str(saved->keys[i].id)) == NULL;
    }
    return count;
}

enum shoal_err catalog_restore_keys(const struct catalog_restore *r, bool adds, struct errbuf *why)
{
    struct name_list lacking = { .count = 0 };
    struct catalog_map *m = directory_map(r->directory);
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < r->saved->tenants_len && rc == SHOAL_OK; i++) {
        struct key_merge merge = { .r = r, .saved = r->saved->tenants[i] };
        const size_t count = count_lacking(m, merge.saved);
        if (count > 0 && adds) {
            rc = tenant_change(r->directory, slice_from_str(merge.saved->name), merge_keys, &merge,
                               r->deadline_ns, why);
        }
        for (size_t k = 0; k < merge.added && rc == SHOAL_OK; k++) {
            rc = report_key(r, merge.saved->name, merge.ids[k]);
        }
        if (count > merge.added) {
            name_list_add(&lacking, merge.saved->name);
        }
    }
    catalog_map_unref(m);
    backup_report_names(
        r->report,
        "these tenants lack keys of the backup, which count as revoked (to get them "
        "back, delete the tenant and run `shoal snapshot restore-tenants`)",
        &lacking);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "keys");
}
