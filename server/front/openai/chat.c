/* The route of a chat. Like the other operations of OpenAI's API it is decoded and encoded by its
 * types (server/service/openai_requests.c, openai_replies.c), but its stream has an end of its own.
 */
#include "server/front/http/form.h"
#include "server/front/http/routes.h"

#define ERROR_EVENT_MAX (1u << 16)

/* OpenAI's clients raise an error that comes in the place of a chunk. NNG itself tells where a
 * stream ends, so "[DONE]" is sent only over HTTP. */
static void end_events(struct rest_call *call, enum shoal_err rc)
{
    struct buf json;
    buf_init(&json, ERROR_EVENT_MAX);
    if (rc == SHOAL_OK && !call->base.wants_events) {
        (void)rest_event(call, SLICE_LIT("[DONE]"));
    } else if (rc != SHOAL_OK &&
               rest_form_event(ROUTE_OPENAI, &json, rc, &call->base.why) == SHOAL_OK) {
        (void)rest_event(call, buf_slice(&json));
    }
    buf_release(&json);
}

enum shoal_err rest_chat(struct rest_call *call)
{
    const enum shoal_err rc = rest_by_types(call);
    if (call->base.is_streaming) {
        end_events(call, rc);
    }
    return rc;
}
