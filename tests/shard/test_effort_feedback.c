/* The factor on the effort, in a loop with a model of an index whose misses fall with the effort.
 * The seeds are fixed, since the bounds hold for nearly all draws and not for all. */
#include "tests/shard/test_shard_support.h"

#include "shard/effort_feedback.h"
#include "tests/support/clock_manual.h"

#include <math.h>

#define FIRST_SEGMENT 1U /* It has taken part in all samples. */
#define EASY 0.001F
#define PROOF_SAMPLES 77U

struct loop {
    struct effort_feedback feedback;
    struct clock_manual clock;
    struct rand_seeded rand;
    uint32_t samples;
    size_t live_before;
};

/* Queries of one kind, which miss so much on average with a factor of 1. */
struct queries {
    struct effort_kind kind;
    float missed;
    uint32_t different; /* 0: all are */
};

static void restart(struct loop *l)
{
    effort_feedback_release(&l->feedback);
    effort_feedback_init(&l->feedback, &l->clock.clock);
}

static int setup(void **state)
{
    static struct loop loop;
    loop = (struct loop){ .live_before = mem_live() };
    clock_manual_init(&loop.clock, NS_PER_S);
    rand_seeded_init(&loop.rand, 1);
    restart(&loop);
    *state = &loop;
    return 0;
}

static int teardown(void **state)
{
    struct loop *l = *state;
    effort_feedback_release(&l->feedback);
    return mem_live() == l->live_before ? 0 : -1;
}

static struct queries for_hits(uint32_t k, float missed)
{
    return (struct queries){ .kind = { .k = k, .recall = EFFORT_RECALL_DEFAULT },
                             .missed = missed };
}

static float factor_in(const struct loop *l, struct queries q, uint32_t first_sample)
{
    const struct effort_advice advice = effort_feedback_advise(&l->feedback, &q.kind);
    return effort_advice_factor(&advice, first_sample);
}

static float factor_of(const struct loop *l, struct queries q)
{
    return factor_in(l, q, FIRST_SEGMENT);
}

/* In thousandths. */
static long recall_of(const struct loop *l, struct queries q)
{
    return lroundf(1000 * (1 - fminf(q.missed / factor_of(l, q), 1)));
}

/* Every second query misses nothing, and the others miss twice the mean. */
static void run(struct loop *l, struct queries q, uint32_t samples)
{
    for (uint32_t i = 0; i < samples; i++) {
        const uint32_t number = ++l->samples;
        const float hardness = (float)rand_below(&l->rand.source, 2) * 2 * q.missed;
        struct effort_sample sample = { .kind = q.kind,
                                        .number = number,
                                        .query = q.different > 0 ? number % q.different : number,
                                        .hardness = hardness,
                                        .neighbours = (uint8_t)q.kind.k };
        for (uint32_t hit = 0; hit < q.kind.k; hit++) {
            const float luck = (float)rand_unit(&l->rand.source);
            for (unsigned level = 0;
                 level < EFFORT_LEVELS && luck * effort_level_factor(level) < hardness; level++) {
                sample.missed[level]++;
            }
        }
        assert_int_equal(effort_feedback_add(&l->feedback, &sample), SHOAL_OK);
        clock_manual_advance_ns(&l->clock, NS_PER_S);
    }
}

/* It is never too low, and on average not too high. */
static void assert_held(struct loop *l, struct queries q)
{
    long sum = 0;
    for (int round = 0; round < 50; round++) {
        run(l, q, EFFORT_SAMPLES_MIN);
        assert_in_range(recall_of(l, q), 950, 985);
        sum += recall_of(l, q);
    }
    assert_in_range(sum / 50, 960, 980);
}

static void test_the_recall_settles_and_follows_a_change(void **state)
{
    static const uint32_t ks[] = { 4, 10, 20, 100 };
    for (size_t i = 0; i < sizeof(ks) / sizeof(ks[0]); i++) {
        assert_true(factor_of(*state, for_hits(ks[i], 0)) == 1);
        run(*state, for_hits(ks[i], 0.15F), 160);
        assert_held(*state, for_hits(ks[i], 0.15F));
        run(*state, for_hits(ks[i], 0.005F), 600);
        assert_held(*state, for_hits(ks[i], 0.005F));
        assert_true(factor_of(*state, for_hits(ks[i], 0)) <= 0.25F);
    }
}

static void test_the_factor_is_bounded(void **state)
{
    struct loop *l = *state;
    assert_true(effort_feedback_greatest(&l->feedback) == 1);
    run(l, for_hits(10, 0), PROOF_SAMPLES - 1);
    assert_true(factor_of(l, for_hits(10, 0)) == 1);
    run(l, for_hits(10, 0), 1);
    assert_true(factor_of(l, for_hits(10, 0)) == 1.0F / 16);
    assert_true(effort_feedback_greatest(&l->feedback) == 1.0F / 16);
    struct queries hard = for_hits(100, 10);
    run(l, hard, EFFORT_SAMPLES_MIN);
    assert_true(factor_of(l, hard) == 8);
    assert_true(effort_feedback_greatest(&l->feedback) == 8);
    hard.kind.space = 1;
    assert_true(factor_of(l, hard) == 1);
}

