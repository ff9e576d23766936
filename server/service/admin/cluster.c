/* The operations that show and change the cluster. server/cluster/ does the work. */
#include "base/order.h"
#include "base/scope.h"
#include "server/cluster/cluster_change.h"
#include "server/cluster/recovery.h"
#include "server/directory/directory_version.h"
#include "server/gateway/gateway_config.h"
#include "server/service/call.h"

#include <stdlib.h>

static enum shoal_err measure(struct call *call, struct cluster_view *out)
{
    const struct catalog_map *m = call_map(call);
    TRY_ALLOC(m);
    cluster_view_take(out, call->gateway, m);
    return cluster_view_measure(out, call->gateway, &call->ctx);
}

/* --- the state -------------------------------------------------------------------------------- */

static const struct json_key node_keys[] = {
    { JSON_FIELD("id", struct cluster_node, id), .description = "The node's id." },
    { JSON_FIELD("name", struct cluster_node, name), .description = "Its name." },
    { JSON_FIELD("url", struct cluster_node, url), .description = "Its address." },
    { JSON_FIELD("zone", struct cluster_node, zone), .if_empty = JSON_LEFT_OUT,
      .description = "Its trust zone, if it has one." },
    { JSON_FIELD_AS("state", struct cluster_node, state, cluster_node_state_type) },
    { JSON_FIELD("has_catalog", struct cluster_node, has_catalog),
      .description = "Whether it has a copy of the catalog." },
    { JSON_FIELD("shards", struct cluster_node, shards),
      .description = "How many replicas it has." },
    { JSON_FIELD("bytes", struct cluster_node, bytes), .description = "Their size on disk." },
};
static const struct json_type node_type = { JSON_OBJECT_TYPE(struct cluster_node, node_keys) };

static const struct json_key step_keys[] = {
    { JSON_FIELD("collection", struct cluster_step, collection),
      .description = "The collection's name." },
    { JSON_FIELD("shard", struct cluster_step, shard),
      .description = "The shard's number in the collection." },
    { JSON_FIELD("from", struct cluster_step, from), .if_empty = JSON_AS_NULL,
      .description = "The node that loses a replica; null if none does." },
    { JSON_FIELD("to", struct cluster_step, to), .if_empty = JSON_AS_NULL,
      .description = "The node that gets one; null if none does." },
    { JSON_FIELD("bytes", struct cluster_step, bytes), .description = "The shard's size on disk." },
};
static const struct json_type step_type = { JSON_OBJECT_TYPE(struct cluster_step, step_keys) };

static const char *const split_words[] = { [CLUSTER_SPLIT_ADVISED] = "advised",
                                           [CLUSTER_SPLIT_PLANNED] = "planned",
                                           [CLUSTER_SPLIT_COPYING] = "copying",
                                           NULL };
static const struct json_type split_state_type = { JSON_WORD_TYPE(split_words) };

static const struct json_key split_keys[] = {
    { JSON_FIELD("collection", struct cluster_split, collection),
      .description = "The collection's name." },
    { JSON_FIELD("shard", struct cluster_split, shard),
      .description = "The shard's number in the collection." },
    { JSON_FIELD("parts", struct cluster_split, parts),
      .description = "How many shards it becomes." },
    { JSON_FIELD("bytes", struct cluster_split, bytes),
      .description = "The shard's size on disk." },
    { JSON_FIELD_AS("state", struct cluster_split, state, split_state_type),
      .description = "The state of the split." },
};
static const struct json_type split_type = { JSON_OBJECT_TYPE(struct cluster_split, split_keys) };

struct cluster_state {
    char version[sizeof("0.4294967295.0")];
    struct cluster_nodes nodes;
    struct cluster_steps moving, planned;
    struct cluster_splits splits;
    struct cluster_shortfalls shortfalls;
};

static const struct json_key state_keys[] = {
    { JSON_FIELD_ARRAY("nodes", struct cluster_state, nodes.list, nodes.len, node_type),
      .description = "All nodes." },
    { JSON_FIELD_LIST("moving", struct cluster_state, moving.list, moving.len, step_type),
      .description = "The copies and moves in progress." },
    { JSON_FIELD_LIST("planned", struct cluster_state, planned.list, planned.len, step_type),
      .description = "The planned copies and moves." },
    { JSON_FIELD_LIST("splits", struct cluster_state, splits.list, splits.len, split_type),
      .description = "The splits that are recommended, planned or in progress." },
    { JSON_FIELD_AS("short_of_copies", struct cluster_state, shortfalls, cluster_shortfalls_type) },
    { JSON_FIELD("version", struct cluster_state, version),
      .description = "The cluster version: the oldest release among its processes." },
};
static const struct json_type state_type = { JSON_OBJECT_TYPE(struct cluster_state, state_keys) };

