#include "server/service/call.h"

#include "base/digest.h"
#include "base/memory_budget.h"
#include "base/scope.h"
#include "base/warning.h"
#include "server/gateway/gateway_config.h"
#include "server/gateway/gateway_fence.h"
#include "server/module.h"
#include "server/publication/publication_records.h"
#include "server/service/operation_id.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* --- what a call holds ------------------------------------------------------------------------ */

struct call_cleanup {
    void (*release)(void *thing);
    void *thing;
    struct call_cleanup *next;
};

enum shoal_err call_defer(struct call *call, void (*release)(void *thing), void *thing)
{
    struct call_cleanup *c = arena_alloc(call->arena, sizeof(*c));
    if (c == NULL) {
        release(thing);
        return SHOAL_ENOMEM;
    }
    *c = (struct call_cleanup){ .release = release, .thing = thing, .next = call->cleanups };
    call->cleanups = c;
    return SHOAL_OK;
}

void call_release(struct call *call)
{
    for (; call->cleanups != NULL; call->cleanups = call->cleanups->next) {
        call->cleanups->release(call->cleanups->thing);
    }
    collection_unref(call->collection);
    call->collection = NULL;
    call->part = NULL;
}

struct slice call_collection_name(const struct call *call)
{
    const bool is_named = strstr(call->operation->path, "collections/{c}") != NULL;
    return is_named ? call->names[0] : (struct slice){ 0 };
}

enum shoal_err call_collection(struct call *call, struct collection **out)
{
    const struct slice name = call->names[0];
    enum shoal_err rc = SHOAL_OK;
    if (call->collection == NULL && name.len > CATALOG_NAME_MAX) {
        rc = err_set_about(&call->why, ERR_ABOUT_REQUEST, SHOAL_EVALIDATION,
                           "Validation error in path parameters: [collection_name: a name of %zu "
                           "bytes; names have up to %d]",
                           name.len, CATALOG_NAME_MAX);
    } else if (call->collection == NULL) {
        rc = caller_collection(call->caller, call->gateway, name, &call->collection, &call->why);
        if (rc == SHOAL_OK && call->options.tenant.len > 0) {
            rc = caller_narrow(call->options.tenant, call->arena, &call->collection, &call->why);
        }
        if (rc == SHOAL_OK &&
            (call->operation->right == NEEDS_WRITE || operation_reads_points(call->operation))) {
            rc = gateway_await_copy(call->gateway, name, 0, &call->why); /* It may be that new. */
        }
        if (rc != SHOAL_OK) { /* A second call must not find it. */
            collection_unref(TAKE(call->collection));
        }
    }
    if (rc == SHOAL_OK && call->collection->has_readers &&
        caller_obeys_readers(call->caller, name)) {
        call->options.trace = false; /* A trace counts hidden points, too. */
    }
    *out = call->collection;
    return rc;
}

static void release_collection(void *collection)
{
    collection_unref(collection);
}

/* The threads that share a batch do not have the pins of the call's own thread. */
static bool is_own_publication(const struct call *call, struct slice name)
{
    if (call->collection == NULL || !slice_is(name, call->collection->name)) {
        return false;
    }
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    return attachment_find(m, name) != NULL;
}

enum shoal_err call_other_collection(struct call *call, struct slice name,
                                     const struct collection **out, struct errbuf *why)
{
    struct collection *c = NULL;
    *out = NULL;
    if (is_own_publication(call, name)) {
        *out = call->collection;
        return SHOAL_OK;
    }
    for (const struct call_cleanup *held = call->cleanups; held != NULL; held = held->next) {
        c = held->thing;
        if (held->release == release_collection && slice_is(name, c->name)) {
            *out = c;
            return SHOAL_OK;
        }
    }
    enum shoal_err rc = caller_collection(call->caller, call->gateway, name, &c, why);
    if (rc == SHOAL_ENOTFOUND) {
        return err_set(why, rc, "Collection %.*s not found", (int)name.len, name.data);
    }
    rc = rc == SHOAL_OK ? call_defer(call, release_collection, c) : rc;
    rc = rc == SHOAL_OK ? MODULE_HOOK(check_collection, call, name, SLICE_LIT(""), why) : rc;
    *out = rc == SHOAL_OK ? c : NULL;
    return rc;
}

/* It differs from release_collection, by which call_other_collection finds the caller's parts. */
static void release_held(void *collection)
{
    collection_unref(collection);
}

enum shoal_err call_hold(struct call *call, struct collection *c)
{
    return call_defer(call, release_held, c);
}

static void release_map(void *map)
{
    catalog_map_unref(map);
}

struct catalog_map *call_map(struct call *call)
{
    struct catalog_map *m = gateway_map(call->gateway);
    return call_defer(call, release_map, m) == SHOAL_OK ? m : NULL;
}

struct directory *call_directory(const struct call *call)
{
    return gateway_parts(call->gateway)->directory;
}

enum shoal_err call_limit(struct call *call, uint32_t fallback, uint32_t max, uint32_t *out)
{
    *out = call->options.limit == 0 ? fallback : call->options.limit;
    return *out <= max ? SHOAL_OK
                       : err_set(&call->why, SHOAL_EVALIDATION,
                                 "query argument limit: must be from 1 to %u", max);
}

