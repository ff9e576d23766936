#include "server/front/http/call.h"

#include "base/hash.h"
#include "base/json/json_codec.h"
#include "server/front/http/args.h"
#include "server/front/http/form.h"
#include "server/front/http/routes.h"
#include "wire/streams.h"

#include <assert.h>

/* Room for the path of a write to a collection of any name. */
#define OPERATION_TEXT_MAX 1024
/* One event of a streamed reply has at most so many bytes. */
#define EVENT_MAX (16u << 20)

/* --- decoding --------------------------------------------------------------------------------- */

static void free_doc(void *doc)
{
    json_free(doc);
}

static enum shoal_err parse_body(struct rest_call *call, struct slice text, struct json_value *out)
{
    const struct http_message *message = call->req->message;
    if (message != NULL && message->body != NULL) {
        *out = *message->body;
        return SHOAL_OK;
    }
    if (call->doc == NULL) {
        struct json_doc *doc = NULL;
        TRY(json_parse(text, &doc, &call->base.why));
        TRY(call_defer(&call->base, free_doc, doc));
        call->doc = doc;
    }
    *out = json_root(call->doc);
    return SHOAL_OK;
}

enum shoal_err rest_body(struct rest_call *call, struct json_value *out)
{
    return call->req->body.len > 0 || call->req->message != NULL
               ? parse_body(call, call->req->body, out)
               : err_set(&call->base.why, SHOAL_EPARSE, "the body is missing; send a JSON object");
}

enum shoal_err rest_body_or_empty(struct rest_call *call, struct json_value *out)
{
    return parse_body(call, call->req->body.len > 0 ? call->req->body : SLICE_LIT("{}"), out);
}

/* The path, and the method where a path has two that write. No argument changes what is written, so
 * none counts. The ending is a part of the ids that shards have stored. */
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
    seed += req->method == HTTP_PATCH;
    if (path_len + sizeof(usual_query) > sizeof(text)) {
        return hash64_seeded(req->target.data, path_len, seed);
    }
    size_t len = slice_put(text, sizeof(text), 0, slice_make(req->target.data, path_len));
    len = slice_put(text, sizeof(text), len, slice_from_str(usual_query));
    return hash64_seeded(text, len, seed + len);
}

void rest_take_write_id(struct rest_call *call)
{
    struct slice key;
    if (!http_request_field(call->req, "Idempotency-Key", &key) || key.len == 0) {
        return;
    }
    const struct slice tenant = call->base.caller->account;
    for (uint64_t half = 0; half < 2; half++) {
        uint64_t h = hash64_seeded(tenant.data, tenant.len, half + tenant.len);
        h = hash_operation(call->req, h);
        h = hash64_seeded(key.data, key.len, h + key.len);
        memcpy(call->write_id + 8 * half, &h, sizeof(h));
    }
    call->base.write_id = call->write_id;
}

/* --- replies other than one JSON value -------------------------------------------------------- */

