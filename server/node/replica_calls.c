/* The calls about one replica: its digest, the verdict on that, and the position of its log. */
#include "server/catalog/catalog_recovery.h"
#include "server/node/node_calls.h"
#include "server/node/node_private.h"
#include "shard/log/rlog.h"
#include "shard/shard_divergence.h"

#include <string.h>

#define SHARD_ID RPC_ONE("shard", uint64_t, json_u64_type)

static const struct json_key digest_keys[] = {
    { JSON_FIELD("index", struct shard_digest, index), .required = true },
    { JSON_FIELD("points", struct shard_digest, points), .required = true },
    { JSON_FIELD("hash", struct shard_digest, hash), .required = true },
    { JSON_FIELD("leads", struct shard_digest, leads), .required = true },
};
static const struct json_type digest_type = { JSON_OBJECT_TYPE(struct shard_digest, digest_keys) };

static enum shoal_err answer_digest(void *node, struct rpc_call *call, struct errbuf *why)
{
    const uint64_t *shard = call->request;
    SCOPED(node_shard_release) struct node_shard *h = NULL;
    TRY(node_shard_acquire(node, *shard, call->deadline_ns, &h, why));
    return shard_digest(node_shard_get(h), call->deadline_ns, call->reply, why);
}

const struct rpc node_digest_rpc = {
    .name = "shard.digest", .request = SHARD_ID, .reply = &digest_type, .handler = answer_digest
};

static enum shoal_err answer_outvote(void *node, struct rpc_call *call, struct errbuf *why)
{
    const uint64_t *shard = call->request;
    SCOPED(node_shard_release) struct node_shard *h = NULL;
    TRY(node_shard_acquire(node, *shard, call->deadline_ns, &h, why));
    shard_outvote(node_shard_get(h));
    return SHOAL_OK;
}

const struct rpc node_outvote_rpc = { .name = "shard.outvote",
                                      .request = SHARD_ID,
                                      .handler = answer_outvote };

static bool has_lost_files(struct node *n, uint64_t shard)
{
    SCOPED_LOCK(&n->mutex);
    const struct node_shard *h = node_shards__find(&n->shards, shard);
    return h != NULL && h->failure != NULL &&
           (h->failure->rc == SHOAL_ECORRUPT || h->failure->rc == SHOAL_EUNAVAILABLE);
}

static enum shoal_err answer_position(void *node, struct rpc_call *call, struct errbuf *why)
{
    const uint64_t *shard = call->request;
    struct replica_position *out = call->reply;
    SCOPED(node_shard_release) struct node_shard *h = NULL;
    const enum shoal_err rc = node_shard_acquire(node, *shard, call->deadline_ns, &h, why);
    if (rc != SHOAL_OK && has_lost_files(node, *shard)) {
        err_clear(why);
        return SHOAL_OK;
    }
    TRY(rc);
    struct rlog_status status;
    shard_log_status(node_shard_get(h), &status);
    *out = (struct replica_position){ .term = status.stored_term,
                                      .index = status.stored_index,
                                      .is_led = status.leader != 0,
                                      .outgoing_len = status.outgoing_len };
    memcpy(out->outgoing, status.outgoing, sizeof(out->outgoing));
    return SHOAL_OK;
}

static const struct json_key position_keys[] = {
    { JSON_FIELD("term", struct replica_position, term), .required = true },
    { JSON_FIELD("index", struct replica_position, index), .required = true },
    { JSON_FIELD("is_led", struct replica_position, is_led), .required = true },
    { JSON_FIELD_ARRAY("outgoing", struct replica_position, outgoing, outgoing_len,
                       json_u64_type) },
};
static const struct json_type position_type = { JSON_OBJECT_TYPE(struct replica_position,
                                                                 position_keys) };
const struct rpc node_position_rpc = { .name = "shard.position",
                                       .request = SHARD_ID,
                                       .reply = &position_type,
                                       .handler = answer_position };
