#include "server/cluster/cluster_steps.h"

#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_split.h"

static struct cluster_step step_of(const struct cluster_view *v, size_t collection, size_t shard,
                                   struct catalog_step step)
{
    const struct catalog_node *from = catalog_map_node(v->map, step.from);
    const struct catalog_node *to = catalog_map_node(v->map, step.to);
    return (struct cluster_step){ .collection = v->map->collections[collection]->name,
                                  .shard = shard,
                                  .from = from == NULL ? NULL : from->name,
                                  .to = to == NULL ? NULL : to->name,
                                  .bytes = cluster_view_size(v, collection, shard).bytes };
}

static bool find_shard(const struct catalog_map *m, uint64_t id, size_t *collection, size_t *shard)
{
    for (*collection = 0; *collection < m->collections_len; (*collection)++) {
        const struct catalog_collection *c = m->collections[*collection];
        for (*shard = 0; *shard < c->shards_len; (*shard)++) {
            if (c->shards[*shard].id == id) {
                return true;
            }
        }
    }
    return false;
}

enum shoal_err cluster_steps_name(const struct cluster_view *v, const struct catalog_step *steps,
                                  size_t len, struct arena *arena, struct cluster_steps *out)
{
    *out = (struct cluster_steps){ .list = arena_array(arena, len, sizeof(*out->list)) };
    if (out->list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i++) {
        size_t collection = 0;
        size_t shard = 0;
        if (find_shard(v->map, steps[i].shard, &collection, &shard)) {
            out->list[out->len++] = step_of(v, collection, shard, steps[i]);
        }
    }
    return SHOAL_OK;
}

enum shoal_err cluster_steps_moving(const struct cluster_view *v, struct arena *arena,
                                    struct cluster_steps *out)
{
    out->len = 0;
    out->list = arena_array(arena, catalog_count_shards(v->map), sizeof(*out->list));
    if (out->list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < v->map->collections_len; i++) {
        const struct catalog_collection *c = v->map->collections[i];
        for (size_t s = 0; s < c->shards_len && !catalog_is_pending(c); s++) {
            if (catalog_shard_moves(&c->shards[s])) {
                out->list[out->len++] = step_of(v, i, s, catalog_shard_step(&c->shards[s]));
            }
        }
    }
    return SHOAL_OK;
}

struct cluster_split cluster_split_of(const struct cluster_view *v, size_t collection, size_t shard,
                                      size_t parts)
{
    const struct catalog_collection *c = v->map->collections[collection];
    const bool has_parts = catalog_split_parts(c, &c->shards[shard]) != NULL;
    return (struct cluster_split){ .collection = c->name,
                                   .shard = shard,
                                   .parts = parts,
                                   .bytes = cluster_view_size(v, collection, shard).bytes,
                                   .state = has_parts ? CLUSTER_SPLIT_COPYING
                                                      : CLUSTER_SPLIT_PLANNED };
}

enum shoal_err cluster_splits_open(const struct cluster_view *v, struct arena *arena,
                                   struct cluster_splits *out)
{
    out->len = 0;
    out->list = arena_array(arena, catalog_count_shards(v->map), sizeof(*out->list));
    if (out->list == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < v->map->collections_len; i++) {
        const struct catalog_collection *c = v->map->collections[i];
        for (size_t s = 0; s < c->shards_len; s++) {
            if (c->shards[s].parts != 0) {
                out->list[out->len++] = cluster_split_of(v, i, s, c->shards[s].parts);
            }
        }
    }
    return SHOAL_OK;
}
