#include "server/backup/backup_index.h"

#include "base/json/json_members.h"
#include "server/backup/migrate/backup_migrate.h"
#include "server/backup/store_json.h"

#include <stdio.h>

#define FORMAT "shoal-backups"
/* Readers refuse another number, and pass over members that they do not know. */
#define VERSION 1u

struct backup *backup_index_find(const struct backup_index *index, struct slice name)
{
    for (size_t i = 0; i < index->len; i++) {
        if (slice_is(name, index->list[i].name)) {
            return &index->list[i];
        }
    }
    return NULL;
}

void backup_object(const struct backup *backup, size_t n, char out[BACKUP_OBJECT_NAME_MAX])
{
    (void)snprintf(out, BACKUP_OBJECT_NAME_MAX, "backups/%s/%zu.json", backup->name, n);
}

void backup_catalog_object(const struct backup *backup, char out[BACKUP_OBJECT_NAME_MAX])
{
    (void)snprintf(out, BACKUP_OBJECT_NAME_MAX, "backups/%s/catalog.json", backup->name);
}

enum shoal_err backup_index_names(struct backup *backup, size_t more, struct arena *arena)
{
    TRY(hash_map_init(&backup->names, arena, backup->collections_len + backup->gaps_len + more));
    for (size_t i = 0; i < backup->collections_len; i++) {
        hash_map_add(&backup->names, hash_slice(slice_from_str(backup->collections[i].name)), i);
    }
    for (size_t i = 0; i < backup->gaps_len; i++) {
        hash_map_add(&backup->names, hash_slice(slice_from_str(backup->gaps[i].name)), i);
    }
    return SHOAL_OK;
}

const struct backup_collection *backup_find(const struct backup *backup, struct slice collection)
{
    const uint64_t hash = hash_slice(collection);
    for (struct hash_cursor c = hash_map_find(&backup->names, hash); hash_map_next(&c);) {
        const size_t i = c.position;
        if (i < backup->collections_len && backup->collections[i].bytes > 0 &&
            slice_is(collection, backup->collections[i].name)) {
            return &backup->collections[i];
        }
    }
    return NULL;
}

bool backup_has(const struct backup *backup, struct slice collection)
{
    return backup_find(backup, collection) != NULL;
}

struct backup_gap *backup_find_gap(const struct backup *backup, struct slice collection)
{
    const uint64_t hash = hash_slice(collection);
    for (struct hash_cursor c = hash_map_find(&backup->names, hash); hash_map_next(&c);) {
        const size_t i = c.position;
        if (i < backup->gaps_len && slice_is(collection, backup->gaps[i].name)) {
            return &backup->gaps[i];
        }
    }
    return NULL;
}

size_t backup_stored_len(const struct backup *backup)
{
    size_t len = 0;
    for (size_t i = 0; i < backup->collections_len; i++) {
        len += backup->collections[i].bytes > 0;
    }
    return len;
}

bool backup_is_empty(const struct backup *backup)
{
    return backup->tenants == 0 && backup_stored_len(backup) == 0;
}

/* --- the object ------------------------------------------------------------------------------- */

static bool has_zones(const void *collection)
{
    return ((const struct backup_collection *)collection)->zones != NULL;
}

static const struct json_key collection_keys[] = {
    { JSON_FIELD("name", struct backup_collection, name), .required = true },
    { JSON_FIELD("bytes", struct backup_collection, bytes), .required = true },
    { JSON_FIELD("saved_ms", struct backup_collection, saved_ms) },
    { JSON_FIELD("zones", struct backup_collection, zones), .if_empty = JSON_LEFT_OUT,
      .is_there = has_zones },
    { JSON_FIELD("object", struct backup_collection, object), .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD("encrypted", struct backup_collection, is_encrypted), .if_empty = JSON_LEFT_OUT },
};
static const struct json_type collection_type = {
    JSON_OBJECT_TYPE(struct backup_collection, collection_keys),
    .defaults = &(const struct backup_collection){ .saved_ms = BACKUP_SAVED_UNKNOWN },
};

static const struct json_key gap_keys[] = {
    { JSON_FIELD("name", struct backup_gap, name) },
    { JSON_FIELD("reason", struct backup_gap, reason) },
    { JSON_FIELD("denied", struct backup_gap, is_denied) },
};
static const struct json_type gap_type = {
    JSON_OBJECT_TYPE(struct backup_gap, gap_keys),
    .defaults = &(const struct backup_gap){ .name = "", .reason = "" },
};

