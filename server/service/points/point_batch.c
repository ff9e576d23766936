#include "server/service/points/point_batch.h"

#include "base/pool_each.h"
#include "base/scope.h"
#include "base/thread.h"
#include "shard/shared_scan.h"

#include <assert.h>

/* What the searches so far add up to. */
struct batch_outcome {
    size_t failed; /* the first search that has; the batch's length: none */
    enum shoal_err rc;
    struct errbuf why;
    struct query_coverage coverage;
    uint64_t truncated;
    uint64_t stage_ns[STAGES_LEN];
};

struct batch_run {
    const struct call *call;
    const struct points_batch *batch;
    size_t *first;         /* search of each round */
    struct arena *scratch; /* of each thread */
    bool is_one_round;     /* Then the fan-out finds its own helpers. */
    struct mutex mutex;
    struct batch_outcome outcome; /* guarded by mutex */
};

/* The searches of one round. Only those with a plan have a job. */
struct batch_round {
    struct batch_result *results;
    struct query_plan *plans;
    struct query_job *jobs;
    size_t len, jobs_len;
    const struct collection *collection;
};

static void note_failure(struct batch_run *run, size_t index, enum shoal_err rc,
                         const struct errbuf *why)
{
    SCOPED_LOCK(&run->mutex);
    if (index < run->outcome.failed) {
        run->outcome.failed = index;
        run->outcome.rc = rc;
        run->outcome.why = *why;
    }
}

/* The shards' time is the round's, however many searches have shared it. */
static void note_round(struct batch_run *run, const struct batch_round *round, uint64_t took_ns)
{
    struct batch_outcome *all = &run->outcome;
    SCOPED_LOCK(&run->mutex);
    all->stage_ns[STAGE_SHARDS] += took_ns;
    for (size_t i = 0; i < round->len; i++) {
        const struct batch_result *r = &round->results[i];
        const struct query_coverage *own = &r->answer.coverage;
        if (r->rc == SHOAL_OK && own->asked > 0 &&
            (all->coverage.asked == 0 || own->answered < all->coverage.answered)) {
            all->coverage = *own;
        }
        all->truncated += r->truncated;
        all->stage_ns[STAGE_SHARDS] -= r->answer.merge_ns;
        all->stage_ns[STAGE_MERGE] += r->answer.merge_ns;
        for (size_t stage = 0; stage < STAGES_LEN; stage++) {
            all->stage_ns[stage] += r->stage_ns[stage];
        }
    }
}

