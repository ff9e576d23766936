#include "server/service/service.h"

#include "base/err_cause.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/memory_budget.h"
#include "base/scope.h"
#include "base/turnstile.h"
#include "limit/loans.h"
#include "server/catalog/source_records.h"
#include "server/gateway/gateway_config.h"
#include "server/gateway/gateway_fence.h"
#include "server/gateway/gateway_seal.h"
#include "server/gateway/gateway_session.h"
#include "server/gateway/gateway_sleep.h"
#include "server/gateway/store_cache.h"
#include "server/limits/cost_tally.h"
#include "server/limits/storage_quota.h"
#include "server/module.h"
#include "server/publication/publications.h"
#include "server/service/call_publication.h"
#include "server/service/call_zones.h"
#include "server/service/collection_counters.h"
#include "server/service/operation_counters.h"
#include "server/service/write_charge.h"

#include <assert.h>
#include <string.h>

/* A call that met a split pauses so long for the next map. */
#define RETRY_PAUSE_NS (10 * NS_PER_MS)
/* A body's parsed form and its copies in the log, which count nowhere else, are so much larger. */
#define PARSED_FACTOR 8
/* The log shows at most so much of a path that the service spells itself. */
#define SPELLED_PATH_MAX 512

static bool has_flag(const struct call *call, unsigned flags)
{
    return (call->operation->flags & flags) != 0;
}

static uint64_t wall_s(const struct service *s)
{
    return clock_wall_ns(gateway_clock(s->config.gateway)) / NS_PER_S;
}

void service_begin(struct service *s, struct call *call, const struct operation *operation,
                   struct arena *arena, uint64_t deadline_ns)
{
    const struct clock *clock = gateway_clock(s->config.gateway);
    *call = (struct call){ .service = s,
                           .gateway = s->config.gateway,
                           .operation = operation,
                           .arena = arena,
                           .ctx = { .clock = clock,
                                    .deadline_ns = deadline_ns,
                                    .arena = arena,
                                    .download_deadline_ns = UINT64_MAX },
                           .start_ns = clock_mono_ns(clock) };
}

/* --- admit ------------------------------------------------------------------------------------ */

static enum shoal_err identify(struct service *s, const struct operator_keys *keys,
                               struct slice credential, struct arena *arena, struct caller *out,
                               struct errbuf *why)
{
    struct catalog_map *m = caller_wants_map(credential) ? gateway_map(s->config.gateway) : NULL;
    if (m != NULL && m->epoch == 0) { /* A client that is told 401 gives its key up. */
        catalog_map_unref(m);
        *out = (struct caller){ .name = "" };
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "this process is starting and knows no tenants yet; repeat later");
    }
    (void)pthread_rwlock_rdlock(&s->keys_lock);
    enum shoal_err rc = caller_identify(keys, m, credential, wall_s(s), arena, out, why);
    (void)pthread_rwlock_unlock(&s->keys_lock);
    /* An old map may have a key that was revoked, and may lack one that was made. */
    const bool is_by_map = rc == SHOAL_OK ? out->kind == CALLER_TENANT
                                          : access_is_key(caller_own_credential(credential));
    if (is_by_map && gateway_check_keys(s->config.gateway, why) != SHOAL_OK) {
        rc = SHOAL_EUNAVAILABLE;
    }
    catalog_map_unref(m);
    if (rc != SHOAL_OK && rc != SHOAL_EDENIED) {
        out->name[0] = '\0';
    }
    return rc;
}

enum shoal_err service_identify(struct service *s, struct slice credential, struct arena *arena,
                                struct caller *out, struct errbuf *why)
{
    return identify(s, &s->config.keys, credential, arena, out, why);
}

static enum shoal_err authenticate(struct call *call, struct slice credential, bool is_trusted)
{
    static const struct operator_keys none; /* A trusted backend needs no key to act for a user. */
    struct caller *caller = arena_array(call->arena, 1, sizeof(*caller));
    call->ctx.used = arena_array(call->arena, 1, sizeof(*call->ctx.used));
    if (caller == NULL || call->ctx.used == NULL) {
        return SHOAL_ENOMEM;
    }
    call->caller = caller;
    if ((is_trusted && credential.len == 0) ||
        (call->operation != NULL && call->operation->right == NEEDS_NOTHING)) {
        caller_trust(caller);
        return SHOAL_OK;
    }
    const bool needs_key = !is_trusted || caller_own_credential(credential).len > 0;
    return identify(call->service, needs_key ? &call->service->config.keys : &none, credential,
                    call->arena, caller, &call->why);
}

