/* One request through its phases, as libmicrohttpd's calls drive it:
 *
 *     request line -> HEAD -> header complete -> BODY -> body complete -> HANDLING -> READY
 *                          -> answer queued -> SENDING -> complete -> IDLE
 *
 * A refusal is decided when the header is known. The body is read and dropped all the same: most
 * clients read nothing while they write, and closing the connection then would take the answer from
 * them, so that they never learn why. Only to a client that waits for leave to send its body, and
 * to one that announces more than is ever read, the answer goes out at once, and libmicrohttpd
 * closes the connection after it; what comes all the same is dropped elsewhere (http_linger.h). */
#include "base/err_cause.h"
#include "server/front/http/http_conn.h"

#include "base/clock.h"

#include <assert.h>
#include <inttypes.h>
#include <microhttpd.h>
#include <stdio.h>
#include <string.h>

/* --- refusals ------------------------------------------------------------------------------- */

/* retry_after: the field's value, which lives as long as the request; NULL: none. */
static void refuse_for(struct http_conn *c, unsigned status, const struct errbuf *why,
                       const char *retry_after)
{
    const struct http_app *app = &c->server->config.app;
    buf_reset(&c->res.body);
    c->res.fields_len = 0;
    c->lane = HTTP_LANE_REFUSED;
    app->refuse(app->arg, &c->req, &c->res, status, why);
    if (retry_after != NULL) {
        http_response_field(&c->res, "Retry-After", retry_after);
    }
}

static void refuse(struct http_conn *c, unsigned status, enum shoal_err code, const char *text)
{
    struct errbuf why = { 0 };
    (void)err_set(&why, code, "%s", text);
    refuse_for(c, status, &why, status == 503 ? "1" : NULL);
}

static void refuse_body(struct http_conn *c)
{
    char text[128];
    snprintf(text, sizeof(text), "the body is larger than %zu bytes; send less at a time",
             c->server->config.body_bytes_max);
    refuse(c, 413, SHOAL_ETOOBIG, text);
}

static void refuse_overloaded(struct http_conn *c)
{
    refuse(c, 503, SHOAL_ENOMEM, "no memory for the body now; repeat later");
}

static struct pool *lane_pool(const struct http_conn *c)
{
    return http_guest_pool(c->server, c->lane);
}

static void refuse_busy(struct http_conn *c, enum shoal_err rc)
{
    char text[24];
    struct errbuf why = { 0 };
    if (rc != SHOAL_EBUSY) {
        refuse(c, 503, rc, "the server is stopping");
        return;
    }
    const uint64_t after_s = pool_retry_after_s(lane_pool(c), c->req.flow);
    const int len = snprintf(text, sizeof(text), "%" PRIu64, after_s);
    const char *seconds = arena_strndup(c->req.arena, text, (size_t)len);
    (void)err_set_later(&why, rc, "too many requests wait already", after_s);
    refuse_for(c, 503, &why, seconds == NULL ? "1" : seconds);
}

/* --- answering ------------------------------------------------------------------------------ */

static bool queue_answer(struct http_conn *c)
{
    assert(c->answer != NULL);
    bool stream = c->stream.begun;
    uint64_t bytes = c->res.body.len + c->file_sent;
    enum MHD_Result queued = MHD_queue_response(c->mhd, c->res.status, c->answer);
    MHD_destroy_response(c->answer); /* libmicrohttpd holds its own reference */
    c->answer = NULL;
    c->phase = HTTP_PHASE_SENDING;
    /* A stream may last; libmicrohttpd's timeout for inactivity ends it when its client sleeps. */
    http__conn_expire_in(c, stream ? 0 : c->server->config.send_ms + bytes / HTTP_BYTES_PER_MS);
    return queued == MHD_YES;
}

static bool answer_now(struct http_conn *c)
{
    c->answer = http__answer_make(c);
    return c->answer != NULL && queue_answer(c);
}

/* --- the header ----------------------------------------------------------------------------- */

struct body_gathering {
    struct http_field *fields;
    size_t len;
    size_t room;
    bool overflow;
    const char *misread; /* why libmicrohttpd took the header for another one; NULL: it did not */
};