static enum shoal_err lay_out(const struct batch_run *run, size_t first, unsigned worker,
                              struct batch_round *round)
{
    struct arena *arena = &run->scratch[worker];
    round->results = arena_array(arena, round->len, sizeof(*round->results));
    round->plans = arena_array(arena, round->len, sizeof(*round->plans));
    round->jobs = arena_array(arena, round->len, sizeof(*round->jobs));
    if (round->results == NULL || round->plans == NULL || round->jobs == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < round->len; i++) {
        const struct batch_query *q = &run->batch->queries[first + i];
        struct batch_result *r = &round->results[i];
        r->index = first + i;
        r->worker = worker;
        r->arena = arena;
        if (q->plan != NULL) {
            struct query_plan *plan = &round->plans[round->jobs_len];
            *plan = *q->plan;
            plan->report = &r->report;
            round->jobs[round->jobs_len++] =
                (struct query_job){ .plan = plan, .answer = &r->answer, .why = &r->why };
            round->collection = q->collection;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err search(const struct batch_run *run, size_t first, unsigned worker,
                             struct batch_round *round)
{
    struct query_context ctx = run->call->ctx;
    struct shared_scan scan;
    ctx.arena = &run->scratch[worker];
    TRY(lay_out(run, first, worker, round));
    if (round->jobs_len == 0) {
        return SHOAL_OK;
    }
    const struct collection *c = round->collection;
    shared_scan_init(&scan);
    query_batch_share(c, round->plans, round->jobs_len, &scan);
    query_run_round(c, &ctx, run->is_one_round ? c->helpers : NULL, round->jobs, round->jobs_len);
    shared_scan_release(&scan);
    bool lacks_memory = false;
    for (size_t i = 0, job = 0; i < round->len; i++) {
        if (run->batch->queries[first + i].plan != NULL) {
            round->results[i].rc = round->jobs[job++].rc;
            lacks_memory = lacks_memory || round->results[i].rc == SHOAL_ENOMEM;
        }
    }
    return lacks_memory && round->len > 1 ? SHOAL_ENOMEM : SHOAL_OK;
}

/* Runs so many searches from the first as one round. Returns whether the batch goes on. */
static bool run_searches(struct batch_run *run, size_t first, size_t len, unsigned worker)
{
    const struct clock *clock = run->call->ctx.clock;
    const uint64_t begun_ns = clock_mono_ns(clock);
    struct batch_round round = { .len = len };
    arena_reset(&run->scratch[worker]);
    if (search(run, first, worker, &round) != SHOAL_OK) {
        /* Payloads may be far larger than expected, and still fit one search at a time. */
        bool goes_on = len > 1;
        for (size_t i = 0; i < len && goes_on; i++) {
            goes_on = run_searches(run, first + i, 1, worker);
        }
        if (len == 1) {
            note_failure(run, first, SHOAL_ENOMEM, &(struct errbuf){ .code = SHOAL_OK });
        }
        return goes_on;
    }
    const uint64_t took_ns = clock_mono_ns(clock) - begun_ns;
    for (size_t i = 0; i < len; i++) {
        const enum shoal_err rc = run->batch->take(run->batch->arg, &round.results[i]);
        if (rc != SHOAL_OK) {
            note_failure(run, first + i, rc, &round.results[i].why);
            return false;
        }
    }
    note_round(run, &round, took_ns);
    return true;
}

static bool run_round(void *arg, size_t i, unsigned worker)
{
    struct batch_run *run = arg;
    return run_searches(run, run->first[i], run->first[i + 1] - run->first[i], worker);
}

static enum shoal_err tell_call(struct call *call, const struct batch_outcome *all)
{
    call->lap_ns = clock_mono_ns(call->ctx.clock); /* The rounds know how long they took. */
    call->truncated += all->truncated;
    for (size_t stage = 0; stage < STAGES_LEN; stage++) {
        call->stage_ns[stage] += all->stage_ns[stage];
    }
    if (all->coverage.asked > 0) {
        call_cover(call, &all->coverage);
    }
    if (all->rc == SHOAL_OK) {
        return SHOAL_OK;
    }
    call->why = all->why;
    return err_at(&call->why, all->rc, "searches[%zu]", all->failed);
}

enum shoal_err points_run_batch(struct call *call, const struct points_batch *b)
{
    assert(b->threads > 0);
    struct batch_run run = { .call = call,
                             .batch = b,
                             .first = arena_array(call->arena, b->len + 1, sizeof(*run.first)),
                             .scratch = arena_array(call->arena, b->threads, sizeof(*run.scratch)),
                             .outcome.failed = b->len };
    if (run.first == NULL || run.scratch == NULL) {
        return SHOAL_ENOMEM;
    }
    const size_t rounds = query_batch_cut(b->queries, b->len, b->threads, run.first);
    run.is_one_round = rounds == 1;
    for (unsigned i = 0; i < b->threads; i++) {
        arena_init(&run.scratch[i], call->arena->max);
    }
    mutex_init(&run.mutex);
    pool_each(b->pool, b->threads - 1, rounds, run_round, &run);
    mutex_release(&run.mutex);
    for (unsigned i = 0; i < b->threads; i++) {
        arena_release(&run.scratch[i]);
    }
    return tell_call(call, &run.outcome);
}
