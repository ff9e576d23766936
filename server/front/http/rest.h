/* REST: the HTTP API as a front of the service. It finds the operation that a method and a path
 * name, and puts the reply or the error into the form of its API. HTTP is one carrier
 * (rest_http_app). Calls over NNG and the embedded client are another (rest_front_routes).
 *
 * A credential comes in the field "api-key" or as "Authorization: Bearer <key>". The first wins if
 * both are there.
 *
 * Threads: new and free from one thread; the interfaces that it hands out from any. */
#ifndef SHOAL_SERVER_FRONT_HTTP_REST_H
#define SHOAL_SERVER_FRONT_HTTP_REST_H

#include "server/front/http/call.h"
#include "server/front/http/routes.h"
#include "server/front/nng/front_nng.h"

/* So many streamed replies over NNG are under way at once, and so many may wait for a thread. */
#define REST_STREAM_THREADS 96
#define REST_STREAM_QUEUE_MAX 64

struct rest;

/* The service outlives it. */
SHOAL_MUST_CHECK enum shoal_err rest_new(struct service *service, struct rest **out,
                                         struct errbuf *why);
/* Waits for the streams over NNG, so stop the service first. The servers that were given the
 * interfaces below are gone. NULL is fine. */
void rest_free(struct rest *r);

struct http_app rest_http_app(struct rest *r);
/* Lives as long as the rest. */
const struct front_routes *rest_front_routes(struct rest *r);

/* Returns the credential that the request brings, or an empty one. */
struct slice rest_credential(const struct http_request *req);
/* SHOAL_ENOKEY: the request is from another machine, and lacks the key that keyless.h demands. */
SHOAL_MUST_CHECK enum shoal_err rest_check_remote(struct service *s, const struct http_request *req,
                                                  struct slice credential, struct errbuf *why);

#endif
