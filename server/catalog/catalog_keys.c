#include "server/catalog/catalog_keys.h"

#include "base/array.h"
#include "base/mem.h"
#include "query/collection.h"
#include "server/catalog/catalog_apply.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/refusals.h"

#include <assert.h>
#include <string.h>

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
    SCOPED(buf_release) struct buf printed = buf_make(CATALOG_COMMAND_MAX);
    TRY(json_print(v, &printed));
    *out = mem_strndup(printed.data, printed.len);
    return *out == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err take_key(struct json_reader *r, struct json_value v, void *key_out)
{
    SCOPED(mem_free) char *key = NULL;
    TRY(catalog_key_read(v, &key, r->why));
    if (key != NULL) {
        *(char **)key_out = arena_strndup(r->arena, key, strlen(key));
        TRY_ALLOC(*(char **)key_out);
    }
    return SHOAL_OK;
}

static void write_key(struct json_writer *w, const void *key)
{
    const char *text = *(const char *const *)key;
    json_put_raw(w, slice_from_str(text == NULL ? "null" : text));
}

const struct json_type catalog_key_type = { .size = sizeof(char *),
                                            .write = write_key,
                                            .take = take_key };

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

enum shoal_err catalog_command_add_key(struct buf *out, const struct catalog_key *k)
{
    return CATALOG_PRINT(out, "add_key", .name = k->collection, .key.text = k->key,
                         .shards = k->shards_len,
                         .nodes = { .list = k->nodes, .len = k->nodes_len });
}

enum shoal_err catalog_command_drop_key(struct buf *out, struct slice collection, struct slice key)
{
    return CATALOG_PRINT(out, "drop_key", .name = collection, .key.text = key);
}

/* --- applying --------------------------------------------------------------------------------- */

static enum shoal_err read_key(const struct catalog_command *cmd, char **key, struct errbuf *why)
{
    return cmd->of->keyed
               ? catalog_key_read(cmd->key.value, key, why)
               : err_set(why, SHOAL_EINVAL,
                         "Collection `%s` has no shard keys: they are for collections made with "
                         "\"sharding_method\": \"custom\"",
                         cmd->of->name);
}

static enum shoal_err check_nodes(const struct catalog_map *m, const struct catalog_numbers *nodes,
                                  struct errbuf *why)
{
    if (nodes->list == NULL || nodes->len + nodes->skipped > CATALOG_NODES_MAX) {
        return err_set(why, SHOAL_EPROTO, "the command lacks its nodes, or names too many");
    }
    bool are_known = nodes->skipped == 0;
    for (size_t i = 0; i < nodes->len && are_known; i++) {
        const struct catalog_node *node = catalog_map_node(m, nodes->list[i]);
        are_known = node != NULL && !node->leaves;
    }
    return are_known ? SHOAL_OK : err_set(why, SHOAL_EINVAL, "placement: there is no such node");
}

static enum shoal_err append(struct catalog_map *m, struct catalog_collection *c, const char *key,
                             size_t len, const uint64_t *nodes, size_t nodes_len,
                             struct errbuf *why)
{
    TRY(ARRAY_RESERVE(NULL, c->shards, c->shards_len, NULL, len));
    struct catalog_shard *shards = c->shards;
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
        TRY_ALLOC(shards[c->shards_len++].key);
    }
    return SHOAL_OK;
}

enum shoal_err catalog_keys_add(struct catalog_map *m, struct catalog_command *cmd,
                                struct errbuf *why)
{
    struct catalog_collection *c = cmd->of;
    SCOPED(mem_free) char *key = NULL;
    TRY(read_key(cmd, &key, why));
    TRY(check_nodes(m, &cmd->nodes, why));
    for (size_t i = 0; i < c->shards_len; i++) {
        if (has_key(&c->shards[i], key)) {
            return refuse_key_taken(why, key);
        }
    }
    if (catalog_serving_len(c) < c->shards_len) { /* the parts are the last of the list */
        return err_refuse(why, "a shard is being split; repeat when that has ended");
    }
    if (cmd->shards == 0 || cmd->shards > COLLECTION_SHARDS_MAX - c->shards_len) {
        return err_set(why, SHOAL_EFULL,
                       "a collection has from 1 to %d shards for all its keys together, and this "
                       "one has %zu already",
                       COLLECTION_SHARDS_MAX - 1, c->shards_len - 1);
    }
    cmd->result = m->next_shard;
    return append(m, c, key, cmd->shards, cmd->nodes.list, cmd->nodes.len, why);
}

enum shoal_err catalog_keys_drop(struct catalog_map *m, struct catalog_command *cmd,
                                 struct errbuf *why)
{
    struct catalog_collection *c = cmd->of;
    SCOPED(mem_free) char *key = NULL;
    (void)m;
    TRY(read_key(cmd, &key, why));
    size_t kept = 0;
    for (size_t i = 0; i < c->shards_len; i++) {
        if (has_key(&c->shards[i], key)) {
            catalog_keys_release(&c->shards[i], 1);
        } else {
            c->shards[kept++] = c->shards[i];
        }
    }
    if (kept == c->shards_len) {
        return refuse_no_key(why, key);
    }
    assert(kept > 0); /* the shard without a key */
    c->shards_len = kept;
    return SHOAL_OK;
}
