/* HTTP admits a request by its head. Here the collection's name is in the message, so a call is
 * admitted only when that has come. Its sender is looked up before, so that strangers cannot make
 * the server keep large messages, and tenants keep theirs within their shares. */
#include "server/front/grpc/exchange.h"

#include "base/bytes.h"
#include "base/err_cause.h"
#include "base/scope.h"
#include "server/front/grpc/decode.h"
#include "server/front/grpc/encode.h"
#include "server/front/grpc/encode_points.h"
#include "server/front/grpc/protobuf.h"
#include "server/front/grpc/status.h"
#include "server/front/http/args.h"
#include "server/front/http/http_coding.h"
#include "server/front/http/rest.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* This is enough for a health check, and for the names that the audit log shows. */
#define STRANGER_BYTES_MAX 1024u
#define TARGET_BYTES_MAX 8192u
/* A document may be so many times as large as the largest body, as that of a JSON text may. */
#define DOCUMENT_GROWTH 8u

/* The standard health check has messages of one field each, which are read and written here. */
static const struct grpc_method health = { .path = "/grpc.health.v1.Health/Check",
                                           .operation = "get_ready" };
enum { HEALTH_FIELD = 1, HEALTH_SERVING = 1, HEALTH_NOT_SERVING = 2 };

static const struct http_config *limits_of(const struct grpc_exchange *x)
{
    return http_guest_config(x->config->http);
}

void grpc_exchange_init(struct grpc_exchange *x, const struct grpc_config *config, const char *peer,
                        bool is_tls)
{
    *x = (struct grpc_exchange){ .http_status = 200, .config = config, .is_tls = is_tls };
    const struct http_config *limits = limits_of(x);
    const uint64_t now_ns = clock_mono_ns(limits->clock);
    arena_init(&x->arena, limits->arena_bytes_max);
    buf_init(&x->message, GRPC_PREFIX_LEN + limits->body_bytes_max);
    buf_init(&x->res.body, limits->answer_bytes_max);
    buf_init(&x->reply, limits->answer_bytes_max);
    x->res.status = 200;
    x->req = (struct http_request){ .method = HTTP_POST,
                                    .fields = x->fields,
                                    .message = &x->carried,
                                    .arrived_ns = now_ns,
                                    .deadline_ns = now_ns + limits->request_ms * NS_PER_MS,
                                    .trace_id = http_guest_trace_id(config->http),
                                    .peer = peer,
                                    .arena = &x->arena };
}

void grpc_exchange_release(struct grpc_exchange *x)
{
    http_guest_let_go(&x->message_hold);
    http_guest_let_go(&x->reply_hold);
    buf_release(&x->message);
    buf_release(&x->res.body);
    buf_release(&x->reply);
    arena_release(&x->arena);
    memory_claim_release(&x->memory);
}

/* The application counts and logs the refusal, whether it has admitted the call or not. */
static void refuse_for(struct grpc_exchange *x, const struct errbuf *why)
{
    const struct http_app *app = &limits_of(x)->app;
    app->refuse(app->arg, &x->req, &x->res, service_status(why->code), why);
    grpc_status_of_response(x);
}

static void refuse(struct grpc_exchange *x, enum shoal_err code, const char *text)
{
    struct errbuf why = { 0 };
    (void)err_set(&why, code, "%s", text);
    refuse_for(x, &why);
}

static void refuse_size(struct grpc_exchange *x)
{
    char text[128];
    (void)snprintf(text, sizeof(text), "the message is larger than %zu bytes; send less at a time",
                   limits_of(x)->body_bytes_max);
    refuse(x, SHOAL_ETOOBIG, text);
}

/* Counts the request's memory among that of all bodies. It refuses the call if there is none. */
static bool hold_request(struct grpc_exchange *x)
{
    const size_t bytes = x->head_bytes + x->message.cap;
    if (x->message.failed == SHOAL_OK &&
        http_guest_hold_body(x->config->http, x->req.flow, bytes, &x->message_hold)) {
        return true;
    }
    refuse(x, SHOAL_ENOMEM, "no memory for the message now; repeat later");
    return false;
}

/* --- the head --------------------------------------------------------------------------------- */

