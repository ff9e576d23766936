/* Operation counters: how many requests each operation had, by status, and how long they and the
 * stages of their handlers took. The metrics and the telemetry show them.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_SERVICE_OPERATION_COUNTERS_H
#define SHOAL_SERVER_SERVICE_OPERATION_COUNTERS_H

#include "base/clock.h"
#include "base/err.h"
#include "base/metrics.h"
#include "server/service/operation.h"

#include <stddef.h>
#include <stdint.h>

struct call;
struct operation_counters;

/* What was counted of one operation by status, since the start. */
struct operation_count {
    const struct operation *operation;
    unsigned status;
    uint64_t count; /* 1.. */
    uint64_t total_us;
    uint64_t last_s; /* since 1970 */
};

/* The metrics and the clock outlive the counters. */
SHOAL_MUST_CHECK enum shoal_err operation_counters_new(struct metrics *metrics,
                                                       const struct clock *clock,
                                                       struct operation_counters **out);
void operation_counters_free(struct operation_counters *t); /* NULL is fine */

/* Counts one request; `operation` is NULL if it named none. `stage_ns` has its time by enum
 * call_stage, and stages with 0 are not counted. */
void operation_counters_add(struct operation_counters *t, const struct operation *operation,
                            unsigned status, uint64_t took_ns, const uint64_t *stage_ns);
/* Reports an operation that has mostly failed on the server's side for ten seconds, and clears that
 * problem when it works again. Without further calls it lasts OPERATION_FAILURE_NS. */
void operation_counters_watch(struct operation_counters *t, const struct call *call,
                              unsigned status, uint64_t now_ns);
#define OPERATION_FAILURE_NS UINT64_C(30000000000)
/* Calls `each` in the order of the operations. */
typedef void operation_count_fn(void *arg, const struct operation_count *counted);
void operation_counters_each(const struct operation_counters *t, operation_count_fn *each,
                             void *arg);

#endif
