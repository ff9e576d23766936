/* Route tallies: how many requests each route had, by status, and how long they and the stages of
 * their handlers took. What the metrics and the telemetry tell of them.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_SERVICE_ROUTE_TALLIES_H
#define SHOAL_SERVER_SERVICE_ROUTE_TALLIES_H

#include "base/clock.h"
#include "base/err.h"
#include "base/metrics.h"
#include "server/service/operation.h"

#include <stddef.h>
#include <stdint.h>

struct route_tallies;

/* What was counted of one route by status, since the start. */
struct route_tally {
    const struct operation *route;
    unsigned status;
    uint64_t count; /* 1.. */
    uint64_t total_us;
    uint64_t last_s; /* since 1970 */
};

/* The metrics and the clock outlive the tallies. */
SHOAL_MUST_CHECK enum shoal_err route_tallies_new(struct metrics *metrics,
                                                  const struct clock *clock,
                                                  struct route_tallies **out);
void route_tallies_free(struct route_tallies *t); /* NULL is fine */

/* Counts one request; `route` is NULL if it named none. `stage_ns` has its time by enum call_stage,
 * and stages with 0 are not counted. */
void route_tallies_add(struct route_tallies *t, const struct operation *route, unsigned status,
                       uint64_t took_ns, const uint64_t *stage_ns);
/* In the order of the routes. */
typedef void route_tally_fn(void *arg, const struct route_tally *tally);
void route_tallies_each(const struct route_tallies *t, route_tally_fn *each, void *arg);

#endif
