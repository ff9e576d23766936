/* The commands that make, change, restore and delete collections. */
#include "query/collection.h"
#include "server/catalog/catalog_aliases.h"
#include "server/catalog/catalog_apply.h"
#include "server/catalog/catalog_keys.h"
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_sleep.h"
#include "server/catalog/catalog_split.h"
#include "server/catalog/catalog_zones.h"
#include "server/catalog/cluster_version.h"
#include "server/catalog/refusals.h"
#include "server/catalog/settings_member.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

static enum shoal_err print_create(struct buf *out, const char *what,
                                   const struct catalog_create *c)
{
    /* They are left out where no shard was split. */
    uint64_t ends[COLLECTION_SHARDS_MAX];
    struct catalog_numbers slots_ends = { .list = NULL };
    for (size_t i = 0; c->slots_ends != NULL && i < c->shards_len; i++) {
        assert(i < COLLECTION_SHARDS_MAX);
        ends[i] = c->slots_ends[i];
        if (ends[i] != 0) {
            slots_ends = (struct catalog_numbers){ .list = ends, .len = c->shards_len };
        }
    }
    return CATALOG_PRINT(
        out, what, .name = c->name, .shape = { .schema = c->schema, .options = c->options },
        .settings = c->settings, .shards = c->shards_len,
        .replicas = c->replicas_len == 0 ? CATALOG_REPLICAS_DEFAULT : c->replicas_len,
        .keyed = c->keyed, .wakes = c->wakes, .keys = c->keys,
        .keys_len = c->keys == NULL ? 0 : c->shards_len, .slots_ends = slots_ends);
}

enum shoal_err catalog_command_create(struct buf *out, const struct catalog_create *create)
{
    return print_create(out, "create", create);
}

enum shoal_err catalog_command_prepare(struct buf *out, const struct catalog_create *create)
{
    return print_create(out, "prepare", create);
}

enum shoal_err catalog_command_update(struct buf *out, const struct catalog_update *update)
{
    return CATALOG_PRINT(out, "update", .name = update->name, .revision = update->revision,
                         .replicas = update->replicas_len, .settings = update->settings,
                         .shape = { .schema = update->schema, .options = update->options });
}

enum shoal_err catalog_command_install(struct buf *out, struct slice pending, struct slice name,
                                       uint64_t replaces)
{
    return CATALOG_PRINT(out, "install", .pending = pending, .name = name, .replaces = replaces);
}

enum shoal_err catalog_command_delete(struct buf *out, struct slice name, uint64_t first_shard)
{
    return CATALOG_PRINT(out, "delete", .name = name, .knows_readers = true,
                         .first_shard = first_shard);
}

enum shoal_err catalog_command_install_shard(struct buf *out, struct slice pending,
                                             struct slice collection, uint64_t shard)
{
    return CATALOG_PRINT(out, "install_shard", .name = collection, .shard = shard,
                         .pending = pending);
}

/* --- applying ------------------------------------------------------------------------------- */

enum shoal_err catalog_check_name(struct slice name, struct errbuf *why)
{
    if (name.len == 0 || name.len > CATALOG_NAME_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "collection name: %zu bytes; must be from 1 to %d",
                       name.len, CATALOG_NAME_MAX);
    }
    for (size_t i = 0; i < name.len; i++) {
        if (name.data[i] == '/' || iscntrl((unsigned char)name.data[i])) {
            return err_set(why, SHOAL_EVALIDATION,
                           "collection name: '/' and control characters are not allowed");
        }
    }
    return SHOAL_OK;
}

static bool is_pending_name(struct slice name)
{
    const size_t prefix = sizeof(CATALOG_PENDING) - 1;
    return name.len > prefix && name.len <= CATALOG_NAME_MAX &&
           memcmp(name.data, CATALOG_PENDING, prefix) == 0;
}

