#include "server/backup/catalog_restore.h"

#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/log.h"
#include "base/order.h"
#include "server/catalog/catalog_aliases.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_records.h"
#include "server/catalog/erased_tenants.h"
#include "server/catalog/settings_access.h"
#include "server/catalog/source_records.h"
#include "server/directory/protection_log.h"
#include "server/directory/record_change.h"
#include "server/directory/tenant_change.h"
#include "server/directory/vitals.h"
#include "server/documents/layout.h"
#include "server/gateway/gateway_seal.h"

#include <stdlib.h>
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

/* --- what has happened since ------------------------------------------------------------------ */

/* Returns NULL unless the entry is later than the backup. */
static const struct protection *find_later(const struct catalog_restore *r, uint64_t scope,
                                           struct slice name)
{
    const struct protection *e = protections_find(r->protections, scope, protection_key(0, name));
    return e != NULL && e->time_us > r->saved_us ? e : NULL;
}

static const struct protection *find_erasure(const struct catalog_restore *r, struct slice tenant)
{
    return find_later(r, protection_scope(PROTECT_TENANTS, SLICE_LIT("")), tenant);
}

static bool is_of_erased_tenant(const struct catalog_restore *r,
                                const struct catalog_record *source)
{
    const struct tenant_text tenant = source_tenant(source);
    return find_erasure(r, slice_from_str(tenant.text)) != NULL;
}

/* Returns the second at which a key or a secret ends, or UINT64_MAX. */
static uint64_t logged_end_s(const struct catalog_restore *r, uint64_t within, const char *name)
{
    const struct protection *e = protections_find(r->protections,
                                                  protection_scope(PROTECT_KEYS, SLICE_LIT("")),
                                                  protection_key(within, slice_from_str(name)));
    return e == NULL ? UINT64_MAX : strtoull(e->value.data, NULL, 10);
}

/* Writes the rules of an entry of query/access_rules.h as a source's record has them. */
static void put_rules(struct json_writer *w, const void *entry)
{
    struct json_value patterns = *(const struct json_value *)entry;
    struct json_value lists = patterns;
    struct json_value pattern;
    struct json_value list;
    const bool has_both = json_get(patterns, "patterns", &patterns) &&
                          json_get(lists, "readers", &lists);
    json_begin_array(w);
    for (struct json_iter p = json_iter(patterns), l = json_iter(lists);
         has_both && json_next(&p, NULL, &pattern) && json_next(&l, NULL, &list);) {
        JSON_PUT(w, KV("path", pattern), KV("readers", list));
    }
    json_end_array(w);
}

/* A source gives its rules to its collection, so it comes back with the latest ones. */
static enum shoal_err update_rules(const struct catalog_restore *r,
                                   const struct catalog_record *source, struct slice *value)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    char name[RECORD_NAME_MAX + 1 + sizeof(struct tenant_text)];
    const size_t collection_len = strcspn(source->name, "/");
    const char *own = source->name + collection_len + (source->name[collection_len] != '\0');
    const struct tenant_text tenant = source_tenant(source);
    struct json_value entry;
    struct slice patch;
    (void)snprintf(name, sizeof(name), "%s%s%s", own, tenant.text[0] != '\0' ? "/" : "",
                   tenant.text);
    const struct protection *e = find_later(
        r, protection_scope(PROTECT_RULES, slice_make(source->name, collection_len)),
        slice_from_str(name));
    TRY(json_parse(e == NULL ? SLICE_LIT("{}") : e->value, &doc, NULL));
    if (!json_get(json_root(doc), name, &entry) || json_kind(entry) != JSON_OBJECT) {
        return SHOAL_OK;
    }
    TRY(JSON_BUILD_IN(r->arena, &patch, KV_BY("readers", put_rules, &entry)));
    return settings_access_patch(value, patch, r->arena);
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
        if (now != NULL && now->revision > r->saved->tenants[i]->revision &&
            find_erasure(r, name) == NULL) {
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

/* A cluster with a log of its own needs no pages of an older one: the store has their entries. */
static bool is_log_at_hand(const struct catalog_map *m, const struct catalog_record *saved)
{
    return strcmp(saved->kind, PROTECTION_PAGE_KIND) == 0 && protection_log_mark(m) != 0;
}

/* SHOAL_ECONFLICT: a record that was missing has been set here meanwhile. */
static enum shoal_err add_missing_records(const struct catalog_restore *r, struct name_list *kept,
                                          struct errbuf *why)
{
    struct catalog_map *m = directory_map(r->directory);
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < r->saved->records_len && rc == SHOAL_OK; i++) {
        const struct catalog_record *saved = r->saved->records[i];
        const struct slice name = slice_from_str(saved->name);
        const struct catalog_record *now = catalog_records_find(m, saved->kind, name);
        const bool is_source = strcmp(saved->kind, SOURCE_KIND) == 0;
        struct slice value = saved->value;
        if (strcmp(saved->kind, SOURCE_STATUS_KIND) == 0 || strcmp(saved->kind, SEAL_KIND) == 0 ||
            is_log_at_hand(m, saved) || (is_source && is_of_erased_tenant(r, saved)) ||
            strcmp(saved->kind, DOCUMENTS_MIGRATED_KIND) == 0) {
            continue;
        }
        if (now == NULL) {
            rc = is_source ? update_rules(r, saved, &value) : SHOAL_OK;
            rc = rc != SHOAL_OK
                     ? rc
                     : record_put(r->directory, saved->kind, name, value, 0, r->deadline_ns, why);
        } else if (!slice_equal(now->value, saved->value)) {
            name_list_add(kept, saved->name);
        }
        if (rc != SHOAL_OK) {
            (void)err_prefix(why, rc, "%s %s", saved->kind, saved->name);
        }
    }
    catalog_map_unref(m);
    return rc;
}