/* Both classes miss 2 of 100, which is too many for .99 and little for .9. */
static void test_each_class_follows_its_own_promise(void **state)
{
    struct queries stated = { { .k = 100, .of = EFFORT_STATED, .recall = 0.99F }, .missed = 0.02F };
    struct queries patient = { { .k = 100, .of = EFFORT_PATIENT, .recall = 0.9F },
                               .missed = 0.02F };
    for (uint32_t i = 0; i < 2 * PROOF_SAMPLES; i++) {
        run(*state, stated, 1);
        run(*state, patient, 1);
    }
    assert_in_range(recall_of(*state, stated), 991, 996);
    assert_true(factor_of(*state, patient) == 1);
    assert_true(factor_of(*state, for_hits(100, 0)) == 1);
}

/* The first discount would miss .057 or more. Chance often makes a few samples look better. */
static void test_no_number_of_samples_earns_a_discount_that_misses_too_much(void **state)
{
    static const uint32_t ks[] = { 1, 2, 10 };
    struct loop *l = *state;
    uint32_t fooled = 0;
    for (uint32_t life = 0; life < 90; life++) {
        const struct queries q = for_hits(ks[life % 3], 0.04F);
        bool has_discount = false;
        restart(l);
        for (uint32_t i = 0; i < 200 && !has_discount; i++) {
            run(l, q, 1);
            has_discount = factor_of(l, q) < 1;
        }
        fooled += has_discount;
    }
    assert_in_range(fooled, 0, 90 / 20);
}

static void test_the_effort_rises_soon_after_the_recall_falls(void **state)
{
    static const struct {
        float times;
        uint32_t samples_max;
    } falls[] = { { 100, 10 }, { 12, 32 }, { 6, 100 } };
    struct loop *l = *state;
    for (size_t i = 0; i < 3 * sizeof(falls) / sizeof(*falls); i++) {
        restart(l);
        run(l, for_hits(10, EASY), 520);
        assert_true(factor_of(l, for_hits(10, 0)) < 0.1F);
        const struct queries harder = for_hits(10, EASY * falls[i % 3].times);
        uint32_t samples = 0;
        for (; factor_of(l, harder) < 1 && recall_of(l, harder) < 950; samples++) {
            run(l, harder, 1);
        }
        assert_in_range(samples, 1, falls[i % 3].samples_max);
        run(l, harder, 100);
        assert_in_range(recall_of(l, harder), 950, 1000);
    }
}

static void test_a_discount_is_only_for_those_who_have_earned_it(void **state)
{
    const struct queries easy = for_hits(20, EASY);
    struct queries others[] = { easy, easy, easy, easy, easy };
    others[0].kind.flow = 7;
    others[1].kind.k = 21;
    others[2].kind.share = 0.5F;
    others[3].kind.space = 1;
    others[4].kind = (struct effort_kind){ .k = 20, .of = EFFORT_STATED, .recall = 0.96F };
    run(*state, easy, 200);
    assert_true(factor_of(*state, easy) < 0.1F);
    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++) {
        assert_true(factor_of(*state, others[i]) == 1);
    }
}

static void test_each_caller_keeps_the_recall_beside_easier_ones(void **state)
{
    const struct queries easy = for_hits(10, EASY);
    struct queries hard = for_hits(10, 0.1F);
    struct queries seldom = for_hits(10, 0.02F);
    hard.kind.flow = 1;
    for (uint32_t i = 0; i < 150; i++) {
        seldom.kind.flow = 2 + i; /* There are more of these than controls. */
        run(*state, easy, 8);
        run(*state, hard, 1);
        run(*state, seldom, 1);
        assert_in_range(recall_of(*state, seldom), 980, 1000);
    }
    assert_true(factor_of(*state, easy) < 0.1F);
    assert_in_range(recall_of(*state, hard), 950, 985);
}

static void test_a_few_queries_prove_nothing_however_often_they_come(void **state)
{
    struct queries few = for_hits(10, 0);
    few.different = PROOF_SAMPLES - 1;
    run(*state, few, 700);
    assert_true(factor_of(*state, few) == 1);
}

static void test_a_new_segment_needs_a_proof_of_its_own(void **state)
{
    struct loop *l = *state;
    const struct queries q = for_hits(10, 0);
    run(l, q, 200);
    assert_true(factor_in(l, q, 0) == 1);
    const uint32_t merged = l->samples + 1;
    run(l, q, PROOF_SAMPLES - 1);
    assert_true(factor_in(l, q, merged) == 1);
    assert_true(factor_of(l, q) < 0.1F);
    run(l, q, 1);
    assert_true(factor_in(l, q, merged) < 0.1F);
}

static void test_a_discount_lapses_without_samples(void **state)
{
    struct loop *l = *state;
    const struct queries q = for_hits(10, 0);
    run(l, q, PROOF_SAMPLES);
    clock_manual_advance_ns(&l->clock, 120 * NS_PER_S);
    assert_true(factor_of(l, q) == 1);
    run(l, q, 1);
    assert_true(factor_of(l, q) < 0.1F);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_the_recall_settles_and_follows_a_change),
        CASE(test_the_factor_is_bounded),
        CASE(test_each_class_follows_its_own_promise),
        CASE(test_no_number_of_samples_earns_a_discount_that_misses_too_much),
        CASE(test_the_effort_rises_soon_after_the_recall_falls),
        CASE(test_a_discount_is_only_for_those_who_have_earned_it),
        CASE(test_each_caller_keeps_the_recall_beside_easier_ones),
        CASE(test_a_few_queries_prove_nothing_however_often_they_come),
        CASE(test_a_new_segment_needs_a_proof_of_its_own),
        CASE(test_a_discount_lapses_without_samples),
    };
    return cmocka_run_group_tests_name("effort feedback", tests, NULL, NULL);
}