void grpc_exchange_field(struct grpc_exchange *x, struct slice name, struct slice value)
{
    x->head_bytes += name.len + value.len;
    if (x->head_bytes > GRPC_HEAD_BYTES_MAX || x->req.fields_len == HTTP_FIELDS_MAX) {
        refuse(x, SHOAL_ETOOBIG, "the metadata is too large; up to 64 fields and 80 KiB are read");
        return;
    }
    name.data = arena_strndup(&x->arena, name.data, name.len);
    value.data = arena_strndup(&x->arena, value.data, value.len);
    if (name.data == NULL || value.data == NULL) {
        refuse(x, SHOAL_ENOMEM, err_text(SHOAL_ENOMEM));
        return;
    }
    x->fields[x->req.fields_len++] = (struct http_field){ .name = name, .value = value };
}

/* Returns the value with a terminator. It is empty if the field is missing. */
static struct slice field_of(const struct grpc_exchange *x, const char *name)
{
    struct slice value;
    return http_request_field(&x->req, name, &value) ? value : SLICE_LIT("");
}

static const struct grpc_method *find_method(struct slice path)
{
    for (size_t i = 0; i < grpc_methods_len; i++) {
        if (slice_is(path, grpc_methods[i].path)) {
            return &grpc_methods[i];
        }
    }
    return slice_is(path, health.path) ? &health : NULL;
}

/* The value is a number of up to eight digits, and a unit. */
static bool take_timeout(struct grpc_exchange *x, struct slice text)
{
    static const char units[] = "numSMH";
    static const uint64_t unit_ns[] = {
        1, 1000, NS_PER_MS, NS_PER_S, 60 * NS_PER_S, 3600 * NS_PER_S
    };
    const uint64_t max_ns = CALL_TIMEOUT_S_MAX * NS_PER_S;
    uint64_t count = 0;
    const char *unit = memchr(units, text.data[text.len - 1], sizeof(units) - 1);
    if (unit == NULL || !rest_read_number(slice_make(text.data, text.len - 1), 99999999, &count)) {
        return false;
    }
    const uint64_t ns = unit_ns[unit - units];
    x->req.deadline_ns = x->req.arrived_ns + (count > max_ns / ns ? max_ns : count * ns);
    x->req.deadline_is_given = true;
    return true;
}

static enum shoal_err check_head(struct grpc_exchange *x, struct errbuf *why)
{
    static const char content_type[] = "application/grpc";
    const struct slice timeout = field_of(x, "grpc-timeout");
    const struct slice encoding = field_of(x, "grpc-encoding");
    const char *type = field_of(x, "content-type").data;
    if (!slice_is(field_of(x, ":method"), "POST") ||
        strncmp(type, content_type, sizeof(content_type) - 1) != 0 ||
        type[sizeof(content_type) - 1] == '-') {
        x->http_status = 415;
        return err_refuse(why, "over HTTP/2 this port speaks only gRPC; REST is on the HTTP port");
    }
    if (x->config->needs_tls && !x->is_tls) {
        return err_set(why, SHOAL_EDENIED, "this server speaks gRPC only over TLS");
    }
    x->method = find_method(x->req.target);
    if (x->method == NULL) {
        return err_set(why, SHOAL_EUNSUPPORTED, "the call %.200s", x->req.target.data);
    }
    if (x->config->needs_key && service_is_open(x->config->service) &&
        operation_named(x->method->operation)->right != NEEDS_NOTHING) {
        return err_set(why, SHOAL_EDENIED,
                       "--tls-ca guards this port, so gRPC needs a key; start the server with "
                       "--api-key");
    }
    x->is_gzip = slice_is(encoding, "gzip");
    if (!x->is_gzip && encoding.len > 0 && !slice_is(encoding, "identity")) {
        return err_set(why, SHOAL_EUNSUPPORTED, "the encoding %.40s; use gzip", encoding.data);
    }
    return timeout.len == 0 || take_timeout(x, timeout)
               ? SHOAL_OK
               : err_refuse(why, "grpc-timeout must be up to eight digits and a unit");
}

void grpc_exchange_head(struct grpc_exchange *x)
{
    struct errbuf why = { 0 };
    struct caller caller;
    x->req.target = field_of(x, ":path");
    const enum shoal_err rc = check_head(x, &why);
    if (rc != SHOAL_OK) {
        refuse(x, rc, err_why(&why, rc));
        return;
    }
    struct service *service = x->config->service;
    const struct slice credential = rest_credential(&x->req);
    x->is_stranger = rest_check_remote(service, &x->req, credential, &why) != SHOAL_OK ||
                     service_identify(service, credential, &x->arena, &caller, &why) != SHOAL_OK;
    x->req.flow = x->is_stranger ? 0 : caller.flow;
    (void)hold_request(x);
}