static const struct json_key backup_keys[] = {
    { JSON_FIELD("name", struct backup, name), .required = true, .min = 1 },
    { JSON_FIELD("created", struct backup, created_s), .required = true },
    { JSON_FIELD("scheduled", struct backup, is_scheduled), .required = true },
    { JSON_FIELD("whole", struct backup, is_whole), .required = true },
    { JSON_FIELD("of_all", struct backup, is_of_all) },
    { JSON_FIELD_AS("cluster", struct backup, cluster, store_hex_type), .is_checked = true },
    { JSON_FIELD("detached", struct backup, is_detached), .is_checked = true },
    { JSON_FIELD("encrypted", struct backup, is_encrypted), .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD("aliases", struct backup, aliases) },
    { JSON_FIELD("tenants", struct backup, tenants) },
    { JSON_FIELD("catalog", struct backup, catalog_sha256), .is_checked = true,
      .min = DIGEST_HEX_LEN, .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD_LIST("collections", struct backup, collections, collections_len, collection_type),
      .required = true },
    { JSON_FIELD_LIST("missing", struct backup, gaps, gaps_len, gap_type) },
};
static const struct json_type backup_type = { JSON_OBJECT_TYPE(struct backup, backup_keys) };

static enum shoal_err read_backup(struct json_value v, struct arena *arena, struct backup *out)
{
    TRY(json_decode(&backup_type, v, arena, out, NULL));
    if (out->catalog_sha256[0] != '\0' && !digest_is_hex(out->catalog_sha256)) {
        return SHOAL_EPROTO;
    }
    backup_migrate_entry(v, out);
    return backup_index_names(out, 0, arena);
}

static enum shoal_err read_index(struct json_value root, struct arena *arena,
                                 struct backup_index *out, struct errbuf *why)
{
    struct json_value list;
    struct json_value v;
    uint64_t version = 0;
    if (!json_has_string(root, "format", FORMAT) || !json_get_u64(root, "version", &version) ||
        !json_get(root, "backups", &list)) {
        return SHOAL_EPROTO;
    }
    if (version != VERSION) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "the backups were written by a later version of Shoal");
    }
    TRY_ALLOC(out->list = arena_array(arena, json_len(list) + 1, sizeof(*out->list)));
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        TRY(read_backup(v, arena, &out->list[out->len++]));
    }
    return SHOAL_OK;
}

static enum shoal_err load_object(struct backup_store *store, const char *name, struct arena *arena,
                                  struct backup_index *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    *out = (struct backup_index){ .len = 0 };
    enum shoal_err rc = store_json_get(store, name, &doc, why);
    rc = rc == SHOAL_OK ? read_index(json_root(doc), arena, out, why) : rc;
    return rc == SHOAL_EPARSE || (doc != NULL && rc == SHOAL_EPROTO)
               ? err_set(why, SHOAL_ECORRUPT, "%s in the store of the backups is damaged", name)
               : rc;
}

enum shoal_err backup_index_load(struct backup_store *store, struct arena *arena,
                                 struct backup_index *out, struct errbuf *why)
{
    enum shoal_err rc = load_object(store, BACKUP_INDEX, arena, out, why);
    if (rc == SHOAL_ENOTFOUND || rc == SHOAL_ECORRUPT) {
        struct errbuf cause = { 0 };
        const enum shoal_err looked = store->ops->look(store, BACKUP_INDEX_COPY, NULL, &cause);
        if (looked != SHOAL_ENOTFOUND) {
            err_clear(why);
            rc = looked == SHOAL_OK ? load_object(store, BACKUP_INDEX_COPY, arena, out, why)
                                    : err_repeat(why, looked, &cause);
            out->is_from_copy = true;
        }
    }
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    err_clear(why);
    *out = (struct backup_index){ .list = arena_array(arena, 1, sizeof(*out->list)) };
    return out->list == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err save_object(const struct backup_index *index, struct backup_store *store,
                                  const char *name, struct errbuf *why)
{
    return store_json_put(store, name,
                          JSON_KVS(KV("format", FORMAT), KV("version", VERSION),
                                   KV_LIST("backups", index->list, index->len, backup_type)),
                          why);
}

enum shoal_err backup_index_save(const struct backup_index *index, struct backup_store *store,
                                 struct errbuf *why)
{
    TRY(save_object(index, store, BACKUP_INDEX, why));
    return index->len == 0 ? store->ops->remove(store, BACKUP_INDEX_COPY, why)
                           : save_object(index, store, BACKUP_INDEX_COPY, why);
}

enum shoal_err backup_index_mend(struct backup_index *index, struct backup_store *store,
                                 uint64_t *repaired, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(BACKUP_ARENA_MAX);
    struct backup_index copy;
    if (!index->is_from_copy) {
        const enum shoal_err rc = index->len == 0
                                      ? SHOAL_OK
                                      : load_object(store, BACKUP_INDEX_COPY, &arena, &copy, why);
        if (rc != SHOAL_ENOTFOUND && rc != SHOAL_ECORRUPT) {
            return rc;
        }
        err_clear(why);
        return save_object(index, store, BACKUP_INDEX_COPY, why);
    }
    TRY(backup_index_save(index, store, why));
    index->is_from_copy = false;
    ++*repaired;
    return SHOAL_OK;
}
