/* Rest call: one request on its way through a handler. Private to server/rest/.
 *
 * A handler reads the request, writes exactly one JSON value to call->w and returns SHOAL_OK; what
 * stands around the value is the route's form and none of the handler's business. Or it returns an
 * error with its text in call->why; what was written until then is dropped. Query arguments were
 * checked against the route's and are in call->args; the deadline is in call->ctx.
 *
 * An answer in pieces: after everything was checked that can be refused, rest_events_begin(), then
 * rest_event() for each piece until it says stop. From the first on the status is out: what goes
 * wrong is told by an event of its own, and returned too, for the metrics.
 *
 * Threads: a call belongs to the thread that runs its handler. */
#ifndef SHOAL_SERVER_FRONT_HTTP_CALL_H
#define SHOAL_SERVER_FRONT_HTTP_CALL_H

#include "base/json/json.h"
#include "limit/budget.h"
#include "query/query.h"
#include "server/collection/strict_hold.h"
#include "server/front/http/http.h"
#include "server/front/http/rest.h"
#include "server/front/http/route.h"
#include "server/gateway/gateway.h"

#include <stdbool.h>
#include <stdint.h>

struct rest_call;

/* Parts of a handler's time, for the metrics: the body's text is read; it is understood; texts in
 * it become vectors; shards search or write, with payloads where one shard has all; what they found
 * is merged; the answer is written. */
enum rest_stage {
    REST_STAGE_PARSE,
    REST_STAGE_PLAN,
    REST_STAGE_EMBED,
    REST_STAGE_SHARDS,
    REST_STAGE_MERGE,
    REST_STAGE_WRITE,
    REST_STAGES_LEN
};

/* A collection that a call holds. */
struct rest_held {
    struct collection *collection;
    struct rest_held *next;
};

/* Where the pieces of an answer go. */
struct rest_carrier {
    enum shoal_err (*begin)(struct rest_call *call);
    bool (*event)(struct rest_call *call, struct slice json);
    bool (*is_unwanted)(struct rest_call *call);
};

struct rest_trace;

struct rest_call {
    const struct rest_config *config;
    struct rest *rest;
    const struct route *route;
    const struct http_request *req;
    struct gateway *gateway;
    struct slice tenant;
    const struct caller *caller;
    const struct limit_who *who; /* whose limits hold for the request */
    struct rest_args args;
    struct arena *arena;      /* scratch, also ctx.arena */
    struct query_context ctx; /* deadline, trace, arena */
    struct json_writer w;     /* onto the answer's body */
    struct errbuf why;
    /* Told beside the result when asked > 0. */
    struct query_coverage coverage;
    /* Of the body, the first key that has no effect here. Told beside the result, too. */
    struct slice ignored;
    struct rest_trace *traces, *last_trace; /* of each search, when asked for (trace.h) */
    uint64_t retry_after_s; /* told beside a refusal that goes by itself; 0: nothing is told */

    /* core's own */
    uint64_t start_ns;
    struct buf *body;          /* of the answer */
    struct http_response *res; /* NULL over the wire */
    struct stream *stream;     /* the wire's stream; NULL: none */
    struct http_stream *http_stream;
    const struct rest_carrier *carrier;
    bool accepted;
    bool events_begun;
    bool events_cut;      /* by the server's stop: the listener is told */
    struct buf event;     /* the piece being sent; `body` is the server's once events have begun */
    struct json_doc *doc; /* the parsed body */
    struct collection *collection;   /* a reference, once asked for */
    struct rest_held *held;          /* other collections that the request needs */
    struct limit_decision *told;     /* of limits that were asked for others; NULL: none were */
    struct limit_reservation answer; /* what was taken for the tokens of an answer */
    uint64_t events_bytes;
    uint64_t lap_ns; /* when the present stage began */
    uint64_t stage_ns[REST_STAGES_LEN];
};

/* What has passed since the last lap, or since the handler began, was spent on the stage. */
void rest_lap(struct rest_call *call, enum rest_stage stage);
/* Asked before what may take seconds. False for a request over HTTP that came among those that may
 * not: it goes to the slow lane, to be handled there from its beginning, and the handler returns
 * SHOAL_EBUSY with nothing done. */
SHOAL_MUST_CHECK bool rest_may_wait(struct rest_call *call);

/* --- reading -------------------------------------------------------------------------------- */

