#include "server/front/qdrant/transfers.h"

#include "base/mem.h"
#include "base/scope.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_split.h"
#include "server/catalog/refusals.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/take.h"

#include <inttypes.h>
#include <string.h>

static enum shoal_err find_collection(struct rest_call *call, const struct catalog_collection **out)
{
    const struct catalog_map *m = call_map(&call->base);
    TRY_ALLOC(m);
    *out = catalog_map_resolve(m, call->base.names[0]);
    return *out != NULL ? SHOAL_OK : refuse_no_collection(&call->base.why, call->base.names[0]);
}

/* --- replicas --------------------------------------------------------------------------------- */

uint64_t rest_transfer_source(const struct catalog_shard *shard)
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
    if (to == NULL || !to->comes || rest_transfer_source(shard) != t->from) {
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

#define SHARD_ID                                                   \
    {                                                              \
        JSON_FIELD("shard_id", struct transfer, shard),            \
            .max = UINT64_MAX, .required = true,                   \
            .description = "The shard's number in its collection." \
    }
#define NODE_ID(key, member, text)                                                               \
    {                                                                                            \
        JSON_FIELD(key, struct transfer, member), .min = 1, .max = UINT64_MAX, .required = true, \
                                                  .description = (text)                          \
    }

static const struct json_key transfer_keys[] = {
    SHARD_ID,
    NODE_ID("from_peer_id", from, "The id of the node that has the replica."),
    NODE_ID("to_peer_id", to, "The id of the target node."),
    { .name = "to_shard_id" },
    { JSON_BY("method", take_method), .type = &json_slice_type,
      .description = "It has no effect." },
};
static const struct json_type transfer_type = { .name = "ShardTransferRequest",
                                                JSON_KEYS(transfer_keys) };

static const struct json_key drop_keys[] = {
    SHARD_ID,
    NODE_ID("peer_id", from, "The id of the node that loses it."),
};
static const struct json_type drop_type = { JSON_KEYS(drop_keys) };

/* The key names the operation, and has its type and its plan. */
#define TRANSFER(key, schema, plan) \
    JSON_BY(key, transfer), .type = &(schema), .of = ((plan_fn *const[]){ plan })

static enum shoal_err transfer(struct json_reader *r, struct json_value v, void *rest_call)
{
    struct rest_call *call = rest_call;
    const struct json_key *key = r->key;
    plan_fn *const *plan = (plan_fn *const *)key->of;
    const struct catalog_collection *c = NULL;
    struct transfer t = { 0 };
    TRY(json_at(r, rest_take_members(r, v, &t), slice_from_str(key->name)));
    TRY(find_collection(call, &c));
    if (t.shard >= catalog_serving_len(c)) {
        return refuse_no_shard(r->why, t.shard, c->name);
    }
    struct catalog_move move = { .collection = slice_from_str(c->name),
                                 .shard = c->shards[t.shard].id };
    TRY((*plan)(&t, &c->shards[t.shard], &move, r->why));
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    (void)catalog_command_move(&command, &move);
    json_put_bool(&call->w, true);
    return gateway_change_cluster(call->base.gateway, &command, call->base.ctx.deadline_ns, r->why);
}

/* --- splits ----------------------------------------------------------------------------------- */

/* In Qdrant a collection gets one shard more, and points move to it from all others. Here its
 * largest shard becomes two (catalog_split.h), which moves no other points. */
struct resharding {
    struct slice direction;
    uint64_t peer; /* where the catalog puts new shards is its own choice */
    char *key;     /* NULL: none */
};

static void resharding_release(struct resharding *s)
{
    mem_free(s->key);
}
SCOPE_VALUE(struct resharding, resharding_release);

static enum shoal_err take_key(struct json_reader *r, struct json_value v, void *out)
{
    return catalog_key_read(v, &((struct resharding *)out)->key, r->why);
}

static const struct json_key start_keys[] = {
    { JSON_FIELD("direction", struct resharding, direction), .required = true,
      .description = "It must be `up`: shards are not merged." },
    { JSON_FIELD_OPT("peer_id", struct resharding, peer), .min = 1, .max = UINT64_MAX,
      .description = "It has no effect." },
    { JSON_BY("shard_key", take_key), .type = &request_one_shard_key_type,
      .description = "The key whose largest shard is split." },
};

/* The one with the most slots among those of the key; NULL: there is none. */
static const struct catalog_shard *find_largest(const struct catalog_collection *c, const char *key)
{
    const struct catalog_shard *found = NULL;
    uint32_t most = 0;
    for (size_t i = 0; i < catalog_serving_len(c); i++) {
        const struct catalog_shard *shard = &c->shards[i];
        const struct catalog_slots slots = catalog_slots_of(c, i);
        const bool is_meant = key == NULL ? shard->key == NULL
                                          : shard->key != NULL && strcmp(shard->key, key) == 0;
        if (is_meant && slots.end - slots.begin > most) {
            most = slots.end - slots.begin;
            found = shard;
        }
    }
    return found;
}

const struct catalog_shard *rest_find_split(const struct catalog_collection *c)
{
    size_t i = 0;
    while (i < c->shards_len && c->shards[i].parts == 0) {
        i++;
    }
    return i < c->shards_len ? &c->shards[i] : NULL;
}

/* Without `start`, it gives up the split that is under way. */
static enum shoal_err split(struct rest_call *call, const struct resharding *start)
{
    const struct catalog_collection *c = NULL;
    TRY(find_collection(call, &c));
    const struct catalog_shard *shard = start != NULL ? find_largest(c, start->key)
                                                      : rest_find_split(c);
    if (shard == NULL) {
        return start != NULL && start->key != NULL
                   ? refuse_no_key(&call->base.why, start->key)
                   : err_refuse(&call->base.why, "no shard of collection `%s` is being split",
                                c->name);
    }
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    (void)catalog_command_split(&command, slice_from_str(c->name), shard->id,
                                start != NULL ? 2 : 0);
    json_put_bool(&call->w, true);
    return gateway_change_cluster(call->base.gateway, &command, call->base.ctx.deadline_ns,
                                  &call->base.why);
}

static enum shoal_err start_split(struct json_reader *r, struct json_value v, void *rest_call)
{
    SCOPED(resharding_release) struct resharding start = { .key = NULL };
    TRY(json_at(r, rest_take_members(r, v, &start), SLICE_LIT("start_resharding")));
    if (slice_is(start.direction, "down")) {
        return err_set(r->why, SHOAL_EUNSUPPORTED,
                       "shards are split, not merged: \"direction\" can only be \"up\"");
    }
    if (!slice_is(start.direction, "up")) {
        return err_set(r->why, SHOAL_EINVAL, "start_resharding: direction: must be \"up\"");
    }
    return split(rest_call, &start);
}

static enum shoal_err abort_split(struct json_reader *r, struct json_value v, void *rest_call)
{
    (void)r;
    (void)v;
    return split(rest_call, NULL);
}

/* --- the route -------------------------------------------------------------------------------- */

/* The first of these that a body has is done. */
static const struct json_key keys[] = {
    { JSON_BY("create_sharding_key", rest_add_shard_key), .type = &qdrant_shard_key_body_type,
      .description = "Creates a shard key with its shards." },
    { JSON_BY("drop_sharding_key", rest_drop_shard_key), .type = &qdrant_shard_key_body_type,
      .description = "Deletes a shard key with its points." },
    { JSON_BY("start_resharding", start_split), .type = JSON_TYPE(JSON_KEYS(start_keys)),
      .description = "Splits the shard with the largest range of ids in two." },
    { JSON_BY("abort_resharding", abort_split), .type = &json_object_type,
      .description = "Aborts the split in progress." },
    { TRANSFER("move_shard", transfer_type, plan_move),
      .description = "Moves a replica to another node." },
    { TRANSFER("replicate_shard", transfer_type, plan_replicate),
      .description = "Copies a shard to another node." },
    { TRANSFER("drop_replica", drop_type, plan_drop),
      .description = "Removes a replica from a node." },
    { TRANSFER("abort_transfer", transfer_type, plan_abort),
      .description = "Aborts a move or a copy in progress." },
};
const struct json_type qdrant_cluster_change_type = { .description = "It has one of these.",
                                                      JSON_KEYS(keys) };

enum shoal_err rest_change_collection_cluster(struct rest_call *call)
{
    struct json_reader r = { .why = &call->base.why, .manner = JSON_OF_SETTINGS };
    struct json_value body;
    struct json_value v;
    TRY(rest_body(call, &body));
    for (const struct json_key *key = keys; key < keys + sizeof(keys) / sizeof(keys[0]); key++) {
        const bool refuses_null = key->type == &qdrant_shard_key_body_type;
        if (refuses_null ? json_get(body, key->name, &v) : json_given(body, key->name, &v)) {
            return json_read_field(&r, key, v, call);
        }
    }
    return err_set(&call->base.why, SHOAL_EUNSUPPORTED,
                   "of the cluster's operations move_shard, replicate_shard, drop_replica, "
                   "abort_transfer, start_resharding, abort_resharding, create_sharding_key and "
                   "drop_sharding_key are supported");
}
