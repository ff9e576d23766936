#include "server/front/v1/typed.h"

#include "base/err_cause.h"
#include "base/json/json_literal.h"
#include "base/scope.h"
#include "server/front/http/args.h"
#include "server/front/http/form.h"
#include "server/front/http/routes.h"
#include "server/service/points/collections.h"
#include "server/service/request.h"

#define ERROR_EVENT_MAX (1U << 16)
#define ARGUMENT_NUMBER_MAX (UINT64_C(1) << 59)

enum shoal_err rest_reply(struct rest_call *call, const void *request)
{
    const struct handler *h = call->base.operation->handler;
    void *reply = arena_array(call->base.arena, 1, h->reply->size);
    TRY_ALLOC(reply);
    TRY(h->run(&call->base, request, reply));
    if (!call->base.is_streaming) {
        json_type_write(&call->w, h->reply, reply);
        if (h->beside != NULL) {
            json_type_write_members(&call->w, h->beside, reply);
        }
    }
    return SHOAL_OK;
}

static struct json_kv argument_as_member(const struct json_key *key, struct slice value)
{
    uint64_t number = 0;
    if (key == NULL || key->type == &json_slice_type) {
        return KV(NULL, value);
    }
    if (slice_is(value, "true") || slice_is(value, "false")) {
        return KV_BOOL(NULL, slice_is(value, "true"));
    }
    return rest_read_number(value, ARGUMENT_NUMBER_MAX, &number) ? KV(NULL, number)
                                                                 : KV(NULL, value);
}

/* Gives the arguments of the query that are no options, as an object of the handler's type. */
static enum shoal_err read_query(struct rest_call *call, struct json_value *out)
{
    const struct operation *op = call->base.operation;
    const struct json_type *t = op->handler->request;
    SCOPED(buf_release) struct buf text = buf_make(call->base.arena->max);
    struct json_writer w;
    json_writer_init(&w, &text);
    json_begin_object(&w);
    for (size_t i = 0; i < call->req->args_len; i++) {
        const struct http_field *a = &call->req->args[i];
        const struct json_key *key = json_find_key(t->keys, t->keys_len, a->name);
        if (rest_args_has(op->options, a->name)) {
            continue;
        }
        /* A mistyped `if_version` must not go unnoticed. OpenAI's clients add their own. */
        if (key == NULL && op->form != ROUTE_OPENAI) {
            return rest_args_refuse(a->name, op->options, t, &call->base.why);
        }
        json_key_slice(&w, a->name);
        JSON_ADD(&w, argument_as_member(key, a->value));
    }
    json_end_object(&w);
    TRY(text.failed);
    return request_parse(&call->base, buf_slice(&text), out);
}

/* Only Shoal's own routes say more, since the clients of other APIs know the words. */
static bool says_more(const struct rest_call *call)
{
    return slice_begins(slice_from_str(call->base.operation->path), "/v1/collections/");
}

/* Adds the keys of the type to the refusal of a body that has another. */
static void name_keys(const struct json_type *t, struct json_value body, struct errbuf *why)
{
    SCOPED(buf_release) struct buf names = buf_make(ERRBUF_TEXT_MAX);
    bool has_other = false;
    struct slice name;
    struct json_value v;
    for (size_t k = 0; k < t->keys_len; k++) {
        if (t->keys[k].name == NULL) { /* It stands for the keys of another type. */
            return;
        }
        (void)buf_printf(&names, "%s%s", k > 0 ? ", " : "; the keys are ", t->keys[k].name);
    }
    for (struct json_iter it = json_iter(body);
         json_kind(body) == JSON_OBJECT && json_next(&it, &name, &v);) {
        has_other |= json_kind(v) != JSON_NULL && json_find_key(t->keys, t->keys_len, name) == NULL;
    }
    if (has_other && names.len > 0) {
        (void)slice_put(why->text, sizeof(why->text), strlen(why->text), buf_slice(&names));
    }
}

static enum shoal_err read_and_reply(struct rest_call *call)
{
    const struct handler *h = call->base.operation->handler;
    struct json_value body;
    void *request = NULL;
    if (route_reads_query(call->base.operation, h)) {
        TRY(read_query(call, &body));
    } else if (h->request != NULL) {
        TRY(h->body_is_optional ? rest_body_or_empty(call, &body) : rest_body(call, &body));
    }
    const enum shoal_err read = request_read(&call->base, h, &body, &request);
    if ((read == SHOAL_EINVAL || read == SHOAL_EPARSE) && h->request != NULL && says_more(call)) {
        name_keys(h->request, body, &call->base.why);
    }
    TRY(read);
    return rest_reply(call, request);
}

enum shoal_err rest_by_types(struct rest_call *call)
{
    const enum shoal_err rc = read_and_reply(call);
    if (rc == SHOAL_ENOTFOUND && err_has_cause(&call->base.why, ERR_CAUSE_COLLECTION_MISSING) &&
        says_more(call)) {
        collections_suggest(&call->base);
    }
    return rc;
}

/* The clients of OpenAI and Ollama raise an error that comes in the place of an event. */
enum shoal_err rest_in_dialect(struct rest_call *call)
{
    const enum shoal_err rc = rest_by_types(call);
    SCOPED(buf_release) struct buf json = buf_make(ERROR_EVENT_MAX);
    if (rc != SHOAL_OK && call->base.is_streaming &&
        rest_form_event(call->form, &json, rc, &call->base.why) == SHOAL_OK) {
        (void)rest_event(call, buf_slice(&json));
    }
    return rc;
}
