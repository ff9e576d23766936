/* The factor on the effort, in a loop with a model of an index whose misses fall with the effort.
 */
#include "tests/shard/test_shard_support.h"

#include "shard/effort_feedback.h"

#include <math.h>

#define MILLION 1000000u

struct loop {
    struct effort_feedback feedback;
    struct rand_seeded rand;
};

static int setup(void **state)
{
    static struct loop loop;
    effort_feedback_init(&loop.feedback);
    /* The seed is fixed, since the bounds below hold for nearly all draws and not for all. */
    rand_seeded_init(&loop.rand, 1);
    *state = &loop;
    return 0;
}

static float recall_now(const struct loop *l, uint32_t k, float missed_at_first)
{
    return 1 - missed_at_first / effort_feedback_factor(&l->feedback, 0, EFFORT_DEFAULT, k);
}

/* Every second query misses nothing, and the others miss twice the mean. */
static void run_rounds(struct loop *l, uint32_t k, float missed_at_first, uint32_t rounds)
{
    for (uint32_t i = 0; rounds > 0; i++) {
        const float missed = (1 - recall_now(l, k, missed_at_first)) * (float)(i % 2 * 2);
        struct effort_sample sample = { .k = k, .recall = EFFORT_RECALL_DEFAULT, .neighbours = k };
        for (uint32_t hit = 0; hit < k; hit++) {
            sample.found += (float)rand_below(&l->rand.source, MILLION) >= missed * MILLION;
        }
        rounds -= effort_feedback_add(&l->feedback, &sample);
    }
}

static void assert_held(struct loop *l, uint32_t k, float missed_at_first)
{
    for (int round = 0; round < 50; round++) {
        run_rounds(l, k, missed_at_first, 1);
        assert_in_range(lroundf(1000 * recall_now(l, k, missed_at_first)), 950, 980);
    }
}

static void test_the_recall_settles_and_follows_a_change(void **state)
{
    static const uint32_t ks[] = { 4, 10, 20, 100 };
    for (size_t i = 0; i < sizeof(ks) / sizeof(ks[0]); i++) {
        const struct loop *l = *state;
        assert_true(effort_feedback_factor(&l->feedback, 0, EFFORT_DEFAULT, ks[i]) == 1);
        run_rounds(*state, ks[i], 0.15f, 8);
        assert_held(*state, ks[i], 0.15f);
        run_rounds(*state, ks[i], 0.02f, 40);
        assert_held(*state, ks[i], 0.02f);
    }
}

static void test_the_factor_is_bounded(void **state)
{
    struct loop *l = *state;
    assert_true(effort_feedback_greatest(&l->feedback) == 1);
    run_rounds(l, 10, 0, 30);
    assert_true(effort_feedback_factor(&l->feedback, 0, EFFORT_DEFAULT, 10) == EFFORT_FACTOR_MIN);
    assert_true(effort_feedback_greatest(&l->feedback) == EFFORT_FACTOR_MIN);
    run_rounds(l, 100, 10, 1);
    assert_true(effort_feedback_factor(&l->feedback, 0, EFFORT_DEFAULT, 100) == 2);
    run_rounds(l, 100, 10, 30);
    assert_true(effort_feedback_factor(&l->feedback, 0, EFFORT_DEFAULT, 100) == EFFORT_FACTOR_MAX);
    assert_true(effort_feedback_greatest(&l->feedback) == EFFORT_FACTOR_MAX);
    assert_true(effort_feedback_factor(&l->feedback, 1, EFFORT_DEFAULT, 100) == 1);
}

/* Both classes miss 2 of 100, which is too many for .99 and little for .9. */
static void test_each_class_follows_its_own_promise(void **state)
{
    struct effort_feedback *f = &((struct loop *)*state)->feedback;
    struct effort_sample sample = { .k = 100, .neighbours = 100, .found = 98 };
    for (uint32_t i = 0; i < 2 * EFFORT_ROUND_SAMPLES; i++) {
        sample.of = i % 2 == 0 ? EFFORT_STATED : EFFORT_PATIENT;
        sample.recall = i % 2 == 0 ? 0.99f : 0.9f;
        (void)effort_feedback_add(f, &sample);
    }
    assert_true(effort_feedback_factor(f, 0, EFFORT_STATED, 100) == 2);
    assert_true(effort_feedback_factor(f, 0, EFFORT_PATIENT, 100) == 1);
    assert_true(effort_feedback_factor(f, 0, EFFORT_DEFAULT, 100) == 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_the_recall_settles_and_follows_a_change, setup),
        cmocka_unit_test_setup(test_the_factor_is_bounded, setup),
        cmocka_unit_test_setup(test_each_class_follows_its_own_promise, setup),
    };
    return cmocka_run_group_tests_name("effort feedback", tests, NULL, NULL);
}
