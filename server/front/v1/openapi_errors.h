/* The errors of /openapi.json: which statuses an operation can answer, and in which form.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_V1_OPENAPI_ERRORS_H
#define SHOAL_SERVER_FRONT_V1_OPENAPI_ERRORS_H

#include "base/json/json_schema.h"
#include "server/front/http/route.h"

/* Writes the operation's errors as members of its "responses". Each is a reference. */
void openapi_put_errors(struct json_writer *w, const struct operation *operation,
                        enum route_form form);
/* Writes what they refer to, as members of the components' "responses". */
void openapi_put_error_components(struct json_writer *w, struct json_components *components);

/* Returns the type of the error that ends a stream, if its events do not include one. */
const struct json_type *openapi_stream_error(enum route_form form);

#endif
