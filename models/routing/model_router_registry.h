/* The router's list of workers. Private to model_router*.c and model_fleet.c. */
#ifndef SHOAL_MODELS_ROUTING_MODEL_ROUTER_REGISTRY_H
#define SHOAL_MODELS_ROUTING_MODEL_ROUTER_REGISTRY_H

#include "models/routing/circuit_breaker.h"
#include "models/routing/model_router_private.h"
#include "models/routing/rollout_trial.h"

_Static_assert(MODEL_ROUTER_WORKERS_MAX == SCHEDULER_WORKERS_MAX &&
                   MODEL_WORKER_MODELS_MAX == SCHEDULER_MODELS_MAX,
               "the scheduler has room for what registers");

#define MODEL_ROUTER_STALE_NS (MODEL_ROUTER_STALE_MS * UINT64_C(1000000))

struct worker_entry {
    char name[MODEL_ROUTER_NAME_MAX + 1];
    char url[256];
    char zone[ZONE_NAME_MAX + 1];
    struct channel_peer peer;
    struct served_model models[MODEL_WORKER_MODELS_MAX];
    size_t models_len;
    size_t refused_len; /* So many follow in the list, which the keys do not allow. */
    struct worker_facts facts;
    uint64_t first_seen_ns, seen_ns;
    bool is_remote;      /* It is another gateway. */
    bool is_lost;        /* A call has found it gone, and it has not registered since. */
    bool is_name_shared; /* The log has told so. */
    unsigned requests;   /* While any are under way, the entry is not freed. */
};

struct worker_registry {
    struct model_router views[REACHES_LEN];
    struct fingerprint_cache fingerprints;
    struct generation_list generations;
    struct rollout_trials trials;
    struct circuit_breaker breaker;
    struct peers *peers;
    const struct clock *clock;
    enum shoal_err (*start)(void *arg, struct errbuf *why); /* may be NULL */
    void *start_arg;
    const char *pins;                /* as in model_scheduling */
    const struct trusted_keys *keys; /* as in model_scheduling */
    uint64_t secret;                 /* of the hashes of prompts */
    struct metric_gauge *running, *waiting;
    char document_embedder[MODEL_NAME_MAX + 1]; /* empty: the operator names none */
    bool wants_fast_embedder;
    const char *embedder_absence; /* why no embedder will ever come; may be NULL */
    struct mutex mutex;
    struct cond changed; /* A worker has registered, or none is expected any more. */
    /* guarded by mutex */
    struct scheduler *scheduler; /* A worker's number there is its place in the list. */
    struct worker_entry *workers[MODEL_ROUTER_WORKERS_MAX];
    size_t len;
    char expected[MODEL_ROUTER_NAME_MAX + 1]; /* empty: none */
    uint64_t wait_ns;                         /* as in model_scheduling */
    struct cost_tally *costs;                 /* NULL: none */
    uint32_t held;                            /* requests that wait for a worker */
    bool is_stopped;
};

/* No call may be under way. */
void model_router__free_workers(struct worker_registry *r);

/* The caller of these holds the mutex. The first returns the set of the live workers that the view
 * may use. */
uint64_t model_router__usable(const struct model_router *router, uint64_t now_ns);
/* Returns whether a worker is expected and is not there. */
bool model_router__is_awaited(const struct worker_registry *r);
/* Sets the gauges of running and waiting requests. */
void model_router__count_requests(const struct worker_registry *r);

#endif
