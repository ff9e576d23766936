/* Reads of a shard with three replicas, in simulated time: one request after the other, each
 * replica with latencies of its own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "query/replica_pick.h"

#include "base/clock.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define LEN 3
#define READS 20000
#define EVERY_NS (10 * NS_PER_MS)

struct world {
    struct replica_pick pick;
    struct rand_seeded rand;
    uint64_t now_ns;
    uint64_t more_ns[LEN]; /* that the replica takes longer */
    unsigned first[LEN];   /* calls */
    unsigned second;
    uint64_t took_ns[READS];
};

static int setup(void **state)
{
    struct world *w = calloc(1, sizeof(*w));
    assert_non_null(w);
    rand_seeded_init(&w->rand, 7);
    w->now_ns = 1000000 * NS_PER_MS;
    replica_pick_init(&w->pick, LEN, LEN, 2, 11);
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    free(*state);
    return 0;
}

/* Most take about 2 ms, and some much longer. */
static uint64_t latency(struct world *w, size_t i)
{
    const double ms = 2 * exp(0.4 * -log(1 - rand_unit(&w->rand.source)));
    return (uint64_t)(ms * (double)NS_PER_MS) + w->more_ns[i];
}

/* As the channel of replicas does it. */
static uint64_t read_once(struct world *w)
{
    struct replica_pick *p = &w->pick;
    const uint64_t begun_ns = w->now_ns;
    const size_t a = replica_pick_first(p, SHARD_SEARCH, 0, 0, begun_ns);
    const uint64_t a_ns = latency(w, a);
    const uint64_t late_ns = replica_pick_patience(p, SHARD_SEARCH);
    uint64_t took_ns = a_ns;
    replica_pick_begin(p, a);
    w->first[a]++;
    if (a_ns > late_ns) {
        replica_pick_late(p, a, late_ns, begun_ns + late_ns);
    }
    if (a_ns > late_ns && replica_pick_may_repeat(p)) {
        const size_t b = replica_pick_next(p, SHARD_SEARCH, 1u << a, begun_ns + late_ns);
        const uint64_t b_ns = latency(w, b);
        assert_true(b < LEN && b != a);
        replica_pick_begin(p, b);
        w->second++;
        if (late_ns + b_ns < a_ns) {
            took_ns = late_ns + b_ns;
            replica_pick_answered(p, b, SHARD_SEARCH, b_ns, begun_ns + took_ns);
            replica_pick_dropped(p, a);
        } else {
            replica_pick_answered(p, a, SHARD_SEARCH, a_ns, begun_ns + a_ns);
            replica_pick_dropped(p, b);
        }
    } else {
        replica_pick_answered(p, a, SHARD_SEARCH, a_ns, begun_ns + a_ns);
    }
    replica_pick_learn(p, SHARD_SEARCH, took_ns);
    w->now_ns += EVERY_NS > took_ns ? EVERY_NS : took_ns;
    return took_ns;
}

