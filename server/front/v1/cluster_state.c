/* How the cluster is: its nodes, what moves between them, what is to follow, and what is short of
 * copies. */
#include "server/catalog/catalog_group.h"
#include "server/catalog/catalog_replicas.h"
#include "server/cluster/cluster_view.h"
#include "server/front/http/call.h"
#include "server/front/v1/cluster_handlers.h"
#include "server/front/v1/steps.h"

static uint64_t held_bytes(const struct catalog_map *m, const struct cluster_sizes *sizes,
                           uint64_t node)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < m->collections_len; i++) {
        for (size_t s = 0; s < m->collections[i]->shards_len; s++) {
            bytes += catalog_shard_on(&m->collections[i]->shards[s], node) != NULL
                         ? cluster_size(sizes, i, s).bytes
                         : 0;
        }
    }
    return bytes;
}

/* A copy that still comes, or is to leave, does not count. */
static bool has_catalog(const struct catalog_map *m, const struct catalog_node *n)
{
    const struct catalog_replica *seat = catalog_group_seat(m, n->identity);
    return m->group.cluster == 0 ? m->cluster == catalog_cluster_id(n->identity)
                                 : seat != NULL && !seat->comes && !seat->leaves;
}

static void put_nodes(struct json_writer *w, const struct cluster_view *v,
                      const struct cluster_sizes *sizes)
{
    json_key(w, "nodes");
    json_begin_array(w);
    for (size_t i = 0; i < v->map->nodes_len; i++) {
        const struct catalog_node *n = &v->map->nodes[i];
        json_begin_object(w);
        json_member_u64(w, "id", n->id);
        json_member_str(w, "name", n->name);
        json_member_str(w, "url", n->url);
        json_member_str(w, "state", cluster_view_state(v, i));
        json_member_bool(w, "has_catalog", has_catalog(v->map, n));
        json_member_u64(w, "shards", catalog_map_held(v->map, n->id));
        json_member_u64(w, "bytes", held_bytes(v->map, sizes, n->id));
        json_end_object(w);
    }
    json_end_array(w);
}

static enum shoal_err put_moving(struct rest_call *call, const struct catalog_map *m,
                                 const struct cluster_sizes *sizes)
{
    size_t len = 0;
    size_t max = 0;
    for (size_t i = 0; i < m->collections_len; i++) {
        max += m->collections[i]->shards_len;
    }
    struct catalog_step *steps = arena_array(call->base.arena, max + 1, sizeof(*steps));
    if (steps == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        for (size_t s = 0; s < c->shards_len; s++) {
            if (catalog_shard_moves(&c->shards[s]) && !catalog_is_pending(c)) {
                steps[len++] = catalog_shard_step(&c->shards[s]);
            }
        }
    }
    json_key(&call->w, "moving");
    cluster_put_steps(&call->w, m, sizes, steps, len);
    return SHOAL_OK;
}

static void put_splits(struct json_writer *w, const struct catalog_map *m,
                       const struct cluster_sizes *sizes)
{
    json_key(w, "splits");
    json_begin_array(w);
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        for (size_t s = 0; s < c->shards_len; s++) {
            const struct cluster_split split = { .of = c, .shard = s, .parts = c->shards[s].parts };
            if (split.parts != 0) {
                cluster_put_split(w, m, sizes, &split);
            }
        }
    }
    json_end_array(w);
}

enum shoal_err rest_get_cluster_state(struct rest_call *call)
{
    struct json_writer *w = &call->w;
    struct cluster_view view;
    struct cluster_sizes sizes;
    cluster_view_take(&view, call->base.gateway);
    enum shoal_err rc = cluster_sizes_take(&sizes, call, view.map);
    if (rc != SHOAL_OK) {
        goto done;
    }
    json_begin_object(w);
    put_nodes(w, &view, &sizes);
    rc = put_moving(call, view.map, &sizes);
    if (rc != SHOAL_OK) {
        goto done;
    }
    json_key(w, "planned");
    cluster_put_steps(w, view.map, &sizes, view.map->steps, view.map->steps_len);
    put_splits(w, view.map, &sizes);
    cluster_view_put_short(&view, w);
    json_end_object(w);
done:
    cluster_view_release(&view);
    return rc;
}
