#include "rag/service/tenant_index.h"

#include "base/hash.h"
#include "base/log.h"
#include "query/own.h"
#include "rag/payload_index.h"

#define CHECK_INTERVAL_NS (60 * NS_PER_S)
#define CHECK_SLOTS 4096U
/* A request waits at most so long for the index, which the shards then finish alone. */
#define WAIT_MAX_NS (5 * NS_PER_S)
#define SCRATCH_BYTES_MAX (16U << 20)

/* Collections that share a slot are only checked more often. */
static _Atomic uint64_t checked[CHECK_SLOTS];

/* The request keeps half of its time, and its budget does not pay. */
static enum shoal_err ensure(const struct call *call, const struct collection *part,
                             uint64_t now_ns, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(SCRATCH_BYTES_MAX);
    const uint64_t deadline_ns = call->ctx.deadline_ns;
    const uint64_t half_ns = deadline_ns > now_ns ? (deadline_ns - now_ns) / 2 : 0;
    const uint64_t wait_ns = half_ns < WAIT_MAX_NS ? half_ns : WAIT_MAX_NS;
    const struct query_context ctx = { .clock = call->ctx.clock,
                                       .deadline_ns = now_ns + wait_ns,
                                       .arena = &arena };
    return payload_index_ensure(call->gateway, part, &ctx, TENANT_MEMBER, why);
}

enum shoal_err tenant_index_ensure(struct call *call)
{
    struct collection *part = NULL;
    const struct slice name = call_collection_name(call);
    if (name.len == 0 || !caller_shares(call->caller, name) ||
        gateway_is_sealed(call->gateway, name)) {
        return SHOAL_OK;
    }
    if (call_collection(call, &part) != SHOAL_OK) {
        err_clear(&call->why); /* The work says why. */
        return SHOAL_OK;
    }
    const bool has_own_documents = collection_owner(part).len > 0 && part->embedder[0] != '\0';
    if (!(collection_hides_tenants(part) || has_own_documents) || part->shards_len == 0) {
        return SHOAL_OK;
    }
    const uint64_t now_ns = clock_mono_ns(call->ctx.clock);
    const uint64_t key = hash64_seeded(&part->shards[0].id, sizeof(part->shards[0].id),
                                       (uintptr_t)call->gateway);
    const uint64_t mark = key + now_ns / CHECK_INTERVAL_NS;
    if (checked[key % CHECK_SLOTS] == mark) {
        return SHOAL_OK;
    }
    if (!call_may_wait(call)) {
        return SHOAL_EBUSY;
    }
    checked[key % CHECK_SLOTS] = mark;
    struct errbuf why = { 0 };
    const enum shoal_err rc = ensure(call, part, now_ns, &why);
    if (rc != SHOAL_OK) {
        log_info("no index of tenants, so their searches are slower",
                 LOG_STR("collection", part->name), LOG_ERR(rc, &why));
    }
    return SHOAL_OK;
}
