#include "server/front/v1/typed.h"

#include "server/front/http/form.h"
#include "server/front/http/routes.h"
#include "server/service/request.h"

#define ERROR_EVENT_MAX (1U << 16)

enum shoal_err rest_reply(struct rest_call *call, const void *request)
{
    const struct handler *h = call->route->handler;
    void *reply = arena_array(call->base.arena, 1, h->reply->size);
    const enum shoal_err rc = reply == NULL ? SHOAL_ENOMEM : h->run(&call->base, request, reply);
    if (rc == SHOAL_OK && !call->base.is_streaming) {
        json_type_write(&call->w, h->reply, reply);
        if (h->beside != NULL) {
            json_type_write_members(&call->w, h->beside, reply);
        }
    }
    return rc;
}

enum shoal_err rest_by_types(struct rest_call *call)
{
    const struct handler *h = call->route->handler;
    struct json_value body;
    void *request = NULL;
    enum shoal_err rc = SHOAL_OK;
    if (h->request != NULL) {
        rc = h->body_is_optional ? rest_body_or_empty(call, &body) : rest_body(call, &body);
    }
    rc = rc == SHOAL_OK ? request_read(&call->base, h, &body, &request) : rc;
    return rc == SHOAL_OK ? rest_reply(call, request) : rc;
}

/* The clients of OpenAI and Ollama raise an error that comes in the place of an event. */
enum shoal_err rest_in_dialect(struct rest_call *call)
{
    const enum shoal_err rc = rest_by_types(call);
    struct buf json;
    buf_init(&json, ERROR_EVENT_MAX);
    if (rc != SHOAL_OK && call->base.is_streaming &&
        rest_form_event(call->route->form, &json, rc, &call->base.why) == SHOAL_OK) {
        (void)rest_event(call, buf_slice(&json));
    }
    buf_release(&json);
    return rc;
}
