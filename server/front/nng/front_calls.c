#include "server/front/nng/front_calls.h"

#include "base/json/json_members.h"
#include "models/routing/model_fleet.h"
#include "models/workers/model_worker_calls.h"
#include "query/shard_calls.h"
#include "rag/front/nng/front_models.h"
#include "server/directory/catalog_seat.h"
#include "server/directory/directory_calls.h"
#include "server/limits/usage.h"
#include "server/node/eraser.h"
#include "server/node/node_calls.h"
#include "server/node/node_quota.h"
#include "server/node/node_use.h"

/* --- the fleet of model workers --------------------------------------------------------------- */

static enum shoal_err answer_register(void *parts, struct rpc_call *call, struct errbuf *why)
{
    struct model_router *router = ((struct front_nng_parts *)parts)->model_router;
    const struct json_value *registration = call->request;
    TRY(model_router_register(router, *registration, why));
    return model_fleet_instruct(router, json_string_or(*registration, "url", ""), call->arena,
                                call->reply);
}

static enum shoal_err answer_list(void *owner, struct rpc_call *call, struct errbuf *why)
{
    const struct front_nng_parts *parts = owner;
    struct model_router *own = model_router_local(parts->model_router);
    SCOPED(buf_release) struct buf json = buf_make(WIRE_MESSAGE_MAX / 2);
    struct json_writer w;
    (void)why;
    json_writer_init(&w, &json);
    if (slice_is(*(const struct slice *)call->request, MODEL_FLEET_QUESTION)) {
        TRY(model_fleet_print(own, &w));
    } else {
        model_router_print(own, parts->name, parts->url, parts->zone, &w);
    }
    return rpc_keep_text(call, &json);
}

#define VERBATIM .request = &rpc_verbatim_type, .reply = &rpc_verbatim_type
static const struct rpc register_rpc = { .name = WORKER_REGISTER_CALL,
                                         .request = &json_value_type,
                                         .reply = &worker_instructions_type,
                                         .handler = answer_register };
static const struct rpc list_rpc = { .name = MODEL_FLEET_CALL, VERBATIM, .handler = answer_list };

/* --- the table -------------------------------------------------------------------------------- */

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
    { &node_erase_rpc, OWNER_NODE, QUEUE_LASTING, NULL },

    { &lease_rpc, OWNER_LIMITS, QUEUE_QUICK, NULL },
    { &usage_rpc, OWNER_USAGE, QUEUE_QUICK, NULL },

    { &register_rpc, OWNER_MODELS, QUEUE_QUICK, NULL },
    { &list_rpc, OWNER_MODELS, QUEUE_QUICK, NULL },
    { &worker_read_rpc, OWNER_MODELS, QUEUE_MODELS, front_models_call },
    { &worker_rank_rpc, OWNER_MODELS, QUEUE_MODELS, front_models_call },
    { &worker_locate_rpc, OWNER_MODELS, QUEUE_MODELS, front_models_call },
    { &worker_entail_rpc, OWNER_MODELS, QUEUE_MODELS, front_models_call },
    { &worker_count_rpc, OWNER_MODELS, QUEUE_MODELS, front_models_call },
    { &embed_images_rpc, OWNER_MODELS, QUEUE_MODELS, front_models_call },
    { &embed_verbatim_rpc, OWNER_MODELS, QUEUE_MODELS, front_models_call },
};

const struct front_call *front_calls_find(struct slice name)
{
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        if (slice_is(name, calls[i].rpc->name)) {
            return &calls[i];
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
    case OWNER_MODELS: return parts->model_router != NULL ? parts : NULL;
    }
    return NULL;
}

void front_call_answer(const struct front_call *call, void *owner, struct transport_exchange *x,
                       const struct frame *f, uint64_t deadline_ns)
{
    rpc_answer_by(call->rpc, call->handler != NULL ? call->handler : call->rpc->handler, owner, x,
                  f, deadline_ns);
}
