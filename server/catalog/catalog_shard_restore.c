#include "server/catalog/catalog_shard_restore.h"

#include "base/json/json_members.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_map.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_zones.h"

enum shoal_err catalog_command_install_shard(struct buf *out, struct slice pending,
                                             struct slice collection, uint64_t shard)
{
    struct json_writer w;
    catalog_command_begin_shard(&w, out, "install_shard", collection, shard);
    json_member_string(&w, "pending", pending);
    json_end_object(&w);
    return out->failed;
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

enum shoal_err catalog_shard_restore_apply(struct catalog_map *m, struct json_value command,
                                           struct errbuf *why)
{
    const struct slice pending = json_string_or(command, "pending", "");
    const struct catalog_collection *from = catalog_map_pending(m, pending);
    if (from == NULL || from->shards_len != 1) {
        return err_set(why, SHOAL_ENOTFOUND, "this restore was given up meanwhile");
    }
    struct catalog_collection *c = NULL;
    size_t at = 0;
    const enum shoal_err rc = catalog_replicas_find(m, command, &c, &at, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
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
    catalog_map_revise(m, c);
    catalog_map_remove_collection(m, catalog_map_place(m, pending));
    return SHOAL_OK;
}