void call_cover(struct call *call, const struct query_coverage *coverage)
{
    if (call->coverage.asked == 0 || coverage->answered < call->coverage.answered) {
        call->coverage = *coverage;
    }
}

enum shoal_err call_warn(struct call *call, const char *fmt, ...)
{
    char text[ERRBUF_TEXT_MAX];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    char all[4 * ERRBUF_TEXT_MAX];
    (void)snprintf(all, sizeof(all), "%s", call->warning == NULL ? "" : call->warning);
    warning_join(all, sizeof(all), text);
    call->warning = arena_strndup(call->arena, all, strlen(all));
    return call->warning == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

/* --- time ------------------------------------------------------------------------------------- */

uint64_t call_now_s(const struct call *call)
{
    return clock_wall_ns(call->ctx.clock) / UINT64_C(1000000000);
}

void call_lap(struct call *call, enum call_stage stage)
{
    const uint64_t now_ns = clock_mono_ns(call->ctx.clock);
    call->stage_ns[stage] += now_ns - call->lap_ns;
    call->lap_ns = now_ns;
}

bool call_may_wait(struct call *call)
{
    call->is_deferred = call->is_on_fast_lane;
    return !call->is_deferred;
}

uint64_t call_patient_deadline(const struct call *call)
{
    const uint64_t last_ns = call->start_ns + CALL_TIMEOUT_S_MAX * UINT64_C(1000000000);
    const uint64_t deadline_ns = call->options.timeout_s > 0 ? call->ctx.deadline_ns : last_ns;
    memory_set_deadline(deadline_ns); /* Such work may also wait so long. */
    return deadline_ns;
}

bool call_is_abandoned(struct call *call)
{
    return call->front != NULL && call->front->is_abandoned(call);
}

/* --- writes and limits ------------------------------------------------------------------------ */

void call_write_id(const struct call *call, uint8_t out[OP_ID_LEN])
{
    memcpy(out, call->write_id != NULL ? call->write_id : call->drawn_id, OP_ID_LEN);
    if (call->write_id != NULL) {
        operation_id_bind(call->caller, call->collection, out);
    }
}

enum shard_until call_until(const struct call *call)
{
    if (call->options.wait) {
        return call->options.timeout_s > 0 ? SHARD_IN_TIME : SHARD_VISIBLE;
    }
    return call->options.durable_is_enough ? SHARD_DURABLE : SHARD_SOON;
}

struct strict_request call_strict(struct call *call)
{
    return (struct strict_request){ .collection = call->part != NULL ? call->part
                                                                     : call->collection,
                                    .ctx = &call->ctx,
                                    .timeout_s = call->options.timeout_s,
                                    .why = &call->why };
}

static void digest_field(struct digest *d, struct slice field)
{
    const uint64_t len = field.len;
    digest_update(d, &len, sizeof(len));
    digest_update(d, len == 0 ? "" : field.data, field.len);
}

/* The grants count because JWTs without a subject all have one name, whoever holds them. */
struct slice call_tenant_key(struct call *call)
{
    const struct caller *c = caller_backend(call->caller);
    const uint8_t kind = (uint8_t)c->kind;
    char *key = arena_alloc(call->arena, DIGEST_HEX_LEN + 1);
    if (key == NULL) {
        return (struct slice){ NULL, 0 };
    }
    struct digest d;
    digest_init(&d);
    digest_update(&d, &kind, sizeof(kind));
    digest_field(&d, c->tenant);
    digest_field(&d, c->exists_in);
    digest_field(&d, c->exists);
    for (size_t i = 0; i < c->grants_len; i++) {
        digest_field(&d, slice_from_str(c->grants[i].pattern));
        digest_field(&d, c->grants[i].own);
        digest_field(&d, c->grants[i].filter);
    }
    for (size_t i = 0; i < c->readers_len; i++) {
        digest_field(&d, c->readers[i]);
    }
    if (c != call->caller) {
        digest_field(&d, call->caller->acts_for);
    }
    digest_end(&d, key);
    return slice_make(key, DIGEST_HEX_LEN);
}

enum shoal_err call_reserve_tokens(struct call *call, uint32_t wanted, uint32_t *granted)
{
    const struct limit_cost cost = { .amount = { [LIMIT_GENERATED_TOKENS] = wanted },
                                     .some = LIMIT_GENERATED_TOKENS,
                                     .least = CALL_ANSWER_TOKENS_MIN };
    struct limit_reservation *taken = &call->answer_tokens;
    const enum shoal_err rc = budget_take(call->ctx.budget, &cost, taken, &call->why);
    *granted = rc == SHOAL_OK ? (uint32_t)taken->cost.amount[LIMIT_GENERATED_TOKENS] : wanted;
    assert(*granted <= wanted);
    return rc;
}

void call_settle_tokens(struct call *call, uint64_t actual)
{
    const struct limit_cost cost = { .amount = { [LIMIT_GENERATED_TOKENS] = actual } };
    call->ctx.used->amount[LIMIT_GENERATED_TOKENS] += actual;
    budget_settle(call->ctx.budget, &call->answer_tokens, &cost);
}

/* --- streamed replies ------------------------------------------------------------------------- */

enum shoal_err call_emit(struct call *call, const void *event)
{
    return call->front != NULL ? call->front->emit(call, event)
                               : err_set(&call->why, SHOAL_EUNSUPPORTED, "a streamed reply");
}
