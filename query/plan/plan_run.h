/* What the files that run a plan share. Private to query/.
 *
 *     plan_round.c    the phases of several queries, side by side
 *     plan_run.c      each phase of one: layout, checks, the winners' records
 *     plan_steps.c    leaves and inner nodes
 *     plan_filter.c   the filters of several nodes as one
 *     plan_resolve.c  what the inputs stand for: vectors of stored points
 *     plan_examples.c what several of them become: a mean, a scorer
 *     plan_report.c   what the prefetches found, for a caller who asks
 *
 * Threads: a run belongs to one thread. */
#ifndef SHOAL_QUERY_PLAN_PLAN_RUN_H
#define SHOAL_QUERY_PLAN_PLAN_RUN_H

#include "query/ask.h"
#include "query/plan/plan.h"
#include "query/query_read.h"

/* A node with what its run needs and what came of it. */
struct plan_step {
    const struct query_node *node;
    const struct plan_step *parent; /* NULL: the root */
    struct plan_step *prefetch;     /* one for each prefetch of the node */
    uint32_t limit;                 /* with the offset, for the root */
    uint32_t candidates;            /* of MMR */
    bool stands_for_all;            /* a prefetch that only filters: its parent searches instead */
    /* The vector, scorer or text to search by (plan__resolve). With none of them the node reads a
     * page of records, or orders what its prefetches found. */
    struct shard_query by;
    const float *unscaled; /* NEAREST: the vector before its weights were scaled (idf.h) */
    /* The answer, best first. */
    struct ask ask;
    struct shard_hit *hits;
    struct shard_record *records; /* of the hits, when they came along; else NULL */
    struct order_value *orders;   /* of the hits of an ORDER_BY; else NULL */
    size_t len;
    bool done;
};

struct plan_run {
    const struct collection *collection;
    const struct query_context *ctx;
    const struct query_plan *plan;
    struct plan_step *steps; /* parents before their prefetches; [0] is the root */
    size_t steps_len;
    struct point_id *excluded; /* examples, which are no answers; sorted, none twice */
    size_t excluded_len;
    const struct filter *filter; /* of the answer (plan__filter_of_answer) */
    struct query_coverage coverage;
    bool few;      /* at most SEARCH_K_MAX points match the filter, so any limit is allowed */
    bool has_lost; /* A point has gone between two steps. */
    struct query_fetching winners; /* whose records did not come along; zeroed: none */
    uint64_t begun_ns;
    struct errbuf *why;
};

/* The phases of a run. After the first the fan-outs of the leaves that are not done are to be run,
 * and after the second that of the winners, if it has a collection. The release comes whatever
 * happened. */
SHOAL_MUST_CHECK enum shoal_err plan__begin(struct plan_run *run);
SHOAL_MUST_CHECK enum shoal_err plan__rank(struct plan_run *run, struct query_answer *out);
SHOAL_MUST_CHECK enum shoal_err plan__take_winners(struct plan_run *run, struct query_answer *out);
void plan__release(struct plan_run *run);

static inline bool plan__is_open_leaf(const struct plan_step *step)
{
    return step->node->prefetch_len == 0 && !step->done;
}

/* What a leaf's points must match: its filter, and those of all nodes above it. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err plan__filter_of_leaf(const struct plan_run *run,
                                                     const struct plan_step *step,
                                                     const struct filter **out);
/* What a point must match to be in the answer: all filters on the path from some leaf to the root.
 * Points that changed after a leaf found them are checked against it again, so that no answer
 * breaks a filter of the query. NULL when some path has no filter. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err plan__filter_of_answer(const struct query_context *ctx,
                                                       const struct query_node *root,
                                                       const struct filter **out);
/* Looks up the points that stand for vectors, and makes each step's vector or scorer.
 * SHOAL_ENOTFOUND "No point with id .. found"; SHOAL_EINVAL, SHOAL_EVALIDATION. */
SHOAL_MUST_CHECK enum shoal_err plan__resolve(struct plan_run *run);
/* The step's vector, or its scorer, out of its inputs' vectors; `lens` as in struct vectors. */
SHOAL_MUST_CHECK enum shoal_err plan__make_mean(const struct plan_run *run, struct plan_step *step,
                                                const float *const *vectors, const uint32_t *lens);
SHOAL_MUST_CHECK enum shoal_err plan__make_scorer(const struct plan_run *run,
                                                  struct plan_step *step,
                                                  const float *const *vectors,
                                                  const uint32_t *lens);
SHOAL_MUST_CHECK enum shoal_err plan__begin_leaves(struct plan_run *run);
SHOAL_MUST_CHECK enum shoal_err plan__take_leaves(struct plan_run *run);
SHOAL_MUST_CHECK enum shoal_err plan__run_inner(struct plan_run *run);
/* Notes what the prefetches of a finished run have found. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err plan__report_prefetches(const struct plan_run *run,
                                                        struct query_report *out);

static inline bool plan__wants_records(const struct shard_fetch *what)
{
    return what->with_payload || what->spaces != 0;
}

#endif
