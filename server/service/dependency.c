#include "server/service/dependency.h"

#include "base/hash.h"
#include "base/pool_wait.h"
#include "base/turnstile.h"
#include "server/directory/problems.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

static const struct {
    const char *word; /* NULL: nothing is reported */
    enum problem_kind problem;
} kinds[] = {
    [DEPENDENCY_PROVIDER] = { "provider", PROBLEM_PROVIDER_CALL },
    [DEPENDENCY_CONVERTER] = { "converter", PROBLEM_CONVERTER },
    [DEPENDENCY_EXTRACTOR] = { "extractor", PROBLEM_EXTRACTOR },
};

static void print_subject(const struct dependency *d, char out[DEPENDENCY_NAME_MAX + 1])
{
    (void)snprintf(out, DEPENDENCY_NAME_MAX + 1, "%s%s%s", d->name, d->place == NULL ? "" : "@",
                   d->place == NULL ? "" : d->place);
}

/* --- metrics ---------------------------------------------------------------------------------- */

static bool has_metrics(const struct dependency *d)
{
    return d->metrics != NULL && kinds[d->kind].word != NULL;
}

/* A series that cannot be made is NULL, and its updates do nothing. */
static struct metric_gauge *find_gauge(const struct dependency *d, const char *name,
                                       const char *help)
{
    struct metric_gauge *gauge = NULL;
    if (has_metrics(d)) {
        char subject[DEPENDENCY_NAME_MAX + 1];
        print_subject(d, subject);
        const struct metric_label labels[] = { { "kind", kinds[d->kind].word },
                                               { "name", subject } };
        (void)metrics_gauge(d->metrics, &(struct metric_desc){ name, help, labels, 2 }, &gauge);
    }
    return gauge;
}

static void count_call(const struct dependency *d, const char *outcome)
{
    if (has_metrics(d)) {
        char subject[DEPENDENCY_NAME_MAX + 1];
        struct metric_counter *counter = NULL;
        print_subject(d, subject);
        const struct metric_label labels[] = { { "kind", kinds[d->kind].word },
                                               { "name", subject },
                                               { "outcome", outcome } };
        const struct metric_desc desc = { "shoal_dependency_calls_total",
                                          "Calls of a provider, a converter or the extractor.",
                                          labels, 3 };
        (void)metrics_counter(d->metrics, &desc, &counter);
        metric_add(counter, 1);
    }
}

/* --- calls ------------------------------------------------------------------------------------ */

static uint64_t key_of(const struct dependency *d)
{
    const struct slice place = slice_from_str(d->place == NULL ? "" : d->place);
    const uint64_t seed = (uint64_t)d->kind << 32U | d->calls_max;
    return hash64_seeded(d->name, strlen(d->name), hash64_seeded(place.data, place.len, seed));
}

static enum shoal_err await_place(struct dependency_guard *g, uint64_t flow,
                                  const struct clock *clock, uint64_t deadline_ns,
                                  struct errbuf *why)
{
    const struct dependency *d = g->dependency;
    struct metric_gauge *waiting = find_gauge(d, "shoal_dependency_calls_waiting",
                                              "Calls that wait for their turn at a dependency.");
    uint64_t own = 0;
    metric_gauge_add(waiting, 1);
    const enum shoal_err rc = turnstile_enter_for(pool_wait_flow(&own) ? own : flow, key_of(d),
                                                  d->calls_max, d->name, clock, deadline_ns,
                                                  &g->place, why);
    metric_gauge_add(waiting, -1);
    return rc;
}

enum shoal_err dependency_enter(struct dependency_guard *g, uint64_t flow,
                                const struct clock *clock, uint64_t deadline_ns, struct errbuf *why)
{
    const struct dependency *d = g->dependency;
    assert(g->place == NULL && !g->is_lending);
    /* The turnstile bounds these calls, so they take no places of peers. */
    g->is_lending = pool_wait_begin(POOL_WAIT_IDLE);
    if (d->calls_max == 0) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = await_place(g, flow, clock, deadline_ns, why);
    if (rc != SHOAL_OK) {
        count_call(d, "no_turn");
        dependency_leave(g);
        return rc;
    }
    g->in_flight = find_gauge(d, "shoal_dependency_calls_in_flight",
                              "Calls of a dependency that are under way.");
    metric_gauge_add(g->in_flight, 1);
    return SHOAL_OK;
}

void dependency_leave(struct dependency_guard *g)
{
    metric_gauge_add(g->in_flight, -1);
    turnstile_leave(g->place);
    pool_wait_end(&g->is_lending);
    *g = (struct dependency_guard){ .dependency = g->dependency };
}

void dependency_report(const struct dependency_guard *g, enum dependency_outcome outcome,
                       const char *cause)
{
    static const char *const words[] = { [DEPENDENCY_WORKED] = "worked",
                                         [DEPENDENCY_FAILED] = "failed",
                                         [DEPENDENCY_INCONCLUSIVE] = "inconclusive" };
    const struct dependency *d = g->dependency;
    char subject[DEPENDENCY_NAME_MAX + 1];
    count_call(d, words[outcome]);
    if (outcome == DEPENDENCY_INCONCLUSIVE || kinds[d->kind].word == NULL) {
        return;
    }
    metric_set(find_gauge(d, "shoal_dependency_up", "1 if the last call of a dependency worked."),
               outcome == DEPENDENCY_WORKED);
    print_subject(d, subject);
    if (d->directory != NULL && outcome == DEPENDENCY_WORKED) {
        problem_clear(d->directory, kinds[d->kind].problem, "", subject);
    } else if (d->directory != NULL && cause != NULL) {
        problem_report(d->directory, kinds[d->kind].problem, "", subject, "%s", cause);
    }
}
