#include "server/front/qdrant/transfers.h"

#include "base/json/json_read.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/refusals.h"
#include "server/front/qdrant/schemas.h"

#include <inttypes.h>

/* --- those under way -------------------------------------------------------------------------- */

/* Where a replica comes from: one that leaves for it, or else any. */
static uint64_t source_of(const struct catalog_shard *shard)
{
    const struct catalog_replica *source = NULL;
    for (size_t i = 0; i < shard->replicas_len; i++) {
        const struct catalog_replica *r = &shard->replicas[i];
        if (r->leaves) {
            return r->node;
        }
        source = source == NULL && !r->comes ? r : source;
    }
    return source == NULL ? shard->replicas[0].node : source->node;
}

static void put_transfer(struct json_writer *w, size_t number, const struct catalog_shard *shard,
                         const struct catalog_replica *to)
{
    const uint64_t from = source_of(shard);
    json_begin_object(w);
    json_member_u64(w, "shard_id", number);
    json_member_u64(w, "from", from);
    json_member_u64(w, "to", to->node);
    json_member_bool(w, "sync", !catalog_shard_on(shard, from)->leaves);
    json_end_object(w);
}

void rest_put_transfers(struct json_writer *w, const struct catalog_collection *c)
{
    json_key(w, "shard_transfers");
    json_begin_array(w);
    for (size_t i = 0; i < c->shards_len; i++) {
        for (size_t r = 0; r < c->shards[i].replicas_len; r++) {
            if (c->shards[i].replicas[r].comes) {
                put_transfer(w, i, &c->shards[i], &c->shards[i].replicas[r]);
            }
        }
    }
    json_end_array(w);
}

/* --- operations ------------------------------------------------------------------------------- */

struct transfer {
    uint64_t shard; /* its number in the collection */
    uint64_t from;
    uint64_t to;
};

typedef enum shoal_err plan_fn(const struct transfer *t, const struct catalog_shard *shard,
                               struct catalog_move *out, struct errbuf *why);

static enum shoal_err plan_move(const struct transfer *t, const struct catalog_shard *shard,
                                struct catalog_move *out, struct errbuf *why)
{
    (void)shard;
    (void)why;
    out->to = t->to;
    out->from = t->from;
    return SHOAL_OK;
}

static enum shoal_err plan_replicate(const struct transfer *t, const struct catalog_shard *shard,
                                     struct catalog_move *out, struct errbuf *why)
{
    out->to = t->to;
    return catalog_shard_on(shard, t->from) != NULL ? SHOAL_OK
                                                    : refuse_no_replica(why, t->shard, t->from);
}

static enum shoal_err plan_drop(const struct transfer *t, const struct catalog_shard *shard,
                                struct catalog_move *out, struct errbuf *why)
{
    (void)shard;
    (void)why;
    out->from = t->from;
    return SHOAL_OK;
}

/* The way back. */
static enum shoal_err plan_abort(const struct transfer *t, const struct catalog_shard *shard,
                                 struct catalog_move *out, struct errbuf *why)
{
    const struct catalog_replica *to = catalog_shard_on(shard, t->to);
    if (to == NULL || !to->comes || source_of(shard) != t->from) {
        return err_set(why, SHOAL_ENOTFOUND,
                       "Shard transfer %" PRIu64 " -> %" PRIu64 " for shard %" PRIu64
                       " does not exist",
                       t->from, t->to, t->shard);
    }
    out->to = catalog_shard_on(shard, t->from)->leaves ? t->from : 0;
    out->from = t->to;
    return SHOAL_OK;
}

/* Replicas are copied in one way, whatever is asked for. */
static enum shoal_err take_method(struct json_reader *r, struct json_value v, void *unused)
{
    struct slice method;
    (void)unused;
    return json_string(v, &method) ? SHOAL_OK : json_wrong(r, v, "a text");
}

#define SHARD_ID                                                                     \
    {                                                                                \
        JSON_TO_U64("shard_id", struct transfer, shard, 0, UINT64_MAX),              \
            .required = true, .description = "The shard's number in its collection." \
    }
#define NODE_ID(key, member, text)                                                      \
    {                                                                                   \
        JSON_TO_U64(key, struct transfer, member, 1, UINT64_MAX), .required = true,     \
                                                                  .description = (text) \
    }

static const struct json_key transfer_keys[] = {
    SHARD_ID,
    NODE_ID("from_peer_id", from, "The id of the node that has the replica."),
    NODE_ID("to_peer_id", to, "The id of the node that gets it."),
    { .name = "to_shard_id" },
    { JSON_BY("method", take_method), .type = &json_slice_type,
      .description = "It has no effect." },
};
const struct json_type qdrant_transfer_type = { .name = "ShardTransferRequest",
                                                JSON_KEYS(transfer_keys) };

static enum shoal_err read_transfer(struct json_reader *r, struct json_value v,
                                    struct transfer *out)
{
    return JSON_READ(r, v, transfer_keys, out);
}

static const struct json_key drop_keys[] = {
    SHARD_ID,
    NODE_ID("peer_id", from, "The id of the node that loses it."),
};
const struct json_type qdrant_drop_replica_type = { JSON_KEYS(drop_keys) };

static enum shoal_err read_drop(struct json_reader *r, struct json_value v, struct transfer *out)
{
    return JSON_READ(r, v, drop_keys, out);
}

struct transfer_kind {
    const char *name;
    enum shoal_err (*read)(struct json_reader *r, struct json_value v, struct transfer *out);
    plan_fn *plan;
};

static enum shoal_err run_operation(struct rest_call *call, const struct transfer_kind *o,
                                    struct json_value v)
{
    struct transfer t = { 0 };
    struct json_reader r = { .why = &call->base.why, .manner = JSON_OF_SETTINGS };
    enum shoal_err rc = o->read(&r, v, &t);
    if (rc != SHOAL_OK) {
        return json_at(&r, rc, slice_from_str(o->name));
    }
    const struct catalog_map *m = call_map(&call->base);
    if (m == NULL) {
        return SHOAL_ENOMEM;
    }
    const struct catalog_collection *c = catalog_map_resolve(m, call->base.names[0]);
    if (c == NULL) {
        return refuse_no_collection(&call->base.why, call->base.names[0]);
    }
    if (t.shard >= catalog_serving_len(c)) {
        return refuse_no_shard(&call->base.why, t.shard, c->name);
    }
    struct catalog_move move = { .collection = slice_from_str(c->name),
                                 .shard = c->shards[t.shard].id };
    rc = o->plan(&t, &c->shards[t.shard], &move, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_move(&command, &move);
    json_put_bool(&call->w, true);
    return gateway_change_cluster(call->base.gateway, &command, call->base.ctx.deadline_ns,
                                  &call->base.why);
}

enum shoal_err rest_transfer(struct rest_call *call, struct json_value body)
{
    static const struct transfer_kind kinds[] = {
        { "move_shard", read_transfer, plan_move },
        { "replicate_shard", read_transfer, plan_replicate },
        { "drop_replica", read_drop, plan_drop },
        { "abort_transfer", read_transfer, plan_abort },
    };
    struct json_value v;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (json_given(body, kinds[i].name, &v)) {
            return run_operation(call, &kinds[i], v);
        }
    }
    return err_set(&call->base.why, SHOAL_EUNSUPPORTED,
                   "of the cluster's operations move_shard, replicate_shard, drop_replica, "
                   "abort_transfer, start_resharding, abort_resharding, create_sharding_key and "
                   "drop_sharding_key are supported");
}