static enum shoal_err get_state(struct call *call, const void *request, void *reply)
{
    struct cluster_state *out = reply;
    struct cluster_view v;
    (void)request;
    TRY(measure(call, &v));
    (void)snprintf(out->version, sizeof(out->version), "0.%u.0",
                   directory_version(call_directory(call)));
    cluster_view_nodes(&v, &out->nodes);
    cluster_view_shortfalls(&v, &out->shortfalls);
    TRY(cluster_steps_name(&v, v.map->steps, v.map->steps_len, call->arena, &out->planned));
    TRY(cluster_steps_moving(&v, call->arena, &out->moving));
    return cluster_splits_open(&v, call->arena, &out->splits);
}

const struct handler get_cluster_state_handler = {
    .summary = "Shows the nodes, the moves and splits of shards, and the under-replicated shards.",
    .reply = &state_type,
    .run = get_state,
};

/* --- the request for a change ----------------------------------------------------------------- */

struct change_request {
    struct cluster_change change; /* A recovery uses only its dry_run. */
    bool recovers;
    struct recovery_consent consent; /* without names if the request has no "lost" */
};

#define TEXT(key, member) JSON_FIELD(key, struct change_request, change.member), .required = true
#define SHARD \
    JSON_FIELD("shard", struct change_request, change.shard), .max = UINT64_MAX, .required = true

static const struct json_key move_keys[] = {
    { TEXT("collection", collection), .description = "The collection's name." },
    { SHARD, .description = "The shard's number in the collection." },
    { TEXT("from", from), .description = "The name of the node that has the replica." },
    { TEXT("to", to), .description = "The name of the node that gets it." }
};
static const struct json_key split_request_keys[] = {
    { TEXT("collection", collection), .description = "The collection's name." },
    { SHARD, .description = "The shard's number in the collection." },
    { JSON_FIELD_OPT("parts", struct change_request, change.parts), .min = 2,
      .max = COLLECTION_SHARDS_MAX, .description = "How many shards it becomes; 2 by default." },
};
static const struct json_key leave_keys[] = { { TEXT("node", node),
                                                .description = "The node's name." } };
static const struct json_key recover_keys[] = {
    { JSON_BY("lost", json_take_seen), .type = &json_slice_type, .form = JSON_LIST,
      .description = "The names of the lost nodes. They are needed if a shard would begin empty." },
};
static const struct json_type move_type = { JSON_OBJECT_TYPE(struct change_request, move_keys) };
static const struct json_type split_request_type = { JSON_OBJECT_TYPE(struct change_request,
                                                                      split_request_keys) };
static const struct json_type leave_type = { JSON_OBJECT_TYPE(struct change_request, leave_keys) };
static const struct json_type recover_type = { JSON_OBJECT_TYPE(struct change_request,
                                                                recover_keys) };

static enum shoal_err take_arguments(struct json_reader *r, struct json_value v, void *request_out)
{
    return json_read_closed(r, v, r->key->type->keys, r->key->type->keys_len, request_out);
}

/* A value that is no text names no node. */
static enum shoal_err take_name(struct json_reader *r, struct json_value v, void *slice_out)
{
    (void)r;
    (void)json_string(v, slice_out);
    return SHOAL_OK;
}

static enum shoal_err take_recover(struct json_reader *r, struct json_value v, void *request_out)
{
    static const struct json_list names = { "names", SIZE_MAX, sizeof(struct slice), take_name };
    struct change_request *out = request_out;
    struct json_value lost;
    void *list = NULL;
    const bool has_names = json_kind(v) == JSON_OBJECT && json_given(v, "lost", &lost);
    if (json_kind(v) != JSON_OBJECT || json_len(v) > (has_names ? 1U : 0U) ||
        (has_names && json_kind(lost) != JSON_ARRAY)) {
        return err_set(r->why, SHOAL_EINVAL,
                       "recover: must be {}, or {\"lost\": [the names of the lost nodes]}");
    }
    const enum shoal_err rc = has_names
                                  ? json_read_list(r, lost, &names, &list, &out->consent.lost_len)
                                  : SHOAL_OK;
    out->recovers = true;
    out->consent.has_names = has_names;
    out->consent.lost = list;
    return rc;
}

