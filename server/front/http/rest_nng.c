/* The HTTP API without HTTP: a method and a path as the wire and the embedded client call them.
 *
 * A call runs on its caller's thread. A stream is admitted there too, so that a refusal is the
 * answer to its opening; then it moves to a pool of its own, since an answer may take minutes while
 * the wire's threads have microseconds of work. */
#include "base/err_cause.h"
#include "base/mem.h"
#include "server/front/http/rest_private.h"
#include "server/front/nng/front_points.h"
#include "server/service/keyless.h"
#include "wire/frame.h"
#include "wire/message.h"
#include "wire/rpc.h"
#include "wire/streams.h"

#include <inttypes.h>

/* Scratch of one call. */
#define WIRE_ARENA_MAX (512u << 20)

struct wire_job {
    struct pool_job base;
    struct arena arena;
    struct http_request req;
    struct rest_call call;
    struct session session; /* of a stream, which outlives its sender's */
};

static bool copy(struct arena *arena, struct slice *s)
{
    s->data = arena_strndup(arena, s->data, s->len);
    return s->data != NULL;
}

/* Makes the request that an HTTP client would have sent, and admits it. A refused call is finished.
 * A deadline of 0 is the server's to choose. */
static enum shoal_err admit(struct rest *r, struct wire_job *job, const struct front_request *from,
                            uint64_t deadline_ns, struct errbuf *why)
{
    struct gateway *g = r->service->config.gateway;
    struct rest_call *call = &job->call;
    struct slice method = from->method;
    struct slice target = from->path;
    if (!copy(&job->arena, &method) || !copy(&job->arena, &target)) {
        return SHOAL_ENOMEM;
    }
    const uint64_t now_ns = clock_mono_ns(gateway_clock(g));
    job->req = (struct http_request){
        .arrived_ns = now_ns,
        .deadline_ns = deadline_ns > 0 ? deadline_ns
                                       : now_ns + SERVICE_SLOW_TIMEOUT_MS * UINT64_C(1000000),
        .trace_id = rand_u64(gateway_rand(g)) | 1,
        .arena = &job->arena,
        .body = from->body,
        .is_remote = from->is_remote,
    };
    job->req.method = http_method_parse(method.data, &job->req.head);
    TRY(http_request_set_target(&job->req, target, why));
    rest_begin(r, &job->req, call);
    call->base.deadline_is_given = deadline_ns > 0;
    const enum shoal_err rc = rest_admit(call, from->credential, !from->is_stranger);
    if (rc != SHOAL_OK) {
        service_finish(&call->base, service_status(rc));
        return err_repeat(why, rc, &call->base.why);
    }
    return SHOAL_OK;
}

static enum shoal_err run(struct rest_call *call, struct session *session, struct buf *body)
{
    call->base.ctx.session = session;
    call->body = body;
    const enum shoal_err rc = rest_run(call);
    service_finish(&call->base, rest_form_status(call->form, rc));
    return rc == SHOAL_OK ? body->failed : rc;
}

static enum shoal_err front_call(void *arg, const struct front_request *request,
                                 uint64_t deadline_ns, struct buf *json, struct errbuf *why)
{
    struct wire_job job;
    arena_init(&job.arena, WIRE_ARENA_MAX);
    enum shoal_err rc = admit(arg, &job, request, deadline_ns, why);
    if (rc == SHOAL_OK) {
        rc = run(&job.call, request->session, json);
        rc = rc == SHOAL_OK ? rc : err_repeat(why, rc, &job.call.base.why);
    }
    arena_release(&job.arena);
    /* The text of an unsupported feature is its name. */
    return rc == SHOAL_EUNSUPPORTED ? err_prefix(why, rc, "not supported") : rc;
}

/* --- streams -------------------------------------------------------------------------------- */

static void job_free(struct wire_job *job)
{
    arena_release(&job->arena);
    session_release(&job->session);
    mem_free(job);
}

/* A reply that was not streamed is one piece, and so is a failure before the first event. */
static void run_stream(void *arg)
{
    struct wire_job *job = arg;
    struct rest_call *call = &job->call;
    struct buf body;
    buf_init(&body, WIRE_MESSAGE_MAX / 2);
    const enum shoal_err rc = run(call, &job->session, &body);
    if (!call->base.is_streaming && rc != SHOAL_OK) {
        buf_reset(&body);
        (void)rest_form_event(call->form, &body, rc, &call->base.why);
    }
    if (!call->base.is_streaming && body.failed == SHOAL_OK) {
        (void)stream_push(call->stream, buf_slice(&body)); /* It may have been cancelled. */
    }
    stream_finish(call->stream);
    buf_release(&body);
    job_free(job);
}

