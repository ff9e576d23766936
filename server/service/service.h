/* Service: the one life of a request, whichever front brings it.
 *
 *     service_admit    authenticate, authorise, limit. It is quick and never blocks.
 *     service_run      take the budget, run the work, and run it again if it met a split.
 *     service_finish   count and audit the request, and give back what it held.
 *
 * A front fills a struct call (call.h), takes it through these steps, and otherwise only decodes
 * and encodes. Every call that was admitted or refused is finished once. The steps may run on
 * different threads, one after the other.
 *
 * Where the operator has set no key, all requests are the tenant "default", whatever key they bring
 * but a tenant's. A budget that a client could leave by inventing another key would be none.
 *
 * Threads: new, set_keys, stop and free from one thread; all else from any. */
#ifndef SHOAL_SERVER_SERVICE_SERVICE_H
#define SHOAL_SERVER_SERVICE_SERVICE_H

#include "base/job.h"
#include "server/service/call.h"
#include "server/service/request_log.h"

#include <pthread.h>
#include <stdatomic.h>

/* A slow operation has so much time, unless the request says otherwise. */
#define SERVICE_SLOW_TIMEOUT_MS 300000u

/* What it points to outlives the service. */
struct cost_tally;

struct service_config {
    struct gateway *gateway;           /* brings limiter, metrics, clock and randomness */
    struct snapshots *snapshots;       /* NULL: this process keeps none */
    struct backups *backups;           /* NULL: this process keeps none */
    struct publications *publications; /* NULL: this process keeps none */
    bool is_for_publication;           /* Its data are temporary, so it refuses all changes. */
    const struct usage_sources *usage; /* NULL: this process keeps no limits */
    struct cost_tally *costs;          /* NULL: this process counts no costs by month */
    const char *version;               /* "0.1.0" */
    const char *name;                  /* of this process's node */
    const char *roles;                 /* "gateway,node", as the status tells them */
    struct operator_keys keys;
    struct request_log *log; /* NULL: none */
    /* Returns whether this process takes requests, without blocking. NULL: the gateway decides. */
    bool (*ready)(void *arg);
    /* Brings gauges up to date before the metrics are printed. May be NULL. */
    void (*observe)(void *arg);
    void *arg;
    /* Runs after each write of a caller with an owner, as tenant_undo_late_write. May be NULL. */
    enum shoal_err (*after_tenant_write)(struct call *call);
};

/* Handlers and fronts read the members; only service.c changes them. */
struct service {
    struct service_config config;
    pthread_rwlock_t keys_lock; /* over the strings of config.keys */
    struct loans *loans;        /* what other programs have to settle; NULL: there is no limiter */
    struct storage_quotas *storage;
    struct operation_counters *by_operation;
    struct collection_counters *by_collection;
    /* The binary fronts call points/point_blocks.h as these operations. */
    const struct operation *upsert, *retrieve, *scroll, *search, *search_batch;
    uint64_t started_s;    /* since 1970 */
    atomic_size_t running; /* calls whose work is under way */
    atomic_bool is_stopping;
    struct job monitor;   /* health.h owns it. */
    atomic_size_t copies; /* unfinished_copy.h counts those that run. */
};

SHOAL_MUST_CHECK enum shoal_err service_new(const struct service_config *config,
                                            struct service **out);
/* From its return on nobody reads the strings of the earlier keys. The issuer stays. */
void service_set_keys(struct service *s, struct operator_keys keys);
/* Streamed replies end at their next event. It never blocks, and may be called twice. */
void service_stop(struct service *s);
/* No call is under way. NULL is fine. */
void service_free(struct service *s);

bool service_is_ready(const struct service *s);
/* Returns whether the operator has set neither a key nor an issuer. */
bool service_is_open(struct service *s);
/* As caller_identify. On failure the caller has no name, but for a person without rights. */
SHOAL_MUST_CHECK enum shoal_err service_identify(struct service *s, struct slice credential,
                                                 struct arena *arena, struct caller *out,
                                                 struct errbuf *why);

/* Begins a call that arrives now. The front then sets the members that call.h lists for it. */
void service_begin(struct service *s, struct call *call, const struct operation *operation,
                   struct arena *arena, uint64_t deadline_ns);
/* A trusted request without a credential is the operator's. SHOAL_ENOKEY, SHOAL_EDENIED,
 * SHOAL_ELIMITED, SHOAL_EUNSUPPORTED. A call without an operation gets SHOAL_ENOTFOUND once its
 * sender is known. */
SHOAL_MUST_CHECK enum shoal_err service_admit(struct call *call, struct slice credential,
                                              bool is_trusted);
/* As service_admit, for an operation that another call has brought, whose caller is known. */
SHOAL_MUST_CHECK enum shoal_err service_admit_as(struct call *call, const struct caller *caller);
/* The step of service_admit that decides whether call->caller may. SHOAL_EDENIED. */
SHOAL_MUST_CHECK enum shoal_err service_authorise(struct call *call);
/* The work decodes what is left to decode, calls the operation and encodes the reply. It may be run
 * again, so it begins its reply anew each time. */
typedef enum shoal_err service_work_fn(struct call *call);
SHOAL_MUST_CHECK enum shoal_err service_run(struct call *call, service_work_fn *work);
/* `status` is the HTTP status that the outcome has, or would have (service_status). */
void service_finish(struct call *call, unsigned status);
/* Does all three steps on this thread, and returns the outcome. */
SHOAL_MUST_CHECK enum shoal_err service_call(struct call *call, struct slice credential,
                                             bool is_trusted, service_work_fn *work);

unsigned service_status(enum shoal_err rc);

/* Returns the account whose costs the call's are, or an empty one if the caller is no tenant. */
struct slice service_payer(const struct call *call);

#endif