static enum MHD_Result gather_field(void *arg, enum MHD_ValueKind kind, const char *name,
                                    size_t name_len, const char *value, size_t value_len)
{
    struct body_gathering *g = arg;
    (void)kind;
    if (g->len == g->room) {
        g->overflow = true;
        return MHD_NO;
    }
    size_t len = value_len; /* libmicrohttpd drops only the blanks before a value */
    while (len > 0 && (value[len - 1] == ' ' || value[len - 1] == '\t')) {
        len--;
    }
    const struct http_field field = { .name = slice_make(name, name_len),
                                      .value = slice_make(value, len) };
    /* Before 0.9.77 libmicrohttpd adds a field's second line to its name instead of its value. For
     * that it moves the name, which otherwise stands right before the value, behind it. */
    if (value != NULL && name > value) {
        g->misread = "a header field goes on in a second line; send it in one";
    } else if (len < value_len && http_field_is(&field, "Transfer-Encoding")) {
        g->misread = "blanks follow the value of Transfer-Encoding; send it without them";
    }
    g->fields[g->len++] = field;
    return MHD_YES;
}

/* Names and values stay where libmicrohttpd has them, which is until the exchange is complete. */
static enum shoal_err take_header(struct http_conn *c, const char *method, struct errbuf *why)
{
    if (c->target.failed != SHOAL_OK) {
        return c->target.failed;
    }
    c->req.method = http_method_parse(method, &c->req.head);
    struct body_gathering g = { .room = HTTP_FIELDS_MAX };
    g.fields = arena_alloc(&c->arena, HTTP_FIELDS_MAX * sizeof(*g.fields));
    if (g.fields == NULL) {
        return SHOAL_ENOMEM;
    }
    (void)MHD_get_connection_values_n(c->mhd, MHD_HEADER_KIND, gather_field, &g);
    if (g.overflow) {
        return err_set(why, SHOAL_ETOOBIG, "more than %d header fields", HTTP_FIELDS_MAX);
    }
    if (g.misread != NULL) { /* it will not find the end of the body where we do */
        return err_set(why, SHOAL_EPARSE, "%s", g.misread);
    }
    c->req.fields = g.fields;
    c->req.fields_len = g.len;
    const enum shoal_err rc = http_request_set_target(&c->req, buf_slice(&c->target), why);
    return rc != SHOAL_OK ? rc : http_request_plan_body(&c->req, &c->plan, why);
}

#define METHODS "GET, HEAD, PUT, POST, DELETE, PATCH, OPTIONS"

/* The names of the fields that a page wants to send, or all. */
static const char *wanted_fields(struct http_conn *c)
{
    struct slice wanted;
    if (!http_request_field(&c->req, "Access-Control-Request-Headers", &wanted) ||
        wanted.len == 0) {
        return "*";
    }
    char *names = arena_strndup(&c->arena, wanted.data, wanted.len);
    for (size_t i = 0; names != NULL && i < wanted.len; i++) {
        names[i] = names[i] == '\t' ? ' ' : names[i]; /* libmicrohttpd sends no tab */
    }
    return names == NULL ? "*" : names;
}

/* RFC 9110, section 9.3.7. */
static void answer_options(struct http_conn *c)
{
    c->res.status = 204;
    c->res.content_type = NULL;
    http_response_field(&c->res, "Allow", METHODS);
    if (!c->server->config.cors_off) {
        /* A page of another origin asks first what it may send: the Fetch standard. */
        http_response_field(&c->res, "Access-Control-Allow-Methods", METHODS);
        http_response_field(&c->res, "Access-Control-Allow-Headers", wanted_fields(c));
        http_response_field(&c->res, "Access-Control-Max-Age", "3600");
    }
    c->lane = HTTP_LANE_REFUSED; /* nothing more to do for the application */
}

/* What a sink takes is kept as it comes. */
static void check_coding(struct http_conn *c)
{
    c->coding = c->plan.present ? http_coding_of_body(&c->req) : HTTP_CODING_NONE;
    if (c->coding == HTTP_CODING_UNKNOWN || (c->coding != HTTP_CODING_NONE && c->req.sink)) {
        refuse(c, 415, SHOAL_EINVAL,
               c->req.sink == NULL ? "a body may be coded as gzip or zstd, and as nothing else"
                                   : "this body is taken as it is; send it without a coding");
        http_response_field(&c->res, "Accept-Encoding",
                            c->req.sink == NULL ? "gzip, zstd" : "identity");
    }
}

