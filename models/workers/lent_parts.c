#include "models/workers/lent_parts.h"

#include "base/json/json_schema.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "models/workers/model_cache.h"
#include "slm/split/layer_part.h"
#include "slm/split/rpc_channel.h"

#include <string.h>

#define EXCHANGE_WAIT_MS 1000

struct part_lease {
    struct layer_part *part; /* NULL: the place is free */
    uint64_t id;
    uint64_t bytes;
    char model[MODEL_NAME_MAX + 1];
    uint64_t ends_ns; /* 0: its head has closed it */
    unsigned users;
};

struct lent_parts {
    struct lent_parts_config config;
    struct mutex lock;
    struct part_lease leases[LENT_PARTS_MAX]; /* guarded by lock */
};

static uint64_t after_ms(const struct lent_parts *parts, uint64_t ms)
{
    return clock_mono_ns(parts->config.clock) + ms * NS_PER_MS;
}

enum shoal_err lent_parts_new(const struct lent_parts_config *config, struct lent_parts **out)
{
    struct lent_parts *parts = *out = mem_calloc(1, sizeof(*parts));
    if (parts == NULL) {
        return SHOAL_ENOMEM;
    }
    parts->config = *config;
    mutex_init(&parts->lock);
    return SHOAL_OK;
}

static void give_back(const struct lent_parts *parts, const struct part_lease *lease)
{
    layer_part_close(lease->part);
    mem_return_free();
    model_cache_unreserve(parts->config.cache, lease->bytes);
}

static void close_ended(struct lent_parts *parts, uint64_t now_ns)
{
    for (size_t i = 0; i < LENT_PARTS_MAX; i++) {
        mutex_lock(&parts->lock);
        const struct part_lease lease = parts->leases[i];
        const bool has_ended = lease.part != NULL && lease.users == 0 && lease.ends_ns < now_ns;
        if (has_ended) {
            parts->leases[i].part = NULL;
        }
        mutex_unlock(&parts->lock);
        if (has_ended) {
            give_back(parts, &lease);
            log_info("layers of a split model freed", LOG_STR("model", lease.model));
        }
    }
}

void lent_parts_expire(struct lent_parts *parts)
{
    close_ended(parts, after_ms(parts, 0));
}

void lent_parts_free(struct lent_parts *parts)
{
    if (parts == NULL) {
        return;
    }
    close_ended(parts, UINT64_MAX);
    mutex_release(&parts->lock);
    mem_free(parts);
}

/* --- opening ---------------------------------------------------------------------------------- */

static enum shoal_err check_head(const struct lent_parts *parts, const struct part_request *head,
                                 struct errbuf *why)
{
    const char *protocol = rpc_protocol();
    if (protocol == NULL || !slice_is(head->protocol, protocol)) {
        return err_set(why, SHOAL_EUNSUPPORTED, "it is another build, which speaks %s",
                       protocol == NULL ? "no RPC" : protocol);
    }
    return head->zone.len == 0 || slice_is(head->zone, parts->config.zone)
               ? SHOAL_OK
               : err_set(why, SHOAL_EDENIED, "it is in another zone");
}

/* Returns a free place, or NULL. The caller holds the lock. */
static struct part_lease *free_lease(struct lent_parts *parts)
{
    for (size_t i = 0; i < LENT_PARTS_MAX; i++) {
        if (parts->leases[i].part == NULL) {
            return &parts->leases[i];
        }
    }
    return NULL;
}

static enum shoal_err tell_room(void *owner, struct rpc_call *call, struct errbuf *why)
{
    struct lent_parts *parts = owner;
    TRY(check_head(parts, call->request, why));
    mutex_lock(&parts->lock);
    const bool has_place = free_lease(parts) != NULL;
    mutex_unlock(&parts->lock);
    *(uint64_t *)call->reply = has_place ? model_cache_room(parts->config.cache) : 0;
    return SHOAL_OK;
}

/* Opens the lease's part and lists the lease. */
static enum shoal_err lend(struct lent_parts *parts, struct part_lease *lease, struct errbuf *why)
{
    const struct layer_part_config config = { lease->bytes, parts->config.threads,
                                              parts->config.clock };
    TRY(layer_part_open(&config, &lease->part, why));
    lease->ends_ns = after_ms(parts, LENT_PART_LEASE_MS);
    SCOPED_LOCK(&parts->lock);
    struct part_lease *place = free_lease(parts);
    if (place == NULL) {
        return err_set(why, SHOAL_EFULL, "it holds %d parts already", LENT_PARTS_MAX);
    }
    *place = *lease;
    return SHOAL_OK;
}

