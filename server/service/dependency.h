/* Dependency: something outside the process that requests wait for, and the guard around its calls.
 *
 *     SCOPED(dependency_leave) struct dependency_guard guard = { .dependency = &converter };
 *     TRY(dependency_enter(&guard, ctx->flow, ctx->clock, ctx->deadline_ns, why));
 *     ...
 *     dependency_report(&guard, DEPENDENCY_FAILED, cause);
 *
 * Between enter and leave the request has lent its slot (base/pool_wait.h), and holds one of the
 * dependency's places (base/turnstile.h). Tenants take turns for those. The last outcome is a
 * problem of the server until a call works, or for ten minutes.
 *
 * Threads: any; a guard stays on one. */
#ifndef SHOAL_SERVER_SERVICE_DEPENDENCY_H
#define SHOAL_SERVER_SERVICE_DEPENDENCY_H

#include "base/clock.h"
#include "base/metrics.h"
#include "base/scope.h"

#define DEPENDENCY_NAME_MAX 255

struct directory;
struct turnstile;

/* The scheduler reports on model workers, so they have neither problems nor metrics here. */
enum dependency_kind {
    DEPENDENCY_WORKER,
    DEPENDENCY_PROVIDER,
    DEPENDENCY_CONVERTER,
    DEPENDENCY_EXTRACTOR
};

/* Those of one kind, name, place and bound are the same one, in the whole process. */
struct dependency {
    enum dependency_kind kind;
    const char *name;            /* Tenants see it in errors. */
    const char *place;           /* where it runs, which only operators see; may be NULL */
    unsigned calls_max;          /* in flight; 0: the call needs no place */
    struct directory *directory; /* gets the problem; may be NULL */
    struct metrics *metrics;     /* may be NULL */
};

enum dependency_outcome {
    DEPENDENCY_WORKED, /* A refusal of bad input counts too. */
    DEPENDENCY_FAILED,
    DEPENDENCY_INCONCLUSIVE /* The call says nothing about it, as when the client has left. */
};

/* The caller sets the first member, and zeroes the others. */
struct dependency_guard {
    const struct dependency *dependency;
    struct turnstile *place;
    struct metric_gauge *in_flight;
    bool is_lending;
};

/* Waits for a place. `flow` counts for a thread that is no request's. A guard that was left may
 * enter again. SHOAL_EBUSY: too many wait. SHOAL_ETIMEOUT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err dependency_enter(struct dependency_guard *g, uint64_t flow,
                                                 const struct clock *clock, uint64_t deadline_ns,
                                                 struct errbuf *why);
/* Does nothing to a guard that is outside. */
void dependency_leave(struct dependency_guard *g);
SCOPE_VALUE(struct dependency_guard, dependency_leave);

/* Tells how a call has ended, inside or afterwards. The `cause` of a failure leaves its trust zone,
 * so it quotes no data. With NULL the failure is only counted. */
void dependency_report(const struct dependency_guard *g, enum dependency_outcome outcome,
                       const char *cause);

#endif
