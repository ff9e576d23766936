/* Round of plans: several plans of one collection whose shards are asked together. The leaves of
 * all are one fan-out, and so are the fetches of their winners. Whatever else a plan asks, such as
 * the vectors of its examples, it asks alone. Each gets the answer of query_run.
 *
 * Threads: as query/query.h. */
#ifndef SHOAL_QUERY_PLAN_PLAN_ROUND_H
#define SHOAL_QUERY_PLAN_PLAN_ROUND_H

#include "query/query.h"

/* The arguments and the result of one query_run. */
struct query_job {
    const struct query_plan *plan;
    struct query_answer *answer;
    struct errbuf *why;
    enum shoal_err rc;
};

/* Each job fails by itself. Idle threads of `helpers`, which may be NULL, search shards of this
 * process beside the caller's. */
void query_run_round(const struct collection *c, const struct query_context *ctx,
                     struct pool *helpers, struct query_job *jobs, size_t len);

#endif