static void admit(struct http_conn *c)
{
    struct http_server *s = c->server;
    const struct http_app *app = &s->config.app;
    struct errbuf why;
    c->is_foreign = app->is_open != NULL &&
                    http_origin_check(&s->origins, &c->req, &why) != SHOAL_OK &&
                    app->is_open(app->arg, &c->req);
    if (c->is_foreign) {
        refuse(c, 403, SHOAL_EDENIED, err_why(&why, SHOAL_EDENIED));
    } else if (atomic_load_explicit(&s->stopping, memory_order_relaxed)) {
        refuse(c, 503, SHOAL_ECANCELED, "the server is stopping");
    } else if (c->req.method == HTTP_OPTIONS) {
        answer_options(c);
    } else {
        c->lane = app->admit(app->arg, &c->req, &c->res);
    }
    if (c->lane != HTTP_LANE_REFUSED && c->req.sink == NULL && !c->plan.chunked &&
        c->plan.length > s->config.body_bytes_max) {
        refuse_body(c);
    }
    if (c->lane != HTTP_LANE_REFUSED) {
        check_coding(c);
    }
}

static unsigned status_of(enum shoal_err rc)
{
    switch (rc) {
    case SHOAL_ENOMEM: return 503;
    case SHOAL_ETOOBIG: return 431;
    default: return 400;
    }
}

/* A client that sends little more than nothing gets no further than its grace, however long a body
 * it has announced. */
static void extend_body(struct http_conn *c, uint64_t read)
{
    uint64_t ms = c->server->config.body_ms + read / HTTP_BYTES_PER_MS;
    c->body_read = read;
    http__conn_expire_at(c, c->body_begun_ns + ms * 1000000u);
}

static bool begin(struct http_conn *c, const char *method)
{
    struct slice expected;
    struct errbuf why = { 0 };
    enum shoal_err rc = take_header(c, method, &why);
    c->phase = HTTP_PHASE_BODY;
    c->is_foreign = false;
    if (rc != SHOAL_OK) {
        /* Where the body ends is not certain: nothing more is read from this connection. */
        refuse(c, status_of(rc), rc == SHOAL_EPARSE ? SHOAL_EINVAL : rc, err_why(&why, rc));
        c->unread = true;
        return answer_now(c);
    }
    admit(c);
    const bool is_too_long = !c->plan.chunked && c->plan.length > c->server->config.body_bytes_max;
    if (c->lane == HTTP_LANE_REFUSED && c->plan.present &&
        (is_too_long || http_request_field(&c->req, "Expect", &expected))) {
        c->unread = true;
        return answer_now(c);
    }
    c->body_begun_ns = clock_mono_ns(c->server->config.clock);
    extend_body(c, 0);
    return true;
}

/* --- the body ------------------------------------------------------------------------------- */

/* Keeps the sum of all bodies' memory within its bound. */
static bool count_body(struct http_conn *c)
{
    return http_guest_hold_body(c->server, c->req.flow, c->body.cap, &c->body_hold) ||
           (c->lane == HTTP_LANE_RIGHTS && c->body.cap <= HTTP_BODY_SMALL_BYTES);
}

/* What the sink does not take is dropped like any body that nobody wants. */
static void sink_body(struct http_conn *c, const char *data, size_t len)
{
    struct errbuf why = { 0 };
    enum shoal_err rc = c->req.sink->write(c->req.sink->arg, slice_make(data, len), &why);
    if (rc != SHOAL_OK) {
        refuse(c, rc == SHOAL_EFULL ? 507 : rc == SHOAL_ENOMEM ? 503 : 400, rc, err_why(&why, rc));
    }
}

/* False when the client keeps sending what nobody wants. */
static bool take_body(struct http_conn *c, const char *data, size_t len)
{
    extend_body(c, c->body_read + len);
    if (c->lane != HTTP_LANE_REFUSED && c->req.sink != NULL) {
        sink_body(c, data, len);
        return true;
    }
    if (c->lane != HTTP_LANE_REFUSED && !c->too_big && !c->overloaded) {
        enum shoal_err rc = buf_append(&c->body, data, len);
        c->too_big = rc == SHOAL_ETOOBIG;
        c->overloaded = rc == SHOAL_ENOMEM || !count_body(c);
        if (!c->too_big && !c->overloaded) {
            return true;
        }
        http_guest_let_go(&c->body_hold);
        buf_release(&c->body);
    }
    return c->body_read / 2 <= c->server->config.body_bytes_max;
}

