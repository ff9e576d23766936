/* What the two carriers of the HTTP API share: HTTP in rest.c, and NNG in rest_nng.c. */
#ifndef SHOAL_SERVER_FRONT_HTTP_REST_PRIVATE_H
#define SHOAL_SERVER_FRONT_HTTP_REST_PRIVATE_H

#include "base/pool.h"
#include "server/front/http/form.h"
#include "server/front/http/rest.h"

struct rest {
    struct service *service;
    struct front_routes over_nng;
    struct pool *streams; /* runs the streamed replies over NNG */
};

/* Begins the call of a request, with the operation that it names. */
void rest_begin(struct rest *r, const struct http_request *req, struct rest_call *call);
/* As service_admit, but with texts for an unknown path (SHOAL_ENOTFOUND) and for a method that the
 * path does not have (SHOAL_EINVAL). */
SHOAL_MUST_CHECK enum shoal_err rest_admit(struct rest_call *call, struct slice credential,
                                           bool is_trusted);
struct front_routes rest_wire_routes(struct rest *r);

#endif