/* --- the message ------------------------------------------------------------------------------ */

/* Returns how many bytes the request has by its prefix, as far as that has come. */
static uint64_t announced(const struct grpc_exchange *x)
{
    const unsigned char *at = (const unsigned char *)x->message.data;
    if (x->message.len < GRPC_PREFIX_LEN) {
        return GRPC_PREFIX_LEN;
    }
    return GRPC_PREFIX_LEN +
           ((uint64_t)at[1] << 24 | (uint64_t)at[2] << 16 | (uint64_t)at[3] << 8 | at[4]);
}

void grpc_exchange_data(struct grpc_exchange *x, struct slice bytes)
{
    const bool is_cut = x->is_stranger && x->message.max > STRANGER_BYTES_MAX;
    const size_t room = (is_cut ? STRANGER_BYTES_MAX : x->message.max) - x->message.len;
    x->received += bytes.len;
    (void)buf_append(&x->message, bytes.data, bytes.len < room ? bytes.len : room);
    if (!hold_request(x)) {
        return;
    }
    if (announced(x) > x->message.max) {
        refuse_size(x);
    } else if (x->received > announced(x)) {
        refuse(x, SHOAL_EINVAL, "a call takes one message, and more has come");
    }
}

uint64_t grpc_exchange_expires_ns(const struct grpc_exchange *x)
{
    return x->req.arrived_ns +
           (limits_of(x)->body_ms + x->received / HTTP_BYTES_PER_MS) * NS_PER_MS;
}

/* Puts the plain message in the place of the compressed one. */
static enum shoal_err inflate_message(struct grpc_exchange *x, struct errbuf *why)
{
    struct buf plain;
    if (!x->is_gzip) {
        return err_refuse(why, "the message is compressed, but grpc-encoding does not say how");
    }
    buf_init(&plain, x->is_stranger ? STRANGER_BYTES_MAX : limits_of(x)->body_bytes_max);
    const enum shoal_err rc = http_coding_decode(HTTP_CODING_GZIP, x->carried.bytes, &plain, why);
    buf_release(&x->message);
    x->message = plain;
    x->carried.bytes = buf_slice(&plain);
    return rc;
}

static enum shoal_err open_message(struct grpc_exchange *x, struct errbuf *why)
{
    if (x->received != announced(x)) {
        return err_refuse(why, "the message is missing or cut short");
    }
    if (x->received > x->message.len) {
        return SHOAL_ETOOBIG;
    }
    x->carried.bytes = buf_part(&x->message, GRPC_PREFIX_LEN, x->message.len - GRPC_PREFIX_LEN);
    return x->message.data[0] != 0 ? inflate_message(x, why) : SHOAL_OK;
}

/* The check may name one of the services, which are all ready or not together. */
static enum shoal_err check_health_request(struct slice message, struct errbuf *why)
{
    struct protobuf_record r;
    struct slice service = { 0 };
    while (message.len > 0) {
        if (!protobuf_take(&message, &r)) {
            return err_refuse(why, "the message is damaged");
        }
        service = r.number == HEALTH_FIELD ? r.bytes : service;
    }
    for (size_t i = 0; i < grpc_methods_len; i++) {
        const char *name = grpc_methods[i].path + 1;
        if (service.len == 0 || slice_equal(service, slice_make(name, strcspn(name, "/")))) {
            return SHOAL_OK;
        }
    }
    return err_set(why, SHOAL_ENOTFOUND, "no such service");
}

static enum shoal_err read_target(struct grpc_exchange *x, const char *path, struct slice *out,
                                  struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(TARGET_BYTES_MAX);
    TRY(open_message(x, why));
    if (x->method == &health) {
        return check_health_request(x->carried.bytes, why);
    }
    TRY(grpc_decode_target(x->method->request, x->carried.bytes, path, &text, why));
    return buf_keep(&text, &x->arena, out);
}

/* Gives the request the method and the target of its operation. A stranger's message that cannot be
 * read leaves the braces in the path, so that the service refuses the sender all the same. */
