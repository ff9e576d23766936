/* Over HTTP a request is admitted on its socket's thread, by what its head says, and is run on a
 * pool's thread. Between the two its call lies in the request's arena. */
#include "base/mem.h"
#include "server/front/http/error.h"
#include "server/front/http/protected_resource.h"
#include "server/front/http/rest_private.h"
#include "server/front/http/upload.h"
#include "server/module.h"
#include "server/service/keyless.h"

#include <strings.h>

/* --- both carriers ---------------------------------------------------------------------------- */

/* Returns the form in which an unknown path or sender is refused. */
static enum route_form guess_form(const struct http_request *req)
{
    if (req->segments_len > 1 && slice_is(req->segments[0], "api")) {
        return ROUTE_OLLAMA;
    }
    const bool is_openai = req->segments_len > 1 &&
                           (slice_is(req->segments[0], "v1") || slice_is(req->segments[0], "v2")) &&
                           !slice_is(req->segments[1], "collections");
    return is_openai ? ROUTE_OPENAI : ROUTE_RESULT;
}

static void begin_as(struct rest *r, const struct http_request *req, const struct operation *op,
                     struct rest_call *call)
{
    *call = (struct rest_call){ .req = req, .form = op == NULL ? guess_form(req) : op->form };
    service_begin(r->service, &call->base, op, req->arena, req->deadline_ns);
    call->base.start_ns = req->arrived_ns;
    call->base.ctx.trace_id = req->trace_id;
    call->base.peer = req->peer;
    call->base.deadline_is_given = req->deadline_is_given;
    call->base.method = req->head ? "HEAD" : http_method_name(req->method);
    call->base.target = req->target;
}

void rest_begin(struct rest *r, const struct http_request *req, struct rest_call *call)
{
    struct route_match match;
    route_find(operation_all(), req, &match);
    begin_as(r, req, match.operation, call);
    memcpy(call->base.names, match.names, sizeof(match.names));
    call->methods = match.operation == NULL ? match.methods : 0;
}

enum shoal_err rest_check_remote(struct service *s, const struct http_request *req,
                                 struct slice credential, struct errbuf *why)
{
    return keyless_is_local_only(s) && http_request_is_remote(req)
               ? keyless_check_credential(credential, why)
               : SHOAL_OK;
}

static enum shoal_err admit(struct call *call, const struct http_request *req,
                            struct slice credential, bool is_trusted)
{
    if (!is_trusted && (call->operation == NULL || call->operation->right != NEEDS_NOTHING)) {
        TRY(rest_check_remote(call->service, req, credential, &call->why));
    }
    return service_admit(call, credential, is_trusted);
}

enum shoal_err rest_admit(struct rest_call *call, struct slice credential, bool is_trusted)
{
    char allowed[ROUTE_ALLOW_MAX];
    const struct slice target = call->req->target;
    const enum shoal_err rc = admit(&call->base, call->req, credential, is_trusted);
    if (!call->base.is_authorised) {
        call->form = guess_form(call->req);
    }
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    if (call->methods != 0) {
        route_print_methods(call->methods, allowed);
        return err_set(&call->base.why, SHOAL_EINVAL, "this path takes %s", allowed);
    }
    if (route_may_be_absent(call->req)) {
        return module_refuse(&call->base.why, "this path");
    }
    const int shown = (int)(target.len < 200 ? target.len : 200);
    const struct operation *meant = route_suggest(call->req);
    return meant != NULL ? err_set(&call->base.why, rc, "no such path: %.*s; did you mean %s?",
                                   shown, target.data, meant->path)
                         : err_set(&call->base.why, rc, "no such path: %.*s", shown, target.data);
}

/* --- HTTP ------------------------------------------------------------------------------------- */

struct slice rest_credential(const struct http_request *req)
{
    static const char bearer[] = "Bearer ";
    const size_t prefix = sizeof(bearer) - 1;
    struct slice given;
    if (http_request_field(req, "api-key", &given) && given.len > 0) {
        return given;
    }
    if (http_request_field(req, "Authorization", &given) && given.len > prefix &&
        strncasecmp(given.data, bearer, prefix) == 0) {
        return slice_make(given.data + prefix, given.len - prefix);
    }
    return (struct slice){ 0 };
}

/* Makes the error the response, and finishes the call. */
static void put_error(struct rest_call *call, unsigned status, enum shoal_err code)
{
    struct http_response *res = call->res;
    buf_reset(&res->body);
    res->status = status;
    res->content_type = "application/json";
    if (call->req->message != NULL) {
        call->req->message->error = code;
        rest_error_text(&res->body, code, &call->base.why, false);
    } else if (code == SHOAL_ENOKEY && !rest_form_is_of_models(call->form)) {
        /* Qdrant's clients print the text as it comes. */
        res->content_type = "text/plain; charset=utf-8";
        (void)buf_append_str(&res->body, err_why(&call->base.why, code));
    } else {
        (void)rest_form_error(call, &res->body, code);
    }
    service_finish(&call->base, status);
}

static void fail(struct rest_call *call, unsigned status, enum shoal_err code)
{
    struct http_response *res = call->res;
    rest_add_limit_fields(call);
    char *allowed = status == 405 ? arena_alloc(call->base.arena, ROUTE_ALLOW_MAX) : NULL;
    if (allowed != NULL) { /* It is never empty: the server answers OPTIONS on any path. */
        route_print_methods(call->methods != 0 ? call->methods : 1u << HTTP_OPTIONS, allowed);
        http_response_field(res, "Allow", allowed);
    }
    rest_add_retry_field(call, status);
    if (status == 401) {
        protected_resource_challenge(call);
    }
    if (status == 501) { /* OpenAI's clients repeat whatever fails with 500 or more. */
        http_response_field(res, "X-Should-Retry", "false");
    }
    put_error(call, status, code);
}