static enum shoal_err check_room(const struct catalog_map *m, bool wakes, struct errbuf *why)
{
    const size_t most = CATALOG_COLLECTIONS_MAX + (wakes ? CATALOG_WAKING_MAX : 0u);
    TRY(wakes ? SHOAL_OK : catalog_map_check_reserve(m, why));
    if (m->collections_len < most) {
        return SHOAL_OK;
    }
    if (m->cluster_version < CLUSTER_0_7) {
        return err_set(why, SHOAL_EFULL, "there are %d collections already; delete one first",
                       CATALOG_COLLECTIONS_MAX);
    }
    return catalog_map_count_awake(m) < most
               ? SHOAL_OK
               : err_set(why, SHOAL_EFULL,
                         "%d collections are awake already; delete one, or put one to sleep",
                         CATALOG_COLLECTIONS_MAX);
}

static enum shoal_err check_create(const struct catalog_map *m, const struct catalog_create *c,
                                   struct errbuf *why)
{
    if (!c->restored) {
        TRY(catalog_check_name(c->name, why));
    } else if (!is_pending_name(c->name)) {
        return err_set(why, SHOAL_EPROTO, "a restore is called %s and something", CATALOG_PENDING);
    }
    if (catalog_map_find(m, c->name) != NULL || catalog_map_pending(m, c->name) != NULL) {
        return refuse_collection_taken(why, c->name);
    }
    if (catalog_aliases_find(m, c->name) != NULL) {
        return refuse_name_of_alias(why, c->name);
    }
    TRY(check_room(m, c->wakes, why));
    if (c->shards_len == 0 || c->shards_len > COLLECTION_SHARDS_MAX) {
        return err_set(why, SHOAL_EVALIDATION,
                       "shard_number: value %zu invalid, must be from 1 to %d", c->shards_len,
                       COLLECTION_SHARDS_MAX);
    }
    if (m->nodes_len == 0) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "no node has joined yet to hold shards; start one and repeat");
    }
    return SHOAL_OK;
}

/* Checks the shape, and reads the settings with their zones. */
static enum shoal_err read_settings(const struct catalog_command *cmd, struct buf *text,
                                    struct zone_set *zones, struct errbuf *why)
{
    if (!cmd->shape.is_sound) {
        return err_set(why, SHOAL_EVALIDATION, "vector size, distance or index is out of range");
    }
    TRY(settings_member_get(cmd->json, text, why));
    TRY_ALLOC(buf_cstr(text));
    return settings_member_zones(text->data, zones);
}

/* Keys and slots of the shards of a restore; others have none yet. */
static enum shoal_err read_shares(const struct catalog_command *cmd, struct arena *arena,
                                  struct catalog_shard *shards, size_t len, struct errbuf *why)
{
    struct json_value v;
    if (json_get(cmd->json, "keys", &v)) {
        struct json_iter it = json_iter(v);
        for (size_t i = 0; i < len && json_next(&it, NULL, &v); i++) {
            TRY(json_read_field(&(struct json_reader){ .arena = arena, .why = why },
                                &(struct json_key){ .type = &catalog_key_type }, v,
                                (void *)&shards[i].key));
        }
    }
    const struct catalog_numbers *ends = &cmd->slots_ends;
    bool fits = ends->skipped == 0 || ends->leading >= len;
    for (size_t i = 0; i < len && i < ends->leading; i++) {
        fits = fits && ends->list[i] <= COLLECTION_SLOTS;
        shards[i].slots_end = (uint32_t)ends->list[i];
    }
    return fits && catalog_keys_fit(shards, len, cmd->keyed) && catalog_slots_fit(shards, len)
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL, "the shards are not those of one collection");
}

