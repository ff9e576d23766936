#include "models/scheduling/scheduler_placement.h"

#include <string.h>

typedef bool is_better_fn(const struct placement_candidate *a, const struct placement_candidate *b);

static bool has_fewer_requests(const struct placement_candidate *a,
                               const struct placement_candidate *b)
{
    if (a->requests != b->requests) {
        return a->requests < b->requests;
    }
    if (a->model->asleep != b->model->asleep) {
        return b->model->asleep;
    }
    return b->is_remote && !a->is_remote;
}

static bool takes_less_time(const struct placement_candidate *a,
                            const struct placement_candidate *b)
{
    return a->expected_s != b->expected_s ? a->expected_s < b->expected_s
                                          : has_fewer_requests(a, b);
}

static bool has_earlier_turn(const struct placement_candidate *a,
                             const struct placement_candidate *b)
{
    return a->turn != b->turn ? a->turn < b->turn : has_fewer_requests(a, b);
}

static size_t find_best(const struct placement_candidate *candidates, size_t len,
                        is_better_fn *is_better)
{
    size_t best = 0;
    for (size_t i = 1; i < len; i++) {
        best = is_better(&candidates[i], &candidates[best]) ? i : best;
    }
    return best;
}

static size_t choose_least_time(const struct placement_request *request,
                                const struct placement_candidate *candidates, size_t len)
{
    (void)request;
    return find_best(candidates, len, takes_less_time);
}

static size_t choose_in_turn(const struct placement_request *request,
                             const struct placement_candidate *candidates, size_t len)
{
    (void)request;
    return find_best(candidates, len, has_earlier_turn);
}

static size_t choose_fewest_requests(const struct placement_request *request,
                                     const struct placement_candidate *candidates, size_t len)
{
    (void)request;
    return find_best(candidates, len, has_fewer_requests);
}

const struct placement_policy placement_dynamic = { "dynamic", choose_least_time,
                                                    COPIES_BY_DEMAND };
const struct placement_policy placement_static = { "static", choose_least_time, COPIES_BY_PINS };
const struct placement_policy placement_round_robin = { "round-robin", choose_in_turn,
                                                        COPIES_NONE };
const struct placement_policy placement_fewest_requests = { "fewest-requests",
                                                            choose_fewest_requests, COPIES_NONE };

const struct placement_policy *placement_policy_named(const char *name)
{
    static const struct placement_policy *const all[] = { &placement_dynamic, &placement_static,
                                                          &placement_round_robin,
                                                          &placement_fewest_requests, NULL };
    const struct placement_policy *const *policy = all;
    while (*policy != NULL && strcmp((*policy)->name, name) != 0) {
        policy++;
    }
    return *policy;
}
