#include "server/backup/sleep_index.h"

#include "base/json/json_members.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FORMAT "shoal-sleeping"
#define VERSION 1u
#define HEX_LEN 16

const char *const sleep_copy_states[] = { "asleep", "woken", "stray", "removing", NULL };

static struct slice key_of(const uint64_t *object)
{
    return slice_make(object, sizeof(*object));
}

enum shoal_err sleep_index_add(struct sleep_index *index, struct sleep_copy copy)
{
    if (index->len == index->cap) {
        const size_t cap = (2 * index->cap) + 8;
        struct sleep_copy *list = arena_array(index->arena, cap, sizeof(*list));
        if (list == NULL || !name_index_init(&index->objects, index->arena, 2 * cap)) {
            return SHOAL_ENOMEM;
        }
        for (size_t i = 0; i < index->len; i++) {
            list[i] = index->list[i];
            name_index_add(&index->objects, key_of(&list[i].object), i);
        }
        index->list = list;
        index->cap = cap;
    }
    copy.name = arena_strndup(index->arena, copy.name, strlen(copy.name));
    if (copy.name == NULL || copy.aliases == NULL) {
        return SHOAL_ENOMEM;
    }
    name_index_add(&index->objects, key_of(&copy.object), index->len);
    index->list[index->len++] = copy;
    return SHOAL_OK;
}

struct sleep_copy *sleep_index_find(const struct sleep_index *index, uint64_t cluster,
                                    uint64_t object)
{
    for (size_t probe = 0, i = 0; name_index_next(&index->objects, key_of(&object), &probe, &i);) {
        if (i < index->len && index->list[i].object == object &&
            index->list[i].cluster == cluster) {
            return &index->list[i];
        }
    }
    return NULL;
}

bool sleep_index_keeps(const struct sleep_index *index, uint64_t object)
{
    for (size_t probe = 0, i = 0; name_index_next(&index->objects, key_of(&object), &probe, &i);) {
        if (i < index->len && index->list[i].object == object &&
            index->list[i].state != COPY_REMOVING) {
            return true;
        }
    }
    return false;
}

