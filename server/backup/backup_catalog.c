#include "server/backup/backup_catalog.h"

#include "server/backup/backup_quotas.h"
#include "server/catalog/catalog_aliases.h"
#include "server/catalog/catalog_ledger.h"
#include "server/catalog/catalog_records.h"
#include "server/catalog/catalog_tenants.h"

#include <string.h>

/* --- saving ----------------------------------------------------------------------------------- */

/* Adds the aliases of a map that lead to a collection of the backup and are not there yet. One that
 * could not be saved counts, since the backup may get it later. */
static enum shoal_err add_aliases(struct catalog_map *saved, const struct catalog_map *m,
                                  const struct backup *backup)
{
    for (size_t i = 0; i < m->aliases_len; i++) {
        const struct slice alias = slice_from_str(m->aliases[i].name);
        const struct slice collection = slice_from_str(m->aliases[i].collection);
        if ((backup_has(backup, collection) || backup_find_gap(backup, collection) != NULL) &&
            !backup_has(backup, alias) && catalog_aliases_find(saved, alias) == NULL) {
            TRY(catalog_aliases_set(saved, alias, collection));
        }
    }
    return SHOAL_OK;
}

/* An alias that was switched meanwhile keeps its first collection if the backup has that: the other
 * one may have been stored while it was still being filled. Tenants are as late as can be, so that
 * a key that was revoked meanwhile is not saved. */
static enum shoal_err gather(const struct backups_config *config, const struct catalog_map *first,
                             const struct backup *backup, uint64_t deadline_ns,
                             struct catalog_map *saved, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *now = directory_map(config->directory);
    TRY(add_aliases(saved, first, backup));
    TRY(add_aliases(saved, now, backup));
    if (!backup->is_of_all) {
        return SHOAL_OK;
    }
    TRY(catalog_tenants_copy(saved, now));
    TRY(catalog_records_copy(saved, now));
    return backup_quotas_read(config, deadline_ns, saved, why);
}

static enum shoal_err write_object(struct backup_store *store, const struct catalog_map *saved,
                                   struct backup *backup, struct errbuf *why)
{
    char object[BACKUP_OBJECT_NAME_MAX];
    SCOPED(buf_release) struct buf text = buf_make(BACKUP_OBJECT_MAX);
    struct json_writer w;
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_key(&w, "aliases");
    catalog_aliases_print(&w, saved);
    json_key(&w, "tenants");
    catalog_tenants_print(&w, saved);
    catalog_ledger_print(&w, saved);
    catalog_records_print(&w, saved);
    json_end_object(&w);
    TRY(text.failed);
    backup_catalog_object(backup, object);
    digest_of(text.data, text.len, backup->catalog_sha256);
    return store->ops->put(store, object, buf_slice(&text), why);
}

enum shoal_err backup_catalog_save(const struct backups_config *config, struct backup_store *store,
                                   const struct catalog_map *first, uint64_t deadline_ns,
                                   struct backup *backup, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *saved = NULL;
    TRY(catalog_map_new(&saved));
    const enum shoal_err rc = gather(config, first, backup, deadline_ns, saved, why);
    backup->aliases = saved->aliases_len;
    backup->tenants = saved->tenants_len;
    TRY_PREFIX(rc, why, "aliases, tenants and quotas");
    if (backup->aliases > 0 || backup->tenants > 0 || saved->ledger != NULL ||
        saved->records_len > 0) {
        TRY_PREFIX(write_object(store, saved, backup, why), why, "aliases, tenants and quotas");
    }
    return SHOAL_OK;
}

/* --- loading ---------------------------------------------------------------------------------- */

static enum shoal_err read_object(struct json_value root, struct catalog_map *m)
{
    struct json_value aliases;
    struct json_value tenants;
    struct json_value v;
    struct slice alias;
    struct slice collection;
    if (!json_get(root, "aliases", &aliases) || json_kind(aliases) != JSON_OBJECT ||
        json_len(aliases) > CATALOG_ALIASES_MAX || !json_get(root, "tenants", &tenants) ||
        json_kind(tenants) != JSON_ARRAY) {
        return SHOAL_ECORRUPT;
    }
    for (struct json_iter it = json_iter(aliases); json_next(&it, &alias, &v);) {
        TRY(json_string(v, &collection) ? catalog_aliases_set(m, alias, collection)
                                        : SHOAL_ECORRUPT);
    }
    TRY(catalog_tenants_parse(tenants, m));
    TRY(catalog_records_parse(root, m));
    return catalog_ledger_parse(root, m);
}

static enum shoal_err load(struct backup_store *store, const char *object, const char *sha256,
                           struct catalog_map *m, struct errbuf *why)
{
    char sum[DIGEST_HEX_LEN + 1];
    SCOPED(buf_release) struct buf text = buf_make(BACKUP_OBJECT_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    const enum shoal_err got = store->ops->get(store, object, &text, why);
    TRY(got == SHOAL_ENOTFOUND ? got : backup_store_blame(store, object, got, why));
    digest_of(text.data, text.len, sum);
    if (sha256[0] != '\0' && strcmp(sum, sha256) != 0) {
        return SHOAL_ECORRUPT;
    }
    const enum shoal_err rc = json_parse(buf_slice(&text), &doc, NULL);
    TRY(rc == SHOAL_EPARSE ? SHOAL_ECORRUPT : rc);
    return read_object(json_root(doc), m);
}

/* An earlier version that rewrites the index drops the cluster and the checksum, and leaves the
 * object. So it is looked for whenever the index does not name the cluster. */
enum shoal_err backup_catalog_load(struct backup_store *store, const struct backup *backup,
                                   struct catalog_map **out, struct errbuf *why)
{
    char object[BACKUP_OBJECT_NAME_MAX];
    const bool is_promised = backup->catalog_sha256[0] != '\0';
    enum shoal_err rc = catalog_map_new(out);
    if (rc != SHOAL_OK || (!is_promised && backup->cluster != 0)) {
        return rc;
    }
    backup_catalog_object(backup, object);
    rc = load(store, object, backup->catalog_sha256, *out, why);
    if (rc == SHOAL_OK || (rc == SHOAL_ENOTFOUND && !is_promised)) {
        err_clear(why);
        return SHOAL_OK;
    }
    catalog_map_unref(*out);
    *out = NULL;
    return rc == SHOAL_ENOTFOUND || rc == SHOAL_ECORRUPT
               ? err_set(why, SHOAL_ECORRUPT, "%s in the store of the backups is lost or damaged",
                         object)
               : rc;
}