static const struct json_key change_keys[] = {
    [CLUSTER_MOVE] = { JSON_BY("move", take_arguments), .type = &move_type,
                       .description = "Moves a replica to another node." },
    [CLUSTER_SPLIT] = { JSON_BY("split", take_arguments), .type = &split_request_type,
                        .description = "Splits a shard." },
    [CLUSTER_DRAIN] = { JSON_BY("drain", take_arguments), .type = &leave_type,
                        .description =
                            "Moves all shards off a node, and keeps it in the cluster." },
    [CLUSTER_REMOVE] = { JSON_BY("remove", take_arguments), .type = &leave_type,
                         .description = "Removes a node from the cluster, even a dead one." },
    [CLUSTER_REBALANCE] = { JSON_BY("rebalance", json_take_seen), .type = &json_raw_type,
                            .description =
                                "Rebalances the shards across the nodes. Its value is ignored." },
    [CLUSTER_CANCEL] = { JSON_BY("cancel", json_take_seen), .type = &json_raw_type,
                         .description =
                             "Cancels all running and planned changes. Its value is ignored." },
    { JSON_BY("recover", take_recover), .type = &recover_type,
      .description = "Continues with the nodes that answer, after a majority was lost." },
    { JSON_FIELD_OPT("dry_run", struct change_request, change.dry_run),
      .description = "With `true`, nothing is changed." },
};

/* If a body names several actions, "recover" counts, or else the first one of the table. */
static enum shoal_err take_change(struct json_reader *r, struct json_value body, void *request_out)
{
    struct change_request *out = request_out;
    struct json_value v;
    if (json_given(body, "dry_run", &v) && !json_bool(v, &out->change.dry_run)) {
        return err_set(r->why, SHOAL_EINVAL, "dry_run: must be true or false");
    }
    if (json_given(body, "recover", &v)) {
        return take_recover(r, v, out);
    }
    for (unsigned action = 0; action <= CLUSTER_CANCEL; action++) {
        const struct json_key *key = &change_keys[action];
        if (json_given(body, key->name, &v)) {
            out->change.action = (enum cluster_action)action;
            r->key = key;
            return json_at(r, key->take(r, v, out), slice_from_str(key->name));
        }
    }
    return err_set(r->why, SHOAL_EINVAL,
                   "give one of move, split, drain, remove, rebalance, cancel and recover");
}

static const struct json_type change_type = { JSON_OBJECT_TYPE(struct change_request, change_keys),
                                              .manner = JSON_OF_SETTINGS, .take = take_change };

/* --- recovery --------------------------------------------------------------------------------- */

struct recovered_shard {
    const char *collection;
    size_t shard;
    const char *from; /* the node whose copy goes on; NULL: the shard begins empty */
    enum recovery_loss loss;
};

static const char *const loss_words[] = { [RECOVERY_WHOLE] = "nothing",
                                          [RECOVERY_PARTIAL] = "latest_writes",
                                          [RECOVERY_EMPTY] = "everything",
                                          NULL };
static const struct json_type loss_type = { JSON_WORD_TYPE(loss_words) };

static const struct json_key shard_keys[] = {
    { JSON_FIELD("collection", struct recovered_shard, collection),
      .description = "The collection's name." },
    { JSON_FIELD("shard", struct recovered_shard, shard),
      .description = "The shard's number in the collection." },
    { JSON_FIELD("from", struct recovered_shard, from), .if_empty = JSON_AS_NULL,
      .description = "The node whose replica is kept; null if the shard restarts empty." },
    { JSON_FIELD_AS("may_lack", struct recovered_shard, loss, loss_type),
      .description = "What the shard may have lost." },
};
static const struct json_type shard_type = { JSON_OBJECT_TYPE(struct recovered_shard, shard_keys) };

struct recovery_report {
    struct recovery of;
    bool is_needed;
    bool catalog_begins_anew;
    const char *lost[CATALOG_NODES_MAX], *survivors[CATALOG_NODES_MAX];
    size_t lost_len, survivors_len;
    struct recovered_shard *shards;
};

