#include "server/catalog/catalog_keys.h"

#include "base/mem.h"
#include "query/collection.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/refusals.h"

#include <assert.h>

/* --- keys ------------------------------------------------------------------------------------- */

enum shoal_err catalog_key_read(struct json_value v, char **out, struct errbuf *why)
{
    struct slice text;
    uint64_t number = 0;
    *out = NULL;
    if (json_kind(v) == JSON_NULL) {
        return SHOAL_OK;
    }
    if (!json_string(v, &text) && !json_u64(v, &number)) {
        return err_set_about(why, ERR_ABOUT_NAMED, SHOAL_EINVAL,
                             "a shard key is a text or a whole number");
    }
    if (json_string(v, &text) && (text.len == 0 || text.len > CATALOG_KEY_MAX)) {
        return err_set_about(why, ERR_ABOUT_NAMED, SHOAL_EVALIDATION,
                             "a shard key of %zu bytes; must be from 1 to %d", text.len,
                             CATALOG_KEY_MAX);
    }
    struct buf printed;
    buf_init(&printed, CATALOG_COMMAND_MAX);
    if (json_print(v, &printed) == SHOAL_OK) {
        *out = mem_strndup(printed.data, printed.len);
    }
    buf_release(&printed);
    return *out == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static bool has_key(const struct catalog_shard *shard, const char *key)
{
    assert(key != NULL);
    return shard->key != NULL && strcmp(shard->key, key) == 0;
}

bool catalog_keys_fit(const struct catalog_shard *shards, size_t len, bool keyed)
{
    bool fits = len > 0 && shards[0].key == NULL;
    for (size_t i = 1; i < len && fits && shards[i].fills == 0; i++) {
        fits = (shards[i].key != NULL) == keyed;
        for (size_t k = 0; fits && keyed && k + 1 < i; k++) {
            fits = !has_key(&shards[k], shards[i].key) || has_key(&shards[i - 1], shards[i].key);
        }
    }
    return fits;
}

void catalog_keys_release(struct catalog_shard *shards, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        mem_free(shards[i].key);
        shards[i].key = NULL;
    }
}

/* --- commands --------------------------------------------------------------------------------- */

static void begin(struct json_writer *w, struct buf *out, const char *what, struct slice collection,
                  struct slice key)
{
    catalog_command_begin(w, out, what);
    json_member_string(w, "name", collection);
    json_member_raw(w, "key", key);
}

enum shoal_err catalog_command_add_key(struct buf *out, const struct catalog_key *k)
{
    struct json_writer w;
    begin(&w, out, "add_key", k->collection, k->key);
    json_member_u64(&w, "shards", k->shards_len);
    catalog_put_ids(&w, "nodes", k->nodes, k->nodes_len);
    json_end_object(&w);
    return out->failed;
}

enum shoal_err catalog_command_drop_key(struct buf *out, struct slice collection, struct slice key)
{
    struct json_writer w;
    begin(&w, out, "drop_key", collection, key);
    json_end_object(&w);
    return out->failed;
}

/* --- applying --------------------------------------------------------------------------------- */

/* The collection, which has keys, and the key that is spoken of. */
static enum shoal_err read_command(struct catalog_map *m, struct json_value v,
                                   struct catalog_collection **out, char **key, struct errbuf *why)
{
    struct json_value member;
    struct slice name;
    *key = NULL;
    if (!json_get(v, "name", &member) || !json_string(member, &name) ||
        !json_get(v, "key", &member) || json_kind(member) == JSON_NULL) {
        return err_set(why, SHOAL_EPROTO, "the command lacks its collection or its key");
    }
    if (catalog_map_find(m, name) == NULL) {
        return refuse_no_collection(why, name);
    }
    *out = catalog_map_change(m, catalog_map_place(m, name));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    return (*out)->keyed
               ? catalog_key_read(member, key, why)
               : err_set(why, SHOAL_EINVAL,
                         "Collection `%s` has no shard keys: they are for collections made with "
                         "\"sharding_method\": \"custom\"",
                         (*out)->name);
}

