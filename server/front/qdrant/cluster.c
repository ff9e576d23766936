/* Qdrant's routes about the cluster: its peers, their removal, and recovery. */
#include "base/json/json_view.h"
#include "base/scope.h"
#include "server/cluster/cluster_view.h"
#include "server/cluster/recovery.h"
#include "server/front/http/args.h"
#include "server/front/http/call.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/schemas.h"
#include "server/front/qdrant/status.h"
#include "server/gateway/gateway_config.h"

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

struct cluster_status {
    struct cluster_view view;
    const char *status, *role;
    uint64_t own, leader, epoch, nodes_len, now_s;
    bool is_cluster, has_catalog;
    struct cluster_shortfalls *shortfalls;
};

struct peer {
    const char *url;
    bool answers;
};

static void each_peer(const struct json_rows *out, const void *status)
{
    const struct cluster_view *v = &((const struct cluster_status *)status)->view;
    for (size_t i = 0; i < v->map->nodes_len; i++) {
        const struct catalog_node *node = &v->map->nodes[i];
        json_numbered_row(out, node->id, &(struct peer){ node->url, v->answers[i] });
    }
}

static void each_silent_peer(const struct json_rows *out, const void *status)
{
    const struct cluster_view *v = &((const struct cluster_status *)status)->view;
    for (size_t i = 0; i < v->map->nodes_len; i++) {
        if (!v->answers[i]) {
            json_named_row(out, slice_from_str(v->map->nodes[i].url), status);
        }
    }
}

static const struct json_key peer_keys[] = {
    { JSON_FIELD("uri", struct peer, url), .description = "The node's address." },
    { JSON_FIELD("responsive", struct peer, answers), .description = "Whether it answers." },
};
/* The log that counts is the catalog's, which has one member: no term ever ends, and the last
 * change that is known here is the last of the map. */
static const struct json_key raft_keys[] = {
    { JSON_CONSTANT("term", &json_u64_type, "1"), .description = "Always 1." },
    { JSON_FIELD("commit", struct cluster_status, epoch),
      .description = "The version of the catalog that this process knows." },
    { JSON_CONSTANT("pending_operations", &json_u64_type, "0"), .description = "Always 0." },
    { JSON_FIELD("leader", struct cluster_status, leader), .if_empty = JSON_AS_NULL,
      .description = "This node's id if its role is `Leader`, or else null." },
    { JSON_FIELD_DESCRIBED("role", struct cluster_status, role, &json_str_type,
                           JSON_ENUM("Leader", "Follower")),
      .description = "`Leader` if this process has the role `catalog`." },
    { JSON_FIELD("is_voter", struct cluster_status, has_catalog),
      .description = "Whether this process has the role `catalog`." },
};
static const struct json_key thread_keys[] = {
    { JSON_CONSTANT("consensus_thread_status", &json_slice_type, "\"working\""),
      .description = "Always `working`." },
    { JSON_FIELD_AS("last_update", struct cluster_status, now_s, json_time_type),
      .description = "The time of the request." },
};
static const struct json_key failure_keys[] = {
    { JSON_CONSTANT("count", &json_u64_type, "1"), .description = "Always 1." },
    { JSON_CONSTANT("latest_error", &json_slice_type, "\"it does not answer\""),
      .description = "It says that the node does not answer." },
};
static const struct json_key enabled_keys[] = {
    { JSON_FIELD("peer_id", struct cluster_status, own),
      .description = "This node's id; 0 if the process is no node." },
    { JSON_FIELD_MAP("peers", each_peer, JSON_TYPE(.keys = peer_keys, .keys_len = 1)),
      .description = "The nodes, by id." },
    { JSON_GROUP("raft_info", raft_keys),
      .description = "The catalog, in the format that clients expect." },
    { JSON_GROUP("consensus_thread_status", thread_keys),
      .description = "A placeholder that clients expect." },
    { JSON_FIELD_MAP("message_send_failures", each_silent_peer, JSON_TYPE(JSON_KEYS(failure_keys))),
      .description = "The nodes that do not answer, by address." },
    { JSON_FIELD_POINTER("short_of_copies", struct cluster_status, shortfalls,
                         cluster_shortfalls_type) },
};
static const struct json_key cluster_keys[] = {
    { JSON_FIELD_DESCRIBED("status", struct cluster_status, status, &json_str_type,
                           JSON_ENUM("enabled", "disabled")),
      .description = "With one node it is `disabled`, and nothing else is shown." },
    { JSON_GROUP(NULL, enabled_keys), JSON_IF(struct cluster_status, is_cluster) },
};
const struct json_type qdrant_cluster_type = { JSON_KEYS(cluster_keys) };