static enum shoal_err create(struct catalog_map *m, struct catalog_command *cmd, bool restored,
                             struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(CATALOG_COMMAND_MAX);
    SCOPED(arena_release) struct arena arena = arena_make(CATALOG_ARENA_MAX);
    struct zone_set zones;
    struct catalog_shard shards[COLLECTION_SHARDS_MAX];
    TRY(read_settings(cmd, &text, &zones, why));
    const struct catalog_create c = { .name = cmd->name,
                                      .schema = cmd->shape.schema,
                                      .options = cmd->shape.options,
                                      .shards_len = cmd->shards,
                                      .settings = buf_slice(&text),
                                      .keyed = cmd->keyed,
                                      .wakes = restored && cmd->wakes,
                                      .restored = restored };
    TRY(check_create(m, &c, why));
    /* Of a snapshot a shard is made at one node. Earlier versions leave out a single replica. */
    const size_t replicas_len = restored || cmd->replicas == 0 ? 1 : cmd->replicas;
    if (!catalog_replicas_deal(m, &zones, NULL, 0, replicas_len, shards, c.shards_len)) {
        return catalog_zones_refuse(&zones, why);
    }
    cmd->result = shards[0].id;
    for (size_t i = 0; i < c.shards_len; i++) {
        shards[i].restored = restored;
        shards[i].wanted = cmd->replicas < CATALOG_REPLICAS_MAX ? cmd->replicas
                                                                : CATALOG_REPLICAS_MAX;
    }
    TRY(read_shares(cmd, &arena, shards, c.shards_len, why));
    return catalog_map_add_collection(m, &c, m->epoch + 1, shards);
}

enum shoal_err catalog_collections_create(struct catalog_map *m, struct catalog_command *cmd,
                                          struct errbuf *why)
{
    return create(m, cmd, false, why);
}

enum shoal_err catalog_collections_prepare(struct catalog_map *m, struct catalog_command *cmd,
                                           struct errbuf *why)
{
    return create(m, cmd, true, why);
}

/* A split copies points to its parts wherever they lie, so zones are not narrowed during one. */
static enum shoal_err check_zones(const struct catalog_map *m, const struct catalog_collection *c,
                                  const struct zone_set *zones, struct errbuf *why)
{
    if (zone_set_is_within(&c->zones, zones)) {
        return SHOAL_OK;
    }
    return catalog_serving_len(c) < c->shards_len
               ? err_refuse(why, "a shard is being split; narrow the zones when that has ended")
               : catalog_zones_check_nodes(m, zones, why);
}

enum shoal_err catalog_collections_update(struct catalog_map *m, struct catalog_command *cmd,
                                          struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(CATALOG_COMMAND_MAX);
    struct zone_set zones;
    TRY(read_settings(cmd, &text, &zones, why));
    struct catalog_collection *c = NULL;
    TRY(catalog_map_change_named(m, cmd->name, &c, why));
    if (c->revision != cmd->revision) {
        return err_set(why, SHOAL_ECONFLICT,
                       "the collection was changed by somebody else meanwhile; repeat the request");
    }
    if (!schema_follows(&cmd->shape.schema, &c->schema)) {
        return err_set(why, SHOAL_EVALIDATION,
                       "size and distance of vectors are fixed when they are made");
    }
    TRY(check_zones(m, c, &zones, why));
    TRY(catalog_set_text(&c->settings, buf_slice(&text)));
    c->zones = zones;
    if (cmd->replicas > 0) {
        catalog_replicas_spread(m, c, cmd->replicas);
    }
    c->schema = cmd->shape.schema;
    c->options = cmd->shape.options;
    catalog_map_revise(m, c);
    cmd->result = c->revision;
    return SHOAL_OK;
}

enum shoal_err catalog_collections_delete(struct catalog_map *m, struct catalog_command *cmd,
                                          struct errbuf *why)
{
    if (!cmd->is_whole) {
        return err_set(why, SHOAL_EPROTO,
                       json_get_string(cmd->json, "name", &cmd->name)
                           ? "the delete command's first_shard is no number"
                           : "the delete command lacks its name");
    }
    const struct catalog_collection *c = catalog_map_find(m, cmd->name);
    c = c == NULL ? catalog_map_pending(m, cmd->name) : c;
    if (c == NULL || (cmd->first_shard != 0 && c->shards[0].id != cmd->first_shard)) {
        return refuse_no_collection(why, cmd->name);
    }
    const uint64_t object = c->sleep.object;
    catalog_map_remove_collection(m, catalog_map_place(m, cmd->name));
    return catalog_sleep_discard(m, object);
}

