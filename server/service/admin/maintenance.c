/* The operations that have every shard of a collection do maintenance now. */
#include "base/patience.h"
#include "server/cluster/replica_comparison.h"
#include "server/module.h"
#include "server/service/admin/erasure.h"
#include "server/service/call.h"

/* Maintenance needs every replica, and a gateway notices only after about a second that a node is
 * back (wire/breaker.h). So a replica that cannot be reached gets this long. */
#define REPLICA_WAIT_NS UINT64_C(4000000000)

static enum shoal_err maintain(struct call *call, enum query_maintenance what, bool *reply)
{
    struct patience patience = { .clock = call->ctx.clock };
    const uint64_t until_ns = clock_mono_ns(call->ctx.clock) + REPLICA_WAIT_NS;
    *reply = true;
    for (;;) {
        const enum shoal_err rc = query_maintain(call->part, &call->ctx, what, &call->why);
        const uint64_t now_ns = clock_mono_ns(call->ctx.clock);
        if (rc != SHOAL_EUNAVAILABLE || now_ns >= until_ns ||
            now_ns + REPLICA_WAIT_NS >= call->ctx.deadline_ns ||
            !patience_again(&patience, (int)rc)) {
            return rc;
        }
        err_clear(&call->why);
    }
}

static enum shoal_err optimize(struct call *call, const void *request, void *reply)
{
    (void)request;
    const struct slice name = slice_from_str(call->part->name);
    TRY(MODULE_HOOK(erase, call, name));
    TRY(erasure_delete_expired(call, name));
    return maintain(call, QUERY_OPTIMIZE, reply);
}

const struct handler optimize_collection_handler = {
    .summary = "Seals and merges a collection's segments until nothing is left to do.",
    .reply = &json_bool_type,
    .in_collection = true,
    .run = optimize,
};

static enum shoal_err verify(struct call *call, const void *request, void *reply)
{
    (void)request;
    size_t unmet = 0;
    TRY(maintain(call, QUERY_VERIFY, reply));
    TRY(replicas_compare(call->gateway, call->part, &call->ctx, &unmet, &call->why));
    if (unmet == 0) {
        return SHOAL_OK;
    }
    return call_warn(call,
                     "the replicas were not all compared in %zu of %zu shards: verify again "
                     "without writes, when all nodes have this version",
                     unmet, (size_t)call->part->shards_len);
}

const struct handler verify_collection_handler = {
    .summary = "Checks the integrity of a collection's stored data, and compares its replicas.",
    .reply = &json_bool_type,
    .in_collection = true,
    .run = verify,
};
