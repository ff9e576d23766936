#include "server/models/scheduler_placement.h"

static bool answers_sooner(const struct placement_candidate *a, const struct placement_candidate *b)
{
    if (a->requests != b->requests) {
        return a->requests < b->requests;
    }
    if (a->model->asleep != b->model->asleep) {
        return b->model->asleep;
    }
    return b->is_remote && !a->is_remote;
}

static size_t choose_fewest_requests(const struct placement_request *request,
                                     const struct placement_candidate *candidates, size_t len)
{
    size_t best = 0;
    (void)request;
    for (size_t i = 1; i < len; i++) {
        best = answers_sooner(&candidates[i], &candidates[best]) ? i : best;
    }
    return best;
}

const struct placement_policy placement_fewest_requests = { .choose = choose_fewest_requests };
