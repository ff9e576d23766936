/* Where the replicas of a collection are, in the three forms that Qdrant's API has for it:
 * GET /collections/{c}/cluster, /cluster/telemetry, and /telemetry from `details_level` 3. */
#include "base/json/json_view.h"
#include "base/scope.h"
#include "server/cluster/cluster_view.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/schemas.h"
#include "server/front/qdrant/status.h"
#include "server/front/qdrant/transfers.h"

enum replica_state { REPLICA_ACTIVE, REPLICA_PARTIAL, REPLICA_DEAD };
static const struct json_type state_type = {
    JSON_WORD_TYPE(JSON_NAMES("Active", "Partial", "Dead")),
    .description = "`Partial`: it is being copied. `Dead`: its node or its shard does not answer."
};

/* A shard, or one of its replicas. */
struct shard_row {
    const struct rest_placement *of;
    const struct catalog_shard *shard;
    uint64_t number;
    struct slice key;                    /* as JSON; zeroed: it has none */
    const struct query_shard_info *seen; /* NULL: it was not asked, or was moved just now */
    const struct shard_info *local;      /* what this node holds of it; may be NULL */
    /* These are of a replica. */
    uint64_t node;
    enum replica_state state;
    uint64_t from; /* the node that it comes from */
    bool is_copy;  /* That node keeps its own. */
};

#define SHARD_NUMBER(name)                                                                  \
    JSON_FIELD(name, struct shard_row, number), .description = "The shard's number in its " \
                                                               "collection."
#define SHARD_KEY(name) \
    JSON_FIELD_DESCRIBED(name, struct shard_row, key, &json_raw_type, &request_one_shard_key_type)
#define CUSTOM_KEY(name)                        \
    SHARD_KEY(name), .if_empty = JSON_LEFT_OUT, \
                     .description = "Its shard key, with custom sharding."

static struct shard_row shard_at(const struct rest_placement *p, size_t i)
{
    const struct catalog_shard *shard = &p->collection->shards[i];
    struct shard_row s = { .of = p, .shard = shard, .number = i };
    if (shard->key != NULL) {
        s.key = slice_from_str(shard->key);
    }
    if (p->info != NULL && p->info->shards != NULL && i < p->info->coverage.asked &&
        p->info->shards[i].id == shard->id) {
        s.seen = &p->info->shards[i];
    }
    return s;
}

/* Where shards have keys, the one without a key has no points. */
static bool is_shown(const struct shard_row *s)
{
    return !s->of->collection->keyed || s->shard->key != NULL;
}

static bool node_answers(const struct cluster_view *v, uint64_t node)
{
    size_t i = 0;
    while (i < v->map->nodes_len && v->map->nodes[i].id != node) {
        i++;
    }
    return i < v->map->nodes_len && v->answers[i];
}

/* A shard answers as long as some of its replicas do, so its answer says nothing of the others. */
static enum replica_state state_of(const struct shard_row *s, const struct catalog_replica *replica)
{
    if (!node_answers(s->of->view, replica->node)) {
        return REPLICA_DEAD;
    }
    const bool shard_answers = s->of->info == NULL || (s->seen != NULL && s->seen->answered);
    return replica->comes ? REPLICA_PARTIAL : shard_answers ? REPLICA_ACTIVE : REPLICA_DEAD;
}

static struct shard_row replica_at(const struct shard_row *s, size_t i)
{
    const struct catalog_replica *replica = &s->shard->replicas[i];
    struct shard_row r = *s;
    r.node = replica->node;
    r.state = state_of(s, replica);
    return r;
}

static void each_shard(const struct json_rows *out, const void *placement)
{
    const struct rest_placement *p = placement;
    for (size_t i = 0; i < catalog_serving_len(p->collection); i++) {
        struct shard_row s = shard_at(p, i);
        if (s.seen != NULL && s.seen->answered && catalog_shard_on(s.shard, p->own) != NULL) {
            s.local = &s.seen->info;
        }
        if (is_shown(&s)) {
            json_row(out, &s);
        }
    }
}

/* --- what is under way ------------------------------------------------------------------------ */

static void each_transfer(const struct json_rows *out, const void *placement)
{
    const struct rest_placement *p = placement;
    for (size_t i = 0; i < p->collection->shards_len; i++) {
        struct shard_row s = shard_at(p, i);
        for (size_t k = 0; k < s.shard->replicas_len; k++) {
            if (s.shard->replicas[k].comes) {
                s.node = s.shard->replicas[k].node;
                s.from = rest_transfer_source(s.shard);
                s.is_copy = !catalog_shard_on(s.shard, s.from)->leaves;
                json_row(out, &s);
            }
        }
    }
}

static const struct json_key transfer_keys[] = {
    { SHARD_NUMBER("shard_id") },
    { JSON_FIELD("from", struct shard_row, from), .description = "The id of the source node." },
    { JSON_FIELD("to", struct shard_row, node), .description = "The id of the target node." },
    { JSON_FIELD("sync", struct shard_row, is_copy),
      .description = "`true` for a copy, `false` for a move." },
};
static const struct json_type transfer_type = { .name = "ShardTransfer", JSON_KEYS(transfer_keys) };

