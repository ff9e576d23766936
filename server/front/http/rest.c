/* The life of a request: admit decides on a socket's thread with what the header says; run does the
 * work on a pool's thread. Between the two nothing is shared but the admission in the request's
 * arena. */
#include "server/front/http/rest.h"

#include "base/mem.h"
#include "base/rand.h"
#include "limit/loans.h"
#include "server/front/http/collection_tallies.h"
#include "server/front/http/route_tallies.h"
#include "server/front/http/run.h"
#include "server/front/http/upload.h"
#include "server/gateway/gateway_session.h"

#include <assert.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

/* One event of an answer in pieces. */
#define EVENT_MAX (16u << 20)
/* For a change of the catalog that is on its way. */
#define AGAIN_NS UINT64_C(10000000)

struct rest {
    struct rest_config config;
    pthread_rwlock_t keys_lock; /* over config.keys */
    struct rest_wire *wire;
    struct loans *loans;
    struct route_tallies *by_route;
    struct collection_tallies *by_collection;
    uint64_t started_s;
    atomic_bool stopping;
};

uint64_t rest_now_ns(const struct rest *r)
{
    return clock_mono_ns(gateway_clock(r->config.gateway));
}

void rest_await_begin(const struct rest *r, const struct http_request *req)
{
    if (req->begin_at_ns > 0) {
        clock_pause_until(gateway_clock(r->config.gateway), req->begin_at_ns < req->deadline_ns
                                                                ? req->begin_at_ns
                                                                : req->deadline_ns);
    }
}

uint64_t rest_make_trace_id(const struct rest *r)
{
    return rand_u64(gateway_rand(r->config.gateway)) | 1; /* 0: none */
}

static uint64_t wall_s(const struct rest *r)
{
    return clock_wall_ns(gateway_clock(r->config.gateway)) / 1000000000u;
}

static double seconds_since(const struct rest *r, uint64_t start_ns)
{
    const uint64_t now = rest_now_ns(r);
    return now > start_ns ? (double)(now - start_ns) / 1e9 : 0;
}

/* --- metrics -------------------------------------------------------------------------------- */

/* Whether a call of the route is for the audit. */
static bool rules(const struct route *route)
{
    return route != NULL && !route_reads(route) &&
           (route->need == NEEDS_INDEX || route->need == NEEDS_MANAGE ||
            route->need == NEEDS_OPERATOR || route->need == NEEDS_UNSAID);
}

void rest_count(struct rest *r, const struct http_request *req, unsigned status)
{
    const struct rest_admission *a = req->route;
    const struct route *route = a == NULL ? NULL : a->route;
    const struct request_note note = {
        .who = a == NULL ? "" : a->caller.name,
        .from = req->peer == NULL ? "nng" : req->peer,
        .method = req->head ? "HEAD" : http_method_name(req->method),
        .target = req->target,
        .rules = rules(route),
        .is_probe = route != NULL && route->need == NEEDS_NOTHING,
        .status = status,
        .took_ns = rest_now_ns(r) - req->arrived_ns,
        .used = a == NULL ? NULL : a->used,
    };
    route_tallies_add(r->by_route, route, status, note.took_ns);
    request_log_add(r->config.log, &note);
}

struct route_tallies *rest_by_route(struct rest *r)
{
    return r->by_route;
}

struct collection_tallies *rest_by_collection(struct rest *r)
{
    return r->by_collection;
}

static void count_by_collection(const struct rest_call *call, enum shoal_err rc)
{
    if (call->collection == NULL || (call->res != NULL && call->res->to_slow_lane)) {
        return; /* it comes again */
    }
    const unsigned done = call->res == NULL ? 200 : call->res->status;
    collection_tallies_add(call->rest->by_collection, call->collection->name, call->route,
                           rc == SHOAL_OK ? done : rest_form_status(call->route->form, rc),
                           rest_now_ns(call->rest) - call->start_ns);
}

struct request_log *rest_log(const struct rest *r)
{
    return r->config.log;
}

