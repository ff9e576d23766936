/* Routes of shard keys, and the cluster operations that are another way to them. */
#include "base/json/json_read.h"
#include "base/mem.h"
#include "server/front/http/call.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/resharding.h"
#include "server/front/qdrant/schemas.h"
#include "server/front/qdrant/transfers.h"

#include <string.h>

enum shoal_err rest_list_shard_keys(struct rest_call *call)
{
    struct json_writer *w = &call->w;
    struct collection *c = NULL;
    enum shoal_err rc = call_collection(&call->base, &c);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_begin_object(w);
    json_key(w, "shard_keys");
    if (c->wants_key) {
        json_begin_array(w);
        for (size_t g = 0; g < c->groups_len; g++) {
            json_begin_object(w);
            json_member_raw(w, "key", collection_group_key(c, g));
            json_end_object(w);
        }
        json_end_array(w);
    } else {
        json_put_null(w);
    }
    json_end_object(w);
    return SHOAL_OK;
}

/* --- changes ---------------------------------------------------------------------------------- */

struct key_body {
    char *key;
    uint32_t shards;   /* 0: as many as the collection says */
    uint64_t replicas; /* as the other shards have, whatever is asked for */
    uint64_t nodes[CATALOG_NODES_MAX];
    size_t nodes_len;
};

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
    { JSON_TO_U32("shards_number", struct key_body, shards, 1, COLLECTION_SHARDS_MAX - 1),
      .description =
          "How many shards a new key gets; by default the collection's `shard_number`." },
    { JSON_TO_U32("shard_number", struct key_body, shards, 1, COLLECTION_SHARDS_MAX - 1),
      .description = "Another name for `shards_number`." },
    { JSON_TO_U64("replication_factor", struct key_body, replicas, 1, UINT64_MAX),
      .description = "It has no effect: that of the collection holds." },
    { JSON_BY("placement", take_placement), .type = JSON_ARRAY_OF(&json_u64_type),
      .description = "The nodes for its shards." },
    { JSON_BY("initial_state", take_state), .type = JSON_ENUM("Active"),
      .description = "New shards take points at once, so other states are refused." },
};
const struct json_type qdrant_shard_key_body_type = {
    .name = "ShardKeyRequest",
    JSON_KEYS(body_keys),
    .required = JSON_NAMES("shard_key"),
};

/* The key is the caller's to free, also after a failure. */
static enum shoal_err read_body(struct json_value v, struct key_body *out, struct errbuf *why)
{
    struct json_reader r = { .why = why, .manner = JSON_OF_SETTINGS };
    *out = (struct key_body){ .shards = 0 };
    if (json_kind(v) != JSON_OBJECT) {
        return json_at(&r, json_wrong(&r, v, "an object"), SLICE_LIT("body"));
    }
    enum shoal_err rc = JSON_READ(&r, v, body_keys, out);
    if (rc != SHOAL_OK || out->key != NULL) {
        return rc;
    }
    return json_at(&r, json_wrong(&r, v, "given: a text or a whole number"),
                   SLICE_LIT("shard_key"));
}

typedef enum shoal_err change_fn(struct gateway *g, const struct catalog_key *key,
                                 uint64_t deadline_ns, struct errbuf *why);

static enum shoal_err change(struct rest_call *call, change_fn *fn, struct json_value v)
{
    struct key_body body;
    enum shoal_err rc = read_body(v, &body, &call->base.why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    const struct catalog_key key = { .collection = call->base.names[0],
                                     .key = slice_from_str(body.key),
                                     .shards_len = body.shards,
                                     .nodes = body.nodes,
                                     .nodes_len = body.nodes_len };
    rc = fn(call->base.gateway, &key, call->base.ctx.deadline_ns, &call->base.why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    json_put_bool(&call->w, true);
done:
    mem_free(body.key);
    return rc;
}

enum shoal_err rest_create_shard_key(struct rest_call *call)
{
    struct json_value body;
    enum shoal_err rc = rest_body(call, &body);
    return rc == SHOAL_OK ? change(call, gateway_add_key, body) : rc;
}

enum shoal_err rest_delete_shard_key(struct rest_call *call)
{
    struct json_value body;
    enum shoal_err rc = rest_body(call, &body);
    return rc == SHOAL_OK ? change(call, gateway_drop_key, body) : rc;
}

enum shoal_err rest_change_collection_cluster(struct rest_call *call)
{
    struct json_value body;
    struct json_value operation;
    enum shoal_err rc = rest_body(call, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (json_get(body, "create_sharding_key", &operation)) {
        return change(call, gateway_add_key, operation);
    }
    if (json_get(body, "drop_sharding_key", &operation)) {
        return change(call, gateway_drop_key, operation);
    }
    return rest_reshard(call, body, &rc) ? rc : rest_transfer(call, body);
}
