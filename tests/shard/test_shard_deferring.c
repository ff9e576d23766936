/* A load that nobody searches gets its index once. The shard's clock moves only by hand. */
#include "tests/shard/test_shard_rig.h"

#include "shard/shard_private.h"

#define SEALING 300U
#define SEALINGS 50U

static _Atomic uint64_t now_ns;

static uint64_t turned_ns(void *arg)
{
    (void)arg;
    return atomic_load(&now_ns);
}

/* A timed wait looks at the clock again soon. */
static bool wait_a_little(void *arg, struct cond *c, struct mutex *m, uint64_t until_ns)
{
    (void)arg;
    (void)clock_wait_until(clock_real(), c, m, clock_mono_ns(clock_real()) + NS_PER_MS);
    return atomic_load(&now_ns) < until_ns;
}

static int setup(void **state)
{
    static struct clock clock;
    struct rig *r = calloc(1, sizeof(*r));
    assert_non_null(r);
    rig_init(r);
    now_ns = NS_PER_S;
    clock = *clock_real();
    clock.mono_ns = turned_ns;
    clock.wait_until = wait_a_little;
    const struct pool_config pool = {
        .name = "build", .threads_len = 3, .queue_len_max = 16, .clock = &clock
    };
    pool_free(r->builders);
    assert_int_equal(pool_new(&pool, &r->builders, NULL), SHOAL_OK);
    r->config.builders = r->builders;
    r->config.clock = &clock;
    r->config.options = (struct shard_options){ .spaces = { { .index = INDEX_IVF_FLAT } },
                                                .seal_rows = SEALING,
                                                .pace_rows = SEALING };
    rig_open(r);
    *state = r;
    return 0;
}

static void pause_a_moment(void)
{
    clock_pause_until(clock_real(), clock_mono_ns(clock_real()) + NS_PER_MS);
}

#define AWAIT(condition)                                                             \
    for (const uint64_t until_ns = rig_deadline(); !(condition); pause_a_moment()) { \
        assert_true(clock_mono_ns(clock_real()) < until_ns);                         \
    }

/* The pacer would hold a write back until the clock moves, so the load waits for the builder. */
static bool is_free(struct rig *r)
{
    struct generation *g = shard__pin(r->shard);
    const struct pacer_load load = pacer_load_of(g, SEALING, false);
    generation_unref(g);
    return load.growing_rows == 0 && load.small_segments < 8;
}

static void load(struct rig *r, uint64_t sealings)
{
    for (uint64_t i = 0; i < sealings; i++) {
        rig_upsert_many(r, rig_info(r).points, SEALING);
        AWAIT(is_free(r));
    }
}

static uint64_t unindexed(struct rig *r)
{
    const struct shard_info info = rig_info(r);
    return info.points - info.indexed;
}

/* The builder looks every second, which here would end the load as well. */
static bool is_indexed_at_the_next_look(struct rig *r)
{
    builder_wake(&r->shard->builder);
    return unindexed(r) == 0;
}

static bool is_green_after_a_moment(struct rig *r)
{
    atomic_fetch_add(&now_ns, 100 * NS_PER_MS);
    return rig_info(r).status == SHARD_GREEN;
}

static void test_it_is_yellow_without_an_index_until_it_rests(void **state)
{
    struct rig *r = *state;
    load(r, SEALINGS);
    assert_true(unindexed(r) >= (uint64_t)(SEALINGS - 10) * SEALING);
    assert_int_equal(rig_info(r).status, SHARD_YELLOW);
    AWAIT(is_green_after_a_moment(r));
    assert_int_equal(unindexed(r), 0);
    assert_int_equal(rig_info(r).segments, 1);
    rig_verify(r);
}

static void test_a_restart_indexes_what_was_put_off(void **state)
{
    struct rig *r = *state;
    load(r, 20);
    assert_true(unindexed(r) > 0);
    rig_reopen(r);
    AWAIT(unindexed(r) == 0);
}

static void test_a_search_ends_it(void **state)
{
    struct rig *r = *state;
    load(r, 20);
    assert_true(unindexed(r) > 0);
    shard__note_search(r->shard);
    AWAIT(is_indexed_at_the_next_look(r));
}

static void test_the_rows_without_an_index_are_bounded(void **state)
{
    struct rig *r = *state;
    r->shard->builder.config.deferred_bytes = 1;
    load(r, 10);
    AWAIT(is_indexed_at_the_next_look(r));
}

int main(void)
{
    test_heap_install();
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_it_is_yellow_without_an_index_until_it_rests),
        TEST(test_a_restart_indexes_what_was_put_off),
        TEST(test_a_search_ends_it),
        TEST(test_the_rows_without_an_index_are_bounded),
    };
    return cmocka_run_group_tests_name("shard deferring", tests, NULL, NULL);
}
