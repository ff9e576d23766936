/* Takes the steps of a search one by one, so that a test can look at each plan and outcome, and
 * change the shard in between. */
#ifndef SHOAL_TESTS_SHARD_TEST_SEARCH_SUPPORT_H
#define SHOAL_TESTS_SHARD_TEST_SEARCH_SUPPORT_H

#include "tests/shard/test_shard_support.h"

#include "shard/search/pass.h"

struct stepper {
    struct search_aim aim;
    struct search_scope scope;
    struct search_pass pass;
    struct search_plan plan;
};

/* Makes the plan anew, from the aim and the shard as they are now. */
static inline void stepper_plan(struct stepper *s)
{
    search__plan_release(&s->plan);
    assert_int_equal(search__plan(&s->plan, &s->scope, &s->aim, NULL), SHOAL_OK);
}

static inline void stepper_open(struct stepper *s, struct shard *shard, const struct shard_query *q,
                                struct search_aim aim)
{
    *s = (struct stepper){ .aim = aim };
    assert_int_equal(search__scope_open(&s->scope, shard, q, &s->aim, NULL), SHOAL_OK);
    stepper_plan(s);
}

static inline struct search_outcome stepper_step(struct stepper *s, struct shard_hit *hits)
{
    SCOPED(search__step_end) struct search_step step = { .memory = NULL };
    assert_int_equal(search__step_begin(&step, &s->plan, &s->pass, NULL), SHOAL_OK);
    assert_int_equal(search__rank(&step, NULL), SHOAL_OK);
    search__scope_end_view(&s->scope);
    if (step.outcome.repeat == SEARCH_DONE) {
        assert_int_equal(search__conclude(&step, hits, NULL), SHOAL_OK);
    }
    return step.outcome;
}

static inline void stepper_close(struct stepper *s)
{
    search__plan_release(&s->plan);
    search__pass_release(&s->pass);
    search__scope_close(&s->scope);
}

#endif