static const struct json_key report_keys[] = {
    { JSON_FIELD("needed", struct recovery_report, is_needed),
      .description =
          "Whether there is anything to recover. Only a recovery has this and the next four." },
    { JSON_FIELD_ARRAY("lost", struct recovery_report, lost, lost_len, json_str_type),
      .description = "The names of the nodes that are declared lost." },
    { JSON_FIELD_ARRAY("survivors", struct recovery_report, survivors, survivors_len,
                       json_str_type),
      .description = "The names of the surviving nodes." },
    { JSON_FIELD("catalog_begins_anew", struct recovery_report, catalog_begins_anew),
      .description = "Whether the catalog is recreated from a survivor's copy." },
    { JSON_FIELD_LIST("shards", struct recovery_report, shards, of.plan.shards_len, shard_type),
      .description = "The shards that are recovered." },
};
static const struct json_type report_type = { JSON_OBJECT_TYPE(struct recovery_report,
                                                               report_keys) };

static enum shoal_err fill_report(struct recovery_report *out, struct arena *arena)
{
    const struct catalog_map *m = out->of.map;
    const struct catalog_recovery *plan = &out->of.plan;
    out->is_needed = recovery_is_needed(&out->of);
    out->catalog_begins_anew = plan->founder != 0;
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (catalog_recovery_is_lost(plan, m->nodes[i].id)) {
            out->lost[out->lost_len++] = m->nodes[i].name;
        } else {
            out->survivors[out->survivors_len++] = m->nodes[i].name;
        }
    }
    qsort((void *)out->lost, out->lost_len, sizeof(char *), order_str);
    qsort((void *)out->survivors, out->survivors_len, sizeof(char *), order_str);
    out->shards = arena_array(arena, plan->shards_len, sizeof(*out->shards));
    for (size_t i = 0; out->shards != NULL && i < plan->shards_len; i++) {
        const struct recovery_shard *s = &plan->shards[i];
        const char *from = s->heir == NULL ? NULL : catalog_map_node(m, s->heir->node)->name;
        out->shards[i] = (struct recovered_shard){ s->of->name, s->number, from, s->loss };
    }
    return out->shards == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static void release_recovery(void *recovery)
{
    recovery_release(recovery);
}

static enum shoal_err recover(struct call *call, const struct change_request *in,
                              struct recovery_report *out)
{
    TRY(call_defer(call, release_recovery, &out->of));
    TRY(recovery_plan(call->gateway, &call->ctx, &out->of, &call->why));
    TRY(fill_report(out, call->arena));
    return in->change.dry_run
               ? SHOAL_OK
               : recovery_run(call->gateway, &call->ctx, &out->of, &in->consent, &call->why);
}

/* --- the change ------------------------------------------------------------------------------- */

static const struct json_key preview_keys[] = {
    { JSON_FIELD_LIST("steps", struct cluster_preview, steps.list, steps.len, step_type),
      .description = "The copies and moves that the change makes." },
    { JSON_FIELD_LIST("splits", struct cluster_preview, splits.list, splits.len, split_type),
      .description = "The splits that it makes or recommends." },
};
static const struct json_type preview_type = { JSON_OBJECT_TYPE(struct cluster_preview,
                                                                preview_keys) };

/* A reply has either a preview or the report of a recovery. */
struct change_reply {
    struct cluster_preview *preview;
    struct recovery_report *recovery;
    bool dry_run;
};

static const struct json_key reply_keys[] = {
    { JSON_FIELD_POINTER(NULL, struct change_reply, preview, preview_type),
      .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD_POINTER(NULL, struct change_reply, recovery, report_type),
      .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD("dry_run", struct change_reply, dry_run),
      .description = "Whether this was only a preview." },
};
static const struct json_type reply_type = { JSON_OBJECT_TYPE(struct change_reply, reply_keys) };

static enum shoal_err change_cluster(struct call *call, const void *request, void *reply)
{
    const struct change_request *in = request;
    struct change_reply *out = reply;
    struct cluster_view v;
    out->dry_run = in->change.dry_run;
    if (in->recovers) {
        out->recovery = arena_array(call->arena, 1, sizeof(*out->recovery));
        return out->recovery == NULL ? SHOAL_ENOMEM : recover(call, in, out->recovery);
    }
    out->preview = arena_array(call->arena, 1, sizeof(*out->preview));
    TRY_ALLOC(out->preview);
    TRY(measure(call, &v));
    return cluster_change_run(call->gateway, &call->ctx, &v, &in->change, out->preview, &call->why);
}

const struct handler change_cluster_handler = {
    .summary = "Moves or splits a shard, drains or removes a node, rebalances, cancels the plan, "
               "or recovers from a lost majority. A dry run only shows what would happen.",
    .request = &change_type,
    .reply = &reply_type,
    .run = change_cluster,
    .example = "{\"rebalance\": {}, \"dry_run\": true}",
};
