#include "server/front/nng/front_calls.h"

#include "query/shard_calls.h"
#include "server/directory/catalog_seat.h"
#include "server/directory/directory_calls.h"
#include "server/limits/usage.h"
#include "server/module.h"
#include "server/node/eraser.h"
#include "server/node/node_calls.h"
#include "server/node/node_expiry.h"
#include "server/node/node_quota.h"
#include "server/node/node_use.h"

static const struct front_call calls[] = {
    { &directory_watch_rpc, OWNER_DIRECTORY, QUEUE_QUICK, NULL },
    { &directory_gossip_rpc, OWNER_DIRECTORY, QUEUE_QUICK, NULL },
    { &directory_zone_rpc, OWNER_DIRECTORY, QUEUE_QUICK, NULL },
    { &directory_propose_rpc, OWNER_DIRECTORY, QUEUE_CATALOG, NULL },
    { &directory_append_rpc, OWNER_DIRECTORY, QUEUE_CATALOG, NULL },
    { &catalog_found_rpc, OWNER_SEAT, QUEUE_CATALOG, NULL },

    { &shard_rpcs[SHARD_INFO], OWNER_NODE, QUEUE_QUICK, node_answer_shard_call },
    { &shard_rpcs[SHARD_SEGMENTS], OWNER_NODE, QUEUE_QUICK, node_answer_shard_call },
    { &shard_rpcs[SHARD_OPTIMIZE], OWNER_NODE, QUEUE_LASTING, node_answer_shard_call },
    { &shard_rpcs[SHARD_VERIFY], OWNER_NODE, QUEUE_LASTING, node_answer_shard_call },
    { &node_snapshot_rpc, OWNER_NODE, QUEUE_LASTING, NULL },
    { &node_snapshot_parts_rpc, OWNER_NODE, QUEUE_LASTING, NULL },
    { &node_snapshot_end_rpc, OWNER_NODE, QUEUE_LASTING, NULL },
    { &node_restore_rpc, OWNER_NODE, QUEUE_LASTING, NULL },
    { &node_claim_rpc, OWNER_NODE, QUEUE_LASTING, NULL },
    { &node_position_rpc, OWNER_NODE, QUEUE_LASTING, NULL },
    { &node_digest_rpc, OWNER_NODE, QUEUE_LASTING, NULL },
    { &node_outvote_rpc, OWNER_NODE, QUEUE_LASTING, NULL },
    { &node_used_rpc, OWNER_NODE, QUEUE_LASTING, NULL },
    { &node_quota_rpc, OWNER_NODE, QUEUE_LASTING, NULL },
    { &node_expire_rpc, OWNER_NODE, QUEUE_LASTING, NULL },
    { &node_erase_rpc, OWNER_NODE, QUEUE_LASTING, NULL },

    { &lease_rpc, OWNER_LIMITS, QUEUE_QUICK, NULL },
    { &usage_rpc, OWNER_USAGE, QUEUE_QUICK, NULL },
};

const struct front_call *front_calls_find(struct slice name)
{
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        if (slice_is(name, calls[i].rpc->name)) {
            return &calls[i];
        }
    }
    for (const struct front_call *c = server_module.calls; c != NULL && c->rpc != NULL; c++) {
        if (slice_is(name, c->rpc->name)) {
            return c;
        }
    }
    return NULL;
}

void *front_call_owner(const struct front_call *call, struct front_nng_parts *parts)
{
    switch (call->owner) {
    case OWNER_DIRECTORY: return engine_directory(parts->engine);
    case OWNER_SEAT: return engine_node(parts->engine) != NULL ? engine_seat(parts->engine) : NULL;
    case OWNER_NODE: return engine_node(parts->engine);
    case OWNER_LIMITS: return parts->lease_client;
    case OWNER_USAGE:
        return parts->lease_client != NULL ? (void *)lease_client_usage(parts->lease_client) : NULL;
    case OWNER_MODULE: return parts->module != NULL ? parts : NULL;
    }
    return NULL;
}

void front_call_answer(const struct front_call *call, void *owner, struct transport_exchange *x,
                       const struct frame *f, uint64_t deadline_ns)
{
    rpc_answer_by(call->rpc, call->handler != NULL ? call->handler : call->rpc->handler, owner, x,
                  f, deadline_ns);
}
