/* The HTTP API without HTTP: a method and a path as the wire and the embedded client call them.
 *
 * A call runs on its caller's thread. A stream is admitted there too, so that a refusal is the
 * answer to its opening; then it moves to a pool of its own, since an answer may take minutes while
 * the wire's threads have microseconds of work. */
#include "base/mem.h"
#include "base/pool.h"
#include "server/front/http/run.h"
#include "wire/frame.h"
#include "wire/streams.h"

#include <assert.h>
#include <inttypes.h>

/* Scratch of one call. */
#define WIRE_ARENA_MAX (512u << 20)

struct rest_wire {
    struct rest *rest;
    struct front_routes routes;
    struct pool *pool;
};

/* --- requests ------------------------------------------------------------------------------- */

static bool copy(struct arena *arena, struct slice *s)
{
    s->data = arena_strndup(arena, s->data, s->len);
    return s->data != NULL;
}

/* A request as an HTTP client would have sent it; method and target are copied into the arena. */
static enum shoal_err make_request(const struct rest *rest, struct arena *arena,
                                   const struct front_request *from, uint64_t deadline_ns,
                                   struct http_request *out, struct errbuf *why)
{
    struct slice method = from->method;
    struct slice target = from->path;
    if (!copy(arena, &method) || !copy(arena, &target)) {
        return SHOAL_ENOMEM;
    }
    *out = (struct http_request){
        .arrived_ns = rest_now_ns(rest),
        .deadline_ns = deadline_ns,
        .trace_id = rest_make_trace_id(rest),
        .arena = arena,
    };
    out->method = http_method_parse(method.data, &out->head);
    return http_request_set_target(out, target, why);
}

/* Whether the request needs a key at all is known to who brought it. */
static enum shoal_err admit(struct rest_wire *wire, struct http_request *req,
                            const struct front_request *from, const struct rest_admission **a,
                            struct errbuf *why)
{
    const bool trusted = from->credential.len == 0 && !from->is_stranger;
    const enum shoal_err rc = rest_admit(wire->rest, req, from->credential, trusted, a, why);
    if (rc != SHOAL_OK) {
        rest_count(wire->rest, req, rest_form_status(ROUTE_RESULT, rc));
    }
    return rc;
}

/* Runs an admitted request and counts it. */
static enum shoal_err run(struct rest_wire *wire, const struct http_request *req,
                          struct rest_call *call)
{
    const struct rest_admission *a = req->route;
    call->carrier = &rest_carrier_wire;
    rest_await_begin(wire->rest, req);
    enum shoal_err rc = rest_run(call);
    rest_count(wire->rest, req, rc == SHOAL_OK ? 200 : rest_form_status(a->route->form, rc));
    return rc;
}

/* --- calls ---------------------------------------------------------------------------------- */