static enum shoal_err read_nodes(const struct catalog_map *m, struct json_value v, uint64_t *nodes,
                                 size_t *len, struct errbuf *why)
{
    struct json_value list;
    struct json_value item;
    *len = 0;
    if (!json_get(v, "nodes", &list) || json_len(list) > CATALOG_NODES_MAX) {
        return err_set(why, SHOAL_EPROTO, "the command lacks its nodes, or names too many");
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &item); (*len)++) {
        const struct catalog_node *node = json_u64(item, &nodes[*len])
                                              ? catalog_map_node(m, nodes[*len])
                                              : NULL;
        if (node == NULL || node->leaves) {
            return err_set(why, SHOAL_EINVAL, "placement: there is no such node");
        }
    }
    return SHOAL_OK;
}

static enum shoal_err append(struct catalog_map *m, struct catalog_collection *c, const char *key,
                             size_t len, const uint64_t *nodes, size_t nodes_len,
                             struct errbuf *why)
{
    struct catalog_shard *shards = mem_realloc(c->shards, (c->shards_len + len) * sizeof(*shards));
    if (shards == NULL) {
        return SHOAL_ENOMEM;
    }
    c->shards = shards;
    /* A key that is to lie on some nodes stays there. */
    const size_t wanted = nodes_len > 0 && nodes_len < shards[0].wanted ? nodes_len
                                                                        : shards[0].wanted;
    if (!catalog_replicas_deal(m, &c->zones, nodes, nodes_len,
                               wanted == 0 ? shards[0].replicas_len : wanted,
                               shards + c->shards_len, len)) {
        return err_set(why, SHOAL_EINVAL,
                       "placement: no such node is in the collection's zones [%s]", c->zones.list);
    }
    for (size_t i = 0; i < len; i++) {
        shards[c->shards_len].wanted = wanted;
        shards[c->shards_len].key = mem_strdup(key);
        if (shards[c->shards_len++].key == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    catalog_map_revise(m, c);
    return SHOAL_OK;
}

enum shoal_err catalog_keys_add(struct catalog_map *m, struct json_value command, uint64_t *value,
                                struct errbuf *why)
{
    struct catalog_collection *c = NULL;
    struct json_value shards;
    uint64_t nodes[CATALOG_NODES_MAX];
    size_t nodes_len = 0;
    uint64_t len = 0;
    char *key = NULL;
    enum shoal_err rc = read_command(m, command, &c, &key, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = read_nodes(m, command, nodes, &nodes_len, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    for (size_t i = 0; i < c->shards_len; i++) {
        if (has_key(&c->shards[i], key)) {
            rc = refuse_key_taken(why, key);
            goto done;
        }
    }
    if (catalog_serving_len(c) < c->shards_len) { /* the parts are the last of the list */
        rc = err_refuse(why, "a shard is being split; repeat when that has ended");
        goto done;
    }
    if (!json_get(command, "shards", &shards) || !json_u64(shards, &len) || len == 0 ||
        len > COLLECTION_SHARDS_MAX - c->shards_len) {
        rc = err_set(why, SHOAL_EFULL,
                     "a collection has from 1 to %d shards for all its keys together, and this one "
                     "has %zu already",
                     COLLECTION_SHARDS_MAX - 1, c->shards_len - 1);
        goto done;
    }
    *value = m->next_shard;
    rc = append(m, c, key, (size_t)len, nodes, nodes_len, why);
done:
    mem_free(key);
    return rc;
}

enum shoal_err catalog_keys_drop(struct catalog_map *m, struct json_value command,
                                 struct errbuf *why)
{
    struct catalog_collection *c = NULL;
    char *key = NULL;
    enum shoal_err rc = read_command(m, command, &c, &key, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    size_t kept = 0;
    for (size_t i = 0; i < c->shards_len; i++) {
        if (has_key(&c->shards[i], key)) {
            catalog_keys_release(&c->shards[i], 1);
        } else {
            c->shards[kept++] = c->shards[i];
        }
    }
    if (kept == c->shards_len) {
        rc = refuse_no_key(why, key);
    }
    assert(kept > 0); /* the shard without a key */
    c->shards_len = kept;
    catalog_map_revise(m, c);
    mem_free(key);
    return rc;
}
