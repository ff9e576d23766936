/* GET /cluster/telemetry tells what the catalog knows, and which nodes answer. It asks no shard, so
 * it wakes none; what a replica holds is in the /telemetry of its node. */
#include "server/cluster/cluster_view.h"
#include "server/front/http/call.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/resharding.h"
#include "server/front/qdrant/transfers.h"

#include <inttypes.h>
#include <stdio.h>

static bool node_answers(const struct cluster_view *v, uint64_t node)
{
    size_t i = 0;
    while (i < v->map->nodes_len && v->map->nodes[i].id != node) {
        i++;
    }
    return i < v->map->nodes_len && v->answers[i];
}

static void put_shard(struct json_writer *w, const struct cluster_view *v,
                      const struct catalog_shard *shard, size_t at)
{
    json_begin_object(w);
    json_member_u64(w, "id", at);
    if (shard->key != NULL) {
        json_member_raw(w, "key", slice_from_str(shard->key));
    }
    json_key(w, "replicas");
    json_begin_array(w);
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *replica = &shard->replicas[i];
        const char *state = node_answers(v, replica->node) ? "Active" : "Dead";
        json_begin_object(w);
        json_member_u64(w, "peer_id", replica->node);
        json_member_str(w, "state", replica->comes ? "Partial" : state);
        json_end_object(w);
    }
    json_end_array(w);
    json_end_object(w);
}

/* Where shards have keys, the one without a key has no points. */
static void put_collection(struct json_writer *w, const struct cluster_view *v,
                           const struct catalog_collection *c)
{
    json_key(w, c->name);
    json_begin_object(w);
    json_member_str(w, "id", c->name);
    json_key(w, "shards");
    json_begin_array(w);
    for (size_t i = 0; i < catalog_serving_len(c); i++) {
        if (!c->keyed || c->shards[i].key != NULL) {
            put_shard(w, v, &c->shards[i], i);
        }
    }
    json_end_array(w);
    rest_put_transfers(w, c);
    rest_put_resharding(w, "reshardings", c);
    json_end_object(w);
}

static void put_cluster(struct json_writer *w, const struct cluster_view *v)
{
    const struct catalog_map *m = v->map;
    json_key(w, "cluster");
    json_begin_object(w);
    json_member_bool(w, "enabled", m->nodes_len > 1);
    json_member_u64(w, "number_of_peers", m->nodes_len);
    json_key(w, "peers");
    json_begin_object(w);
    for (size_t i = 0; i < m->nodes_len; i++) {
        char id[24];
        (void)snprintf(id, sizeof(id), "%" PRIu64, m->nodes[i].id);
        json_key(w, id);
        json_begin_object(w);
        json_member_str(w, "uri", m->nodes[i].url);
        json_member_bool(w, "responsive", v->answers[i]);
        json_end_object(w);
    }
    json_end_object(w);
    json_end_object(w);
}

enum shoal_err rest_get_cluster_telemetry(struct rest_call *call)
{
    struct json_writer *w = &call->w;
    struct cluster_view view;
    const struct catalog_map *m = call_map(&call->base);
    if (m == NULL) {
        return SHOAL_ENOMEM;
    }
    cluster_view_take(&view, call->base.gateway, m);
    json_begin_object(w);
    json_key(w, "collections");
    json_begin_object(w);
    for (size_t i = 0; i < m->collections_len; i++) {
        if (!catalog_is_pending(m->collections[i])) {
            put_collection(w, &view, m->collections[i]);
        }
    }
    json_end_object(w);
    put_cluster(w, &view);
    json_end_object(w);
    return SHOAL_OK;
}
