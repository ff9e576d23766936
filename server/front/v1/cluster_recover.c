/* Recovery after a lost majority, in its three forms: "recover" of POST /v1/cluster, and Qdrant's
 * POST /cluster/recover and forced removal of a peer. Only a request that names the lost nodes may
 * replace a shard by an empty one, for its sender has seen the plan. */
#include "server/cluster/recovery.h"
#include "server/front/http/args.h"
#include "server/front/http/call.h"
#include "server/front/v1/cluster_handlers.h"

#include <stdlib.h>
#include <string.h>

static const char *const losses[] = { [RECOVERY_WHOLE] = "nothing",
                                      [RECOVERY_PARTIAL] = "latest_writes",
                                      [RECOVERY_EMPTY] = "everything" };

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void put_nodes(struct json_writer *w, const char *key, const struct recovery *r, bool lost)
{
    const char *names[CATALOG_NODES_MAX];
    size_t len = 0;
    for (size_t i = 0; i < r->map->nodes_len; i++) {
        if (catalog_recovery_is_lost(&r->plan, r->map->nodes[i].id) == lost) {
            names[len++] = r->map->nodes[i].name;
        }
    }
    qsort(names, len, sizeof(*names), compare_names);
    json_key(w, key);
    json_begin_array(w);
    for (size_t i = 0; i < len; i++) {
        json_put_string(w, slice_from_str(names[i]));
    }
    json_end_array(w);
}

static void put_plan(struct json_writer *w, const struct recovery *r, bool dry_run)
{
    json_begin_object(w);
    json_member_bool(w, "needed", recovery_is_needed(r));
    put_nodes(w, "lost", r, true);
    put_nodes(w, "survivors", r, false);
    json_member_bool(w, "catalog_begins_anew", r->plan.founder != 0);
    json_key(w, "shards");
    json_begin_array(w);
    for (size_t i = 0; i < r->plan.shards_len; i++) {
        const struct recovery_shard *s = &r->plan.shards[i];
        json_begin_object(w);
        json_member_str(w, "collection", s->of->name);
        json_member_u64(w, "shard", s->number);
        json_key(w, "from");
        if (s->heir == NULL) {
            json_put_null(w);
        } else {
            json_put_string(w, slice_from_str(catalog_map_node(r->map, s->heir->node)->name));
        }
        json_member_str(w, "may_lack", losses[s->loss]);
        json_end_object(w);
    }
    json_end_array(w);
    json_member_bool(w, "dry_run", dry_run);
    json_end_object(w);
}

static bool is_named(struct json_value names, const char *name)
{
    struct json_value v;
    struct slice text;
    bool found = false;
    for (struct json_iter it = json_iter(names); !found && json_next(&it, NULL, &v);) {
        found = json_string(v, &text) && slice_is(text, name);
    }
    return found;
}

static enum shoal_err check_named(const struct recovery *r, struct json_value names,
                                  struct errbuf *why)
{
    for (size_t i = 0; i < r->map->nodes_len; i++) {
        const struct catalog_node *n = &r->map->nodes[i];
        const bool is_lost = catalog_recovery_is_lost(&r->plan, n->id);
        if (is_lost != is_named(names, n->name)) {
            return err_set(why, SHOAL_ECONFLICT,
                           "node \"%s\" %s; nothing was changed. Look at the plan again", n->name,
                           is_lost ? "does not answer, and is not named as lost"
                                   : "is named as lost, and answers");
        }
    }
    return SHOAL_OK;
}

static enum shoal_err check_unnamed(const struct recovery *r, struct errbuf *why)
{
    const struct recovery_shard *empty = recovery_find_empty(r);
    return empty == NULL ? SHOAL_OK
                         : err_set(why, SHOAL_ECONFLICT,
                                   "shard %zu of `%s` has no copy on a node that answers; nothing "
                                   "was changed. `shoal cluster recover` can begin it empty",
                                   empty->number, empty->of->name);
}

/* `names` are the lost nodes as the request has them; NULL: it names none. */
static enum shoal_err recover(struct rest_call *call, const struct recovery *r,
                              const struct json_value *names)
{
    if (!recovery_is_needed(r)) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = names == NULL ? check_unnamed(r, &call->base.why)
                                            : check_named(r, *names, &call->base.why);
    return rc == SHOAL_OK ? recovery_run(call->base.gateway, &call->base.ctx, r, &call->base.why)
                          : rc;
}

enum shoal_err cluster_recover(struct rest_call *call, struct json_value options, bool dry_run)
{
    struct json_value names;
    const bool has_names = json_kind(options) == JSON_OBJECT && json_given(options, "lost", &names);
    if (json_kind(options) != JSON_OBJECT || json_len(options) > (has_names ? 1u : 0u) ||
        (has_names && json_kind(names) != JSON_ARRAY)) {
        return err_set(&call->base.why, SHOAL_EINVAL,
                       "recover: must be {}, or {\"lost\": [the names of the lost nodes]}");
    }
    struct recovery r;
    enum shoal_err rc = recovery_plan(call->base.gateway, &call->base.ctx, &r, &call->base.why);
    if (rc == SHOAL_OK && !dry_run) {
        rc = recover(call, &r, has_names ? &names : NULL);
    }
    if (rc == SHOAL_OK) {
        put_plan(&call->w, &r, dry_run);
    }
    recovery_release(&r);
    return rc;
}

enum shoal_err rest_recover_cluster(struct rest_call *call)
{
    struct recovery r;
    enum shoal_err rc = recovery_plan(call->base.gateway, &call->base.ctx, &r, &call->base.why);
    if (rc == SHOAL_OK) {
        rc = recover(call, &r, NULL);
    }
    recovery_release(&r);
    if (rc == SHOAL_OK) {
        json_put_bool(&call->w, true);
    }
    return rc;
}

/* *is_done: the node went by a recovery. While the catalog works and the node has the only copy of
 * a shard, its removal waits for it, as any removal does. */
static enum shoal_err recover_without(struct rest_call *call, uint64_t node, bool *is_done)
{
    struct recovery r;
    enum shoal_err rc = recovery_plan(call->base.gateway, &call->base.ctx, &r, &call->base.why);
    *is_done = rc == SHOAL_OK && recovery_is_needed(&r) &&
               catalog_recovery_is_lost(&r.plan, node) &&
               (r.plan.founder != 0 || recovery_find_empty(&r) == NULL);
    if (*is_done) {
        rc = recover(call, &r, NULL);
    }
    recovery_release(&r);
    return rc;
}

enum shoal_err rest_remove_peer(struct rest_call *call)
{
    uint64_t node = 0;
    const struct slice id = call->base.names[0];
    if (!rest_read_number(id, UINT32_MAX, &node)) {
        return err_refuse(&call->base.why, "\"%.*s\" is no peer's id",
                          (int)(id.len < 40 ? id.len : 40), id.data);
    }
    bool is_done = false;
    const bool is_silent = call->base.options.force && gateway_is_silent(call->base.gateway, node);
    enum shoal_err rc = is_silent ? recover_without(call, node, &is_done) : SHOAL_OK;
    if (rc == SHOAL_OK && !is_done) {
        rc = gateway_remove_node(call->base.gateway, node, call->base.options.force,
                                 call->base.ctx.deadline_ns, &call->base.why);
    }
    if (rc == SHOAL_OK) {
        json_put_bool(&call->w, true);
    }
    return rc;
}
