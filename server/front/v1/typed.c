#include "server/front/v1/typed.h"

#include "base/scope.h"
#include "server/front/http/form.h"
#include "server/front/http/routes.h"
#include "server/service/request.h"

#define ERROR_EVENT_MAX (1U << 16)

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

enum shoal_err rest_by_types(struct rest_call *call)
{
    const struct handler *h = call->base.operation->handler;
    struct json_value body;
    void *request = NULL;
    if (h->request != NULL) {
        TRY(h->body_is_optional ? rest_body_or_empty(call, &body) : rest_body(call, &body));
    }
    TRY(request_read(&call->base, h, &body, &request));
    return rest_reply(call, request);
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
