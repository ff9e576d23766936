/* The route that answers a question from documents. */
#include "server/rag/answer/ask.h"
#include "server/front/http/call.h"
#include "server/front/v1/documents_handlers.h"
#include "server/front/v1/part.h"

struct ask_response {
    struct rest_call *call;
    enum shoal_err rc;
    bool as_events;
    bool stopped; /* the listener went away */
};

/* Puts an event's members, all but its type, into the one object that is the answer. Tokens are
 * left out: the last event has them all. */
static enum shoal_err merge_event(struct rest_call *call, struct slice json)
{
    struct json_doc *doc = NULL;
    struct json_value type;
    struct slice word = { NULL, 0 };
    enum shoal_err rc = json_parse(json, &doc, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (json_get(json_root(doc), "type", &type)) {
        (void)json_string(type, &word);
    }
    if (!slice_is(word, "token") && !slice_is(word, "error")) {
        struct slice key;
        struct json_value v;
        for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &key, &v);) {
            if (!slice_is(key, "type")) {
                json_key_slice(&call->w, key);
                json_put_value(&call->w, v);
            }
        }
    }
    json_free(doc);
    return SHOAL_OK;
}

static bool on_event(void *arg, struct slice json)
{
    struct ask_response *a = arg;
    if (!a->as_events) {
        a->rc = merge_event(a->call, json);
    } else if (!a->call->base.is_streaming) {
        a->rc = rest_events_begin(a->call);
    }
    if (a->rc == SHOAL_OK && a->as_events) {
        a->stopped = !rest_event(a->call, json);
    }
    return a->rc == SHOAL_OK && !a->stopped;
}

static bool is_gone(void *arg)
{
    struct ask_response *a = arg;
    if (call_is_abandoned(&a->call->base)) {
        a->rc = err_set(&a->call->base.why, SHOAL_ECANCELED, "the client has gone");
    }
    return a->rc != SHOAL_OK;
}

static enum shoal_err answer(struct rest_call *call, const struct collection *c,
                             struct ask_request *request)
{
    struct ask_response a = { .call = call,
                              .as_events = request->stream || call->base.wants_events };
    uint64_t tokens = 0;
    enum shoal_err rc = rest_part_reserve_answer(call, request);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!a.as_events) {
        json_begin_object(&call->w);
    }
    const struct ask_listener l = { .emit = on_event, .is_gone = is_gone, .arg = &a };
    rc = ask_run(call->base.gateway, c, &call->base.ctx, request, &l, &tokens, &call->base.why);
    call_settle_tokens(&call->base, tokens);
    if (!a.as_events) {
        json_end_object(&call->w);
    }
    return a.rc != SHOAL_OK ? a.rc : rc;
}

enum shoal_err rest_ask(struct rest_call *call)
{
    struct json_value body;
    const struct collection *c = NULL;
    struct ask_request request;
    enum shoal_err rc = rest_part_begin(call, &body, &c);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = ask_parse(body, call->base.arena, &request, &call->base.why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = rest_part_hold_passages(call, c, request.limit, request.filter);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return answer(call, c, &request);
}