/* The HTTP server refuses a request by itself, before or after it was admitted. */
static void http_refuse(void *arg, const struct http_request *req, struct http_response *res,
                        unsigned status, const struct errbuf *why)
{
    struct rest_call unadmitted;
    struct rest_call *call = req->route;
    if (call == NULL) {
        call = &unadmitted;
        begin_as(arg, req, NULL, call);
    }
    call->res = res;
    put_error(call, status, err_pass(&call->base.why, why));
}

/* Qdrant answers 405 where a lone node is asked about its cluster. */
static unsigned refusal_status(const struct rest_call *call, enum shoal_err rc)
{
    const struct operation *op = call->base.operation;
    const bool is_alone = op != NULL && (op->flags & OPERATION_CLUSTER) != 0 &&
                          rc == SHOAL_EUNSUPPORTED;
    return is_alone || (op == NULL && rc == SHOAL_EINVAL) ? 405 : rest_form_status(call->form, rc);
}

static enum http_lane http_admit(void *arg, struct http_request *req, struct http_response *res)
{
    struct rest *r = arg;
    struct snapshots *snapshots = r->service->config.snapshots;
    struct rest_call *call = arena_alloc(req->arena, sizeof(*call));
    if (call == NULL) {
        http_refuse(r, req, res, 503, &(const struct errbuf){ .code = SHOAL_ENOMEM });
        return HTTP_LANE_REFUSED;
    }
    rest_begin(r, req, call);
    call->res = res;
    req->route = call;
    enum shoal_err rc = rest_admit(call, rest_credential(req), false);
    if (rc == SHOAL_OK && (call->base.operation->flags & OPERATION_UPLOAD) != 0) {
        rc = snapshots == NULL
                 ? err_set(&call->base.why, SHOAL_EUNSUPPORTED, "this process keeps no snapshots")
                 : rest_upload_begin(snapshots, req, &call->base.why);
    }
    if (rc != SHOAL_OK) {
        fail(call, refusal_status(call, rc), rc);
        return HTTP_LANE_REFUSED;
    }
    req->flow = call->base.ctx.flow;
    req->is_public = call->base.operation->right == NEEDS_NOTHING;
    req->deadline_ns = call->base.ctx.deadline_ns;
    req->begin_at_ns = call->base.begin_at_ns; /* The server waits for it without a thread. */
    call->base.begin_at_ns = 0;
    const unsigned flags = call->base.operation->flags;
    if ((flags & OPERATION_INLINE) != 0) {
        return HTTP_LANE_INLINE;
    }
    if ((flags & (OPERATION_GENERATES | OPERATION_RIGHTS)) != 0) {
        return (flags & OPERATION_RIGHTS) != 0 ? HTTP_LANE_RIGHTS : HTTP_LANE_GENERATE;
    }
    return (flags & (OPERATION_SLOW | OPERATION_WAITS)) != 0 ? HTTP_LANE_SLOW : HTTP_LANE_FAST;
}

static void http_handle(void *arg, struct http_request *req, struct http_response *res)
{
    struct rest_call *call = req->route;
    (void)arg;
    call->res = res;
    call->body = &res->body;
    call->base.is_on_fast_lane = (res->conn != NULL || req->pool != NULL) && !req->may_wait;
    (void)http_request_field(req, SESSION_FIELD, &call->base.session);
    const enum shoal_err rc = rest_run(call);
    if (call->base.is_deferred) {
        res->to_slow_lane = true;
    } else if (call->base.is_streaming) { /* The status went out with the head. */
        service_finish(&call->base, rest_form_status(call->form, rc));
    } else if (rc != SHOAL_OK) {
        res->fields_len = 0;
        fail(call, rest_form_status(call->form, rc), rc);
    } else {
        if (call->base.next_session != NULL) {
            http_response_field(res, SESSION_FIELD, call->base.next_session);
        }
        rest_add_limit_fields(call);
        service_finish(&call->base, res->status);
    }
}

static bool http_is_open(void *arg, const struct http_request *req)
{
    const struct rest *r = arg;
    return service_is_open(r->service) &&
           !(keyless_is_local_only(r->service) && http_request_is_remote(req));
}

struct http_app rest_http_app(struct rest *r)
{
    return (struct http_app){ .admit = http_admit,
                              .handle = http_handle,
                              .refuse = http_refuse,
                              .is_open = http_is_open,
                              .arg = r };
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err rest_new(struct service *service, struct rest **out, struct errbuf *why)
{
    *out = NULL;
    struct rest *r = mem_calloc(1, sizeof(*r));
    if (r == NULL) {
        return SHOAL_ENOMEM;
    }
    r->service = service;
    r->over_nng = rest_wire_routes(r);
    const struct pool_config pool = { .name = "answers",
                                      .threads_len = REST_STREAM_THREADS,
                                      .queue_len_max = REST_STREAM_QUEUE_MAX,
                                      .clock = gateway_clock(service->config.gateway) };
    const enum shoal_err rc = pool_new(&pool, &r->streams, why);
    if (rc != SHOAL_OK) {
        mem_free(r);
        return rc;
    }
    *out = r;
    return SHOAL_OK;
}

void rest_free(struct rest *r)
{
    if (r != NULL) {
        pool_free(r->streams);
        mem_free(r);
    }
}

const struct front_routes *rest_front_routes(struct rest *r)
{
    return &r->over_nng;
}
