/* The forms of the APIs: what stands around a reply, errors, and the fields that tell of limits.
 *
 * Threads: as call.h. */
#ifndef SHOAL_SERVER_FRONT_HTTP_FORM_H
#define SHOAL_SERVER_FRONT_HTTP_FORM_H

#include "server/front/http/call.h"

/* These open and close what the form puts around the route's value. */
void rest_form_begin(struct rest_call *call);
void rest_form_end(struct rest_call *call);

/* Returns whether the form is that of a model server's API, and not Qdrant's or Shoal's own. */
bool rest_form_is_of_models(enum route_form form);
unsigned rest_form_status(enum route_form form, enum shoal_err code);
/* Appends the whole body of the call's error. */
enum shoal_err rest_form_error(const struct rest_call *call, struct buf *out, enum shoal_err code);
/* Appends an error as an event, in the place of those that do not come: an error of OpenAI or
 * Ollama, or {"type": "error", "code", "message"}. */
enum shoal_err rest_form_event(enum route_form form, struct buf *out, enum shoal_err code,
                               const struct errbuf *why);

/* Adds RateLimit, RateLimit-Policy and, after a refusal, Retry-After to the call's response.
 * OpenAI's form also gets the fields that its clients know. */
void rest_add_limit_fields(struct rest_call *call);
/* Adds Retry-After to a failure that passes by itself, unless a limit has done so. */
void rest_add_retry_field(struct rest_call *call, unsigned status);

#endif