/* The n-th part in braces of the route's pattern. */
struct slice rest_param(const struct rest_call *call, size_t n);
/* The body as JSON, parsed once; lives until the handler returns. SHOAL_EPARSE. */
SHOAL_MUST_CHECK enum shoal_err rest_body(struct rest_call *call, struct json_value *out);
/* As rest_body, but a missing body is an empty object. */
SHOAL_MUST_CHECK enum shoal_err rest_body_or_empty(struct rest_call *call, struct json_value *out);
/* The collection named by the route's first part in braces, looked up once and held until the
 * handler returns. SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err rest_collection(struct rest_call *call, struct collection **out);
/* A reference to the collection of this name, if the caller may know of it. SHOAL_EDENIED,
 * SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err rest_collection_named(const struct rest_call *call,
                                                      struct slice name, struct collection **out,
                                                      struct errbuf *why);
/* Another collection, which is held until the handler returns as well. SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err rest_other_collection(struct rest_call *call, struct slice name,
                                                      const struct collection **out,
                                                      struct errbuf *why);
/* The id of a write to the call's collection, after rest_collection. A request with the field
 * "Idempotency-Key" gets the same id each time that caller sends it with that method and path, and
 * so is applied once; others get a random one. */
void rest_operation_id(const struct rest_call *call, uint8_t out[16]);
/* How far a write must have come, by the arguments `wait` and `timeout`. Clients that do not ask to
 * wait, as those do that upload many points, often read right after the last write all the same,
 * and expect to see it. */
static inline enum shard_until rest_until(const struct rest_call *call)
{
    const enum shard_until wait = call->args.timeout_s > 0 ? SHARD_IN_TIME : SHARD_VISIBLE;
    return call->args.wait ? wait : SHARD_SOON;
}

/* Of work that takes as long as it takes, where the request does not say. */
static inline uint64_t rest_patient_deadline(const struct rest_call *call)
{
    return call->args.timeout_s > 0 ? call->ctx.deadline_ns
                                    : call->start_ns + REST_TIMEOUT_S_MAX * UINT64_C(1000000000);
}

/* --- limits --------------------------------------------------------------------------------- */

/* The request as strict_hold.h takes it; its collection has been looked up. */
struct strict_request rest_strict(struct rest_call *call);

/* Fewer generated tokens than this are no answer: a request that wants more waits for them. */
#define REST_ANSWER_TOKENS_MIN 16

/* Takes the tokens that an answer may have from the budgets: all that it wants, or what is left of
 * them. The answer is to be cut to *granted. SHOAL_ELIMITED: less than REST_ANSWER_TOKENS_MIN are
 * left, and less than it wants. */
SHOAL_MUST_CHECK enum shoal_err rest_reserve_tokens(struct rest_call *call, uint32_t wanted,
                                                    uint32_t *granted);
/* Puts what was generated in the estimate's place, if there is one. Once. */
void rest_settle_tokens(struct rest_call *call, uint64_t actual);

/* --- answers other than one JSON value ------------------------------------------------------ */

/* For an answer that is text of that type: *out takes it. call->w must not be used then.
 * SHOAL_EUNSUPPORTED over the wire, which carries JSON. */
SHOAL_MUST_CHECK enum shoal_err rest_text(struct rest_call *call, const char *content_type,
                                          struct buf **out);
/* The status of the answer over HTTP, 200 unless set. */
void rest_status(struct rest_call *call, unsigned status);

/* In the place of a value: the work goes on after the answer, which has status 202 and no result.
 */
void rest_accepted(struct rest_call *call);

/* True when the carrier wants pieces whatever the body says (a stream of the wire). */
bool rest_wants_events(const struct rest_call *call);
/* Sends the head of the answer. SHOAL_ENOMEM; SHOAL_EUNSUPPORTED when the carrier takes no pieces
 * (a plain call over the wire). Then nothing was sent. */
SHOAL_MUST_CHECK enum shoal_err rest_events_begin(struct rest_call *call);
/* One event, a JSON text. False: nobody listens any more, time is up, or the server stops (which
 * the listener is told when the handler has returned): stop producing. */
bool rest_event(struct rest_call *call, struct slice json);
/* Whether who asked has gone, as far as is known: for what takes seconds to ask now and then. */
bool rest_is_unwanted(struct rest_call *call);

#endif