static enum shoal_err aim(struct grpc_exchange *x, struct errbuf *why)
{
    const struct operation *op = operation_named(x->method->operation);
    struct slice target = slice_from_str(op->path);
    const enum shoal_err rc = read_target(x, op->path, &target, why);
    x->is_unread = rc != SHOAL_OK;
    if (x->is_unread && (!x->is_stranger || op->right == NEEDS_NOTHING)) {
        return rc;
    }
    x->req.method = http_method_parse(op->method, &x->req.head);
    return http_request_set_target(&x->req, target, why);
}

/* --- the reply -------------------------------------------------------------------------------- */

static enum shoal_err put_reply(struct grpc_exchange *x, struct errbuf *why)
{
    if (x->method == &health) {
        protobuf_put_number(&x->reply, HEALTH_FIELD, PROTOBUF_VARINT,
                            x->res.status == 200 ? HEALTH_SERVING : HEALTH_NOT_SERVING);
        return x->reply.failed;
    }
    grpc_status_add_notes(x);
    TRY(x->res.body.failed);
    if (x->method->is_typed) {
        const uint64_t took_ns = clock_mono_ns(limits_of(x)->clock) - x->req.arrived_ns;
        protobuf_put_double(&x->res.body, protobuf_field(x->method->reply, "time")->number,
                            (double)took_ns / (double)NS_PER_S);
        TRY(x->res.body.failed);
        return buf_append_slice(&x->reply, buf_slice(&x->res.body));
    }
    SCOPED(json_free) struct json_doc *doc = NULL;
    const enum shoal_err rc = json_parse(buf_slice(&x->res.body), &doc, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_EPARSE ? err_prefix(why, SHOAL_EUNSUPPORTED, "the reply") : rc;
    }
    return grpc_encode(x->method->reply, json_root(doc), &x->reply, why);
}

/* Compresses the reply if that pays, and fills its prefix. */
static void seal_reply(struct grpc_exchange *x)
{
    struct buf coded;
    const struct slice plain = buf_part(&x->reply, GRPC_PREFIX_LEN, x->reply.len - GRPC_PREFIX_LEN);
    buf_init(&coded, x->reply.max);
    if (x->is_gzip && plain.len >= HTTP_CODING_BYTES_MIN && http_request_is_remote(&x->req) &&
        http_coding_encode(HTTP_CODING_GZIP, plain, &coded)) {
        memcpy(x->reply.data + GRPC_PREFIX_LEN, coded.data, coded.len);
        x->reply.len = GRPC_PREFIX_LEN + coded.len;
        x->reply.data[0] = 1;
    }
    buf_release(&coded);
    char length[8];
    bytes_put_be64(length, x->reply.len - GRPC_PREFIX_LEN);
    memcpy(x->reply.data + 1, length + 4, 4);
}

static void answer(struct grpc_exchange *x)
{
    static const char prefix[GRPC_PREFIX_LEN];
    struct errbuf why = { 0 };
    if (x->res.status >= 400 && x->method != &health) {
        grpc_status_of_response(x);
        return;
    }
    (void)buf_append(&x->reply, prefix, sizeof(prefix));
    enum shoal_err rc = put_reply(x, &why);
    if (rc == SHOAL_ETOOBIG) {
        (void)err_set(&why, rc, "the answer is too large; ask for less at a time");
    } else if (rc == SHOAL_OK && !http_guest_hold_answer(x->config->http, x->req.flow, x->reply.cap,
                                                         &x->reply_hold)) {
        rc = err_set(&why, SHOAL_EBUSY,
                     "too many large answers wait for their clients; repeat later");
    }
    if (rc == SHOAL_OK) {
        seal_reply(x);
    }
    grpc_status_set(x, rc, slice_from_str(rc == SHOAL_OK ? "" : err_why(&why, rc)));
}

/* --- running ---------------------------------------------------------------------------------- */

/* Decodes the body, and has it handled. As over HTTP, a document exists only while a thread works
 * on it, so it does not count among the bodies. */
