/* What all calls of the model router share: a route to one worker or provider, and failing over to
 * the next. A kind of call has one implementation for each of the two. Private to model_router*.c.
 */
#ifndef SHOAL_MODELS_ROUTING_MODEL_ROUTER_PRIVATE_H
#define SHOAL_MODELS_ROUTING_MODEL_ROUTER_PRIVATE_H

#include "base/thread.h"
#include "models/providers/provider_registry.h"
#include "models/routing/model_meter.h"
#include "models/scheduling/scheduler.h"
#include "models/workers/model_worker_calls.h"
#include "wire/message.h"

#include <stdatomic.h>

#define FINGERPRINTS_SEEN_MAX 32

struct seen_fingerprint {
    char key[MODEL_ROUTER_NAME_MAX + MODEL_NAME_MAX + 16]; /* the place and the model */
    struct embedder_fingerprint fingerprint;
    uint64_t tokens; /* of the probes; 0: not known */
    uint64_t at_ns;
};

struct fingerprint_cache {
    struct mutex mutex;
    struct seen_fingerprint list[FINGERPRINTS_SEEN_MAX];
};

/* The generations that are under way, for the queues of aliases (alias_chat.c). */
struct generation_list {
    struct mutex mutex;
    struct generation_entry *first;
};

/* Where the calls of a view may go. */
enum router_reach {
    REACH_WORKERS,
    REACH_LOCAL_ONLY, /* to workers too, but a refusal names the collection's setting */
    REACH_PROVIDERS,  /* to workers and providers */
    REACH_FORWARDED,  /* as model_router_local says */
    REACH_NOWHERE,    /* It stands in for a view that found no memory. */
    REACHES_LEN
};

/* Tells the router that the caller can turn to another model if a call fails. */
struct model_fallback {
    /* No place is then asked twice, and a paused one (circuit_breaker.h) is not asked at all. */
    bool exists;
    bool ignores_pauses;
    uint64_t begin_by_ns; /* when the caller gives up on a model that is silent; 0: never */
    bool is_deferred;     /* The router sets this if a paused or rate limited place is left. */
};

/* What a place has read and written. */
struct model_usage {
    uint64_t input;
    uint64_t cached; /* those of the input that were not read again */
    uint64_t output;
};

/* A router is one of the views of a registry, which owns what it points to. */
struct model_router {
    enum router_reach reach;
    struct worker_registry *registry;
    struct provider_registry *providers;
    struct fingerprint_cache *fingerprints;
    struct generation_list *generations;
    struct rollout_trials *trials;
    struct directory *directory; /* NULL: it knows no aliases and prices */
    struct peers *peers;
    struct metrics *metrics; /* NULL: its calls are not counted */
    const struct clock *clock;
    struct zone_set zones;     /* where its calls may go */
    struct model_trail *trail; /* may be NULL */
    atomic_bool *has_waited;   /* that of its request (query_stats); may be NULL */
    /* That of its request (query_context). */
    uint64_t download_deadline_ns;
    /* A caller sets these in a copy of its view, for one call. Both may be NULL. */
    struct model_fallback *fallback;
    struct model_bill *bill;
};

/* The way to the place that was chosen for one attempt. It is valid during that attempt. */
struct model_route {
    const char *worker; /* its name, or the provider's */
    /* A provider of this process is called by this. All else is reached by frames to the peer. */
    struct provider_call *provider;
    struct transport_peer *peer;
    const char *zone;   /* of the worker, gateway or provider */
    bool is_remote;     /* The worker is another gateway. */
    struct slice zones; /* Frames carry these, so that a gateway passes them on only there. */
    struct served_model model; /* the model that it shall use */
    const char *name;          /* what frames call that model */
    bool is_pinned;            /* The request has named the model's provider. */
    bool needs_worker;         /* An attempt sets this to forbid failing over to a provider. */
    bool is_default;           /* The worker uses this model when none is named. */
    const struct clock *clock;
    uint64_t deadline_ns;
    struct model_meter meter;         /* An attempt counts its texts and tokens here. */
    bool is_last;                     /* An attempt sets this to forbid failing over. */
    bool is_unreachable;              /* The last frame found no connection, or lost it. */
    struct buf request;               /* An attempt encodes its next frame into this. */
    struct transport_reply *reply;    /* the reply to the last frame */
    struct worker_registry *registry; /* whose scheduler has the ticket; NULL: there is none */
    struct scheduler_ticket ticket;
    bool has_fallback;        /* A gateway that relays the call shall try its provider only once. */
    bool is_down;             /* The provider has failed to tell its models. */
    bool has_begun;           /* An attempt sets this with the first piece of an answer. */
    bool is_abandoned;        /* An attempt sets this if the caller has left before that. */
    struct model_usage usage; /* An attempt sets this, also when it fails. */
    uint64_t probe_tokens;    /* And this, for fixed texts of its own. */
    uint64_t written_tokens;  /* An attempt sets this after a whole answer. */
};