enum shoal_err service_authorise(struct call *call)
{
    const struct operation *op = call->operation;
    if (op->right == NEEDS_NOTHING || call->caller->kind == CALLER_OPERATOR) {
        return SHOAL_OK;
    }
    if (caller_backend(call->caller)->kind == CALLER_READER && !has_flag(call, OPERATION_READS)) {
        return err_set(&call->why, SHOAL_EDENIED,
                       "this key is for reading; %s %s needs the other one", op->method, op->path);
    }
    return caller_check(call->caller, op->right, call_collection_name(call), &call->why);
}

static enum shoal_err check_support(struct call *call)
{
    const struct handler *handler = call->operation->handler;
    if (handler != NULL && handler->missing != NULL) {
        return err_set(&call->why, SHOAL_EUNSUPPORTED, "%s", handler->missing);
    }
    if (!has_flag(call, OPERATION_CLUSTER)) {
        return SHOAL_OK;
    }
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    return m->nodes_len <= 1
               ? err_set(&call->why, SHOAL_EUNSUPPORTED, "the server is running in standalone mode")
               : SHOAL_OK;
}

/* A wait in a limit's queue is not taken from the server's own deadline. It cannot move the
 * deadline of a client. */
static enum shoal_err limit(struct call *call)
{
    struct limiter *limiter = gateway_limiter(call->gateway);
    if (limiter == NULL || has_flag(call, OPERATION_INLINE | OPERATION_FREE) ||
        !limiter_has_rules(limiter, &call->caller->who)) {
        return SHOAL_OK;
    }
    call->ctx.budget = arena_array(call->arena, 1, sizeof(*call->ctx.budget));
    if (call->ctx.budget == NULL) {
        return SHOAL_ENOMEM;
    }
    uint64_t wait_ns;
    budget_init(call->ctx.budget, limiter, &call->caller->who, call->ctx.clock);
    const enum shoal_err rc = budget_begin(call->ctx.budget, &wait_ns, &call->why);
    if (wait_ns > 0) {
        call->begin_at_ns = clock_mono_ns(call->ctx.clock) + wait_ns;
        call->ctx.deadline_ns += call->deadline_is_given ? 0 : wait_ns;
    }
    return rc;
}

/* In version 0.3 each folder had a server of its own, with one collection named "documents". */
static void resolve_folder_name(struct call *call)
{
    const struct caller *c = call->caller;
    if (c->grants_len == 1 && c->grants[0].is_name &&
        slice_is(call_collection_name(call), "documents")) {
        struct catalog_map *m = gateway_map(call->gateway);
        if (source_is_folder_index(m, c->grants[0].pattern)) {
            call->names[0] = slice_from_str(c->grants[0].pattern);
        }
        catalog_map_unref(m);
    }
}

static enum shoal_err admit_caller(struct call *call)
{
    resolve_folder_name(call);
    call->ctx.flow = call->caller->flow;
    TRY(service_authorise(call));
    call->is_authorised = true;
    TRY(call_zones_admit(call));
    TRY(check_support(call));
    if (has_flag(call, OPERATION_SLOW) && !call->deadline_is_given) {
        call->ctx.deadline_ns = call->start_ns + SERVICE_SLOW_TIMEOUT_MS * NS_PER_MS;
    }
    return limit(call);
}

enum shoal_err service_admit(struct call *call, struct slice credential, bool is_trusted)
{
    TRY(authenticate(call, credential, is_trusted));
    return call->operation == NULL ? SHOAL_ENOTFOUND : admit_caller(call);
}

enum shoal_err service_admit_as(struct call *call, const struct caller *caller)
{
    call->caller = caller;
    call->ctx.used = arena_array(call->arena, 1, sizeof(*call->ctx.used));
    return call->ctx.used == NULL ? SHOAL_ENOMEM : admit_caller(call);
}

/* --- run -------------------------------------------------------------------------------------- */