static int by_size(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a;
    const uint64_t y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* 99 of 100 reads took at most so many milliseconds. */
static double p99_ms(struct world *w)
{
    unsigned reads = 0;
    w->second = 0;
    for (size_t i = 0; i < LEN; i++) {
        w->first[i] = 0;
    }
    for (; reads < READS; reads++) {
        w->took_ns[reads] = read_once(w);
        assert_true(w->second <= (reads + 1) / REPLICA_PICK_CALLS + REPLICA_PICK_SAVED_MAX);
    }
    qsort(w->took_ns, READS, sizeof(w->took_ns[0]), by_size);
    return (double)w->took_ns[READS * 99 / 100] / (double)NS_PER_MS;
}

static void test_a_slow_replica_costs_the_slowest_reads_little(void **state)
{
    struct world *w = *state;
    const double healthy_ms = p99_ms(w);
    const unsigned least = READS / LEN / 2;
    assert_true(w->first[0] > least && w->first[1] > least && w->first[2] > least);
    w->more_ns[1] = 500 * NS_PER_MS;
    const double slow_ms = p99_ms(w);
    printf("p99 %.1f ms, and %.1f ms while one of three takes 500 ms more: %u of %u reads went "
           "to it, %u were asked twice\n",
           healthy_ms, slow_ms, w->first[1], READS, w->second);
    assert_true(slow_ms < 1.5 * healthy_ms);
    assert_true(w->second <= READS / REPLICA_PICK_CALLS + REPLICA_PICK_SAVED_MAX);
    assert_in_range(w->first[1], 3, READS / 100); /* it is tried again */
    w->more_ns[1] = 0;
    (void)p99_ms(w);
    assert_true(w->first[1] > least);
}

static void test_without_credit_nothing_is_asked_twice(void **state)
{
    struct world *w = *state;
    assert_int_equal(replica_pick_patience(&w->pick, SHARD_SEARCH), UINT64_MAX);
    for (unsigned i = 0; i < REPLICA_PICK_CALLS; i++) {
        assert_false(replica_pick_may_repeat(&w->pick));
        replica_pick_learn(&w->pick, SHARD_SEARCH, NS_PER_MS);
    }
    assert_true(replica_pick_may_repeat(&w->pick));
    assert_false(replica_pick_may_repeat(&w->pick));
    for (unsigned i = 0; i < 1000 * REPLICA_PICK_CALLS; i++) {
        replica_pick_learn(&w->pick, SHARD_SEARCH, NS_PER_MS);
    }
    for (unsigned i = 0; i < REPLICA_PICK_SAVED_MAX; i++) {
        assert_true(replica_pick_may_repeat(&w->pick));
    }
    assert_false(replica_pick_may_repeat(&w->pick));
}

static void test_patience_ends_with_95_of_100(void **state)
{
    struct world *w = *state;
    unsigned late = 0;
    for (unsigned i = 0; i < 2 * READS; i++) {
        const uint64_t ns = latency(w, 0);
        late += i >= READS && ns > replica_pick_patience(&w->pick, SHARD_SEARCH);
        replica_pick_learn(&w->pick, SHARD_SEARCH, ns);
    }
    assert_in_range(late, READS * 4 / 100, READS * 6 / 100);
}

static void test_the_own_replica_is_asked_unless_it_is_slower(void **state)
{
    struct replica_pick p;
    (void)state;
    replica_pick_init(&p, LEN, 1, 2, 5);
    for (unsigned i = 0; i < 100; i++) {
        assert_int_equal(replica_pick_first(&p, SHARD_COUNT, 0, 0, 0), 1);
    }
    assert_int_not_equal(replica_pick_first(&p, SHARD_COUNT, 1u << 1, 0, 0), 1);
    replica_pick_begin(&p, 1);
    replica_pick_answered(&p, 1, SHARD_COUNT, 50 * NS_PER_MS, 1);
    assert_int_not_equal(replica_pick_first(&p, SHARD_COUNT, 0, 0, 1), 1);
    assert_int_equal(replica_pick_first(&p, SHARD_COUNT, 1u | 1u << 2, 0, 1), 1);
}

static void test_one_well_replica_is_found_beside_two_sick_ones(void **state)
{
    struct replica_pick p;
    (void)state;
    replica_pick_init(&p, 3, 3, 2, 5);
    replica_pick_learn(&p, SHARD_COUNT, NS_PER_MS);
    replica_pick_begin(&p, 0);
    replica_pick_failed(&p, 0, 1);
    replica_pick_late(&p, 1, 100 * NS_PER_MS, 1);
    for (unsigned i = 0; i < 100; i++) {
        assert_int_equal(replica_pick_first(&p, SHARD_COUNT, 0, 0, 1), 2);
    }
}

static void test_second_calls_in_advance_are_paid_back(void **state)
{
    struct world *w = *state;
    for (unsigned i = 0; i < REPLICA_PICK_OWED_MAX; i++) {
        assert_true(replica_pick_may_borrow(&w->pick));
    }
    assert_false(replica_pick_may_borrow(&w->pick));
    for (unsigned i = 0; i < (REPLICA_PICK_OWED_MAX + 1) * REPLICA_PICK_CALLS; i++) {
        assert_false(replica_pick_may_repeat(&w->pick));
        replica_pick_learn(&w->pick, SHARD_SEARCH, NS_PER_MS);
    }
    assert_true(replica_pick_may_repeat(&w->pick));
}

static void test_who_fails_is_left_out_for_a_while(void **state)
{
    struct replica_pick p;
    (void)state;
    replica_pick_init(&p, LEN, 0, 2, 5);
    replica_pick_begin(&p, 0);
    replica_pick_failed(&p, 0, 1);
    assert_int_not_equal(replica_pick_first(&p, SHARD_COUNT, 0, 0, 1000 * NS_PER_MS), 0);
    assert_int_equal(replica_pick_first(&p, SHARD_COUNT, 0, 0, 120000 * NS_PER_MS), 0);
    assert_int_equal(replica_pick_next(&p, SHARD_COUNT, 7, 1), LEN);
    assert_in_range(replica_pick_first(&p, SHARD_COUNT, 7, 0, 1), 0, LEN - 1);
}

static void answer_in(struct replica_pick *p, size_t i, uint64_t took_ns)
{
    replica_pick_begin(p, i);
    replica_pick_answered(p, i, SHARD_COUNT, took_ns, 1);
}

static void test_a_node_that_is_asked_anyway_is_preferred_unless_it_is_slow(void **state)
{
    struct replica_pick p;
    (void)state;
    replica_pick_init(&p, 3, 3, 2, 5);
    answer_in(&p, 0, 2 * NS_PER_MS);
    answer_in(&p, 1, 3 * NS_PER_MS);
    answer_in(&p, 2, 2 * NS_PER_MS);
    for (unsigned i = 0; i < 100; i++) {
        assert_int_equal(replica_pick_first(&p, SHARD_COUNT, 0, 1U << 1, 1), 1);
    }
    assert_int_not_equal(replica_pick_first(&p, SHARD_COUNT, 1U << 1, 1U << 1, 1), 1);
    answer_in(&p, 1, 20 * NS_PER_MS);
    assert_int_not_equal(replica_pick_first(&p, SHARD_COUNT, 0, 1U << 1, 1), 1);
}

static void test_a_process_that_is_busy_with_other_shards_passes_reads_on(void **state)
{
    struct replica_pick p;
    (void)state;
    replica_pick_init(&p, 2, 0, 2, 5);
    answer_in(&p, 0, 2 * NS_PER_MS);
    answer_in(&p, 1, 3 * NS_PER_MS);
    p.own_reads = 1;
    assert_int_equal(replica_pick_first(&p, SHARD_COUNT, 0, 0, 1), 0);
    p.own_reads = 2;
    assert_int_equal(replica_pick_first(&p, SHARD_COUNT, 0, 0, 1), 1);
}

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_a_slow_replica_costs_the_slowest_reads_little),
        TEST(test_without_credit_nothing_is_asked_twice),
        TEST(test_patience_ends_with_95_of_100),
        TEST(test_one_well_replica_is_found_beside_two_sick_ones),
        TEST(test_second_calls_in_advance_are_paid_back),
        TEST(test_the_own_replica_is_asked_unless_it_is_slower),
        TEST(test_who_fails_is_left_out_for_a_while),
        TEST(test_a_node_that_is_asked_anyway_is_preferred_unless_it_is_slow),
        TEST(test_a_process_that_is_busy_with_other_shards_passes_reads_on),
    };
    return cmocka_run_group_tests_name("replica_pick", tests, NULL, NULL);
}