static enum shoal_err take_status(struct rest_call *call, struct cluster_status *out)
{
    const struct catalog_map *m = call_map(&call->base);
    TRY_ALLOC(m);
    const bool has_catalog = strstr(call->base.service->config.roles, "catalog") != NULL;
    const uint64_t own = rest_own_node(call, m);
    *out = (struct cluster_status){ .status = m->nodes_len > 1 ? "enabled" : "disabled",
                                    .role = has_catalog ? "Leader" : "Follower",
                                    .own = own,
                                    .leader = has_catalog ? own : 0,
                                    .epoch = m->epoch,
                                    .nodes_len = m->nodes_len,
                                    .is_cluster = m->nodes_len > 1,
                                    .has_catalog = has_catalog };
    cluster_view_take(&out->view, call->base.gateway, m);
    out->now_s = (uint64_t)time(NULL);
    return SHOAL_OK;
}

enum shoal_err rest_get_cluster(struct rest_call *call)
{
    struct cluster_status status;
    TRY(take_status(call, &status));
    status.shortfalls = arena_alloc(call->base.arena, sizeof(*status.shortfalls));
    TRY_ALLOC(status.shortfalls);
    if (status.is_cluster) {
        cluster_view_shortfalls(&status.view, status.shortfalls);
    }
    return rest_answer(call, &qdrant_cluster_type, &status);
}

static void each_collection(const struct json_rows *out, const void *status)
{
    const struct cluster_view *v = &((const struct cluster_status *)status)->view;
    for (size_t i = 0; i < v->map->collections_len; i++) {
        const struct rest_placement p = { .collection = v->map->collections[i], .view = v };
        if (!catalog_is_pending(p.collection)) {
            json_named_row(out, slice_from_str(p.collection->name), &p);
        }
    }
}

static const struct json_key peers_keys[] = {
    { JSON_FIELD("enabled", struct cluster_status, is_cluster),
      .description = "Whether it has more than one node." },
    { JSON_FIELD("number_of_peers", struct cluster_status, nodes_len),
      .description = "The number of nodes." },
    { JSON_FIELD_MAP("peers", each_peer, JSON_TYPE(JSON_KEYS(peer_keys))),
      .description = "The nodes, by id." },
};
static const struct json_key telemetry_keys[] = {
    { JSON_FIELD_MAP("collections", each_collection, &rest_topology_type),
      .description = "The collections, by name." },
    { JSON_GROUP("cluster", peers_keys), .description = "The cluster." },
};
const struct json_type qdrant_cluster_telemetry_type = { JSON_KEYS(telemetry_keys) };

/* It asks no shard, so it wakes none. What a replica holds is in the /telemetry of its node. */
enum shoal_err rest_get_cluster_telemetry(struct rest_call *call)
{
    struct cluster_status status;
    TRY(take_status(call, &status));
    return rest_answer(call, &qdrant_cluster_telemetry_type, &status);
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

const struct json_type qdrant_shared_indexing_status_type = {
    JSON_MEMBERS(
        { JSON_CONSTANT("configured", &json_bool_type, "false"), .description = "Always `false`." },
        { JSON_CONSTANT("enabled", &json_bool_type, "false"), .description = "Always `false`." }),
};

enum shoal_err rest_get_shared_indexing(struct rest_call *call)
{
    return rest_answer(call, &qdrant_shared_indexing_status_type, call);
}

struct shared_indexing {
    bool enabled;
};

static const struct json_key shared_indexing_keys[] = {
    { JSON_FIELD("enabled", struct shared_indexing, enabled), .required = true,
      .description = "`true` is not supported." },
};
const struct json_type qdrant_shared_indexing_type = { JSON_KEYS(shared_indexing_keys) };

enum shoal_err rest_put_shared_indexing(struct rest_call *call)
{
    struct json_value body;
    struct shared_indexing wanted = { .enabled = false };
    struct json_reader r = { .why = &call->base.why, .ignored = &call->ignored };
    TRY(rest_body(call, &body));
    TRY(JSON_READ(&r, body, shared_indexing_keys, &wanted));
    if (wanted.enabled) {
        return err_set(&call->base.why, SHOAL_EUNSUPPORTED,
                       "shared_indexing; each node builds its own indexes");
    }
    json_put_bool(&call->w, true);
    return SHOAL_OK;
}