/* Applies the options, and waits for the call's turn unless the front has done so. */
static void prepare(struct call *call)
{
    if (call->options.timeout_s > 0) {
        call->ctx.deadline_ns = call->start_ns + call->options.timeout_s * NS_PER_S;
    }
    /* A model that came in the last moment would be too late for its work. */
    if (call->ctx.download_deadline_ns > 0) {
        call->ctx.download_deadline_ns = (call->start_ns / 2) + (call->ctx.deadline_ns / 2);
    }
    call->ctx.latest = call->options.latest;
    /* A trace tells how many points there are, other tenants' too. */
    call->options.trace = call->options.trace &&
                          !caller_shares(call->caller, call_collection_name(call));
    call->is_deferred = false;
    if (!has_flag(call, OPERATION_READS) && call->write_id == NULL) {
        const struct rand_source *source = gateway_rand(call->gateway);
        source->fill(source->arg, call->drawn_id, sizeof(call->drawn_id));
    }
    if (call->begin_at_ns > 0) {
        clock_pause_until(call->ctx.clock, call->begin_at_ns < call->ctx.deadline_ns
                                               ? call->begin_at_ns
                                               : call->ctx.deadline_ns);
    }
}

/* Does the checks that may block, which service_admit had to leave out. */
static enum shoal_err enter(struct call *call)
{
    const struct slice collection = call_collection_name(call);
    TRY(budget_enter(call->ctx.budget, call->request_bytes, &call->why));
    TRY(caller_confirm(call->caller, call->gateway, &call->ctx, &call->why));
    if (has_flag(call, OPERATION_LISTS)) {
        TRY(gateway_check_map(call->gateway, &call->why));
    }
    if (collection.len > 0 && (call->options.latest || call->operation->right == NEEDS_WRITE)) {
        TRY(gateway_confirm_alias(call->gateway, collection, call->ctx.deadline_ns, &call->why));
    }
    TRY(call_zones_check_write(call));
    const struct handler *h = call->operation->handler;
    return h != NULL && h->precondition != NULL ? h->precondition(call) : SHOAL_OK;
}

/* A shard that is being replaced by its parts refuses writes and consistent reads. One that has
 * changed its embedder refuses the vectors of the old one. The call is run again with the next map.
 */
static bool retries(struct call *call, enum shoal_err rc)
{
    const bool met_change = atomic_exchange(&call->ctx.stats->met_change, false);
    const bool is_repeatable = call->operation->right == NEEDS_READ ||
                               has_flag(call, OPERATION_REPEATABLE);
    const bool is_outdated = rc == SHOAL_ESCHEMA || (rc == SHOAL_EUNAVAILABLE && met_change);
    if (!is_outdated || !is_repeatable || call->is_streaming) {
        return false;
    }
    const uint64_t next_ns = clock_mono_ns(call->ctx.clock) + RETRY_PAUSE_NS;
    if (next_ns >= call->ctx.deadline_ns) {
        return false;
    }
    clock_pause_until(call->ctx.clock, next_ns);
    err_clear(&call->why);
    call_release(call);
    return true;
}

static enum shoal_err wake(struct call *call)
{
    const struct gateway_config *g = gateway_parts(call->gateway);
    const struct slice name = call_collection_name(call);
    const enum gateway_access reading = call->options.latest ? GATEWAY_LATEST : GATEWAY_READS;
    const enum gateway_access access = has_flag(call, OPERATION_READS) ? reading : GATEWAY_WRITES;
    if (name.len == 0 || has_flag(call, OPERATION_LETS_SLEEP)) {
        return SHOAL_OK;
    }
    if (gateway_must_wake(g, name, access)) {
        TRY(call_may_wait(call) ? gateway_wake(g, name, access, call->ctx.deadline_ns, &call->why)
                                : SHOAL_EBUSY);
    }
    return access == GATEWAY_WRITES ? SHOAL_OK
                                    : gateway_prepare_read(call->gateway, name, call->ctx.session,
                                                           call->ctx.deadline_ns, &call->why);
}

static enum shoal_err await_points(struct call *call, struct slice name, uint64_t deadline_ns,
                                   struct errbuf *why)
{
    TRY(gateway_await_copy(call->gateway, name, deadline_ns, why));
    return seal_await(call_directory(call), name, deadline_ns, why);
}

/* During its copy a collection can be described. It can also be dropped or replaced, and the copy
 * then fails. */