static enum shoal_err open_part(void *owner, struct rpc_call *call, struct errbuf *why)
{
    struct lent_parts *parts = owner;
    const struct part_request *request = call->request;
    TRY(check_head(parts, request, why));
    struct part_lease lease = { .id = rand_u64(parts->config.rand), .bytes = request->bytes };
    memcpy(lease.model, request->model, sizeof(lease.model));
    TRY(model_cache_reserve(parts->config.cache, lease.bytes, why));
    const enum shoal_err rc = lend(parts, &lease, why);
    if (rc != SHOAL_OK) {
        give_back(parts, &lease);
        return rc;
    }
    log_info("memory lent to a split model", LOG_STR("model", lease.model),
             LOG_U64("bytes", lease.bytes));
    *(uint64_t *)call->reply = lease.id;
    return SHOAL_OK;
}

/* --- use -------------------------------------------------------------------------------------- */

static struct part_lease *hold(struct lent_parts *parts, uint64_t id)
{
    SCOPED_LOCK(&parts->lock);
    for (size_t i = 0; i < LENT_PARTS_MAX; i++) {
        struct part_lease *lease = &parts->leases[i];
        if (lease->part != NULL && lease->id == id && lease->ends_ns != 0) {
            lease->users++;
            lease->ends_ns = after_ms(parts, LENT_PART_LEASE_MS);
            return lease;
        }
    }
    return NULL;
}

static enum shoal_err exchange(const struct lent_parts *parts, struct layer_part *part,
                               struct rpc_call *call, struct errbuf *why)
{
    const struct part_use *use = call->request;
    SCOPED(buf_release) struct buf said = buf_make(WIRE_PIECE_MAX);
    TRY(layer_part_exchange(part, call->bytes, use->waits, after_ms(parts, EXCHANGE_WAIT_MS), &said,
                            why));
    return rpc_keep_text(call, &said);
}

static enum shoal_err use_part(void *owner, struct rpc_call *call, struct errbuf *why)
{
    struct lent_parts *parts = owner;
    struct part_lease *lease = hold(parts, ((const struct part_use *)call->request)->id);
    if (lease == NULL) {
        return err_set(why, SHOAL_ENOTFOUND, "it no longer holds the layers");
    }
    const bool closes = call->rpc == &part_close_rpc;
    const enum shoal_err rc = call->rpc == &part_io_rpc ? exchange(parts, lease->part, call, why)
                                                        : SHOAL_OK;
    mutex_lock(&parts->lock);
    lease->users--;
    lease->ends_ns = closes ? 0 : lease->ends_ns;
    mutex_unlock(&parts->lock);
    if (closes) {
        lent_parts_expire(parts);
    }
    return rc;
}

/* --- the calls -------------------------------------------------------------------------------- */

static const struct json_key request_keys[] = {
    { JSON_FIELD("protocol", struct part_request, protocol) },
    { JSON_FIELD("zone", struct part_request, zone) },
    { JSON_FIELD("model", struct part_request, model), .required = true, .min = 1 },
    { JSON_FIELD("bytes", struct part_request, bytes), .required = true },
};
static const struct json_type request_type = { JSON_OBJECT_TYPE(struct part_request,
                                                                request_keys) };

static const struct json_key use_keys[] = {
    { JSON_FIELD("id", struct part_use, id) },
    { JSON_FIELD("waits", struct part_use, waits) },
};
static const struct json_type use_type = { JSON_OBJECT_TYPE(struct part_use, use_keys) };

#define NUMBER_TYPE(key)                \
    JSON_TYPE(.size = sizeof(uint64_t), \
              JSON_MEMBERS({ JSON_FIELD_BY(key, json_u64_type), .required = true }))
const struct rpc part_room_rpc = { "part.room", &request_type, NUMBER_TYPE("bytes"), tell_room,
                                   .has_bytes = true };
const struct rpc part_open_rpc = { "part.open", &request_type, NUMBER_TYPE("id"), open_part,
                                   .has_bytes = true };
const struct rpc part_io_rpc = { "part.io", &use_type, &rpc_verbatim_type, use_part,
                                 .has_bytes = true };
const struct rpc part_keep_rpc = { "part.keep", &use_type, NULL, use_part, .has_bytes = true };
const struct rpc part_close_rpc = { "part.close", &use_type, NULL, use_part, .has_bytes = true };

enum shoal_err lent_parts_admit(struct slice op, bool has_authenticated_links, struct errbuf *why)
{
    const struct slice prefix = SLICE_LIT("part.");
    const bool is_ours = op.len >= prefix.len && memcmp(op.data, prefix.data, prefix.len) == 0;
    return is_ours && !has_authenticated_links
               ? err_set(why, SHOAL_EDENIED, LENT_PART_UNAUTHENTICATED)
               : SHOAL_OK;
}