enum shoal_err catalog_restore_records(const struct catalog_restore *r, struct errbuf *why)
{
    struct name_list kept = { .count = 0 };
    enum shoal_err rc = add_missing_records(r, &kept, why);
    while (rc == SHOAL_ECONFLICT) {
        TRY(directory_confirm(r->directory, r->deadline_ns, why));
        kept = (struct name_list){ .count = 0 };
        rc = add_missing_records(r, &kept, why);
    }
    backup_report_names(r->report, "these have other settings here, and keep them", &kept);
    return rc;
}

/* --- tenants ---------------------------------------------------------------------------------- */

/* Gives a saved key as it is last known, with each secret ending when a rotation has said.
 * SHOAL_ENOTFOUND: it was revoked, or its secret has ended. SHOAL_ENOMEM. */
static enum shoal_err last_known(const struct catalog_restore *r, const struct catalog_tenant *t,
                                 size_t key, struct access_key *out)
{
    const struct slice name = slice_from_str(t->name);
    const struct catalog_tenant *later = r->later == NULL ? NULL
                                                          : catalog_tenants_find(r->later, name);
    const struct access_key *k = later == NULL
                                     ? &t->keys[key]
                                     : catalog_tenant_key(later, slice_from_str(t->keys[key].id));
    if (k == NULL) {
        return SHOAL_ENOTFOUND;
    }
    const uint64_t end_s = min_u64(logged_end_s(r, protection_key(0, name), k->id),
                                   logged_end_s(r, 0, k->sum));
    if (end_s <= directory_time_s(r->directory, TIME_TO_STAMP)) {
        return SHOAL_ENOTFOUND;
    }
    *out = *k;
    out->expires_s = end_s != UINT64_MAX && (k->expires_s == 0 || end_s < k->expires_s)
                         ? end_s
                         : k->expires_s;
    out->former_until_s = min_u64(k->former_until_s, logged_end_s(r, 0, k->former));
    TRY_ALLOC(out->earlier = arena_array(r->arena, k->earlier_len + 1, sizeof(*out->earlier)));
    for (size_t i = 0; i < k->earlier_len; i++) {
        out->earlier[i] = k->earlier[i];
        out->earlier[i].until_s = min_u64(k->earlier[i].until_s,
                                          logged_end_s(r, 0, k->earlier[i].sum));
    }
    return SHOAL_OK;
}

/* The tokens of an erased tenant stay invalid also in a cluster that has never had it. */
static enum shoal_err keep_erased(const struct catalog_restore *r, const struct catalog_map *m,
                                  struct slice name, const struct protection *erasure,
                                  struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(RECORD_VALUE_MAX);
    if (catalog_records_find(m, ERASED_TENANT_KIND, name) != NULL) {
        return SHOAL_OK;
    }
    erased_tenant_print(&text, erasure->time_us / 1000);
    TRY(text.failed);
    return record_put(r->directory, ERASED_TENANT_KIND, name, buf_slice(&text), RECORD_ANY,
                      r->deadline_ns, why);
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

/* Adds the saved keys that still hold and that `t` lacks, and counts them. */
static enum shoal_err add_keys(const struct catalog_restore *r, const struct catalog_tenant *saved,
                               struct catalog_tenant *t, const char *ids[ACCESS_KEYS_MAX],
                               size_t *added)
{
    *added = 0;
    for (size_t i = 0; i < saved->keys_len && t->keys_len < ACCESS_KEYS_MAX; i++) {
        struct access_key key;
        const enum shoal_err rc = last_known(r, saved, i, &key);
        TRY(rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc);
        if (rc == SHOAL_OK && catalog_tenant_key(t, slice_from_str(key.id)) == NULL) {
            t->keys[t->keys_len++] = key;
            ids[(*added)++] = saved->keys[i].id;
        }
    }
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
    const char *ids[ACCESS_KEYS_MAX];
    size_t added = 0;
    TRY(add_keys(r, t, &made, ids, &added));
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_tenant(&command, &made);
    TRY(directory_propose_printed(r->directory, &command, r->deadline_ns, &value, why));
    r->report->tenants++;
    for (size_t i = 0; i < added; i++) {
        TRY(report_key(r, t->name, ids[i]));
    }
    return SHOAL_OK;
}

enum shoal_err catalog_restore_tenants(const struct catalog_restore *r, struct errbuf *why)
{
    struct name_list made = { .count = 0 };
    struct name_list kept = { .count = 0 };
    struct name_list refused = { .count = 0 };
    struct name_list erased = { .count = 0 };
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
        const struct protection *erasure = find_erasure(r, slice_from_str(t->name));
        if (erasure != NULL) {
            name_list_add(&erased, t->name);
            rc = keep_erased(r, m, slice_from_str(t->name), erasure, why);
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
    backup_report_names(r->report, "these tenants were erased after the backup, and stay so",
                        &erased);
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
    return add_keys(merge->r, merge->saved, t, merge->ids, &merge->added);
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
        const size_t count = find_erasure(r, slice_from_str(merge.saved->name)) != NULL
                                 ? 0
                                 : count_lacking(m, merge.saved);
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
    backup_report_names(r->report, "these tenants lack keys of the backup, which count as revoked",
                        &lacking);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "keys");
}