static enum shoal_err await_copy(struct call *call)
{
    const struct slice name = call_collection_name(call);
    const bool waits = operation_reads_points(call->operation) ||
                       !has_flag(call, OPERATION_READS | OPERATION_LETS_SLEEP);
    if (name.len == 0 || !waits || await_points(call, name, 0, NULL) == SHOAL_OK) {
        return SHOAL_OK;
    }
    if (!call_may_wait(call)) {
        return SHOAL_EBUSY;
    }
    SCOPED(turnstile_leave) struct turnstile *place = NULL;
    const enum shoal_err rc = turnstile_enter(hash64(name.data, name.len), 1, "init_from",
                                              call->ctx.clock, call->ctx.deadline_ns, &place,
                                              &call->why);
    if (rc != SHOAL_OK && rc != SHOAL_ETIMEOUT) { /* A late call gets the refusal of the first. */
        return rc;
    }
    err_clear(&call->why);
    return await_points(call, name, call->ctx.deadline_ns, &call->why);
}

/* A read that was refused memory may have gone on without a shard. */
static enum shoal_err work_in_memory(struct call *call, service_work_fn *work)
{
    const struct memory_claim *claim = memory_thread.claim;
    const size_t bytes = (size_t)call->request_bytes * PARSED_FACTOR;
    enum shoal_err rc = SHOAL_ENOMEM;
    memory_set_deadline(call->ctx.deadline_ns);
    if (memory_take(bytes)) {
        rc = work(call);
        memory_give(bytes);
    }
    return claim != NULL && claim->was_refused &&
                   (rc != SHOAL_OK || has_flag(call, OPERATION_READS))
               ? err_set(&call->why, SHOAL_EBUSY,
                         "other requests hold the memory that this one needs; repeat later")
               : rc;
}

static enum shoal_err try_work(struct call *call, service_work_fn *work)
{
    SCOPED(publication_pins_end) struct publication_pins pins = { .len = 0 };
    publication_pins_begin(&pins);
    TRY(call_publication_enter(call));
    TRY(wake(call));
    TRY(await_copy(call));
    TRY(MODULE_HOOK(before_work, call));
    return work_in_memory(call, work);
}

static enum shoal_err allow_partial(struct call *call)
{
    if (call->options.partial && (call->operation->options & OPTION_PARTIAL) != 0) {
        call->ctx.partial = arena_array(call->arena, 1, sizeof(*call->ctx.partial));
        TRY_ALLOC(call->ctx.partial);
    }
    return SHOAL_OK;
}

/* The usual cause of a wrong dimension is a vector of another model. */
static void name_embedder(struct call *call)
{
    const struct collection *c = call->collection;
    if (err_has_cause(&call->why, ERR_CAUSE_VECTOR_DIM) && c != NULL && c->embedder[0] != '\0') {
        const size_t len = strlen(call->why.text);
        (void)snprintf(call->why.text + len, sizeof(call->why.text) - len,
                       "; the collection's embedder is %s", c->embedder);
    }
}

static enum shoal_err run_work(struct call *call, service_work_fn *work)
{
    TRY(enter(call));
    TRY(allow_partial(call));
    call->lap_ns = clock_mono_ns(call->ctx.clock);
    enum shoal_err rc = try_work(call, work);
    while (retries(call, rc)) {
        rc = try_work(call, work);
    }
    if (rc == SHOAL_EINVAL) {
        name_embedder(call);
    }
    if (call->caller->owners_len > 0 && call->operation->right == NEEDS_WRITE &&
        !call->is_deferred && call->service->config.after_tenant_write != NULL) {
        const enum shoal_err undone = call->service->config.after_tenant_write(call);
        rc = undone != SHOAL_OK ? undone : rc;
    }
    if (rc == SHOAL_ESCHEMA) { /* To a client it is one more reason to repeat the request. */
        return err_set(&call->why, SHOAL_EUNAVAILABLE, "%s", err_why(&call->why, rc));
    }
    /* A process without a map must not say that a collection does not exist. */
    if (rc == SHOAL_ENOTFOUND && call_collection_name(call).len > 0 &&
        gateway_check_map(call->gateway, &call->why) != SHOAL_OK) {
        rc = SHOAL_EUNAVAILABLE;
    }
    return rc;
}

struct slice service_payer(const struct call *call)
{
    const struct caller *payer = caller_payer(call->caller);
    return payer->kind == CALLER_TENANT ? payer->account : SLICE_LIT("");
}

