/* Searching a shard: the one loop that takes steps until an outcome says that the search is done.
 *
 *       .-> aim (aim.h)        what the steps so far have learnt
 *       |   scope (scope.h)    a generation, and the rows of it that the filter lets through
 *       |   plan (plan.h)      what will be read, and in which way; const
 *       |   step (step.h)      reads that, in memory of its own
 *       `-- outcome (step.h)   the hits, or the reason for another step
 *
 * Most searches take one step. The loop ends, since each reason either sets a flag of the aim that
 * rules it out, deepens a pass towards SEARCH_K_MAX, or counts against TRIES_MAX. */
#include "shard/recall_sampler.h"
#include "shard/search/effort.h"
#include "shard/search/pass.h"
#include "shard/search/step.h"
#include "shard/search/trace.h"

#include <math.h>

/* A point that is deleted while it is searched leaves a gap among the best; then all is searched
 * again. Of tries beside somebody who deletes and writes the best point all the time, one in five
 * meets that. After so many, the other hits are the answer. */
#define TRIES_MAX 32

/* What outlives a step. No other file sees it. */
struct search {
    struct shard *shard;
    const struct shard_query *q;
    struct search_aim aim;
    struct search_scope scope;
    struct search_pass pass;
    struct search_trace trace;
};

static void leave_scope(struct search *s)
{
    search__pass_release(&s->pass);
    search__scope_close(&s->scope);
}

/* Tells the builder and the recall sampler of a search that an index has answered. */
static void note_answer(const struct search_plan *plan, const struct shard_hit *hits,
                        const struct search_outcome *outcome)
{
    const struct search_scope *s = plan->scope;
    const struct shard_query *q = s->q;
    size_t i = 0;
    while (i < plan->reads_len && !search__is_indexed(plan, &plan->reads[i])) {
        i++;
    }
    if (i == plan->reads_len || plan->purpose.trial_factor > 0) {
        return;
    }
    shard__note_search(s->shard);
    if (s->ranking != SEARCH_BY_NEARNESS || s->space.kind != VECTOR_DENSE ||
        search__has_groups(q)) {
        return;
    }
    const struct recall_answer answer = {
        .q = q,
        .vector_bytes = s->space.dim * sizeof(float),
        .distance = q->distance != 0 ? q->distance : s->g->schema.spaces[q->space].distance,
        .hits = hits,
        .len = outcome->hits_len,
        .depth_max = (uint32_t)lroundf(fminf(plan->depth, (float)q->k)),
        .applied = s->g->applied,
        .gives_feedback = search__gives_feedback(plan),
        .kind = search__effort_kind(plan),
        .hardness = outcome->hardness,
    };
    shard__offer_sample(s->shard, &answer);
}

static enum shoal_err take_step(struct search *s, struct shard_hit *hits,
                                struct search_outcome *outcome, struct errbuf *why)
{
    SCOPED(search__plan_release) struct search_plan plan = { .memory = NULL };
    SCOPED(search__step_end) struct search_step step = { .memory = NULL };
    if (s->scope.g == NULL) {
        TRY(search__scope_open(&s->scope, s->shard, s->q, &s->aim, why));
    } else {
        TRY(shard__check_deadline(s->shard, s->q->deadline_ns, why));
    }
    TRY(search__plan(&plan, &s->scope, &s->aim, why));
    TRY(search__step_begin(&step, &plan, &s->pass, why));
    TRY(search__rank(&step, why));
    search__scope_end_view(&s->scope);
    if (step.outcome.repeat == SEARCH_DONE) {
        TRY(search__conclude(&step, hits, why));
    }
    if (step.outcome.repeat == SEARCH_DONE) {
        note_answer(&plan, hits, &step.outcome);
    }
    search__trace_step(&s->trace, &step);
    *outcome = step.outcome;
    return SHOAL_OK;
}

/* Forgets the scope and all that was learnt in it. A filter is lazy only in the first one. */
static void start_over(struct search *s)
{
    leave_scope(s);
    s->aim = (struct search_aim){ .purpose = s->aim.purpose,
                                  .is_eager = true,
                                  .lists_tenant_rows = s->aim.lists_tenant_rows };
    s->trace = (struct search_trace){ .out = s->trace.out };
}

/* state.mdb has a deletion before searches see it, for long when the thread between has to wait for
 * a core. Returns when both are of one mind. */
static enum shoal_err let_publish(struct shard *shard, struct errbuf *why)
{
    struct shard_view view;
    TRY(shard__view_begin(shard, &view, why));
    shard__view_end(&view);
    return SHOAL_OK;
}

static enum shoal_err take_steps(struct search *s, struct shard_hit *hits,
                                 struct search_outcome *outcome, struct errbuf *why)
{
    for (uint32_t tries = 1;;) {
        TRY(take_step(s, hits, outcome, why));
        switch (outcome->repeat) {
        case SEARCH_DONE: return SHOAL_OK;
        case SEARCH_CODES_ARE_TOO_CLOSE:
        case SEARCH_VECTOR_IS_MISSING: s->aim.rescores_in_segments = true; break;
        case SEARCH_QUERY_IS_UNLIKE: s->aim.is_patient = true; break;
        case SEARCH_QUERY_IS_HARD: s->aim.is_hard = true; break;
        case SEARCH_TOO_FEW_ACCEPTED:
            s->aim.sequel = outcome->sequel;
            s->aim.rescores_in_segments = false; /* It will have more candidates. */
            if (s->scope.ranking == SEARCH_BY_TEXT) {
                leave_scope(s); /* Its view has ended. */
            }
            break;
        case SEARCH_PASS_IS_TOO_LONG: start_over(s); break;
        case SEARCH_TENANT_GRAPH_IS_DAMAGED:
            start_over(s);
            s->aim.lists_tenant_rows = true;
            break;
        case SEARCH_WINNER_IS_GONE:
            if (tries++ == TRIES_MAX) {
                return SHOAL_OK;
            }
            start_over(s);
            TRY(let_publish(s->shard, why));
            break;
        }
    }
}

enum shoal_err shard__search(struct shard *shard, const struct shard_query *q,
                             struct search_purpose purpose, struct shard_hit *hits, size_t *n_out,
                             struct shard_plan *report, struct errbuf *why)
{
    struct search s = { .shard = shard, .q = q, .aim.purpose = purpose, .trace.out = report };
    struct search_outcome outcome = { .hits_len = 0 };
    *report = (struct shard_plan){ .segments = 0 };
    const enum shoal_err rc = take_steps(&s, hits, &outcome, why);
    leave_scope(&s);
    *n_out = rc == SHOAL_OK ? outcome.hits_len : 0;
    report->has_more = outcome.has_more;
    report->is_cut = outcome.is_cut;
    return shard__note_damage(shard, rc, why);
}

enum shoal_err shard_search(struct shard *s, const struct shard_query *q, struct shard_hit *hits,
                            size_t *n_out, struct shard_plan *plan, struct errbuf *why)
{
    return shard__search(s, q, (struct search_purpose){ .flow = 0 }, hits, n_out, plan, why);
}
