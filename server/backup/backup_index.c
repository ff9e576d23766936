#include "server/backup/backup_index.h"

#include "base/json/json_members.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FORMAT "shoal-backups"
/* Earlier versions refuse another number, and pass over members that they do not know. */
#define VERSION 1u
#define CLUSTER_HEX_LEN 16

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
    if (!name_index_init(&backup->names, arena,
                         backup->collections_len + backup->gaps_len + more)) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < backup->collections_len; i++) {
        name_index_add(&backup->names, slice_from_str(backup->collections[i].name), i);
    }
    for (size_t i = 0; i < backup->gaps_len; i++) {
        name_index_add(&backup->names, slice_from_str(backup->gaps[i].name), i);
    }
    return SHOAL_OK;
}

const struct backup_collection *backup_find(const struct backup *backup, struct slice collection)
{
    for (size_t probe = 0, i = 0; name_index_next(&backup->names, collection, &probe, &i);) {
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
    for (size_t probe = 0, i = 0; name_index_next(&backup->names, collection, &probe, &i);) {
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

/* --- reading ---------------------------------------------------------------------------------- */

static enum shoal_err read_collections(struct json_value v, struct arena *arena, struct backup *out)
{
    struct json_value item;
    struct json_value name;
    struct slice text;
    out->collections = arena_array(arena, json_len(v) + 1, sizeof(*out->collections));
    if (out->collections == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item);) {
        struct backup_collection *c = &out->collections[out->collections_len++];
        *c = (struct backup_collection){
            .saved_ms = json_u64_or(item, "saved_ms", out->created_s * 1000),
            .object = json_u64_or(item, "object", 0),
        };
        if (!json_get(item, "name", &name) || !json_string(name, &text) ||
            !json_get_u64(item, "bytes", &c->bytes)) {
            return SHOAL_ECORRUPT;
        }
        c->name = arena_strndup(arena, text.data, text.len);
        const bool has_zones = json_get_string(item, "zones", &text);
        c->zones = has_zones ? arena_strndup(arena, text.data, text.len) : NULL;
        if (c->name == NULL || (has_zones && c->zones == NULL)) {
            return SHOAL_ENOMEM;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err read_gaps(struct json_value backup, struct arena *arena, struct backup *out)
{
    struct json_value list;
    struct json_value item;
    if (!json_get(backup, "missing", &list)) {
        return SHOAL_OK;
    }
    out->gaps = arena_array(arena, json_len(list) + 1, sizeof(*out->gaps));
    if (out->gaps == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &item);) {
        const struct slice name = json_string_or(item, "name", "");
        const struct slice reason = json_string_or(item, "reason", "");
        struct backup_gap *gap = &out->gaps[out->gaps_len++];
        gap->name = arena_strndup(arena, name.data, name.len);
        gap->reason = arena_strndup(arena, reason.data, reason.len);
        gap->is_denied = json_is_true(item, "denied");
        if (gap->name == NULL || gap->reason == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    return SHOAL_OK;
}

/* Copies a member of `len` hex digits. Returns false if it is something else; it may be absent. */
static bool read_hex(struct json_value v, const char *key, char *out, size_t len)
{
    struct json_value member;
    struct slice text;
    if (!json_get(v, key, &member)) {
        return true;
    }
    if (!json_string(member, &text) || text.len != len) {
        return false;
    }
    memcpy(out, text.data, len);
    out[len] = '\0';
    return strspn(out, "0123456789abcdef") == len;
}

/* Earlier versions write none of these members. */
static bool read_origin(struct json_value v, struct backup *out)
{
    char cluster[CLUSTER_HEX_LEN + 1] = "0";
    struct json_value member;
    if (!read_hex(v, "cluster", cluster, CLUSTER_HEX_LEN) ||
        !read_hex(v, "catalog", out->catalog_sha256, DIGEST_HEX_LEN)) {
        return false;
    }
    out->cluster = strtoull(cluster, NULL, 16);
    (void)json_get_u64(v, "aliases", &out->aliases);
    (void)json_get_u64(v, "tenants", &out->tenants);
    return !json_get(v, "detached", &member) || json_bool(member, &out->is_detached);
}

static enum shoal_err read_backup(struct json_value v, struct arena *arena, struct backup *out)
{
    struct json_value member;
    struct slice name;
    *out = (struct backup){ .created_s = 0 };
    if (!json_get(v, "name", &member) || !json_string(member, &name) || name.len == 0 ||
        name.len > BACKUP_NAME_MAX || !json_get_u64(v, "created", &out->created_s) ||
        !json_get(v, "scheduled", &member) || !json_bool(member, &out->is_scheduled) ||
        !json_get(v, "whole", &member) || !json_bool(member, &out->is_whole) ||
        !json_get(v, "collections", &member) || !read_origin(v, out)) {
        return SHOAL_ECORRUPT;
    }
    memcpy(out->name, name.data, name.len);
    enum shoal_err rc = read_collections(member, arena, out);
    /* Without the member, which earlier versions do not write, it is a guess. */
    out->is_of_all = out->is_scheduled || out->collections_len > 1;
    (void)(json_get(v, "of_all", &member) && json_bool(member, &out->is_of_all));
    rc = rc != SHOAL_OK ? rc : read_gaps(v, arena, out);
    return rc != SHOAL_OK ? rc : backup_index_names(out, 0, arena);
}

static enum shoal_err read_index(struct json_value root, struct arena *arena,
                                 struct backup_index *out, struct errbuf *why)
{
    struct json_value v;
    struct json_value list;
    struct slice format;
    uint64_t version = 0;
    if (!json_get(root, "format", &v) || !json_string(v, &format) || !slice_is(format, FORMAT) ||
        !json_get_u64(root, "version", &version) || !json_get(root, "backups", &list)) {
        return SHOAL_ECORRUPT;
    }
    if (version != VERSION) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "the backups were written by a later version of Shoal");
    }
    out->list = arena_array(arena, json_len(list) + 1, sizeof(*out->list));
    if (out->list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        const enum shoal_err rc = read_backup(v, arena, &out->list[out->len++]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

enum shoal_err backup_index_load(struct backup_store *store, struct arena *arena,
                                 struct backup_index *out, struct errbuf *why)
{
    struct buf text;
    struct json_doc *doc = NULL;
    *out = (struct backup_index){ .len = 0 };
    buf_init(&text, BACKUP_OBJECT_MAX);
    enum shoal_err rc = store->ops->get(store, BACKUP_INDEX, &text, why);
    if (rc == SHOAL_ENOTFOUND) {
        err_clear(why);
        out->list = arena_array(arena, 1, sizeof(*out->list));
        rc = out->list == NULL ? SHOAL_ENOMEM : SHOAL_OK;
        goto done;
    }
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = json_parse(buf_slice(&text), &doc, why);
    rc = rc == SHOAL_OK ? read_index(json_root(doc), arena, out, why) : rc;
    if (rc == SHOAL_ECORRUPT || rc == SHOAL_EPARSE) {
        rc = err_set(why, SHOAL_ECORRUPT, "%s in the store of the backups is damaged",
                     BACKUP_INDEX);
    }
done:
    json_free(doc);
    buf_release(&text);
    return rc;
}

/* --- writing ---------------------------------------------------------------------------------- */

static void put_gaps(struct json_writer *w, const struct backup *b)
{
    json_key(w, "missing");
    json_begin_array(w);
    for (size_t i = 0; i < b->gaps_len; i++) {
        json_begin_object(w);
        json_member_str(w, "name", b->gaps[i].name);
        json_member_str(w, "reason", b->gaps[i].reason);
        json_member_bool(w, "denied", b->gaps[i].is_denied);
        json_end_object(w);
    }
    json_end_array(w);
}

static void put_backup(struct json_writer *w, const struct backup *b)
{
    char cluster[CLUSTER_HEX_LEN + 1];
    json_begin_object(w);
    json_member_str(w, "name", b->name);
    json_member_u64(w, "created", b->created_s);
    json_member_bool(w, "scheduled", b->is_scheduled);
    json_member_bool(w, "whole", b->is_whole);
    json_member_bool(w, "of_all", b->is_of_all);
    (void)snprintf(cluster, sizeof(cluster), "%016" PRIx64, b->cluster);
    json_member_str(w, "cluster", cluster);
    json_member_bool(w, "detached", b->is_detached);
    json_member_u64(w, "aliases", b->aliases);
    json_member_u64(w, "tenants", b->tenants);
    if (b->catalog_sha256[0] != '\0') {
        json_member_str(w, "catalog", b->catalog_sha256);
    }
    json_key(w, "collections");
    json_begin_array(w);
    for (size_t i = 0; i < b->collections_len; i++) {
        json_begin_object(w);
        json_member_str(w, "name", b->collections[i].name);
        json_member_u64(w, "bytes", b->collections[i].bytes);
        json_member_u64(w, "saved_ms", b->collections[i].saved_ms);
        if (b->collections[i].zones != NULL) {
            json_member_str(w, "zones", b->collections[i].zones);
        }
        if (b->collections[i].object != 0) {
            json_member_u64(w, "object", b->collections[i].object);
        }
        json_end_object(w);
    }
    json_end_array(w);
    put_gaps(w, b);
    json_end_object(w);
}

enum shoal_err backup_index_save(const struct backup_index *index, struct backup_store *store,
                                 struct errbuf *why)
{
    struct buf text;
    struct json_writer w;
    buf_init(&text, BACKUP_OBJECT_MAX);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_member_str(&w, "format", FORMAT);
    json_member_u64(&w, "version", VERSION);
    json_key(&w, "backups");
    json_begin_array(&w);
    for (size_t i = 0; i < index->len; i++) {
        put_backup(&w, &index->list[i]);
    }
    json_end_array(&w);
    json_end_object(&w);
    const enum shoal_err rc = text.failed != SHOAL_OK
                                  ? text.failed
                                  : store->ops->put(store, BACKUP_INDEX, buf_slice(&text), why);
    buf_release(&text);
    return rc;
}