static enum shoal_err run_in_budget(struct call *call, service_work_fn *work)
{
    struct query_stats stats = { .work = 0 }; /* outside the call, which threads of a batch copy */
    struct write_charge charge;
    const struct store_cache *cache = gateway_parts(call->gateway)->store_cache;
    /* Other operations, such as the copy of a collection, are meant to read all of it. */
    if (cache != NULL && call->operation != NULL && call->operation->right == NEEDS_READ) {
        stats.fetched.bytes_max = cache->fetch_bytes_max;
    }
    call->ctx.stats = &stats;
    write_charge_begin(&charge, call);
    const uint64_t cost_before = call->ctx.used->money; /* A deferred call runs twice. */
    atomic_fetch_add_explicit(&call->service->running, 1, memory_order_relaxed);
    const enum shoal_err rc = run_work(call, work);
    atomic_fetch_sub_explicit(&call->service->running, 1, memory_order_relaxed);
    if (call->ctx.used->money > cost_before && call->service->config.costs != NULL) {
        cost_tally_add(call->service->config.costs, service_payer(call),
                       call->ctx.used->money - cost_before);
    }
    budget_add_work(call->ctx.budget, stats.work, stats.points);
    budget_leave(call->ctx.budget, call->reply_bytes, !call->is_deferred);
    call->ctx.stats = NULL;
    call->ctx.meter = NULL;
    if (call->is_deferred) {
        err_clear(&call->why);
        call_release(call);
    }
    return rc;
}

enum shoal_err service_run(struct call *call, service_work_fn *work)
{
    char text[SESSION_TEXT_MAX];
    struct session session;
    assert(call->caller != NULL && call->operation != NULL);
    prepare(call);
    if (call->ctx.session != NULL) {
        return run_in_budget(call, work);
    }
    call->ctx.session = &session;
    enum shoal_err rc = gateway_session_init(call->gateway, call->session, &session, &call->why);
    if (rc == SHOAL_OK) {
        rc = run_in_budget(call, work);
    }
    if (rc == SHOAL_OK && session.has_written) {
        session_print(&session, text);
        call->next_session = arena_strndup(call->arena, text, strlen(text));
    }
    call->ctx.session = NULL;
    session_release(&session);
    return rc;
}

/* --- finish ----------------------------------------------------------------------------------- */

unsigned service_status(enum shoal_err rc)
{
    switch (rc) {
    case SHOAL_OK: return 200;
    case SHOAL_EINVAL:
    case SHOAL_EPARSE: return 400;
    case SHOAL_ENOKEY: return 401;
    case SHOAL_EDENIED: return 403;
    case SHOAL_ENOTFOUND: return 404;
    case SHOAL_ETIMEOUT: return 408;
    case SHOAL_EEXISTS:
    case SHOAL_ECONFLICT:
    case SHOAL_ESESSION: return 409;
    case SHOAL_ETOOBIG: return 413;
    case SHOAL_EVALIDATION: return 422;
    case SHOAL_ELIMITED: return 429;
    case SHOAL_EUNSUPPORTED: return 501;
    case SHOAL_EBUSY:
    case SHOAL_ENOMEM:
    case SHOAL_ECANCELED:
    case SHOAL_EUNAVAILABLE:
    case SHOAL_ENOTLEADER: return 503;
    case SHOAL_EFULL: return 507;
    default: return 500;
    }
}

/* Returns the operation's path with the call's names in the place of the braces. */
static struct slice spell_path(const struct call *call, char out[SPELLED_PATH_MAX])
{
    const struct slice *name = call->names;
    size_t len = 0;
    for (const char *at = call->operation->path; *at != '\0';) {
        const size_t part = *at == '{' ? strcspn(at, "}") + 1 : strcspn(at, "{");
        len = slice_put(out, SPELLED_PATH_MAX, len, *at == '{' ? *name++ : slice_make(at, part));
        at += part;
    }
    return slice_from_str(out);
}