static bool has_split(const void *placement)
{
    return rest_find_split(((const struct rest_placement *)placement)->collection) != NULL;
}

static void each_split(const struct json_rows *out, const void *placement)
{
    const struct rest_placement *p = placement;
    for (size_t i = 0; i < p->collection->shards_len; i++) {
        struct shard_row s = shard_at(p, i);
        s.node = s.shard->replicas[0].node;
        if (s.shard->parts != 0) {
            json_row(out, &s);
        }
    }
}

static const struct json_key split_keys[] = {
    { JSON_CONSTANT("direction", JSON_ENUM("up"), "\"up\""),
      .description = "Shards are only split." },
    { SHARD_NUMBER("shard_id") },
    { JSON_FIELD("peer_id", struct shard_row, node),
      .description = "The id of a node that has the shard." },
    { CUSTOM_KEY("shard_key") },
};
static const struct json_type split_type = { .name = "Resharding", JSON_KEYS(split_keys) };

#define TRANSFERS(name)                                   \
    JSON_FIELD_ROWS(name, each_transfer, &transfer_type), \
        .description = "The replicas that are being copied or moved."
#define SPLITS(name)                                      \
    JSON_FIELD_ROWS(name, each_split, &split_type),       \
        .if_empty = JSON_LEFT_OUT, .is_there = has_split, \
        .description = "The shards that are being split."

/* --- GET /collections/{c}/cluster ------------------------------------------------------------- */

/* A shard that was moved just now is shown when the map is here. */
static void each_replica_at(const struct json_rows *out, const struct rest_placement *p,
                            bool is_local)
{
    for (size_t i = 0; i < p->collection->shards_len; i++) {
        const struct shard_row s = shard_at(p, i);
        for (size_t k = 0; s.seen != NULL && is_shown(&s) && k < s.shard->replicas_len; k++) {
            struct shard_row r = replica_at(&s, k);
            if ((r.node == p->own) == is_local) {
                r.local = is_local ? &s.seen->info : NULL;
                r.node = is_local ? 0 : r.node;
                json_row(out, &r);
            }
        }
    }
}

static void each_local(const struct json_rows *out, const void *placement)
{
    each_replica_at(out, placement, true);
}

static void each_remote(const struct json_rows *out, const void *placement)
{
    each_replica_at(out, placement, false);
}

static void write_shard_count(struct json_writer *w, const void *placement)
{
    const struct catalog_collection *c = ((const struct rest_placement *)placement)->collection;
    json_put_u64(w, catalog_serving_len(c) - c->keyed);
}

static const struct json_type points_type = {
    JSON_MEMBERS({ JSON_FIELD("points_count", struct shard_info, points),
                   .description = "The number of its points, if it is local." }),
};
static const struct json_key replica_keys[] = {
    { SHARD_NUMBER("shard_id") },
    { CUSTOM_KEY("shard_key") },
    { JSON_FIELD_POINTER(NULL, struct shard_row, local, points_type), .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD("peer_id", struct shard_row, node), .if_empty = JSON_LEFT_OUT,
      .description = "The id of its node, if it is remote." },
    { JSON_FIELD_AS("state", struct shard_row, state, state_type) },
};
static const struct json_type replica_type = { .name = "Replica", JSON_KEYS(replica_keys) };

static const struct json_key placement_keys[] = {
    { JSON_FIELD("peer_id", struct rest_placement, own),
      .description = "This node's id; 0 if the process is no node." },
    { JSON_COMPUTED("shard_count", &json_u64_type, write_shard_count),
      .description = "The number of shards." },
    { JSON_FIELD_ROWS("local_shards", each_local, &replica_type),
      .description = "The replicas on this node." },
    { JSON_FIELD_ROWS("remote_shards", each_remote, &replica_type),
      .description = "The replicas on other nodes." },
    { TRANSFERS("shard_transfers") },
    { SPLITS("resharding_operations") },
};
const struct json_type qdrant_placement_type = { JSON_KEYS(placement_keys) };

enum shoal_err rest_get_collection_cluster(struct rest_call *call)
{
    struct collection *collection = NULL;
    struct query_info info;
    TRY(call_collection(&call->base, &collection));
    TRY(query_info(collection, &call->base.ctx, &info, &call->base.why));
    const struct catalog_map *m = call_map(&call->base);
    TRY_ALLOC(m);
    struct cluster_view view;
    cluster_view_take(&view, call->base.gateway, m);
    const struct rest_placement p = { .collection = catalog_map_resolve(m, call->base.names[0]),
                                      .own = rest_own_node(call, m),
                                      .info = &info,
                                      .view = &view };
    if (p.collection == NULL) {
        return err_set(&call->base.why, SHOAL_ENOTFOUND, "Collection `%s` was deleted just now",
                       collection->name);
    }
    return rest_answer(call, &qdrant_placement_type, &p);
}

/* --- in GET /cluster/telemetry ---------------------------------------------------------------- */

