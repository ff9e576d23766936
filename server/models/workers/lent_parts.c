#include "server/models/workers/lent_parts.h"

#include "base/json/json_members.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "server/models/workers/model_cache.h"
#include "slm/split/layer_part.h"
#include "slm/split/rpc_channel.h"

#include <inttypes.h>
#include <string.h>

#define NS_PER_MS UINT64_C(1000000)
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

static enum shoal_err check_head(const struct lent_parts *parts, struct json_value arg,
                                 struct errbuf *why)
{
    const char *protocol = rpc_protocol();
    const struct slice zone = json_string_or(arg, "zone", "");
    if (protocol == NULL || !json_has_string(arg, "protocol", protocol)) {
        return err_set(why, SHOAL_EUNSUPPORTED, "it is another build, which speaks %s",
                       protocol == NULL ? "no RPC" : protocol);
    }
    return zone.len == 0 || slice_is(zone, parts->config.zone)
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

static enum shoal_err tell_room(struct lent_parts *parts, struct buf *out)
{
    mutex_lock(&parts->lock);
    const bool has_place = free_lease(parts) != NULL;
    mutex_unlock(&parts->lock);
    return buf_printf(out, "{\"bytes\":%" PRIu64 "}",
                      has_place ? model_cache_room(parts->config.cache) : 0);
}

static enum shoal_err open_part(struct lent_parts *parts, struct json_value arg, struct buf *out,
                                struct errbuf *why)
{
    const struct lent_parts_config *c = &parts->config;
    struct part_lease lease = { .id = rand_u64(c->rand) };
    if (!json_get_u64(arg, "bytes", &lease.bytes) ||
        !json_copy_string(arg, "model", lease.model, sizeof(lease.model))) {
        return err_set(why, SHOAL_EPROTO, "part.open: the model or the bytes are malformed");
    }
    enum shoal_err rc = model_cache_reserve(c->cache, lease.bytes, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct layer_part_config config = { lease.bytes, c->threads, c->clock };
    rc = layer_part_open(&config, &lease.part, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    lease.ends_ns = after_ms(parts, LENT_PART_LEASE_MS);
    mutex_lock(&parts->lock);
    struct part_lease *place = free_lease(parts);
    if (place != NULL) {
        *place = lease;
    }
    mutex_unlock(&parts->lock);
    if (place == NULL) {
        rc = err_set(why, SHOAL_EFULL, "it holds %d parts already", LENT_PARTS_MAX);
        goto fail;
    }
    log_info("memory lent to a split model", LOG_STR("model", lease.model),
             LOG_U64("bytes", lease.bytes));
    return buf_printf(out, "{\"id\":%" PRIu64 "}", lease.id);
fail:
    give_back(parts, &lease);
    return rc;
}

/* --- use -------------------------------------------------------------------------------------- */

static struct part_lease *hold(struct lent_parts *parts, uint64_t id)
{
    struct part_lease *found = NULL;
    mutex_lock(&parts->lock);
    for (size_t i = 0; i < LENT_PARTS_MAX && found == NULL; i++) {
        struct part_lease *lease = &parts->leases[i];
        if (lease->part != NULL && lease->id == id && lease->ends_ns != 0) {
            lease->users++;
            lease->ends_ns = after_ms(parts, LENT_PART_LEASE_MS);
            found = lease;
        }
    }
    mutex_unlock(&parts->lock);
    return found;
}

static enum shoal_err use_part(struct lent_parts *parts, const struct wire_worker_call *call,
                               struct json_value arg, struct buf *out, struct errbuf *why)
{
    struct part_lease *lease = hold(parts, json_u64_or(arg, "id", 0));
    if (lease == NULL) {
        return err_set(why, SHOAL_ENOTFOUND, "it no longer holds the layers");
    }
    const bool closes = slice_is(call->op, LENT_PART_OPS "close");
    enum shoal_err rc;
    if (slice_is(call->op, LENT_PART_OPS "io")) {
        rc = layer_part_exchange(lease->part, call->bytes, json_is_true(arg, "waits"),
                                 after_ms(parts, EXCHANGE_WAIT_MS), out, why);
    } else if (closes || slice_is(call->op, LENT_PART_OPS "keep")) {
        rc = buf_append_str(out, "{}");
    } else {
        rc = err_set(why, SHOAL_EPROTO, "unknown call \"%.*s\"", (int)call->op.len, call->op.data);
    }
    mutex_lock(&parts->lock);
    lease->users--;
    lease->ends_ns = closes ? 0 : lease->ends_ns;
    mutex_unlock(&parts->lock);
    if (closes) {
        lent_parts_expire(parts);
    }
    return rc;
}

bool lent_parts_is_call(struct slice op)
{
    return op.len >= strlen(LENT_PART_OPS) &&
           memcmp(op.data, LENT_PART_OPS, strlen(LENT_PART_OPS)) == 0;
}

enum shoal_err lent_parts_answer(struct lent_parts *parts, const struct wire_worker_call *call,
                                 struct json_value arg, struct buf *out, struct errbuf *why)
{
    if (!parts->config.has_authenticated_links) {
        return err_set(why, SHOAL_EDENIED, LENT_PART_UNAUTHENTICATED);
    }
    const bool opens = slice_is(call->op, LENT_PART_OPS "open");
    if (!opens && !slice_is(call->op, LENT_PART_OPS "room")) {
        return use_part(parts, call, arg, out, why);
    }
    const enum shoal_err rc = check_head(parts, arg, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return opens ? open_part(parts, arg, out, why) : tell_room(parts, out);
}
