/* REST call: one request of the HTTP API, as its route sees it. Private to
 * server/front/.
 *
 * A route decodes the request, calls the service with `base`, writes exactly one JSON value to
 * `w` and returns SHOAL_OK. The route's form stands around that value. If it returns an error, with
 * its text in base.why, what it has written is dropped. The routes of points hand their results
 * to an encoder instead (server/front/qdrant/encoder.h).
 *
 * Threads: a call belongs to the thread that runs it. */
#ifndef SHOAL_SERVER_FRONT_HTTP_CALL_H
#define SHOAL_SERVER_FRONT_HTTP_CALL_H

#include "server/front/http/http.h"
#include "server/front/http/route.h"
#include "server/service/service.h"

struct rest_trace;

struct rest_call {
    struct call base;
    enum route_form form; /* the operation's, once its sender may know of it */
    const struct http_request *req;
    struct json_writer w; /* onto `body` */
    struct slice ignored; /* the first key of the body that has no effect; told beside the result */
    struct rest_trace *traces, *last_trace; /* of each search, when asked for (trace.h) */

    struct buf *body;          /* of the reply */
    struct http_response *res; /* NULL over NNG */
    struct stream *stream;     /* NULL unless it is a stream of NNG */
    struct http_stream *http_stream;
    unsigned methods; /* that the path has, if it has not the request's */
    uint8_t write_id[OP_ID_LEN];
    bool accepted;
    bool events_cut;      /* by the server's stop, which the listener is told */
    struct json_doc *doc; /* the parsed body */
};

/* Takes the admitted call through service_run. The carrier has set `body`, and `res` or `stream`.
 * On success the reply's body is whole, or its events were sent. */
SHOAL_MUST_CHECK enum shoal_err rest_run(struct rest_call *call);
/* Derives the write's id from the field "Idempotency-Key", if there is one. The same caller gets
 * the same id each time that it sends the key with that method and path. */
void rest_take_write_id(struct rest_call *call);

/* Gives the body as JSON, which is parsed once and lives as long as the call. SHOAL_EPARSE. */
SHOAL_MUST_CHECK enum shoal_err rest_body(struct rest_call *call, struct json_value *out);
/* As rest_body, but a missing body is an empty object. */
SHOAL_MUST_CHECK enum shoal_err rest_body_or_empty(struct rest_call *call, struct json_value *out);

/* --- replies other than one JSON value -------------------------------------------------------- */

/* For a reply that is text of that type: *out takes it, and `w` must not be used.
 * SHOAL_EUNSUPPORTED over NNG, which carries JSON. */
SHOAL_MUST_CHECK enum shoal_err rest_text(struct rest_call *call, const char *content_type,
                                          struct buf **out);
/* Sets the status over HTTP, which is 200 otherwise. */
void rest_status(struct rest_call *call, unsigned status);
/* Stands in the place of a value: the work goes on after a reply with status 202. */
void rest_accepted(struct rest_call *call);

/* Sends a JSON text as one more event of a reply that streams (call_emit). It returns false if
 * nobody listens, the time is up, or the server stops. */
bool rest_event(struct rest_call *call, struct slice json);

#endif