static void serve(struct grpc_exchange *x)
{
    const struct http_config *limits = limits_of(x);
    struct errbuf why = { 0 };
    struct json_builder builder;
    struct json_value body;
    enum shoal_err rc = SHOAL_OK;
    x->memory.flow = x->req.flow;
    x->memory.deadline_ns = x->req.deadline_ns;
    MEMORY_CLAIMING(&x->memory);
    json_builder_init(&builder, DOCUMENT_GROWTH * limits->body_bytes_max);
    if (x->req.method != HTTP_GET && x->req.method != HTTP_DELETE) {
        rc = grpc_decode_body(x->method->request, x->carried.bytes, &builder, &body, &why);
        x->carried.body = &body;
    }
    x->carried.encoder = x->method->is_typed ? &grpc_points_encoder : NULL;
    x->req.may_wait = x->lane != HTTP_LANE_FAST;
    x->req.pool = http_guest_pool(x->config->http, x->lane);
    if (rc == SHOAL_OK) {
        limits->app.handle(limits->app.arg, &x->req, &x->res);
    } else {
        refuse(x, rc, err_why(&why, rc));
    }
    if (!x->is_answered && !x->res.to_slow_lane) {
        answer(x); /* Its notes may quote the document. */
    }
    x->carried.body = NULL;
    json_builder_release(&builder);
}

/* Calls the application. It returns false if the request has moved to the slow lane. */
static bool handle(struct grpc_exchange *x)
{
    const struct http_config *limits = limits_of(x);
    if (atomic_load(&x->is_canceled) ||
        (x->req.deadline_is_given && clock_mono_ns(limits->clock) >= x->req.deadline_ns)) {
        refuse(x, SHOAL_ETIMEOUT, "the client gave the call up before its turn");
        return true;
    }
    serve(x);
    if (x->res.to_slow_lane) {
        x->res.to_slow_lane = false;
        x->lane = HTTP_LANE_SLOW;
        return false;
    }
    return true;
}

static void submit(struct grpc_exchange *x);

static void run_job(void *arg)
{
    struct grpc_exchange *x = arg;
    if (handle(x)) {
        x->done(x);
    } else {
        submit(x);
    }
}

static bool must_wait(const struct grpc_exchange *x)
{
    return x->req.begin_at_ns > 0 && x->req.begin_at_ns > clock_mono_ns(limits_of(x)->clock);
}

static void submit(struct grpc_exchange *x)
{
    struct pool *pool = http_guest_pool(x->config->http, x->lane);
    x->job = (struct pool_job){ .turn.flow = x->req.flow, .run = run_job, .arg = x };
    const enum shoal_err rc = must_wait(x) ? pool_submit_at(pool, &x->job, x->req.begin_at_ns)
                                           : pool_submit(pool, &x->job);
    if (rc == SHOAL_OK) {
        return;
    }
    struct errbuf why = { 0 };
    if (rc == SHOAL_ECANCELED) {
        (void)err_set(&why, rc, "the server is stopping");
    } else {
        (void)err_set_later(&why, rc, "too many requests wait already",
                            pool_retry_after_s(pool, x->req.flow));
    }
    refuse_for(x, &why);
    x->done(x);
}

static void admit(struct grpc_exchange *x)
{
    struct errbuf why = { 0 };
    const struct http_app *app = &limits_of(x)->app;
    const enum shoal_err rc = aim(x, &why);
    if (rc == SHOAL_ETOOBIG) {
        refuse_size(x);
    } else if (rc != SHOAL_OK) {
        refuse(x, rc == SHOAL_EPARSE ? SHOAL_EINVAL : rc, err_why(&why, rc));
    }
    if (x->is_answered || !hold_request(x)) {
        return;
    }
    x->lane = app->admit(app->arg, &x->req, &x->res);
    if (x->lane == HTTP_LANE_REFUSED) {
        grpc_status_of_response(x);
    } else if (x->is_unread) {
        refuse(x, SHOAL_EUNAVAILABLE, "the key was not known yet when the call began; repeat it");
    }
}

void grpc_exchange_run(struct grpc_exchange *x, bool may_stay,
                       void (*done)(struct grpc_exchange *x))
{
    x->done = done;
    admit(x);
    struct pool *fast = http_guest_pool(x->config->http, HTTP_LANE_FAST);
    struct pool_guest guest = { .flow = x->req.flow };
    bool is_done = x->is_answered || (x->lane == HTTP_LANE_INLINE && handle(x));
    if (!is_done && may_stay && x->lane == HTTP_LANE_FAST && !must_wait(x) &&
        pool_enter(fast, &guest)) {
        is_done = handle(x);
        pool_leave(fast, &guest);
    }
    if (is_done) {
        done(x);
    } else {
        submit(x);
    }
}
