/* Plans run phase by phase (plan_run.h), and the shards are asked between the phases.
 *
 * A write that takes points away between two steps may have shown others in their place, as the
 * commit of a document does. The plan is then run again, or the answer would have neither. */
#include "query/plan/plan_round.h"

#include "query/plan/plan_run.h"

#include <assert.h>

/* After so many runs, the points that are left are the answer. */
#define RUNS_MAX 4U

struct plan_round {
    const struct collection *collection;
    const struct query_context *ctx;
    struct pool *helpers;
    struct query_job *jobs;
    struct plan_run *runs; /* one for each job */
    size_t len;
};

static void ask_leaves(const struct plan_round *r, struct fanout **asked)
{
    size_t len = 0;
    for (size_t i = 0; i < r->len; i++) {
        const struct plan_run *run = &r->runs[i];
        for (size_t s = 0; s < run->steps_len && r->jobs[i].rc == SHOAL_OK; s++) {
            if (plan__is_open_leaf(&run->steps[s])) {
                asked[len++] = &run->steps[s].ask.fanout;
            }
        }
    }
    fanouts_run(asked, len, r->helpers);
}

static void ask_winners(const struct plan_round *r, struct fanout **asked)
{
    size_t len = 0;
    for (size_t i = 0; i < r->len; i++) {
        struct fanout *f = &r->runs[i].winners.fanout;
        if (r->jobs[i].rc == SHOAL_OK && f->collection != NULL) {
            asked[len++] = f;
        }
    }
    fanouts_run(asked, len, r->helpers);
}

/* Returns the number of all steps. */
static size_t begin_all(const struct plan_round *r)
{
    size_t steps = 0;
    for (size_t i = 0; i < r->len; i++) {
        struct query_job *job = &r->jobs[i];
        r->runs[i] = (struct plan_run){
            .collection = r->collection, .ctx = r->ctx, .plan = job->plan, .why = job->why
        };
        *job->answer = (struct query_answer){ .len = 0 };
        job->rc = plan__begin(&r->runs[i]);
        steps += r->runs[i].steps_len;
    }
    return steps;
}

/* Runs a phase of each plan that has not failed. */
static void each_plan(const struct plan_round *r,
                      enum shoal_err (*phase)(struct plan_run *run, struct query_answer *out))
{
    for (size_t i = 0; i < r->len; i++) {
        struct query_job *job = &r->jobs[i];
        job->rc = job->rc == SHOAL_OK ? phase(&r->runs[i], job->answer) : job->rc;
    }
}

static void run_once(const struct plan_round *r)
{
    const size_t steps = begin_all(r);
    struct fanout **asked = (struct fanout **)arena_array(r->ctx->arena, steps, sizeof(*asked));
    if (asked != NULL) {
        ask_leaves(r, asked);
        each_plan(r, plan__rank);
        ask_winners(r, asked);
        each_plan(r, plan__take_winners);
    }
    for (size_t i = 0; i < r->len; i++) {
        struct query_job *job = &r->jobs[i];
        job->rc = job->rc == SHOAL_OK && asked == NULL ? SHOAL_ENOMEM : job->rc;
        plan__release(&r->runs[i]);
        job->answer->coverage = coverage_of(r->collection, r->ctx->partial);
        assert(job->rc != SHOAL_OK || job->answer->len <= job->plan->root.limit);
    }
}

static bool is_outdated(const struct query_job *job, const struct plan_run *run)
{
    return job->rc == SHOAL_OK && run->has_lost && !coverage_is_partial(&job->answer->coverage);
}

static void run_all(const struct plan_round *r)
{
    run_once(r);
    for (size_t i = 0; i < r->len; i++) {
        const struct plan_round alone = { r->collection, r->ctx,      r->helpers,
                                          &r->jobs[i],   &r->runs[i], 1 };
        for (unsigned runs = 1; runs < RUNS_MAX && is_outdated(alone.jobs, alone.runs); runs++) {
            run_once(&alone);
        }
    }
}

void query_run_round(const struct collection *c, const struct query_context *ctx,
                     struct pool *helpers, struct query_job *jobs, size_t len)
{
    struct plan_run *runs = arena_array(ctx->arena, len, sizeof(*runs));
    if (runs != NULL) {
        run_all(&(struct plan_round){ c, ctx, helpers, jobs, runs, len });
        return;
    }
    for (size_t i = 0; i < len; i++) {
        *jobs[i].answer = (struct query_answer){ .len = 0 };
        jobs[i].rc = SHOAL_ENOMEM;
    }
}

enum shoal_err query_run(const struct collection *c, const struct query_context *ctx,
                         const struct query_plan *plan, struct query_answer *out,
                         struct errbuf *why)
{
    struct query_job job = { .plan = plan, .answer = out, .why = why };
    struct plan_run run;
    run_all(&(struct plan_round){ c, ctx, c->helpers, &job, &run, 1 });
    return job.rc;
}
