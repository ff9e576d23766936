/* What all calls of the model router share: a route to one worker, and failing over to the next.
 * A kind of call only encodes its request and decodes the reply. Private to model_router*.c. */
#ifndef SHOAL_SERVER_MODELS_MODEL_ROUTER_PRIVATE_H
#define SHOAL_SERVER_MODELS_MODEL_ROUTER_PRIVATE_H

#include "server/models/model_router.h"
#include "server/models/scheduler_placement.h"
#include "wire/message.h"

/* The way to the worker that was chosen for one attempt. It is valid during that attempt. */
struct model_route {
    const char *worker; /* its name */
    struct transport_peer *peer;
    struct served_model model; /* the model that it shall use */
    bool is_default;           /* The worker uses this model when none is named. */
    const struct clock *clock;
    uint64_t deadline_ns;
    bool is_last;                  /* An attempt sets this to forbid failing over. */
    struct buf request;            /* An attempt encodes its next frame into this. */
    struct transport_reply *reply; /* the reply to the last frame */
};

struct model_call {
    struct placement_request wanted;
    uint64_t deadline_ns;
    /* Makes the call on one worker. After SHOAL_EUNAVAILABLE it may run again for another. */
    enum shoal_err (*attempt)(struct model_route *route, void *arg, struct errbuf *why);
    /* Runs after the last attempt, while its route is still valid. May be NULL. */
    void (*finish)(struct model_route *route, void *arg);
    void *arg;
};

/* Returns the result of the last attempt, or an error of model_router_find. */
SHOAL_MUST_CHECK enum shoal_err model_router__run(struct model_router *router,
                                                  const struct model_call *call,
                                                  struct errbuf *why);
const struct clock *model_router__clock(const struct model_router *router);

/* Returns the head of a frame that has the time until the deadline, rounded up. */
struct wire_meta model_route__meta(const struct model_route *route);
/* Sends route->request and waits for the reply, which is valid until the next frame is sent.
 * `encoded` is the result of encoding the request; a failure is returned as it is. */
SHOAL_MUST_CHECK enum shoal_err model_route__send(struct model_route *route, enum shoal_err encoded,
                                                  struct slice *reply, struct errbuf *why);

#endif