static enum shoal_err queue_stream(struct rest *r, struct wire_job *job, struct stream *stream,
                                   struct errbuf *why)
{
    const uint64_t flow = job->call.base.ctx.flow;
    if (!copy(&job->arena, &job->req.body)) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = stream_claim(stream, flow);
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "too many answers wait for this tenant to read them");
    }
    job->call.stream = stream;
    job->base = (struct pool_job){ .run = run_stream, .arg = job, .turn.flow = flow };
    rc = pool_submit(r->streams, &job->base);
    return rc == SHOAL_OK ? rc
                          : err_set_later(why, rc, "too many answers are under way",
                                          pool_retry_after_s(r->streams, flow));
}

static enum shoal_err front_open(void *arg, const struct front_request *request,
                                 struct stream *stream, struct errbuf *why)
{
    struct wire_job *job = mem_calloc(1, sizeof(*job));
    if (job == NULL) {
        return SHOAL_ENOMEM;
    }
    arena_init(&job->arena, WIRE_ARENA_MAX);
    session_init(&job->session);
    if (request->session != NULL) {
        session_copy(&job->session, request->session);
    }
    enum shoal_err rc = admit(arg, job, request, 0, why);
    if (rc == SHOAL_OK) {
        rc = queue_stream(arg, job, stream, why);
        if (rc == SHOAL_OK) {
            return SHOAL_OK;
        }
        service_finish(&job->call.base, service_status(rc));
    }
    job_free(job);
    return rc;
}

/* --- the rest of the interface ---------------------------------------------------------------- */

static enum shoal_err front_identify(void *arg, struct slice credential, struct arena *arena,
                                     struct caller *out, struct errbuf *why)
{
    const struct rest *r = arg;
    return service_identify(r->service, credential, arena, out, why);
}

static unsigned front_flags(struct slice method, struct slice path)
{
    struct arena arena;
    struct route_match match = { .operation = NULL };
    struct http_request req = { .arena = &arena };
    arena_init(&arena, WIRE_ARENA_MAX);
    if (copy(&arena, &method) && copy(&arena, &path) &&
        http_request_set_target(&req, path, NULL) == SHOAL_OK) {
        req.method = http_method_parse(method.data, &req.head);
        route_find(operation_all(), &req, &match);
    }
    arena_release(&arena);
    return match.operation != NULL ? match.operation->flags : 0;
}

/* Returns whether it has refused a request from another machine for want of a tenant's key. */
static bool refuses_keyless(struct service *s, struct transport_exchange *x, const struct frame *f,
                            uint64_t deadline_ns)
{
    SCOPED(arena_release) struct arena arena = arena_make(WIRE_ARENA_MAX);
    SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
    struct wire_sender sender;
    struct call call;
    service_begin(s, &call, front_points_writes(f) ? s->upsert : s->search, &arena, deadline_ns);
    (void)wire_decode_sender(f, &arena, &sender); /* A broken frame has no key. */
    const enum shoal_err rc = keyless_check_credential(sender.credential, &call.why);
    if (rc != SHOAL_OK) {
        const struct frame replied = front_points_replied(f);
        service_finish(&call, service_status(rc));
        rpc_reply(x, &replied, rc, &reply, &call.why);
    }
    return rc != SHOAL_OK;
}

static void front_points(void *arg, struct transport_exchange *x, const struct frame *f,
                         uint64_t deadline_ns)
{
    const struct rest *r = arg;
    const bool needs_key = x->host.is_other_machine && x->is_stranger &&
                           keyless_is_local_only(r->service);
    if (!needs_key || !refuses_keyless(r->service, x, f, deadline_ns)) {
        front_points_answer(r->service, x, f, deadline_ns);
    }
}

struct front_routes rest_wire_routes(struct rest *r)
{
    return (struct front_routes){ .call = front_call,
                                  .open = front_open,
                                  .flags = front_flags,
                                  .points = front_points,
                                  .identify = front_identify,
                                  .arg = r };
}
