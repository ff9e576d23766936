/* Qdrant's routes about the cluster: its peers, their removal, recovery, and where the shards of a
 * collection lie. */
#include "server/cluster/cluster_view.h"
#include "server/cluster/recovery.h"
#include "server/front/http/args.h"
#include "server/front/http/call.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/resharding.h"
#include "server/front/qdrant/schemas.h"
#include "server/front/qdrant/status.h"
#include "server/front/qdrant/transfers.h"
#include "server/gateway/gateway_config.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

uint64_t rest_own_node(const struct rest_call *call, const struct catalog_map *m)
{
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (directory_is_self(gateway_parts(call->base.gateway)->directory, &m->nodes[i])) {
            return m->nodes[i].id;
        }
    }
    return 0;
}

/* --- the cluster ------------------------------------------------------------------------------ */

static void put_peers(struct json_writer *w, const struct catalog_map *m)
{
    json_key(w, "peers");
    json_begin_object(w);
    for (size_t i = 0; i < m->nodes_len; i++) {
        char id[24];
        (void)snprintf(id, sizeof(id), "%llu", (unsigned long long)m->nodes[i].id);
        json_key(w, id);
        json_begin_object(w);
        json_member_str(w, "uri", m->nodes[i].url);
        json_end_object(w);
    }
    json_end_object(w);
}

/* The log that counts is the catalog's, which has one member: no term ever ends, and the last
 * change that is known here is the last of the map. */
static void put_consensus(const struct rest_call *call, struct json_writer *w,
                          const struct catalog_map *m)
{
    const bool leads = strstr(call->base.service->config.roles, "catalog") != NULL;
    json_key(w, "raft_info");
    json_begin_object(w);
    json_member_u64(w, "term", 1);
    json_member_u64(w, "commit", m->epoch);
    json_member_u64(w, "pending_operations", 0);
    json_key(w, "leader");
    if (leads && rest_own_node(call, m) != 0) {
        json_put_u64(w, rest_own_node(call, m));
    } else {
        json_put_null(w);
    }
    json_member_str(w, "role", leads ? "Leader" : "Follower");
    json_member_bool(w, "is_voter", leads);
    json_end_object(w);
}

static void put_thread(struct json_writer *w)
{
    char when[JSON_TIME_MAX];
    json_print_time((uint64_t)time(NULL), when);
    json_key(w, "consensus_thread_status");
    json_begin_object(w);
    json_member_str(w, "consensus_thread_status", "working");
    json_member_str(w, "last_update", when);
    json_end_object(w);
}

/* Those that do not answer, by their address. */
static void put_failures(struct json_writer *w, const struct cluster_view *v)
{
    json_key(w, "message_send_failures");
    json_begin_object(w);
    for (size_t i = 0; i < v->map->nodes_len; i++) {
        if (v->answers[i]) {
            continue;
        }
        json_key(w, v->map->nodes[i].url);
        json_begin_object(w);
        json_member_u64(w, "count", 1);
        json_member_str(w, "latest_error", "it does not answer");
        json_end_object(w);
    }
    json_end_object(w);
}

enum shoal_err rest_get_cluster(struct rest_call *call)
{
    struct json_writer *w = &call->w;
    struct cluster_view view;
    const struct catalog_map *m = call_map(&call->base);
    struct cluster_shortfalls *shortfalls = arena_alloc(call->base.arena, sizeof(*shortfalls));
    if (m == NULL || shortfalls == NULL) {
        return SHOAL_ENOMEM;
    }
    cluster_view_take(&view, call->base.gateway, m);
    json_begin_object(w);
    json_member_str(w, "status", m->nodes_len > 1 ? "enabled" : "disabled");
    if (m->nodes_len > 1) {
        json_member_u64(w, "peer_id", rest_own_node(call, m));
        put_peers(w, m);
        put_consensus(call, w, m);
        put_thread(w);
        put_failures(w, &view);
        cluster_view_shortfalls(&view, shortfalls);
        json_key(w, "short_of_copies");
        json_type_write(w, &cluster_shortfalls_type, shortfalls);
    }
    json_end_object(w);
    return SHOAL_OK;
}

enum shoal_err rest_recover_cluster(struct rest_call *call)
{
    json_put_bool(&call->w, true);
    return recovery_plan_and_run(call->base.gateway, &call->base.ctx, &call->base.why);
}