struct model_call {
    struct placement_request wanted;
    uint64_t deadline_ns;
    bool is_lookup;   /* It is not counted as a call of the model. */
    bool is_query;    /* It only asks about the model, and sends none of the request's texts. */
    bool is_reported; /* Its caller reports a failure as a problem. */
    /* Makes the call at one place. After SHOAL_EUNAVAILABLE it may run again for another. */
    enum shoal_err (*attempt)(struct model_route *route, void *arg, struct errbuf *why);
    /* Runs after the last attempt, while its route is still valid. May be NULL. */
    void (*finish)(struct model_route *route, void *arg);
    void *arg;
};

/* How far a call has come on its way from place to place. */
struct model_run {
    struct placement_request wanted; /* From the first attempt on it names the model. */
    char name[MODEL_NAME_MAX + 1];
    enum shoal_err rc;
    bool was_tried;
    bool is_over;
    bool needs_worker;
};

/* Makes one attempt, counts it in the metrics, and notes its outcome in *run. */
void model_router__attempt(const struct model_router *router, const struct model_call *call,
                           struct model_route *route, struct model_run *run, struct errbuf *why);
/* Makes attempts on the workers that have the model. If there is none, and nothing was tried
 * before, `why` says how to get one. */
void model_router__run_at_workers(struct model_router *router, const struct model_call *call,
                                  struct model_run *run, struct errbuf *why);
/* Returns whether the view has a place with the model. Never waits. */
bool model_router__serves(struct model_router *router, enum model_kind kind, struct slice name);
size_t model_router__list_workers(struct model_router *router, struct served_model *out,
                                  size_t max);
/* Returns the view of this reach that has no zones and no trail. */
struct model_router *model_router__view(struct model_router *router, enum router_reach reach);
const struct placement_policy *model_router__policy(struct model_router *router);

/* These serve worker_relay.h. The first answers WORKER_LIST_RPC. The second is transport_call to
 * the own worker that has registered this URL; SHOAL_ENOTFOUND: there is none. */
rpc_handler model_router__list_peers;
SHOAL_MUST_CHECK enum shoal_err model_router__send_to(struct model_router *router, struct slice url,
                                                      struct slice message, uint32_t timeout_ms,
                                                      transport_on_reply *on_reply, void *arg);

/* Returns the result of the last attempt, or an error of model_router_find. */
SHOAL_MUST_CHECK enum shoal_err model_router__run(struct model_router *router,
                                                  const struct model_call *call,
                                                  struct errbuf *why);
/* The same for a name that is not looked up among the aliases. */
SHOAL_MUST_CHECK enum shoal_err model_router__run_model(struct model_router *router,
                                                        const struct model_call *call,
                                                        struct errbuf *why);
/* Tells the scheduler that the prompt has been read. */
void model_route__first_token(struct model_route *route);

/* Returns the head of a frame that has the time until the deadline, rounded up. */
struct wire_meta model_route__meta(const struct model_route *route);
/* Sends route->request and waits for the reply, which is valid until the next frame is sent.
 * `encoded` is the result of encoding the request; a failure is returned as it is. */
SHOAL_MUST_CHECK enum shoal_err model_route__send(struct model_route *route, enum shoal_err encoded,
                                                  struct slice *reply, struct errbuf *why);
/* Sends the call with the route's zones and deadline, and decodes its reply. */
SHOAL_MUST_CHECK enum shoal_err model_route__call(struct model_route *route, struct rpc_call *call,
                                                  struct errbuf *why);
/* Makes "locate", "entail" or "count" at a worker that has the model which the request names. */
SHOAL_MUST_CHECK enum shoal_err model_router__call_worker(struct model_router *router,
                                                          struct rpc_call *call,
                                                          struct errbuf *why);

/* Gives the models the ways that the catalog has for them (model_check.h). */
void model_router__add_checks(const struct model_router *router, struct served_model *models,
                              size_t len);

#endif