/* --- handling ------------------------------------------------------------------------------- */

/* Puts the plain body in the coded one's place. False when the request is refused for it. */
static bool decode_body(struct http_conn *c)
{
    struct errbuf why = { 0 };
    struct buf plain;
    buf_init(&plain, c->body.max);
    enum shoal_err rc = http_coding_decode(c->coding, buf_slice(&c->body), &plain, &why);
    buf_release(&c->body);
    c->body = plain;
    c->req.body = buf_slice(&plain);
    if (rc == SHOAL_ETOOBIG) {
        refuse_body(c);
    } else if (rc == SHOAL_ENOMEM || !count_body(c)) {
        refuse_overloaded(c);
    } else if (rc != SHOAL_OK) {
        refuse(c, 400, SHOAL_EINVAL, err_why(&why, rc));
    }
    return c->lane != HTTP_LANE_REFUSED;
}

/* Calls the application. False when the request is for the slow lane. */
static bool handle_here(struct http_conn *c)
{
    const struct http_app *app = &c->server->config.app;
    c->memory.flow = c->req.flow;
    c->memory.deadline_ns = c->req.deadline_ns;
    MEMORY_CLAIMING(&c->memory);
    if (c->coding != HTTP_CODING_NONE && !decode_body(c)) {
        return true;
    }
    c->coding = HTTP_CODING_NONE;
    c->req.may_wait = c->lane != HTTP_LANE_FAST;
    c->req.pool = lane_pool(c);
    app->handle(app->arg, &c->req, &c->res);
    if (!c->res.to_slow_lane) {
        return true;
    }
    assert(!c->req.may_wait && !c->stream.begun);
    c->res.to_slow_lane = false;
    c->lane = HTTP_LANE_SLOW;
    buf_reset(&c->res.body);
    return false;
}

/* Gives a suspended connection its answer. */
static void hand_back(struct http_conn *c)
{
    c->answer = http__answer_make(c);
    c->phase = HTTP_PHASE_READY;
    MHD_resume_connection(c->mhd);
    http__conn_unref(c);
}

static void answer_request(void *arg)
{
    struct http_conn *c = arg;
    if (!handle_here(c)) {
        const enum shoal_err rc = pool_reserve(lane_pool(c), c->req.flow);
        if (rc == SHOAL_OK) {
            pool_submit_reserved(lane_pool(c), &c->job); /* its handler may be running already */
            return;
        }
        refuse_busy(c, rc);
    }
    if (c->stream.begun) { /* only this thread changes it here */
        http__stream_finish(c);
        http__conn_unref(c);
    } else {
        http__answer_encode(c);
        hand_back(c);
    }
}

static void suspend(struct http_conn *c)
{
    c->job = (struct pool_job){ .turn.flow = c->req.flow, .run = answer_request, .arg = c };
    c->phase = HTTP_PHASE_HANDLING;
    http__conn_expire_in(c, 0); /* the application has a deadline of its own */
    atomic_fetch_add_explicit(&c->refs, 1, memory_order_relaxed);
    MHD_suspend_connection(c->mhd);
}

/* Takes a place in the queue before the connection is suspended, and submits after it, because the
 * job may resume it at once. */
static bool submit(struct http_conn *c)
{
    struct pool *pool = lane_pool(c);
    enum shoal_err rc = pool_reserve(pool, c->req.flow);
    if (rc != SHOAL_OK) {
        refuse_busy(c, rc);
        return answer_now(c);
    }
    suspend(c);
    pool_submit_reserved(pool, &c->job);
    return true;
}

/* As submit(), for a request that is not to begin yet. */
static bool submit_later(struct http_conn *c)
{
    struct pool *pool = lane_pool(c);
    suspend(c);
    const enum shoal_err rc = pool_submit_at(pool, &c->job, c->req.begin_at_ns);
    if (rc != SHOAL_OK) {
        refuse_busy(c, rc);
        hand_back(c);
    }
    return true;
}

/* A socket's thread that has no other connection answers by itself, which saves two hand-overs
 * between threads. It does so in the place of one of the pool's, and not before those that wait. */