enum shoal_err rest_remove_peer(struct rest_call *call)
{
    uint64_t node = 0;
    const struct slice id = call->base.names[0];
    if (!rest_read_number(id, UINT32_MAX, &node)) {
        return err_refuse(&call->base.why, "\"%.*s\" is no peer's id",
                          (int)(id.len < 40 ? id.len : 40), id.data);
    }
    json_put_bool(&call->w, true);
    return recovery_remove_node(call->base.gateway, &call->base.ctx, node, call->base.options.force,
                                &call->base.why);
}

/* --- shared indexing -------------------------------------------------------------------------- */

enum shoal_err rest_get_shared_indexing(struct rest_call *call)
{
    json_put_raw(&call->w, SLICE_LIT("{\"configured\":false,\"enabled\":false}"));
    return SHOAL_OK;
}

struct shared_indexing {
    bool enabled;
};

static const struct json_key shared_indexing_keys[] = {
    { JSON_TO_BOOL("enabled", struct shared_indexing, enabled), .required = true,
      .description = "`true` is not supported." },
};
const struct json_type qdrant_shared_indexing_type = { JSON_KEYS(shared_indexing_keys) };

enum shoal_err rest_put_shared_indexing(struct rest_call *call)
{
    struct json_value body;
    struct shared_indexing wanted = { .enabled = false };
    struct json_reader r = { .why = &call->base.why, .ignored = &call->ignored };
    enum shoal_err rc = rest_body(call, &body);
    rc = rc == SHOAL_OK ? JSON_READ(&r, body, shared_indexing_keys, &wanted) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (wanted.enabled) {
        return err_set(&call->base.why, SHOAL_EUNSUPPORTED,
                       "shared_indexing; each node builds its own indexes");
    }
    json_put_bool(&call->w, true);
    return SHOAL_OK;
}

/* --- a collection's shards -------------------------------------------------------------------- */

static const char *state_of(const struct query_shard_info *shard,
                            const struct catalog_replica *replica)
{
    return replica->comes ? "Partial" : shard->answered ? "Active" : "Dead";
}

static void put_replica(struct json_writer *w, const struct catalog_shard *shard, size_t at,
                        const struct catalog_replica *replica, bool local,
                        const struct query_shard_info *info)
{
    json_begin_object(w);
    json_member_u64(w, "shard_id", at);
    if (shard->key != NULL) {
        json_member_raw(w, "shard_key", slice_from_str(shard->key));
    }
    if (local) {
        json_member_u64(w, "points_count", info->info.points);
    } else {
        json_member_u64(w, "peer_id", replica->node);
    }
    json_member_str(w, "state", state_of(info, replica));
    json_end_object(w);
}

/* Replicas on this node, or those elsewhere. Without a place in the map a shard was moved just now,
 * and is told of when the map is here. Where shards have keys the one without has no points. */
static void put_shards(struct json_writer *w, const struct catalog_collection *c,
                       const struct query_info *info, uint64_t own, bool local)
{
    json_key(w, local ? "local_shards" : "remote_shards");
    json_begin_array(w);
    for (size_t i = 0; i < c->shards_len && i < info->coverage.asked; i++) {
        const struct catalog_shard *shard = &c->shards[i];
        if (shard->id != info->shards[i].id || (c->keyed && shard->key == NULL)) {
            continue;
        }
        for (size_t r = 0; r < shard->replicas_len; r++) {
            if ((shard->replicas[r].node == own) == local) {
                put_replica(w, shard, i, &shard->replicas[r], local, &info->shards[i]);
            }
        }
    }
    json_end_array(w);
}

static void put_collection(struct rest_call *call, const struct catalog_map *m,
                           const struct catalog_collection *c, const struct query_info *info)
{
    struct json_writer *w = &call->w;
    const uint64_t own = rest_own_node(call, m);
    json_begin_object(w);
    json_member_u64(w, "peer_id", own);
    json_member_u64(w, "shard_count", catalog_serving_len(c) - c->keyed);
    put_shards(w, c, info, own, true);
    put_shards(w, c, info, own, false);
    rest_put_transfers(w, c);
    rest_put_resharding(w, "resharding_operations", c);
    json_end_object(w);
}

enum shoal_err rest_get_collection_cluster(struct rest_call *call)
{
    struct collection *collection = NULL;
    struct query_info info;
    enum shoal_err rc = call_collection(&call->base, &collection);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = query_info(collection, &call->base.ctx, &info, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct catalog_map *m = gateway_map(call->base.gateway);
    const struct catalog_collection *c = catalog_map_resolve(m, call->base.names[0]);
    if (c != NULL) {
        put_collection(call, m, c, &info);
    } else {
        rc = err_set(&call->base.why, SHOAL_ENOTFOUND, "Collection `%s` was deleted just now",
                     collection->name);
    }
    catalog_map_unref(m);
    return rc;
}
