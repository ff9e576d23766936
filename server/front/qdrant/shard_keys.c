/* Routes of shard keys. */
#include "base/json/json_read.h"
#include "base/json/json_view.h"
#include "base/mem.h"
#include "base/scope.h"
#include "server/front/http/call.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/schemas.h"
#include "server/front/qdrant/transfers.h"
#include "server/service/reply.h"

static void each_key(const struct json_rows *out, const void *collection)
{
    const struct collection *c = collection;
    for (size_t g = 0; g < c->groups_len; g++) {
        const struct slice key = collection_group_key(c, g);
        json_row(out, &key);
    }
}

static const struct json_type key_type = {
    JSON_MEMBERS({ JSON_COMPUTED("key", &request_one_shard_key_type, reply_write_raw),
                   .description = "A shard key." }),
};
const struct json_type qdrant_shard_keys_type = {
    JSON_MEMBERS({ JSON_FIELD_ROWS("shard_keys", each_key, &key_type),
                   JSON_NULL_UNLESS(struct collection, wants_key),
                   .description = "The keys; null without custom sharding." }),
};

enum shoal_err rest_list_shard_keys(struct rest_call *call)
{
    struct collection *c = NULL;
    TRY(call_collection(&call->base, &c));
    return rest_answer(call, &qdrant_shard_keys_type, c);
}

/* --- changes ---------------------------------------------------------------------------------- */

struct key_body {
    char *key;
    uint32_t shards;   /* 0: as many as the collection says */
    uint64_t replicas; /* as the other shards have, whatever is asked for */
    uint64_t nodes[CATALOG_NODES_MAX];
    size_t nodes_len;
};

static void key_body_release(struct key_body *b)
{
    mem_free(b->key);
}
SCOPE_VALUE(struct key_body, key_body_release);

/* The body owns what these two allocate or fill, so that neither may come again. */
static enum shoal_err refuse_second(struct json_reader *r)
{
    return err_set_about(r->why, ERR_ABOUT_NAMED, SHOAL_EINVAL, "%s is given twice", r->key->name);
}

static enum shoal_err take_key(struct json_reader *r, struct json_value v, void *out)
{
    struct key_body *b = out;
    return b->key == NULL ? catalog_key_read(v, &b->key, r->why) : refuse_second(r);
}

static enum shoal_err take_placement(struct json_reader *r, struct json_value v, void *out)
{
    struct key_body *b = out;
    struct json_value item;
    const size_t len = json_kind(v) == JSON_ARRAY ? json_len(v) : 0;
    if (b->nodes_len > 0) {
        return refuse_second(r);
    }
    if (len == 0 || len > CATALOG_NODES_MAX) {
        return json_wrong(r, v, "a list of nodes' ids; leave it out for any nodes");
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); b->nodes_len++) {
        if (!json_u64(item, &b->nodes[b->nodes_len])) {
            return json_wrong(r, v, "a list of nodes' ids");
        }
    }
    return SHOAL_OK;
}

/* Shards take points from the moment that they are there. */
static enum shoal_err take_state(struct json_reader *r, struct json_value v, void *unused)
{
    struct slice state;
    (void)unused;
    if (!json_string(v, &state)) {
        return json_wrong(r, v, "a text");
    }
    return slice_is(state, "Active")
               ? SHOAL_OK
               : err_set(r->why, SHOAL_EUNSUPPORTED, "only \"Active\" is supported yet");
}

static const struct json_key body_keys[] = {
    { JSON_BY("shard_key", take_key), .type = &request_one_shard_key_type,
      .description = "The key to create or delete." },
    { JSON_FIELD_OPT("shards_number", struct key_body, shards), .min = 1,
      .max = COLLECTION_SHARDS_MAX - 1,
      .description =
          "How many shards a new key gets; by default the collection's `shard_number`." },
    { JSON_FIELD_OPT("shard_number", struct key_body, shards), .min = 1,
      .max = COLLECTION_SHARDS_MAX - 1, .description = "Another name for `shards_number`." },
    { JSON_FIELD_OPT("replication_factor", struct key_body, replicas), .min = 1, .max = UINT64_MAX,
      .description = "It has no effect: the collection's setting applies." },
    { JSON_BY("placement", take_placement), .type = JSON_ARRAY_OF(&json_u64_type),
      .description = "The nodes for its shards." },
    { JSON_BY("initial_state", take_state), .type = JSON_ENUM("Active"),
      .description = "New shards accept points at once, so other states are refused." },
};
const struct json_type qdrant_shard_key_body_type = {
    .name = "ShardKeyRequest",
    JSON_KEYS(body_keys),
    .required = JSON_NAMES("shard_key"),
};

typedef enum shoal_err change_fn(struct gateway *g, const struct catalog_key *key,
                                 uint64_t deadline_ns, struct errbuf *why);

static enum shoal_err change(struct rest_call *call, change_fn *fn, struct json_value v)
{
    SCOPED(key_body_release) struct key_body body = { .key = NULL };
    struct json_reader r = { .why = &call->base.why, .manner = JSON_OF_SETTINGS };
    if (json_kind(v) != JSON_OBJECT) {
        return json_at(&r, json_wrong(&r, v, "an object"), SLICE_LIT("body"));
    }
    TRY(JSON_READ(&r, v, body_keys, &body));
    if (body.key == NULL) {
        return json_at(&r, json_wrong(&r, v, "given: a text or a whole number"),
                       SLICE_LIT("shard_key"));
    }
    const struct catalog_key key = { .collection = call->base.names[0],
                                     .key = slice_from_str(body.key),
                                     .shards_len = body.shards,
                                     .nodes = body.nodes,
                                     .nodes_len = body.nodes_len };
    json_put_bool(&call->w, true);
    return fn(call->base.gateway, &key, call->base.ctx.deadline_ns, &call->base.why);
}

enum shoal_err rest_add_shard_key(struct json_reader *r, struct json_value v, void *rest_call)
{
    (void)r;
    return change(rest_call, gateway_add_key, v);
}

enum shoal_err rest_drop_shard_key(struct json_reader *r, struct json_value v, void *rest_call)
{
    (void)r;
    return change(rest_call, gateway_drop_key, v);
}

enum shoal_err rest_create_shard_key(struct rest_call *call)
{
    struct json_value body;
    TRY(rest_body(call, &body));
    return change(call, gateway_add_key, body);
}

enum shoal_err rest_delete_shard_key(struct rest_call *call)
{
    struct json_value body;
    TRY(rest_body(call, &body));
    return change(call, gateway_drop_key, body);
}