static bool stay_or_submit(struct http_conn *c)
{
    struct pool *pool = lane_pool(c);
    struct pool_guest guest = { .flow = c->req.flow };
    if (!c->is_alone || !pool_enter(pool, &guest)) {
        return submit(c);
    }
    c->phase = HTTP_PHASE_HANDLING;
    http__conn_expire_in(c, 0); /* the application has a deadline of its own */
    const bool answered = handle_here(c);
    if (answered) {
        assert(!c->stream.begun); /* who begins a stream may wait for this thread */
        http__answer_encode(c);
    }
    pool_leave(pool, &guest);
    return answered ? answer_now(c) : submit(c);
}

static bool handle(struct http_conn *c)
{
    const struct http_app *app = &c->server->config.app;
    if (c->too_big) {
        refuse_body(c);
    } else if (c->overloaded) {
        refuse_overloaded(c);
    }
    c->req.body = buf_slice(&c->body);
    const bool waits = c->lane != HTTP_LANE_INLINE && c->lane != HTTP_LANE_REFUSED;
    if (waits && c->req.begin_at_ns > clock_mono_ns(c->server->config.clock)) {
        return submit_later(c);
    }
    switch (c->lane) {
    case HTTP_LANE_REFUSED: return answer_now(c);
    case HTTP_LANE_INLINE: app->handle(app->arg, &c->req, &c->res); return answer_now(c);
    case HTTP_LANE_FAST: return stay_or_submit(c);
    case HTTP_LANE_SLOW:
    case HTTP_LANE_RIGHTS:
    case HTTP_LANE_GENERATE: return submit(c);
    }
    return false;
}

/* --- memory for a large body ------------------------------------------------------------------ */

static bool reserve_body(struct http_conn *c, uint64_t deadline_ns)
{
    c->body_memory.part = MEMORY_BODIES;
    c->body_memory.flow = c->req.flow;
    c->body_memory.deadline_ns = deadline_ns;
    MEMORY_CLAIMING(&c->body_memory);
    return memory_take(c->plan.chunked ? c->body.max : (size_t)c->plan.length);
}

static void await_body_memory(void *arg)
{
    struct http_conn *c = arg;
    c->overloaded = !reserve_body(c, c->req.deadline_ns);
    c->body_begun_ns = clock_mono_ns(c->server->config.clock);
    c->phase = HTTP_PHASE_BODY;
    extend_body(c, c->body_read);
    MHD_resume_connection(c->mhd);
    http__conn_unref(c);
}

/* Returns whether the connection is suspended, so that the rest stays with the client. A sender
 * without a key could hold a reservation by sending slowly, and gets none. */
static bool pauses_body(struct http_conn *c, size_t len)
{
    if (c->body.len + len <= MEMORY_ALLOWANCE || c->body_memory.bytes > 0 || c->overloaded ||
        c->lane == HTTP_LANE_REFUSED || c->req.sink != NULL || c->req.is_public ||
        reserve_body(c, 0)) {
        return false;
    }
    struct pool *pool = lane_pool(c);
    c->overloaded = pool_reserve(pool, c->req.flow) != SHOAL_OK;
    if (c->overloaded) {
        return false;
    }
    suspend(c);
    c->job.run = await_body_memory;
    pool_submit_reserved(pool, &c->job);
    return true;
}

/* --- libmicrohttpd's side ------------------------------------------------------------------- */

bool http__on_request(struct http_conn *c, const char *method, const char *upload,
                      size_t *upload_len)
{
    size_t len = *upload_len;
    switch (c->phase) {
    case HTTP_PHASE_HEAD: return begin(c, method);
    case HTTP_PHASE_BODY:
        if (len == 0) {
            return handle(c);
        }
        if (pauses_body(c, len)) {
            return true;
        }
        *upload_len = 0;
        return take_body(c, upload, len);
    case HTTP_PHASE_READY: return c->answer != NULL && queue_answer(c);
    case HTTP_PHASE_IDLE:
    case HTTP_PHASE_HANDLING:
    case HTTP_PHASE_SENDING: break;
    }
    assert(false && "libmicrohttpd called out of turn");
    return false;
}

void http__on_completed(struct http_conn *c)
{
    if (c->answer != NULL) { /* the client left before it could be queued */
        MHD_destroy_response(c->answer);
        c->answer = NULL;
    }
    if (!http__stream_abandon(c, true)) {
        http__exchange_end(c);
    }
}
