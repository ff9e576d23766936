/* Whole rollouts by simulation: three gateways tally requests to two models of known quality, and
 * add their counts to the machine in turn. It prints how many were rolled back. */
#include "models/routing/rollout_rule.h"
#include "tests/support/rounds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <math.h>
#include <cmocka.h>

#define GATEWAYS 3
#define WRITE_EVERY 50 /* requests */
#define REQUESTS_MAX 2000000
#define SLOWER 2.0

struct simulated_model {
    double errors, time, verified; /* A share of 0 verified answers means that all are chats. */
    uint32_t breaks_at;            /* From this share on all its requests fail; 0: never. */
};

struct simulated_outcome {
    unsigned runs, complete, past_first_stage, causes[ROLLOUT_MEASURES];
    uint64_t new_requests, requests;
};

static const struct simulated_model old_model = { .errors = 0.01, .time = 1, .verified = 0.8 };

static double uniform(uint64_t *state)
{
    *state = (*state * UINT64_C(6364136223846793005)) + UINT64_C(1442695040888963407);
    return (double)(*state >> 11) / 0x1p53;
}

/* The load changes slowly by a factor of ten, and single requests by one of seven. */
static void request(struct rollout_tally *t, const struct simulated_model *m, bool is_new,
                    double load, uint64_t *seed)
{
    const bool fails = uniform(seed) < m->errors;
    rollout_tally_add(t, ROLLOUT_ERRORS, is_new, fails);
    if (fails) {
        return;
    }
    const double time = m->time * load * exp(2 * uniform(seed));
    rollout_tally_add(t, ROLLOUT_SPEED, is_new, is_new ? time : time * SLOWER);
    if (m->verified > 0) {
        rollout_tally_add(t, ROLLOUT_VERIFIED, is_new, uniform(seed) >= m->verified);
    }
}

static struct rollout_machine run_rollout(struct simulated_model new_model, uint64_t *seed)
{
    struct rollout_machine m = { .first_share = ROLLOUT_SHARE_DEFAULT };
    struct rollout_tally tallies[GATEWAYS] = { { .counts.new_requests = 0 } };
    int32_t owed[GATEWAYS] = { 0 };
    struct rand_seeded rand;
    rand_seeded_init(&rand, *seed);
    struct simulated_model old = old_model;
    old.verified = new_model.verified > 0 ? old.verified : 0;
    for (unsigned n = 0; m.state == ROLLOUT_RUNNING; n++) {
        const uint32_t share = rollout_rule_share(&m);
        const uint32_t stage = m.stage;
        const double load = 5.5 + (4.5 * sin(n / 20.0));
        struct rollout_tally *t = &tallies[n % GATEWAYS];
        assert_true(n < REQUESTS_MAX / WRITE_EVERY);
        if (new_model.breaks_at > 0 && share >= new_model.breaks_at) {
            new_model.errors = 1;
        }
        for (unsigned i = 0; i < WRITE_EVERY; i++) {
            const bool is_new = rollout_rule_offers(&m, &owed[n % GATEWAYS], &rand.source);
            request(t, is_new ? &new_model : &old, is_new, load, seed);
        }
        rollout_rule_step(&m, &t->counts);
        t->counts = (struct rollout_counts){ .new_requests = 0 };
        for (size_t g = 0; m.stage != stage && g < GATEWAYS; g++) {
            tallies[g] = (struct rollout_tally){ .counts.new_requests = 0 };
        }
    }
    return m;
}

static struct simulated_outcome simulate(const char *name, struct simulated_model model)
{
    struct simulated_outcome out = { .runs = (unsigned)test_rounds(100, 2000) };
    uint64_t seed = 1;
    for (unsigned i = 0; i < out.runs; i++) {
        const struct rollout_machine m = run_rollout(model, &seed);
        out.complete += m.state == ROLLOUT_COMPLETE;
        out.past_first_stage += m.stage > 0;
        out.causes[m.cause] += m.state == ROLLOUT_ROLLED_BACK;
        out.new_requests += m.counts.new_requests;
        out.requests += m.counts.new_requests + m.counts.old_requests;
    }
    print_message("%-24s rolled back %4u of %u; on average it got %.0f of %.0f requests\n", name,
                  out.runs - out.complete, out.runs, (double)out.new_requests / out.runs,
                  (double)out.requests / out.runs);
    return out;
}

static void test_a_model_that_is_no_worse_is_hardly_ever_rolled_back(void **state)
{
    (void)state;
    const struct simulated_outcome outcomes[] = {
        simulate("the same", old_model),
        simulate("the same, chats only", (struct simulated_model){ 0.01, 1, 0, 0 }),
        simulate("as slow as allowed", (struct simulated_model){ 0.01, SLOWER, 0.8, 0 }),
    };
    for (size_t i = 0; i < sizeof(outcomes) / sizeof(outcomes[0]); i++) {
        assert_true(outcomes[i].complete * 100 >= outcomes[i].runs * 98);
    }
}

static void expect_rollback(const char *name, struct simulated_model model,
                            enum rollout_measure cause, uint64_t new_requests_max)
{
    const struct simulated_outcome o = simulate(name, model);
    assert_int_equal(o.complete, 0);
    assert_true(o.causes[cause] * 100 >= o.runs * 98);
    assert_true(o.past_first_stage * 100 <= o.runs * 5);
    assert_true(o.new_requests * 100 < o.requests * 5);
    assert_true(o.new_requests <= new_requests_max * o.runs);
}

static void test_a_bad_model_is_rolled_back_in_the_first_stage(void **state)
{
    (void)state;
    expect_rollback("always fails", (struct simulated_model){ 1, 1, 0.8, 0 }, ROLLOUT_ERRORS, 20);
    expect_rollback("fails 10 %", (struct simulated_model){ 0.1, 1, 0.8, 0 }, ROLLOUT_ERRORS, 300);
    expect_rollback("4 times as slow", (struct simulated_model){ 0.01, 4, 0.8, 0 }, ROLLOUT_SPEED,
                    100);
    expect_rollback("60 % verified", (struct simulated_model){ 0.01, 1, 0.6, 0 }, ROLLOUT_VERIFIED,
                    300);
}

static void test_a_model_that_breaks_under_load_is_rolled_back_later(void **state)
{
    (void)state;
    const struct simulated_outcome o = simulate("breaks at 50 %",
                                                (struct simulated_model){ 0.01, 1, 0.8, 50 });
    assert_int_equal(o.complete, 0);
    assert_true(o.past_first_stage * 100 >= o.runs * 98);
}

static void test_the_turns_keep_to_the_share_and_have_no_rhythm(void **state)
{
    (void)state;
    const struct rollout_machine m = { .first_share = 10 };
    struct rand_seeded rand;
    rand_seeded_init(&rand, 1);
    int32_t owed = 0;
    int offered = 0;
    int at_even = 0;
    for (int n = 1; n <= 10000; n++) {
        const bool offers = rollout_rule_offers(&m, &owed, &rand.source);
        offered += offers;
        at_even += offers && n % 2 == 0;
        assert_true(offered * 10 > n - 10 && offered * 10 < n + 10);
    }
    assert_in_range(at_even, 400, 600);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_model_that_is_no_worse_is_hardly_ever_rolled_back),
        cmocka_unit_test(test_a_bad_model_is_rolled_back_in_the_first_stage),
        cmocka_unit_test(test_a_model_that_breaks_under_load_is_rolled_back_later),
        cmocka_unit_test(test_the_turns_keep_to_the_share_and_have_no_rhythm),
    };
    return cmocka_run_group_tests_name("rollout_rule", tests, NULL, NULL);
}