enum shoal_err rest_text(struct rest_call *call, const char *content_type, struct buf **out)
{
    assert(call->form == ROUTE_BARE);
    if (call->res == NULL) {
        return err_set(&call->base.why, SHOAL_EUNSUPPORTED,
                       "this answer is text; ask for it by HTTP");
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
    assert(call->form == ROUTE_RESULT);
    call->accepted = true;
    json_put_null(&call->w);
    rest_status(call, 202);
}

/* Sends the head of a streamed reply. After an error nothing was sent. */
static enum shoal_err begin_events(struct rest_call *call)
{
    struct http_response *res = call->res;
    assert(!call->base.is_streaming);
    if (res == NULL && call->stream == NULL) {
        return err_set(&call->base.why, SHOAL_EUNSUPPORTED,
                       "an answer in pieces wants HTTP, or a stream of the wire");
    }
    buf_reset(call->body);
    if (res != NULL) {
        res->content_type = call->form == ROUTE_OLLAMA ? "application/x-ndjson"
                                                       : "text/event-stream; charset=utf-8";
        http_response_field(res, "Cache-Control", "no-cache");
        rest_add_limit_fields(call);
    }
    const enum shoal_err rc = res == NULL ? SHOAL_OK : http_stream_begin(res, &call->http_stream);
    call->base.is_streaming = rc == SHOAL_OK;
    return rc;
}

/* Over HTTP these are server-sent events, each with its name if that is not NULL, or in Ollama's
 * form bare lines. Our JSON has no line breaks. */
static bool send_event(struct rest_call *call, const char *name, struct slice json)
{
    if (call->res == NULL) {
        return clock_mono_ns(call->base.ctx.clock) < call->base.ctx.deadline_ns &&
               stream_push(call->stream, json);
    }
    struct buf line;
    buf_init(&line, EVENT_MAX);
    const bool is_bare = call->form == ROUTE_OLLAMA;
    if (name != NULL) {
        (void)buf_printf(&line, "event: %s\n", name);
    }
    (void)buf_append_str(&line, is_bare ? "" : "data: ");
    (void)buf_append_slice(&line, json);
    (void)buf_append_str(&line, is_bare ? "\n" : "\n\n");
    const bool is_sent = line.failed == SHOAL_OK &&
                         http_stream_push(call->http_stream, buf_slice(&line),
                                          call->base.ctx.deadline_ns);
    buf_release(&line);
    return is_sent;
}

static bool send_unless_stopping(struct rest_call *call, const char *name, struct slice json)
{
    assert(call->base.is_streaming);
    call->events_cut = call->events_cut || atomic_load(&call->base.service->is_stopping);
    call->base.reply_bytes += json.len;
    return !call->events_cut && send_event(call, name, json);
}

bool rest_event(struct rest_call *call, struct slice json)
{
    return send_unless_stopping(call, NULL, json);
}

/* A reply that was cut must not look like one that came to its end. */
static enum shoal_err tell_cut(struct rest_call *call)
{
    struct buf json;
    const enum shoal_err rc = err_set(&call->base.why, SHOAL_ECANCELED, "the server is stopping");
    buf_init(&json, EVENT_MAX);
    if (rest_form_event(call->form, &json, rc, &call->base.why) == SHOAL_OK) {
        (void)send_event(call, NULL, buf_slice(&json)); /* This is the last try. */
    }
    buf_release(&json);
    return rc;
}

/* --- what the service asks of this front ------------------------------------------------------ */

/* OpenAI names an event that is one of several kinds. */
static const char *event_name(const struct operation *op, const void *event)
{
    const struct json_key *variants = op->handler->event->variants;
    return op->form == ROUTE_OPENAI && variants != NULL ? variants[*(const unsigned *)event].name
                                                        : NULL;
}

static enum shoal_err emit(struct call *base, const void *event)
{
    struct rest_call *call = (struct rest_call *)base;
    SCOPED(buf_release) struct buf json = buf_make(EVENT_MAX);
    TRY(json_encode(call->base.operation->handler->event, event, &json));
    if (!base->is_streaming) {
        TRY(begin_events(call));
    }
    return send_unless_stopping(call, event_name(call->base.operation, event), buf_slice(&json))
               ? SHOAL_OK
               : SHOAL_ECANCELED;
}

/* Over NNG only a stream notices that its client has gone. */
static bool is_abandoned(struct call *base)
{
    const struct rest_call *call = (const struct rest_call *)base;
    return call->res != NULL ? http_response_is_unwanted(call->res)
                             : call->stream != NULL && stream_is_canceled(call->stream);
}

/* --- running ---------------------------------------------------------------------------------- */

static enum shoal_err work(struct call *base)
{
    struct rest_call *call = (struct rest_call *)base;
    call->doc = NULL;
    call->ignored = (struct slice){ 0 }; /* An earlier run has freed the body that it quotes. */
    base->reply_bytes = 0;
    buf_reset(call->body);
    const bool is_json = call->req->message == NULL || call->req->message->encoder == NULL;
    if (is_json) {
        rest_form_begin(call);
    }
    enum shoal_err rc = base->operation->route != NULL ? base->operation->route(call)
                                                       : rest_by_types(call);
    const bool is_file = call->res != NULL && call->res->has_file;
    if (rc == SHOAL_OK && is_json && !base->is_streaming && !is_file) {
        rest_form_end(call);
    }
    base->reply_bytes += call->body->len + (is_file ? call->res->file_bytes : 0);
    return call->events_cut ? tell_cut(call) : rc;
}

/* libshoal, the only client of NNG, repeats a refused request, and shows the download meanwhile. */
static bool waits_for_downloads(const struct rest_call *call)
{
    struct slice preference;
    return call->res != NULL && !(http_request_field(call->req, "Prefer", &preference) &&
                                  slice_is(preference, "wait=0"));
}

enum shoal_err rest_run(struct rest_call *call)
{
    static const struct call_front front = { .emit = emit, .is_abandoned = is_abandoned };
    struct call *base = &call->base;
    base->front = &front;
    base->request_bytes =
        (call->req->message != NULL ? call->req->message->bytes : call->req->body).len;
    base->wants_events = call->stream != NULL;
    if (!waits_for_downloads(call)) {
        base->ctx.download_deadline_ns = 0;
    }
    rest_take_write_id(call);
    const struct operation *op = base->operation;
    const unsigned others = route_reads_query(op, op->handler) ? REST_ARGS_OTHERS : 0;
    TRY(rest_args_parse(call->req, op->options | others, &base->options, &base->why));
    if ((op->flags & OPERATION_READS) == 0 &&
        slice_begins(slice_from_str(op->path), "/v1/collections/")) {
        TRY(rest_args_refuse_conditions(call->req, &base->why));
    }
    return service_run(base, work);
}
