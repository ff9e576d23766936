/* Route tallies: how many requests each route had, by status, and how long they and the stages of
 * their handlers took. What the metrics and the telemetry tell of them.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_FRONT_HTTP_ROUTE_TALLIES_H
#define SHOAL_SERVER_FRONT_HTTP_ROUTE_TALLIES_H

#include "base/clock.h"
#include "base/err.h"
#include "base/metrics.h"
#include "server/front/http/route.h"

#include <stddef.h>
#include <stdint.h>

struct route_tallies;

/* What was counted of one route by status, since the start. */
struct route_tally {
    const struct route *route;
    unsigned status;
    uint64_t count; /* 1.. */
    uint64_t total_us;
    uint64_t last_s; /* since 1970 */
};

/* The table, the metrics and the clock outlive the tallies. */
SHOAL_MUST_CHECK enum shoal_err route_tallies_new(const struct route *routes, size_t len,
                                                  struct metrics *metrics,
                                                  const struct clock *clock,
                                                  struct route_tallies **out);
void route_tallies_free(struct route_tallies *t); /* NULL is fine */

/* One request; NULL: of no route. */
void route_tallies_add(struct route_tallies *t, const struct route *route, unsigned status,
                       uint64_t took_ns);
/* The time of a handler by enum rest_stage; those with 0 are not counted. */
void route_tallies_add_stages(struct route_tallies *t, const struct route *route,
                              const uint64_t *stage_ns);
/* In the order of the routes. */
typedef void route_tally_fn(void *arg, const struct route_tally *tally);
void route_tallies_each(const struct route_tallies *t, route_tally_fn *each, void *arg);

#endif
