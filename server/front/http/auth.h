/* Rest auth: what a request may do by what its route needs. A credential comes in the field
 * "api-key" or as "Authorization: Bearer <key>"; the first wins when both are there.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_FRONT_HTTP_AUTH_H
#define SHOAL_SERVER_FRONT_HTTP_AUTH_H

#include "base/err.h"
#include "server/auth/caller.h"
#include "server/front/http/http_request.h"
#include "server/front/http/route.h"

/* What the request brings; empty: nothing. */
struct slice rest_auth_credential(const struct http_request *req);

/* Whether the caller may use the route (NULL: there is none, which whoever has a key may be told).
 * SHOAL_EDENIED. */
SHOAL_MUST_CHECK enum shoal_err rest_auth_check(const struct caller *caller,
                                                const struct http_request *req,
                                                const struct route *route, struct errbuf *why);

#endif