static void audit(const struct call *call, unsigned status, uint64_t took_ns)
{
    char path[SPELLED_PATH_MAX];
    const struct operation *op = call->operation;
    const enum caller_need right = op == NULL ? NEEDS_READ : op->right;
    const struct zone_set zones = call->ctx.trail == NULL
                                      ? (struct zone_set){ .is_limited = false }
                                      : call_zones_for_audit(call, status == 200);
    const struct request_note note = {
        .who = call->caller == NULL ? "" : call->caller->name,
        .from = call->peer == NULL ? "nng" : call->peer,
        .method = call->method != NULL || op == NULL ? call->method : op->method,
        .target = call->method != NULL || op == NULL ? call->target : spell_path(call, path),
        .rules = op != NULL && call->is_authorised && !has_flag(call, OPERATION_READS) &&
                 right != NEEDS_READ && right != NEEDS_WRITE,
        .is_probe = right == NEEDS_NOTHING,
        .status = status,
        .took_ns = took_ns,
        .used = call->ctx.used,
        .zones = zones.is_limited ? &zones : NULL,
        .trail = call->ctx.trail,
    };
    request_log_add(call->service->config.log, &note);
}

void service_finish(struct call *call, unsigned status)
{
    const struct service *s = call->service;
    const uint64_t took_ns = clock_mono_ns(call->ctx.clock) - call->start_ns;
    operation_counters_add(s->by_operation, call->is_authorised ? call->operation : NULL, status,
                           took_ns, call->stage_ns);
    if (call->is_authorised) {
        operation_counters_watch(s->by_operation, call, status, call->start_ns + took_ns);
    }
    if (call->collection != NULL) {
        collection_counters_add(s->by_collection, call->collection->name, call->operation, status,
                                took_ns);
    }
    if (s->config.log != NULL) {
        audit(call, status, took_ns);
    }
    call_release(call);
}

enum shoal_err service_call(struct call *call, struct slice credential, bool is_trusted,
                            service_work_fn *work)
{
    enum shoal_err rc = service_admit(call, credential, is_trusted);
    if (rc == SHOAL_OK) {
        rc = service_run(call, work);
    }
    service_finish(call, service_status(rc));
    return rc;
}

/* --- the service ------------------------------------------------------------------------------ */

enum shoal_err service_new(const struct service_config *config, struct service **out)
{
    struct gateway *g = config->gateway;
    struct service *s = mem_calloc(1, sizeof(*s));
    *out = NULL;
    if (s == NULL) {
        return SHOAL_ENOMEM;
    }
    s->config = *config;
    s->upsert = operation_named("upsert_points");
    s->retrieve = operation_named("retrieve_points");
    s->scroll = operation_named("scroll_points");
    s->search = operation_named("search_points");
    s->search_batch = operation_named("query_points_batch");
    s->started_s = wall_s(s);
    (void)pthread_rwlock_init(&s->keys_lock, NULL);
    if (operation_counters_new(gateway_metrics(g), gateway_clock(g), &s->by_operation) !=
            SHOAL_OK ||
        collection_counters_new(&s->by_collection) != SHOAL_OK ||
        storage_quotas_new(g, &s->storage) != SHOAL_OK ||
        (gateway_limiter(g) != NULL &&
         loans_new(gateway_limiter(g), gateway_rand(g), &s->loans) != SHOAL_OK)) {
        service_free(s);
        return SHOAL_ENOMEM;
    }
    *out = s;
    return SHOAL_OK;
}

void service_set_keys(struct service *s, struct operator_keys keys)
{
    (void)pthread_rwlock_wrlock(&s->keys_lock);
    s->config.keys.full = keys.full;
    s->config.keys.read_only = keys.read_only;
    (void)pthread_rwlock_unlock(&s->keys_lock);
}

bool service_is_open(struct service *s)
{
    (void)pthread_rwlock_rdlock(&s->keys_lock);
    const bool is_open = s->config.keys.full == NULL && s->config.keys.read_only == NULL;
    (void)pthread_rwlock_unlock(&s->keys_lock);
    return is_open && s->config.keys.oidc == NULL;
}

bool service_is_ready(const struct service *s)
{
    return s->config.ready == NULL ? gateway_ready(s->config.gateway)
                                   : s->config.ready(s->config.arg);
}

void service_stop(struct service *s)
{
    atomic_store_explicit(&s->is_stopping, true, memory_order_relaxed);
}

void service_free(struct service *s)
{
    if (s == NULL) {
        return;
    }
    storage_quotas_free(s->storage);
    loans_free(s->loans);
    collection_counters_free(s->by_collection);
    operation_counters_free(s->by_operation);
    (void)pthread_rwlock_destroy(&s->keys_lock);
    mem_free(s);
}