static void each_replica(const struct json_rows *out, const void *shard)
{
    const struct shard_row *s = shard;
    for (size_t i = 0; i < s->shard->replicas_len; i++) {
        const struct shard_row r = replica_at(s, i);
        json_row(out, &r);
    }
}

static const struct json_type replica_state_type = {
    JSON_MEMBERS(
        { JSON_FIELD("peer_id", struct shard_row, node), .description = "The id of its node." },
        { JSON_FIELD_AS("state", struct shard_row, state, state_type) }),
};
static const struct json_key replica_set_keys[] = {
    { SHARD_NUMBER("id") },
    { CUSTOM_KEY("key") },
    { JSON_FIELD_ROWS("replicas", each_replica, &replica_state_type),
      .description = "Its replicas." },
};
static const struct json_type name_type = {
    JSON_MEMBERS({ JSON_FIELD("id", struct catalog_collection, name),
                   .description = "The collection's name." }),
};
static const struct json_key topology_keys[] = {
    { JSON_FIELD_POINTER(NULL, struct rest_placement, collection, name_type) },
    { JSON_FIELD_ROWS("shards", each_shard, JSON_TYPE(JSON_KEYS(replica_set_keys))),
      .description = "Its shards." },
    { TRANSFERS("shard_transfers") },
    { SPLITS("reshardings") },
};
const struct json_type rest_topology_type = { JSON_KEYS(topology_keys) };

/* --- in GET /telemetry ------------------------------------------------------------------------ */

static void each_other_replica(const struct json_rows *out, const void *shard)
{
    const struct shard_row *s = shard;
    for (size_t i = 0; i < s->shard->replicas_len; i++) {
        const struct shard_row r = replica_at(s, i);
        if (r.node != s->of->own) {
            json_row(out, &r);
        }
    }
}

static void each_state(const struct json_rows *out, const void *shard)
{
    const struct shard_row *s = shard;
    for (size_t i = 0; i < s->shard->replicas_len; i++) {
        const struct shard_row r = replica_at(s, i);
        json_numbered_row(out, r.node, &r.state);
    }
}

static const struct json_key queue_keys[] = {
    { JSON_FIELD("length", struct shard_info, pending_ops), .description = "Their number." },
    { JSON_FIELD("op_num", struct shard_info, applied_index),
      .description = "The log position of the last write that reads see." },
};
/* What the form has and is not counted here is null. */
static const struct json_key local_keys[] = {
    { JSON_CONSTANT("variant_name", &json_slice_type, "\"local shard\""),
      .description = "Always `local shard`." },
    { JSON_FIELD_AS("status", struct shard_info, status, cluster_health_type) },
    { JSON_FIELD("total_optimized_points", struct shard_info, indexed),
      .description = "How many points are in indexed segments." },
    { JSON_FIELD("vectors_size_bytes", struct shard_info, vector_bytes),
      .description = "The estimated size of its vectors." },
    { JSON_FIELD("payloads_size_bytes", struct shard_info, payload_bytes),
      .description = "The estimated size of its payloads." },
    { JSON_FIELD("num_points", struct shard_info, points),
      .description = "The number of its points." },
    { JSON_ALWAYS_NULL("num_vectors") },
    { JSON_CONSTANT("num_vectors_by_name", &json_object_type, "{}"),
      .description = "Always empty." },
    { JSON_ALWAYS_NULL("optimizations") },
    { JSON_ALWAYS_NULL("async_scorer") },
    { JSON_GROUP("update_queue", queue_keys),
      .description = "Writes that are logged, and that reads do not see yet." },
};
static const struct json_type local_type = { JSON_KEYS(local_keys) };

static const struct json_type remote_type = {
    JSON_MEMBERS({ SHARD_NUMBER("shard_id") }, { JSON_FIELD("peer_id", struct shard_row, node),
                                                 .description = "The node's id." }),
};
static const struct json_key shard_keys[] = {
    { SHARD_NUMBER("id") },
    { SHARD_KEY("key"), .if_empty = JSON_AS_NULL, .description = "Its shard key, or null." },
    { JSON_FIELD_POINTER("local", struct shard_row, local, local_type), .if_empty = JSON_AS_NULL,
      .description = "Its contents, if this node has a replica that answers." },
    { JSON_FIELD_ROWS("remote", each_other_replica, &remote_type),
      .description = "Its replicas on other nodes." },
    { JSON_FIELD_MAP("replicate_states", each_state, &state_type),
      .description = "The states of its replicas, by the ids of their nodes." },
    { JSON_ALWAYS_NULL("partial_snapshot") },
};
static const struct json_type shard_type = { .name = "ShardTelemetry", JSON_KEYS(shard_keys) };

static const struct json_key details_keys[] = {
    { JSON_FIELD_ROWS("shards", each_shard, &shard_type),
      .description = "Its shards, from `details_level` 3." },
    { JSON_CONSTANT("transfers", JSON_ARRAY_OF(&transfer_type), "[]"),
      .description = "Always empty." },
    { JSON_CONSTANT("resharding", JSON_ARRAY_OF(&split_type), "[]"),
      .description = "Always empty." },
};
const struct json_type rest_shard_details_type = { JSON_KEYS(details_keys) };
