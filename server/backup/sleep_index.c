#include "server/backup/sleep_index.h"

#include "base/array.h"
#include "base/json/json_members.h"
#include "server/backup/store_json.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define FORMAT "shoal-sleeping"
#define VERSION 1u

const char *const sleep_copy_states[] = { "asleep", "woken", "stray", "removing", NULL };

enum shoal_err sleep_index_add(struct sleep_index *index, struct sleep_copy copy)
{
    copy.name = arena_strndup(index->arena, copy.name, strlen(copy.name));
    TRY_ALLOC(copy.name);
    TRY_ALLOC(copy.aliases);
    index->objects.arena = index->arena;
    TRY(hash_map_reserve(&index->objects, 1));
    hash_map_add(&index->objects, copy.object, index->len);
    return ARRAY_PUSH(index->arena, index->list, index->len, &index->cap, copy);
}

struct sleep_copy *sleep_index_find(const struct sleep_index *index, uint64_t cluster,
                                    uint64_t object)
{
    for (struct hash_cursor c = hash_map_find(&index->objects, object); hash_map_next(&c);) {
        const size_t i = c.position;
        if (i < index->len && index->list[i].object == object &&
            index->list[i].cluster == cluster) {
            return &index->list[i];
        }
    }
    return NULL;
}

bool sleep_index_keeps(const struct sleep_index *index, uint64_t object)
{
    for (struct hash_cursor c = hash_map_find(&index->objects, object); hash_map_next(&c);) {
        const size_t i = c.position;
        if (i < index->len && index->list[i].object == object &&
            index->list[i].state != COPY_REMOVING) {
            return true;
        }
    }
    return false;
}

void backups_name_copy(uint64_t object, char out[BACKUP_NAME_MAX])
{
    (void)snprintf(out, BACKUP_NAME_MAX, SLEEP_COPY_PREFIX "%016" PRIx64, object);
}

bool sleep_copy_is_called(const struct sleep_copy *copy, struct slice name)
{
    char by_object[BACKUP_NAME_MAX];
    char by_cluster[BACKUP_NAME_MAX];
    backups_name_copy(copy->object, by_object);
    backups_name_copy(copy->cluster, by_cluster);
    return copy->state != COPY_REMOVING &&
           (slice_is(name, by_object) || slice_is(name, by_cluster));
}

const char *sleep_copy_aliases(const struct catalog_map *m, const char *collection,
                               struct arena *arena)
{
    struct buf text;
    struct json_writer w;
    struct slice kept;
    buf_init(&text, BACKUP_OBJECT_MAX);
    json_writer_init(&w, &text);
    json_begin_array(&w);
    for (size_t i = 0; i < m->aliases_len; i++) {
        if (strcmp(m->aliases[i].collection, collection) == 0) {
            json_put_str(&w, m->aliases[i].name);
        }
    }
    json_end_array(&w);
    return buf_keep(&text, arena, &kept) == SHOAL_OK ? kept.data : NULL;
}

/* --- the object ------------------------------------------------------------------------------- */

static void write_aliases(struct json_writer *w, const void *text)
{
    json_put_raw(w, slice_from_str(*(const char *const *)text));
}

static enum shoal_err take_aliases(struct json_reader *r, struct json_value v, void *text)
{
    struct slice kept;
    TRY(json_kind(v) == JSON_ARRAY ? json_keep(r, v, &kept) : SHOAL_EINVAL);
    *(const char **)text = kept.data;
    return SHOAL_OK;
}

static bool has_woken(const void *copy)
{
    return ((const struct sleep_copy *)copy)->state == COPY_WOKEN;
}

static const struct json_type aliases_type = { .write = write_aliases, .take = take_aliases };
static const struct json_type state_type = { JSON_WORD_TYPE(sleep_copy_states) };
#define FIELD(key, member) JSON_FIELD(key, struct sleep_copy, member)
#define FIELD_AS(key, member, type) JSON_FIELD_AS(key, struct sleep_copy, member, type)
static const struct json_key copy_keys[] = {
    { FIELD("name", name), .required = true, .min = 1, .max = CATALOG_NAME_MAX },
    { FIELD_AS("object", object, store_hex_type), .required = true },
    { FIELD_AS("cluster", cluster, store_hex_type), .required = true },
    { FIELD_AS("state", state, state_type), .required = true },
    { FIELD("detached", is_detached) },
    { FIELD("encrypted", is_encrypted), .if_empty = JSON_LEFT_OUT },
    { FIELD("slept_ms", slept_ms), .required = true },
    { FIELD("points", points) },
    { FIELD("bytes", bytes) },
    { FIELD("sha256", sha256), .required = true, .min = 1 },
    { FIELD_AS("aliases", aliases, aliases_type), .required = true },
    { FIELD("epoch", epoch), .if_empty = JSON_LEFT_OUT, .is_there = has_woken },
    { FIELD("first_shard", first_shard), .if_empty = JSON_LEFT_OUT, .is_there = has_woken },
};
static const struct json_type copy_type = { JSON_OBJECT_TYPE(struct sleep_copy, copy_keys) };

static const struct json_key index_keys[] = {
    { JSON_FIELD_AS("owner", struct sleep_index, owner, store_hex_type), .required = true },
    { JSON_FIELD_LIST("collections", struct sleep_index, list, len, copy_type), .required = true },
};
static const struct json_type index_type = { JSON_OBJECT_TYPE(struct sleep_index, index_keys) };

static enum shoal_err read_index(struct backup_store *store, struct sleep_index *out,
                                 struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(store_json_get(store, SLEEP_INDEX, &doc, why));
    const struct json_value root = json_root(doc);
    struct sleep_index stored = { .len = 0 };
    if (!json_has_string(root, "format", FORMAT)) {
        return SHOAL_ECORRUPT;
    }
    if (json_u64_or(root, "version", 0) > VERSION) {
        return err_set(why, SHOAL_EUNSUPPORTED, SLEEP_INDEX " was written by a later version");
    }
    const enum shoal_err rc = json_decode(&index_type, root, out->arena, &stored, why);
    TRY(rc == SHOAL_EPROTO ? SHOAL_ECORRUPT : rc);
    out->owner = stored.owner;
    for (size_t i = 0; i < stored.len; i++) {
        TRY(sleep_index_add(out, stored.list[i]));
    }
    return SHOAL_OK;
}

enum shoal_err sleep_index_load(struct backup_store *store, struct arena *arena,
                                struct sleep_index *out, struct errbuf *why)
{
    *out = (struct sleep_index){ .arena = arena };
    const enum shoal_err rc = read_index(store, out, why);
    if (rc != SHOAL_ENOTFOUND && rc != SHOAL_EPARSE && rc != SHOAL_ECORRUPT) {
        return rc;
    }
    *out = (struct sleep_index){ .arena = arena, .is_damaged = rc != SHOAL_ENOTFOUND };
    err_clear(why);
    return SHOAL_OK;
}

enum shoal_err sleep_index_save(const struct sleep_index *index, struct backup_store *store,
                                struct errbuf *why)
{
    if (index->len == 0) {
        return store->ops->remove(store, SLEEP_INDEX, why);
    }
    return store_json_put(store, SLEEP_INDEX,
                          JSON_KVS(KV("format", FORMAT), KV("version", VERSION),
                                   KV_AS("owner", &index->owner, store_hex_type),
                                   KV_LIST("collections", index->list, index->len, copy_type)),
                          why);
}