uint64_t rest_started_s(const struct rest *r)
{
    return r->started_s;
}

/* --- admit ---------------------------------------------------------------------------------- */

static bool is_alone(const struct rest *r)
{
    struct catalog_map *m = gateway_map(r->config.gateway);
    const bool alone = m->nodes_len <= 1;
    catalog_map_unref(m);
    return alone;
}

/* Whether there is such a route, and this server has it. */
static enum shoal_err check_route(const struct rest *r, const struct http_request *req,
                                  struct rest_admission *a, struct errbuf *why)
{
    const struct route *route = a->route;
    if (route == NULL && a->methods != 0) {
        char allowed[ROUTE_ALLOW_MAX];
        route_print_methods(a->methods, allowed);
        return err_set(why, SHOAL_EINVAL, "this path takes %s", allowed);
    }
    if (route == NULL) {
        return err_set(why, SHOAL_ENOTFOUND, "no such path: %.*s",
                       (int)(req->target.len < 200 ? req->target.len : 200), req->target.data);
    }
    a->alone = (route->flags & ROUTE_CLUSTER) != 0 && is_alone(r);
    return route->handle != NULL && !a->alone
               ? SHOAL_OK
               : err_set(why, SHOAL_EUNSUPPORTED, "%s",
                         a->alone ? "the server is running in standalone mode" : route->feature);
}

static enum shoal_err check_limits(struct rest *r, struct rest_admission *a,
                                   struct http_request *req, struct errbuf *why)
{
    struct limiter *limiter = gateway_limiter(r->config.gateway);
    if (limiter == NULL || !limiter_has_rules(limiter, &a->who)) {
        return SHOAL_OK;
    }
    if ((a->route->flags & (ROUTE_INLINE | ROUTE_FREE)) != 0) {
        return SHOAL_OK;
    }
    a->budget = arena_array(req->arena, 1, sizeof(*a->budget));
    if (a->budget == NULL) {
        return SHOAL_ENOMEM;
    }
    uint64_t wait_ns;
    budget_init(a->budget, limiter, &a->who, gateway_clock(r->config.gateway));
    const enum shoal_err rc = budget_begin(a->budget, &wait_ns, why);
    if (wait_ns > 0) {
        req->begin_at_ns = rest_now_ns(r) + wait_ns;
        req->deadline_ns += wait_ns;
    }
    return rc;
}

enum shoal_err rest_identify(struct rest *r, struct slice credential, struct arena *arena,
                             struct caller *out, struct errbuf *why)
{
    struct catalog_map *m = caller_wants_map(credential) ? gateway_map(r->config.gateway) : NULL;
    if (m != NULL && m->epoch == 0) { /* a client that is told 401 gives its key up */
        catalog_map_unref(m);
        *out = (struct caller){ .name = "" };
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "this process is starting and knows no tenants yet; repeat later");
    }
    (void)pthread_rwlock_rdlock(&r->keys_lock);
    enum shoal_err rc = caller_identify(&r->config.keys, m, credential, wall_s(r), arena, out, why);
    (void)pthread_rwlock_unlock(&r->keys_lock);
    /* An old map may have a key that was revoked, and may lack one that was made. */
    const bool is_by_map = rc == SHOAL_OK ? out->kind == CALLER_TENANT : access_is_key(credential);
    if (is_by_map && gateway_check_keys(r->config.gateway, why) != SHOAL_OK) {
        rc = SHOAL_EUNAVAILABLE;
    }
    catalog_map_unref(m);
    if (rc != SHOAL_OK) {
        out->name[0] = '\0';
    }
    return rc;
}

/* Before anything is looked up or counted for the request's sake: who sends it, and whether that
 * one may. */