bool sleep_copy_is_called(const struct sleep_copy *copy, struct slice name)
{
    char by_object[BACKUP_NAME_MAX];
    char by_cluster[BACKUP_NAME_MAX];
    (void)snprintf(by_object, sizeof(by_object), SLEEP_COPY_PREFIX "%016" PRIx64, copy->object);
    (void)snprintf(by_cluster, sizeof(by_cluster), SLEEP_COPY_PREFIX "%016" PRIx64, copy->cluster);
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

/* --- reading ---------------------------------------------------------------------------------- */

static bool read_hex(struct json_value v, const char *key, uint64_t *out)
{
    char text[HEX_LEN + 1];
    char *end = NULL;
    if (!json_copy_string(v, key, text, sizeof(text))) {
        return false;
    }
    *out = strtoull(text, &end, 16);
    return end == text + HEX_LEN;
}

static enum shoal_err read_copy(struct json_value v, struct sleep_index *index)
{
    char name[CATALOG_NAME_MAX + 1];
    struct json_value aliases;
    struct sleep_copy copy = { .name = name,
                               .points = json_u64_or(v, "points", 0),
                               .bytes = json_u64_or(v, "bytes", 0),
                               .epoch = json_u64_or(v, "epoch", 0),
                               .first_shard = json_u64_or(v, "first_shard", 0),
                               .is_detached = json_is_true(v, "detached") };
    while (sleep_copy_states[copy.state] != NULL &&
           !json_has_string(v, "state", sleep_copy_states[copy.state])) {
        copy.state++;
    }
    if (sleep_copy_states[copy.state] == NULL || !json_copy_string(v, "name", name, sizeof(name)) ||
        !read_hex(v, "object", &copy.object) || !read_hex(v, "cluster", &copy.cluster) ||
        !json_copy_string(v, "sha256", copy.sha256, sizeof(copy.sha256)) ||
        !json_get_u64(v, "slept_ms", &copy.slept_ms) || !json_get(v, "aliases", &aliases) ||
        json_kind(aliases) != JSON_ARRAY) {
        return SHOAL_ECORRUPT;
    }
    struct buf text;
    struct slice kept = { 0 };
    buf_init(&text, BACKUP_OBJECT_MAX);
    (void)json_print(aliases, &text);
    copy.aliases = buf_keep(&text, index->arena, &kept) == SHOAL_OK ? kept.data : NULL;
    return sleep_index_add(index, copy);
}

static enum shoal_err read_index(struct json_value root, struct sleep_index *out,
                                 struct errbuf *why)
{
    struct json_value list;
    struct json_value v;
    if (!json_has_string(root, "format", FORMAT)) {
        return SHOAL_ECORRUPT;
    }
    if (json_u64_or(root, "version", 0) > VERSION) {
        return err_set(why, SHOAL_EUNSUPPORTED, SLEEP_INDEX " was written by a later version");
    }
    if (!read_hex(root, "owner", &out->owner) || !json_get(root, "collections", &list)) {
        return SHOAL_ECORRUPT;
    }
    enum shoal_err rc = SHOAL_OK;
    for (struct json_iter it = json_iter(list); rc == SHOAL_OK && json_next(&it, NULL, &v);) {
        rc = read_copy(v, out);
    }
    return rc;
}

enum shoal_err sleep_index_load(struct backup_store *store, struct arena *arena,
                                struct sleep_index *out, struct errbuf *why)
{
    struct buf text;
    struct json_doc *doc = NULL;
    *out = (struct sleep_index){ .arena = arena };
    buf_init(&text, BACKUP_OBJECT_MAX);
    enum shoal_err rc = store->ops->get(store, SLEEP_INDEX, &text, why);
    rc = rc != SHOAL_OK ? rc : json_parse(buf_slice(&text), &doc, why);
    rc = rc != SHOAL_OK ? rc : read_index(json_root(doc), out, why);
    json_free(doc);
    buf_release(&text);
    if (rc != SHOAL_ENOTFOUND && rc != SHOAL_EPARSE && rc != SHOAL_ECORRUPT) {
        return rc;
    }
    *out = (struct sleep_index){ .arena = arena, .is_damaged = rc != SHOAL_ENOTFOUND };
    err_clear(why);
    return SHOAL_OK;
}

/* --- writing ---------------------------------------------------------------------------------- */

static void put_hex(struct json_writer *w, const char *key, uint64_t value)
{
    char text[HEX_LEN + 1];
    (void)snprintf(text, sizeof(text), "%016" PRIx64, value);
    json_member_str(w, key, text);
}

static void put_copy(struct json_writer *w, const struct sleep_copy *copy)
{
    json_begin_object(w);
    json_member_str(w, "name", copy->name);
    put_hex(w, "object", copy->object);
    put_hex(w, "cluster", copy->cluster);
    json_member_str(w, "state", sleep_copy_states[copy->state]);
    json_member_bool(w, "detached", copy->is_detached);
    json_member_u64(w, "slept_ms", copy->slept_ms);
    json_member_u64(w, "points", copy->points);
    json_member_u64(w, "bytes", copy->bytes);
    json_member_str(w, "sha256", copy->sha256);
    json_member_raw(w, "aliases", slice_from_str(copy->aliases));
    if (copy->state == COPY_WOKEN) {
        json_member_u64(w, "epoch", copy->epoch);
        json_member_u64(w, "first_shard", copy->first_shard);
    }
    json_end_object(w);
}

enum shoal_err sleep_index_save(const struct sleep_index *index, struct backup_store *store,
                                struct errbuf *why)
{
    struct buf text;
    struct json_writer w;
    if (index->len == 0) {
        return store->ops->remove(store, SLEEP_INDEX, why);
    }
    buf_init(&text, BACKUP_OBJECT_MAX);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_member_str(&w, "format", FORMAT);
    json_member_u64(&w, "version", VERSION);
    put_hex(&w, "owner", index->owner);
    json_key(&w, "collections");
    json_begin_array(&w);
    for (size_t i = 0; i < index->len; i++) {
        put_copy(&w, &index->list[i]);
    }
    json_end_array(&w);
    json_end_object(&w);
    const enum shoal_err rc = text.failed != SHOAL_OK
                                  ? text.failed
                                  : store->ops->put(store, SLEEP_INDEX, buf_slice(&text), why);
    buf_release(&text);
    return rc;
}
