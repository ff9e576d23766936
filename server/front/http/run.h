/* Rest run: how a request becomes a call and a call an answer, whatever carried it. Private to
 * server/rest/.
 *
 *     admit    the route, the tenant, the limits: quick, never blocks
 *     run      the handler, and the answer or the error in the route's form
 *
 * Threads: any; a request belongs to one at a time. */
#ifndef SHOAL_SERVER_FRONT_HTTP_RUN_H
#define SHOAL_SERVER_FRONT_HTTP_RUN_H

#include "server/front/http/call.h"

/* What admit found out; in the request's arena, and the request's `route`. */
struct rest_admission {
    const struct route *route; /* NULL: none */
    unsigned methods;          /* that the path would have had, when there is no route */
    bool alone;                /* the route is for a cluster, and there is none */
    struct slice tenant;
    struct caller caller;
    struct limit_who who;    /* whose budgets the request is counted in */
    struct budget *budget;   /* NULL: nothing that it uses is limited */
    struct limit_cost *used; /* tokens so far */
};

extern const struct rest_carrier rest_carrier_http;
extern const struct rest_carrier rest_carrier_wire;

/* Who the credential stands for; see caller_identify. On failure it is nobody, without a name. */
SHOAL_MUST_CHECK enum shoal_err rest_identify(struct rest *r, struct slice credential,
                                              struct arena *arena, struct caller *out,
                                              struct errbuf *why);
/* Finds the request's route and who sends it, sets req->route and moves its deadline. `trusted`: it
 * does not matter who. *out is NULL when the sender may not (SHOAL_ENOKEY, SHOAL_EDENIED) and when
 * there is no memory, and set with every other refusal: SHOAL_ENOTFOUND (no such path),
 * SHOAL_EINVAL (not by this method), SHOAL_EUNSUPPORTED (not built), SHOAL_ELIMITED. */
SHOAL_MUST_CHECK enum shoal_err rest_admit(struct rest *r, struct http_request *req,
                                           struct slice credential, bool trusted,
                                           const struct rest_admission **out, struct errbuf *why);
/* Fills what every call has. The carrier, its members and `body` are the caller's to set. */
void rest_call_init(struct rest_call *call, struct rest *r, const struct http_request *req,
                    const struct rest_admission *a);
/* Runs the handler and gives back all that the call holds. On success the answer's body is whole,
 * or its events were sent. */
SHOAL_MUST_CHECK enum shoal_err rest_run(struct rest_call *call);

/* Blocks until the request may begin, or until its deadline: for carriers other than HTTP, whose
 * server keeps the time by itself. */
void rest_await_begin(const struct rest *r, const struct http_request *req);
/* What other programs have to settle. NULL: there is no limiter. */
struct loans *rest_loans(struct rest *r);
bool rest_is_stopping(struct rest *r);
/* Monotonic. */
uint64_t rest_now_ns(const struct rest *r);
/* For a request that came without one. */
uint64_t rest_make_trace_id(const struct rest *r);
/* Counts and logs a request that is done, however far it came. */
void rest_count(struct rest *r, const struct http_request *req, unsigned status);

/* NULL: none. */
struct request_log *rest_log(const struct rest *r);

/* Of all requests. */
struct route_tallies *rest_by_route(struct rest *r);
/* Those of each collection. */
struct collection_tallies *rest_by_collection(struct rest *r);
/* When the server began, since 1970. */
uint64_t rest_started_s(const struct rest *r);

/* --- form.c: what stands around answers ------------------------------------------------ */

/* As "2026-01-31T12:00:00Z". */
#define REST_TIME_MAX 32
void rest_print_time(uint64_t since_1970_s, char out[REST_TIME_MAX]);

/* Opens and closes what the form puts around the handler's value. */
void rest_form_begin(struct rest_call *call);
void rest_form_end(struct rest_call *call, double seconds);
unsigned rest_form_status(enum route_form form, enum shoal_err code);
/* Appends the whole body of an error. */
enum shoal_err rest_form_error(enum route_form form, struct buf *out, enum shoal_err code,
                               const struct errbuf *why, double seconds);

/* Appends an error as an event in the place of those that do not come: an OpenAI error, or
 * {"type": "error", "code", "message"}. */
enum shoal_err rest_form_event(enum route_form form, struct buf *out, enum shoal_err code,
                               const struct errbuf *why);

/* RateLimit, RateLimit-Policy and, when a check refused, Retry-After; in OpenAI's form also the
 * fields that its clients know. `told` may be NULL. */
void rest_add_limit_fields(struct http_response *res, struct arena *arena, enum route_form form,
                           const struct limit_decision *told);

/* --- wire.c: calls and streams over the wire ------------------------------------------- */

struct rest_wire;
SHOAL_MUST_CHECK enum shoal_err rest_wire_new(struct rest *r, const struct clock *clock,
                                              struct rest_wire **out, struct errbuf *why);
/* Waits for the streams under way. NULL is fine. */
void rest_wire_free(struct rest_wire *wire);
const struct front_routes *rest_wire_routes(struct rest_wire *wire);

#endif