static enum shoal_err check_key(struct rest *r, struct http_request *req, const struct route *route,
                                struct slice credential, bool trusted, struct caller *out,
                                struct errbuf *why)
{
    if (trusted || (route != NULL && route->need == NEEDS_NOTHING)) {
        caller_trust(out);
        return SHOAL_OK;
    }
    enum shoal_err rc = rest_identify(r, credential, req->arena, out, why);
    if (rc == SHOAL_OK) {
        rc = rest_auth_check(out, req, route, why);
    }
    struct rest_admission *a = rc == SHOAL_OK ? NULL : arena_array(req->arena, 1, sizeof(*a));
    if (a != NULL) { /* for the log: who was refused */
        a->caller = *out;
        req->route = a;
    }
    return rc;
}

enum shoal_err rest_admit(struct rest *r, struct http_request *req, struct slice credential,
                          bool trusted, const struct rest_admission **out, struct errbuf *why)
{
    struct route_match match;
    struct caller caller;
    *out = NULL;
    route_find(r->config.routes, r->config.routes_len, req, &match);
    enum shoal_err rc = check_key(r, req, match.route, credential, trusted, &caller, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct rest_admission *a = arena_array(req->arena, 1, sizeof(*a));
    if (a == NULL) {
        return SHOAL_ENOMEM;
    }
    a->used = arena_array(req->arena, 1, sizeof(*a->used));
    if (a->used == NULL) {
        return SHOAL_ENOMEM;
    }
    a->route = match.route;
    a->methods = match.methods;
    a->caller = caller;
    a->tenant = caller.tenant;
    a->who = caller.who;
    *out = a;
    req->route = a;
    req->flow = caller.flow;
    rc = check_route(r, req, a, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if ((a->route->flags & ROUTE_SLOW) != 0) {
        req->deadline_ns = req->arrived_ns + REST_SLOW_TIMEOUT_MS * (uint64_t)1000000;
    }
    return check_limits(r, a, req, why);
}

/* --- run ------------------------------------------------------------------------------------ */

void rest_call_init(struct rest_call *call, struct rest *r, const struct http_request *req,
                    const struct rest_admission *a)
{
    *call = (struct rest_call){
        .config = &r->config,
        .rest = r,
        .route = a->route,
        .req = req,
        .gateway = r->config.gateway,
        .tenant = a->tenant,
        .caller = &a->caller,
        .who = &a->who,
        .arena = req->arena,
        .ctx = { .clock = gateway_clock(r->config.gateway),
                 .deadline_ns = req->deadline_ns,
                 .trace_id = req->trace_id,
                 .flow = req->flow,
                 .arena = req->arena,
                 .budget = a->budget,
                 .used = a->used },
        .start_ns = req->arrived_ns,
    };
    buf_init(&call->event, EVENT_MAX);
}

/* An answer that was cut must not look like one that came to its end. */
static enum shoal_err tell_cut(struct rest_call *call)
{
    struct buf json;
    enum shoal_err rc = err_set(&call->why, SHOAL_ECANCELED, "the server is stopping");
    buf_init(&json, EVENT_MAX);
    if (rest_form_event(call->route->form, &json, rc, &call->why) == SHOAL_OK) {
        (void)call->carrier->event(call, buf_slice(&json)); /* the last try */
    }
    buf_release(&json);
    return rc;
}

/* What the answer took. A request that is handled again in the slow lane has taken nothing yet. */
static void leave(struct rest_call *call)
{
    const struct http_response *res = call->res;
    const uint64_t file_bytes = res != NULL && res->has_file ? res->file_bytes : 0;
    budget_add_work(call->ctx.budget, call->ctx.stats->work, call->ctx.stats->points);
    budget_leave(call->ctx.budget, call->events_bytes + call->body->len + file_bytes,
                 res == NULL || !res->to_slow_lane);
}

/* What the handler has read and looked up. */
static void release(struct rest_call *call)
{
    json_free(call->doc);
    call->doc = NULL;
    collection_unref(call->collection);
    call->collection = NULL;
    for (; call->held != NULL; call->held = call->held->next) {
        collection_unref(call->held->collection);
    }
}

/* Who wants the latest state is refused by a shard that is about to be replaced by its parts, or
 * was a moment ago. The same is asked again of the collection as it is by then. */
static bool begins_again(struct rest_call *call, enum shoal_err rc)
{
    const uint64_t now_ns = clock_mono_ns(call->ctx.clock);
    const bool met_split = atomic_exchange(&call->ctx.stats->met_split, false);
    if (rc != SHOAL_EUNAVAILABLE || !met_split || call->route->need != NEEDS_READ ||
        call->events_begun || now_ns + AGAIN_NS >= call->ctx.deadline_ns) {
        return false;
    }
    clock_pause_until(call->ctx.clock, now_ns + AGAIN_NS);
    err_clear(&call->why);
    release(call);
    buf_reset(call->body);
    rest_form_begin(call);
    return true;
}

enum shoal_err rest_run(struct rest_call *call)
{
    assert(call->body != NULL && call->carrier != NULL && call->route->handle != NULL);
    struct slice collection;
    struct query_stats stats = { .work = 0 }; /* outside the call, which threads of a batch copy */
    call->ctx.stats = &stats;
    enum shoal_err rc = rest_args_parse(call->req, call->route->args, &call->args, &call->why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (call->args.timeout_s > 0) {
        call->ctx.deadline_ns = call->start_ns + call->args.timeout_s * UINT64_C(1000000000);
    }
    call->ctx.latest = call->args.latest;
    /* A plan tells how many points there are, others' too. */
    (void)route_collection(call->route, call->req, &collection);
    call->args.trace = call->args.trace && !caller_shares(call->caller, collection);
    rc = budget_enter(call->ctx.budget, call->req->body.len, &call->why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = caller_confirm(call->caller, call->gateway, &call->ctx, &call->why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if ((call->route->flags & ROUTE_LISTS) != 0) {
        rc = gateway_check_map(call->gateway, &call->why);
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    if (collection.len > 0 && (call->args.latest || call->route->need == NEEDS_WRITE)) {
        rc = gateway_confirm_alias(call->gateway, collection, call->ctx.deadline_ns, &call->why);
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    rest_form_begin(call);
    call->lap_ns = clock_mono_ns(call->ctx.clock);
    do {
        rc = call->route->handle(call);
    } while (begins_again(call, rc));
    if (rc == SHOAL_ENOTFOUND && collection.len > 0 &&
        gateway_check_map(call->gateway, &call->why) != SHOAL_OK) {
        rc = SHOAL_EUNAVAILABLE;
    }
    route_tallies_add_stages(call->rest->by_route, call->route, call->stage_ns);
    const bool is_file = call->res != NULL && call->res->has_file;
    if (rc == SHOAL_OK && !call->events_begun && !is_file) {
        rest_form_end(call, seconds_since(call->rest, call->start_ns));
    }
    if (call->events_cut) {
        rc = tell_cut(call);
    }
done:
    leave(call);
    buf_release(&call->event);
    count_by_collection(call, rc);
    release(call);
    call->ctx.stats = NULL;
    return rc;
}

/* --- HTTP ----------------------------------------------------------------------------------- */

/* The form of a path that has no route. */
static enum route_form form_of(const struct http_request *req)
{
    const struct rest_admission *a = req->route;
    if (a != NULL && a->route != NULL) {
        return a->route->form;
    }
    return req->segments_len > 1 && slice_is(req->segments[0], "v1") &&
                   !slice_is(req->segments[1], "collections")
               ? ROUTE_OPENAI
               : ROUTE_RESULT;
}

static void put_error(struct rest *r, const struct http_request *req, struct http_response *res,
                      unsigned status, enum shoal_err code, const struct errbuf *why)
{
    buf_reset(&res->body);
    res->status = status;
    res->content_type = "application/json";
    if (code == SHOAL_ENOKEY && form_of(req) != ROUTE_OPENAI) {
        /* Clients of the API this one follows print the text as it comes. */
        res->content_type = "text/plain; charset=utf-8";
        (void)buf_append_str(&res->body, err_why(why, code));
    } else {
        (void)rest_form_error(form_of(req), &res->body, code, why,
                              seconds_since(r, req->arrived_ns));
    }
    rest_count(r, req, status);
}

static void http_refuse(void *arg, const struct http_request *req, struct http_response *res,
                        unsigned status, enum shoal_err code, const char *text)
{
    struct errbuf why;
    (void)err_set(&why, code, "%s", text);
    put_error(arg, req, res, status, code, &why);
}

static unsigned status_of(const struct http_request *req, enum shoal_err rc)
{
    const struct rest_admission *a = req->route;
    const bool refused = a != NULL && (a->alone || (a->route == NULL && a->methods != 0));
    return refused ? 405 : rest_form_status(form_of(req), rc);
}

static void add_limit_fields(const struct http_request *req, struct http_response *res,
                             const struct rest_admission *a)
{
    if (a->budget != NULL) {
        rest_add_limit_fields(res, req->arena, form_of(req), &a->budget->told);
    }
}

static void add_error_fields(const struct http_request *req, struct http_response *res,
                             const struct rest_admission *a)
{
    if (a != NULL) {
        add_limit_fields(req, res, a);
    }
    const bool wrong_method = a != NULL && res->status == 405;
    char *allowed = wrong_method ? arena_alloc(req->arena, ROUTE_ALLOW_MAX) : NULL;
    if (allowed != NULL) { /* never empty: the server answers OPTIONS whatever the path */
        route_print_methods(a->methods != 0 ? a->methods : 1u << HTTP_OPTIONS, allowed);
        http_response_field(res, "Allow", allowed);
    }
    if (res->status == 503) {
        http_response_field(res, "Retry-After", "1");
    }
    if (res->status == 401) {
        http_response_field(res, "WWW-Authenticate", "Bearer");
    }
    if (res->status == 501) { /* OpenAI's clients repeat whatever fails with 500 or more */
        http_response_field(res, "X-Should-Retry", "false");
    }
}

static enum http_lane http_admit(void *arg, struct http_request *req, struct http_response *res)
{
    struct rest *r = arg;
    struct errbuf why = { 0 };
    const struct rest_admission *a;
    enum shoal_err rc = rest_admit(r, req, rest_auth_credential(req), false, &a, &why);
    if (rc != SHOAL_OK) {
        goto refused;
    }
    if ((a->route->flags & ROUTE_UPLOAD) != 0) {
        rc = r->config.snapshots == NULL
                 ? err_set(&why, SHOAL_EUNSUPPORTED, "this process keeps no snapshots")
                 : rest_upload_begin(r->config.snapshots, req, &why);
        if (rc != SHOAL_OK) {
            goto refused;
        }
    }
    if ((a->route->flags & ROUTE_INLINE) != 0) {
        return HTTP_LANE_INLINE;
    }
    return (a->route->flags & (ROUTE_SLOW | ROUTE_WAITS)) != 0 ? HTTP_LANE_SLOW : HTTP_LANE_FAST;
refused:
    put_error(r, req, res, status_of(req, rc), rc, &why);
    add_error_fields(req, res, a);
    return HTTP_LANE_REFUSED;
}

/* Runs the call with the session that the request came with, and answers a write with how it goes
 * on. */
static enum shoal_err run_in_session(struct rest_call *call)
{
    char text[SESSION_TEXT_MAX];
    struct slice came = { 0 };
    struct session session;
    (void)http_request_field(call->req, SESSION_FIELD, &came);
    enum shoal_err rc = gateway_session_init(call->gateway, came, &session, &call->why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    call->ctx.session = &session;
    rc = rest_run(call);
    if (rc == SHOAL_OK && session.has_written && !call->events_begun) {
        session_print(&session, text);
        const char *value = arena_strndup(call->arena, text, strlen(text));
        http_response_field(call->res, SESSION_FIELD, value == NULL ? "" : value);
    }
done:
    session_release(&session);
    return rc;
}

static void http_handle(void *arg, struct http_request *req, struct http_response *res)
{
    struct rest *r = arg;
    const struct rest_admission *a = req->route;
    struct rest_call call;
    rest_call_init(&call, r, req, a);
    call.body = &res->body;
    call.res = res;
    call.carrier = &rest_carrier_http;
    enum shoal_err rc = run_in_session(&call);
    if (res->to_slow_lane) {
        return; /* it comes again */
    }
    if (call.events_begun) { /* the status went out with the head */
        rest_count(r, req, rc == SHOAL_OK ? 200 : rest_form_status(a->route->form, rc));
    } else if (rc != SHOAL_OK) {
        res->fields_len = 0;
        put_error(r, req, res, status_of(req, rc), rc, &call.why);
        add_error_fields(req, res, a);
        rest_add_limit_fields(res, req->arena, form_of(req), call.told);
        char *seconds = call.retry_after_s > 0 ? arena_alloc(req->arena, 24) : NULL;
        if (seconds != NULL) {
            (void)snprintf(seconds, 24, "%" PRIu64, call.retry_after_s);
            http_response_field(res, "Retry-After", seconds);
        }
    } else {
        add_limit_fields(req, res, a);
        rest_add_limit_fields(res, req->arena, form_of(req), call.told);
        rest_count(r, req, res->status);
    }
}

static bool http_is_open(void *arg)
{
    struct rest *r = arg;
    (void)pthread_rwlock_rdlock(&r->keys_lock);
    const bool is_open = r->config.keys.full == NULL && r->config.keys.read_only == NULL;
    (void)pthread_rwlock_unlock(&r->keys_lock);
    return is_open;
}

struct http_app rest_http_app(struct rest *r)
{
    return (struct http_app){ .admit = http_admit,
                              .handle = http_handle,
                              .refuse = http_refuse,
                              .is_open = http_is_open,
                              .arg = r };
}

/* --- life ----------------------------------------------------------------------------------- */

enum shoal_err rest_new(const struct rest_config *config, struct rest **out, struct errbuf *why)
{
    *out = NULL;
    assert(config->gateway != NULL && config->routes != NULL && config->version != NULL);
    struct rest *r = mem_calloc(1, sizeof(*r));
    if (r == NULL) {
        return SHOAL_ENOMEM;
    }
    r->config = *config;
    (void)pthread_rwlock_init(&r->keys_lock, NULL);
    r->started_s = wall_s(r);
    enum shoal_err rc = route_tallies_new(config->routes, config->routes_len,
                                          gateway_metrics(config->gateway),
                                          gateway_clock(config->gateway), &r->by_route);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = collection_tallies_new(&r->by_collection);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    if (gateway_limiter(config->gateway) != NULL) {
        rc = loans_new(gateway_limiter(config->gateway), gateway_rand(config->gateway), &r->loans);
    }
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = rest_wire_new(r, gateway_clock(config->gateway), &r->wire, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    *out = r;
    return SHOAL_OK;
fail:
    rest_free(r);
    return rc;
}

void rest_set_keys(struct rest *r, struct operator_keys keys)
{
    (void)pthread_rwlock_wrlock(&r->keys_lock);
    r->config.keys = keys;
    (void)pthread_rwlock_unlock(&r->keys_lock);
}

void rest_stop(struct rest *r)
{
    atomic_store_explicit(&r->stopping, true, memory_order_relaxed);
}

struct loans *rest_loans(struct rest *r)
{
    return r->loans;
}

bool rest_is_stopping(struct rest *r)
{
    return atomic_load_explicit(&r->stopping, memory_order_relaxed);
}

void rest_free(struct rest *r)
{
    if (r == NULL) {
        return;
    }
    rest_stop(r);
    rest_wire_free(r->wire);
    loans_free(r->loans);
    collection_tallies_free(r->by_collection);
    route_tallies_free(r->by_route);
    (void)pthread_rwlock_destroy(&r->keys_lock);
    mem_free(r);
}

const struct front_routes *rest_front_routes(struct rest *r)
{
    return rest_wire_routes(r->wire);
}
