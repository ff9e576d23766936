#include "server/front/http/call.h"

#include "base/hash.h"
#include "server/front/http/run.h"
#include "server/service/operation_id.h"
#include "wire/streams.h"

#include <assert.h>

/* Room for the path of a write to a collection of any name. */
#define OPERATION_TEXT_MAX 1024

void rest_lap(struct rest_call *call, enum rest_stage stage)
{
    const uint64_t now = clock_mono_ns(call->ctx.clock);
    call->stage_ns[stage] += now - call->lap_ns;
    call->lap_ns = now;
}

bool rest_may_wait(struct rest_call *call)
{
    if (call->res == NULL || call->res->conn == NULL || call->req->may_wait) {
        return true;
    }
    call->res->to_slow_lane = true;
    return false;
}

/* --- reading -------------------------------------------------------------------------------- */

struct slice rest_param(const struct rest_call *call, size_t n)
{
    return route_param(call->route, call->req, n);
}

static enum shoal_err parse_body(struct rest_call *call, struct slice text, struct json_value *out)
{
    if (call->doc == NULL) {
        enum shoal_err rc = json_parse(text, &call->doc, &call->why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    *out = json_root(call->doc);
    return SHOAL_OK;
}

enum shoal_err rest_body(struct rest_call *call, struct json_value *out)
{
    return call->req->body.len > 0
               ? parse_body(call, call->req->body, out)
               : err_set(&call->why, SHOAL_EPARSE, "the body is missing; send a JSON object");
}

enum shoal_err rest_body_or_empty(struct rest_call *call, struct json_value *out)
{
    return parse_body(call, call->req->body.len > 0 ? call->req->body : SLICE_LIT("{}"), out);
}

enum shoal_err rest_collection_named(const struct rest_call *call, struct slice name,
                                     struct collection **out, struct errbuf *why)
{
    return caller_collection(call->caller, call->gateway, name, out, why);
}

enum shoal_err rest_collection(struct rest_call *call, struct collection **out)
{
    const struct slice name = rest_param(call, 0);
    enum shoal_err rc = SHOAL_OK;
    if (call->collection == NULL && name.len > CATALOG_NAME_MAX) {
        rc = err_set_about(&call->why, ERR_ABOUT_REQUEST, SHOAL_EVALIDATION,
                           "Validation error in path parameters: [collection_name: a name of %zu "
                           "bytes; names have up to %d]",
                           name.len, CATALOG_NAME_MAX);
    } else if (call->collection == NULL) {
        rc = rest_collection_named(call, name, &call->collection, &call->why);
    }
    *out = call->collection;
    return rc;
}

enum shoal_err rest_other_collection(struct rest_call *call, struct slice name,
                                     const struct collection **out, struct errbuf *why)
{
    *out = NULL;
    for (const struct rest_held *h = call->held; h != NULL; h = h->next) {
        if (slice_is(name, h->collection->name)) {
            *out = h->collection;
            return SHOAL_OK;
        }
    }
    struct rest_held *held = arena_array(call->arena, 1, sizeof(*held));
    if (held == NULL) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = rest_collection_named(call, name, &held->collection, why);
    if (rc == SHOAL_ENOTFOUND) {
        return err_set(why, rc, "Collection %.*s not found", (int)name.len, name.data);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    held->next = call->held;
    call->held = held;
    *out = held->collection;
    return SHOAL_OK;
}

/* The path, and the method where a path has two that write. No argument changes what is written, so
 * none counts. The text ends as most targets do, because versions up to commit 60f6744 hash the
 * whole target: the operator's repeat is then known across an upgrade. */
static uint64_t hash_operation(const struct http_request *req, uint64_t seed)
{
    static const char usual_query[] = "?wait=true";
    char text[OPERATION_TEXT_MAX];
    const char *query = req->target.len > 0 ? memchr(req->target.data, '?', req->target.len) : NULL;
    size_t path_len = query != NULL ? (size_t)(query - req->target.data) : req->target.len;
    while (path_len > 0 && req->target.data[path_len - 1] == '/') {
        path_len--;
    }
    if (req->method == HTTP_DELETE ||
        (req->method == HTTP_PUT && slice_is(req->segments[req->segments_len - 1], "payload"))) {
        seed = ~seed;
    }
    if (path_len + sizeof(usual_query) > sizeof(text)) {
        return hash64_seeded(req->target.data, path_len, seed);
    }
    size_t len = slice_put(text, sizeof(text), 0, slice_make(req->target.data, path_len));
    len = slice_put(text, sizeof(text), len, slice_from_str(usual_query));
    return hash64_seeded(text, len, seed + len);
}

void rest_operation_id(const struct rest_call *call, uint8_t out[16])
{
    struct slice key;
    if (!http_request_field(call->req, "Idempotency-Key", &key) || key.len == 0) {
        const struct rand_source *r = gateway_rand(call->gateway);
        r->fill(r->arg, out, 16);
        return;
    }
    const struct slice target = call->req->target;
    const bool is_former = operation_ids_are_former(call->gateway);
    for (uint64_t half = 0; half < 2; half++) {
        uint64_t h = hash64_seeded(call->tenant.data, call->tenant.len, half + call->tenant.len);
        h = is_former ? hash64_seeded(target.data, target.len, h + target.len)
                      : hash_operation(call->req, h);
        h = hash64_seeded(key.data, key.len, h + key.len);
        memcpy(out + 8 * half, &h, sizeof(h));
    }
    if (!is_former) {
        operation_id_bind(call->caller, call->collection, out);
    }
}

/* --- limits --------------------------------------------------------------------------------- */

struct strict_request rest_strict(struct rest_call *call)
{
    return (struct strict_request){ .collection = call->collection,
                                    .ctx = &call->ctx,
                                    .timeout_s = call->args.timeout_s,
                                    .retry_after_s = &call->retry_after_s,
                                    .why = &call->why };
}

enum shoal_err rest_reserve_tokens(struct rest_call *call, uint32_t wanted, uint32_t *granted)
{
    const struct limit_cost cost = { .amount = { [LIMIT_GENERATED_TOKENS] = wanted },
                                     .some = LIMIT_GENERATED_TOKENS,
                                     .least = REST_ANSWER_TOKENS_MIN };
    const enum shoal_err rc = budget_take(call->ctx.budget, &cost, &call->answer, &call->why);
    *granted = rc == SHOAL_OK ? (uint32_t)call->answer.cost.amount[LIMIT_GENERATED_TOKENS] : wanted;
    assert(*granted <= wanted);
    return rc;
}

void rest_settle_tokens(struct rest_call *call, uint64_t actual)
{
    const struct limit_cost cost = { .amount = { [LIMIT_GENERATED_TOKENS] = actual } };
    call->ctx.used->amount[LIMIT_GENERATED_TOKENS] += actual;
    budget_settle(call->ctx.budget, &call->answer, &cost);
}

/* --- answers other than one JSON value ------------------------------------------------------ */

enum shoal_err rest_text(struct rest_call *call, const char *content_type, struct buf **out)
{
    assert(call->route->form == ROUTE_BARE);
    if (call->res == NULL) {
        return err_set(&call->why, SHOAL_EUNSUPPORTED, "this answer is text; ask for it by HTTP");
    }
    call->res->content_type = content_type;
    *out = call->body;
    return SHOAL_OK;
}

void rest_status(struct rest_call *call, unsigned status)
{
    if (call->res != NULL) {
        call->res->status = status;
    }
}

void rest_accepted(struct rest_call *call)
{
    assert(call->route->form == ROUTE_RESULT);
    call->accepted = true;
    json_put_null(&call->w);
    rest_status(call, 202);
}

bool rest_wants_events(const struct rest_call *call)
{
    return call->stream != NULL;
}

enum shoal_err rest_events_begin(struct rest_call *call)
{
    assert(!call->events_begun);
    const enum shoal_err rc = call->carrier->begin(call);
    if (rc == SHOAL_EUNSUPPORTED) {
        return err_set(&call->why, rc, "an answer in pieces wants HTTP, or a stream of the wire");
    }
    call->events_begun = rc == SHOAL_OK;
    return rc;
}

bool rest_event(struct rest_call *call, struct slice json)
{
    assert(call->events_begun);
    call->events_cut = call->events_cut || rest_is_stopping(call->rest);
    call->events_bytes += json.len;
    return !call->events_cut && call->carrier->event(call, json);
}

bool rest_is_unwanted(struct rest_call *call)
{
    return call->carrier != NULL && call->carrier->is_unwanted(call);
}

/* --- carriers ------------------------------------------------------------------------------- */

static enum shoal_err http_begin(struct rest_call *call)
{
    struct http_response *res = call->res;
    buf_reset(call->body);
    res->content_type = "text/event-stream; charset=utf-8";
    http_response_field(res, "Cache-Control", "no-cache");
    if (call->ctx.budget != NULL) {
        rest_add_limit_fields(res, call->arena, call->route->form, &call->ctx.budget->told);
    }
    return http_stream_begin(res, &call->http_stream);
}

/* Server-sent events, as the WHATWG's HTML standard has them. Our JSON has no line breaks. */
static bool http_event(struct rest_call *call, struct slice json)
{
    struct buf *line = &call->event;
    buf_reset(line);
    (void)buf_append_str(line, "data: ");
    (void)buf_append_slice(line, json);
    (void)buf_append_str(line, "\n\n");
    return line->failed == SHOAL_OK &&
           http_stream_push(call->http_stream, buf_slice(line), call->ctx.deadline_ns);
}

static bool http_is_unwanted(struct rest_call *call)
{
    return http_response_is_unwanted(call->res);
}

const struct rest_carrier rest_carrier_http = { .begin = http_begin,
                                                .event = http_event,
                                                .is_unwanted = http_is_unwanted };

static enum shoal_err wire_begin(struct rest_call *call)
{
    buf_reset(call->body);
    return call->stream == NULL ? SHOAL_EUNSUPPORTED : SHOAL_OK;
}

static bool wire_event(struct rest_call *call, struct slice json)
{
    return clock_mono_ns(call->ctx.clock) < call->ctx.deadline_ns &&
           stream_push(call->stream, json);
}

/* Of a plain call the wire does not tell. */
static bool wire_is_unwanted(struct rest_call *call)
{
    return call->stream != NULL && stream_is_canceled(call->stream);
}

const struct rest_carrier rest_carrier_wire = { .begin = wire_begin,
                                                .event = wire_event,
                                                .is_unwanted = wire_is_unwanted };