enum shoal_err catalog_collections_install(struct catalog_map *m, struct catalog_command *cmd,
                                           struct errbuf *why)
{
    const struct slice name = cmd->name;
    const struct catalog_collection *from = catalog_map_pending(m, cmd->pending);
    const struct catalog_collection *old = catalog_map_find(m, name);
    TRY(catalog_check_name(name, why));
    if (from == NULL) {
        return err_set(why, SHOAL_ENOTFOUND, "this restore was given up meanwhile");
    }
    if ((old == NULL ? 0 : old->shards[0].id) != cmd->replaces ||
        (old == NULL && catalog_aliases_find(m, name) != NULL)) {
        return err_set(why, SHOAL_ECONFLICT,
                       "Collection `%.*s` was made anew or deleted meanwhile; nothing is restored",
                       (int)name.len, name.data);
    }
    if (old != NULL && !zone_set_is_within(&from->zones, &old->zones)) {
        return err_set(why, SHOAL_ECONFLICT,
                       "the zones of `%s` were narrowed meanwhile; nothing is restored", old->name);
    }
    cmd->result = from->shards[0].id;
    const struct catalog_sleep was = old != NULL ? old->sleep : from->sleep;
    TRY(catalog_map_install(m, catalog_map_place(m, cmd->pending), name));
    return catalog_sleep_replace(m, name, &was);
}

/* The shard keeps its key, its slots and its number of replicas. */
static void replace(const struct catalog_map *m, struct catalog_shard *shard,
                    const struct catalog_shard *made)
{
    const struct catalog_shard old = *shard;
    uint64_t members[CATALOG_REPLICAS_MAX];
    const size_t len = catalog_shard_members(&old, members);
    *shard = *made;
    shard->key = old.key;
    shard->slots_end = old.slots_end;
    shard->wanted = old.wanted;
    shard->zones = old.zones;
    for (size_t i = 0; i < old.replicas_len && shard->replicas_len < len; i++) {
        const struct catalog_node *n = catalog_map_node(m, old.replicas[i].node);
        if (!old.replicas[i].leaves && catalog_node_takes(n) && catalog_zones_admit(shard, n) &&
            catalog_shard_on(shard, n->id) == NULL) {
            catalog_replicas_add_on(shard, n->id);
        }
    }
}

enum shoal_err catalog_collections_install_shard(struct catalog_map *m, struct catalog_command *cmd,
                                                 struct errbuf *why)
{
    const struct catalog_collection *from = catalog_map_pending(m, cmd->pending);
    if (from == NULL || from->shards_len != 1) {
        return err_set(why, SHOAL_ENOTFOUND, "this restore was given up meanwhile");
    }
    TRY(catalog_find_shard(m, cmd, why));
    struct catalog_collection *c = cmd->of;
    const size_t at = cmd->number;
    if (c->shards[at].parts != 0 || c->shards[at].fills != 0) {
        return err_set(why, SHOAL_ECONFLICT, "shard %zu is being split; nothing is restored", at);
    }
    if (c->sleep.state != CATALOG_AWAKE) {
        return err_set(why, SHOAL_ECONFLICT,
                       "`%s` is falling asleep or waking; nothing is restored", c->name);
    }
    if (from->schema.version != c->schema.version || !zone_set_is_within(&from->zones, &c->zones)) {
        return err_set(why, SHOAL_ECONFLICT,
                       "the vectors or zones of `%s` were changed meanwhile; nothing is restored",
                       c->name);
    }
    replace(m, &c->shards[at], &from->shards[0]);
    catalog_map_remove_collection(m, catalog_map_place(m, cmd->pending));
    return SHOAL_OK;
}
