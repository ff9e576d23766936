#include "server/front/v1/typed.h"

#include "server/front/http/routes.h"
#include "server/service/request.h"

enum shoal_err rest_reply(struct rest_call *call, const void *request)
{
    const struct handler *h = call->base.operation->handler;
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
    const struct handler *h = call->base.operation->handler;
    struct json_value body;
    void *request = NULL;
    enum shoal_err rc = SHOAL_OK;
    if (h->request != NULL) {
        rc = h->body_is_optional ? rest_body_or_empty(call, &body) : rest_body(call, &body);
    }
    rc = rc == SHOAL_OK ? request_read(&call->base, &body, &request) : rc;
    return rc == SHOAL_OK ? rest_reply(call, request) : rc;
}