static enum shoal_err front_call(void *arg, const struct front_request *request,
                                 uint64_t deadline_ns, struct buf *json, struct errbuf *why)
{
    struct rest_wire *wire = arg;
    struct arena arena;
    struct http_request req;
    const struct rest_admission *a = NULL;
    struct rest_call call;
    arena_init(&arena, WIRE_ARENA_MAX);
    enum shoal_err rc = make_request(wire->rest, &arena, request, deadline_ns, &req, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = admit(wire, &req, request, &a, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    req.deadline_ns = deadline_ns; /* the caller waits no longer */
    req.body = request->body;
    rest_call_init(&call, wire->rest, &req, a);
    call.ctx.session = request->session;
    call.body = json;
    rc = run(wire, &req, &call);
    rc = rc != SHOAL_OK ? err_set(why, rc, "%s", err_why(&call.why, rc)) : json->failed;
done:
    arena_release(&arena);
    /* The text of an unsupported feature is its name. */
    return rc == SHOAL_EUNSUPPORTED ? err_prefix(why, rc, "not supported") : rc;
}

/* --- streams -------------------------------------------------------------------------------- */

struct stream_job {
    struct pool_job base;
    struct rest_wire *wire;
    struct stream *stream;
    struct arena arena;
    struct http_request req;
    struct session session;
};

static void job_free(struct stream_job *job)
{
    arena_release(&job->arena);
    session_release(&job->session);
    mem_free(job);
}

/* An answer that did not come in pieces is one piece; a failure before the first is told as one. */
static void run_stream(void *arg)
{
    struct stream_job *job = arg;
    struct rest_call call;
    struct buf body;
    buf_init(&body, WIRE_MESSAGE_MAX / 2);
    rest_call_init(&call, job->wire->rest, &job->req, job->req.route);
    call.body = &body;
    call.stream = job->stream;
    call.ctx.session = &job->session;
    enum shoal_err rc = run(job->wire, &job->req, &call);
    if (call.events_begun) {
        goto done;
    }
    rc = rc != SHOAL_OK ? rc : body.failed;
    if (rc != SHOAL_OK) {
        buf_reset(&body);
        (void)rest_form_event(call.route->form, &body, rc, &call.why);
    }
    if (body.failed == SHOAL_OK) {
        (void)stream_push(job->stream, buf_slice(&body)); /* who cancelled hears no reason */
    }
done:
    stream_finish(job->stream);
    buf_release(&body);
    job_free(job);
}

static enum shoal_err front_open(void *arg, const struct front_request *request,
                                 struct stream *stream, struct errbuf *why)
{
    struct slice body = request->body;
    struct rest_wire *wire = arg;
    struct stream_job *job = mem_calloc(1, sizeof(*job));
    if (job == NULL) {
        return SHOAL_ENOMEM;
    }
    job->base = (struct pool_job){ .run = run_stream, .arg = job };
    job->wire = wire;
    job->stream = stream;
    arena_init(&job->arena, WIRE_ARENA_MAX);
    session_init(&job->session);
    if (request->session != NULL) {
        session_copy(&job->session, request->session);
    }
    const struct rest_admission *a = NULL;
    uint64_t deadline_ns = rest_now_ns(wire->rest) + REST_SLOW_TIMEOUT_MS * (uint64_t)1000000;
    enum shoal_err rc = make_request(wire->rest, &job->arena, request, deadline_ns, &job->req, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    if (!copy(&job->arena, &body)) {
        rc = SHOAL_ENOMEM;
        goto fail;
    }
    job->req.body = body;
    rc = admit(wire, &job->req, request, &a, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = stream_claim(stream, job->req.flow);
    if (rc != SHOAL_OK) {
        rc = err_set(why, rc, "too many answers wait for this tenant to read them");
        goto fail;
    }
    job->base.turn.flow = job->req.flow;
    rc = pool_submit(wire->pool, &job->base);
    if (rc != SHOAL_OK) {
        rc = err_set(why, rc, "too many answers are under way; repeat in %" PRIu64 " s",
                     pool_retry_after_s(wire->pool, job->req.flow));
        goto fail;
    }
    return SHOAL_OK;
fail:
    job_free(job);
    return rc;
}

static enum shoal_err front_identify(void *arg, struct slice credential, struct arena *arena,
                                     struct caller *out, struct errbuf *why)
{
    const struct rest_wire *wire = arg;
    return rest_identify(wire->rest, credential, arena, out, why);
}

static void front_note(void *arg, const struct front_note *note)
{
    const struct rest_wire *wire = arg;
    const struct request_note told = {
        .who = note->who,
        .from = "nng",
        .method = note->method,
        .target = note->path,
        .status = note->rc == SHOAL_OK ? 200 : rest_form_status(ROUTE_RESULT, note->rc),
        .took_ns = note->took_ns,
    };
    request_log_add(rest_log(wire->rest), &told);
}

/* --- life ----------------------------------------------------------------------------------- */

enum shoal_err rest_wire_new(struct rest *r, const struct clock *clock, struct rest_wire **out,
                             struct errbuf *why)
{
    *out = NULL;
    struct rest_wire *wire = mem_calloc(1, sizeof(*wire));
    if (wire == NULL) {
        return SHOAL_ENOMEM;
    }
    wire->rest = r;
    wire->routes = (struct front_routes){ .call = front_call,
                                          .open = front_open,
                                          .identify = front_identify,
                                          .note = front_note,
                                          .arg = wire };
    const struct pool_config pool = { .name = "answers",
                                      .threads_len = REST_STREAM_THREADS,
                                      .queue_len_max = REST_STREAM_QUEUE_MAX,
                                      .clock = clock };
    enum shoal_err rc = pool_new(&pool, &wire->pool, why);
    if (rc != SHOAL_OK) {
        mem_free(wire);
        return rc;
    }
    *out = wire;
    return SHOAL_OK;
}

void rest_wire_free(struct rest_wire *wire)
{
    if (wire != NULL) {
        pool_free(wire->pool);
        mem_free(wire);
    }
}

const struct front_routes *rest_wire_routes(struct rest_wire *wire)
{
    return &wire->routes;
}
