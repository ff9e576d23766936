/* Report: what the run of a plan tells beside its hits.
 *
 * Threads: plain values in the arena of the run. */
#ifndef SHOAL_QUERY_PLAN_PLAN_REPORT_H
#define SHOAL_QUERY_PLAN_PLAN_REPORT_H

#include "query/plan/plan.h"

/* What one node has found. */
struct query_stage {
    const struct shard_hit *hits; /* by id */
    size_t len;
    const struct query_stage *prefetch; /* one for each prefetch of the node */
    size_t prefetch_len;
    bool is_scored; /* An order, a sample and a mere filter give no scores. */
    bool has_all;   /* It only filters for its parent, whose points are therefore all its own. */
};

/* The caller zeroes it before the run. */
struct query_report {
    struct query_stage root; /* It has no hits, and prefetches only with plan.with_prefetches. */
    struct point_id missing; /* the example that was not found, if the run failed for that */
    bool has_missing;
};

/* Returns whether the node has found a point of its parent. *score is set if it has given one. */
bool query_stage_find(const struct query_stage *stage, const struct point_id *id, float *score);

#endif
