/* The budget of builds: turns, memory, and room on the disk. */
#include "tests/shard/test_shard_support.h"

#include "base/clock.h"
#include "shard/upkeep/build_budget.h"

#include <stdatomic.h>

#define MIB ((uint64_t)1 << 20)

struct fixture {
    struct pool *pool;
    struct build_budget *budget;
    _Atomic int runs;
    struct pool_job job;
};

static void count_run(void *arg)
{
    struct fixture *f = arg;
    atomic_fetch_add(&f->runs, 1);
}

static void make(struct fixture *f, struct build_budget_config config)
{
    const struct pool_config pool = { .name = "build", .threads_len = 1, .queue_len_max = 8 };
    *f = (struct fixture){ .job = { .run = count_run, .arg = f } };
    assert_int_equal(pool_new(&pool, &f->pool, NULL), SHOAL_OK);
    assert_int_equal(build_budget_new(&config, &f->budget), SHOAL_OK);
}

/* Once all that was submitted has run. */
static int end(struct fixture *f)
{
    pool_stop(f->pool);
    pool_free(f->pool);
    build_budget_free(f->budget);
    return atomic_load(&f->runs);
}

static enum shoal_err take(struct fixture *f, const struct build_cost *cost, struct errbuf *why)
{
    return build_budget_take(f->budget, cost, f->pool, &f->job, why);
}

static void test_without_a_budget_nothing_waits(void **state)
{
    (void)state;
    const struct build_cost cost = { .merge = true, .memory_bytes = UINT64_MAX };
    int64_t room = 0;
    assert_int_equal(build_budget_take(NULL, &cost, NULL, NULL, NULL), SHOAL_OK);
    build_budget_give(NULL, &cost);
    build_budget_count_disk(NULL, 5);
    assert_false(build_budget_unpark(NULL, NULL));
    assert_true(build_budget_rows_max(NULL, BUILD_SHARE_LONG, 100, 1) == UINT64_MAX);
    assert_int_equal(build_budget_disk_room(NULL, disk_real(), "/tmp", &room, NULL), SHOAL_OK);
    assert_true(room > 0);
    build_budget_free(NULL);
}

static void test_merges_wait_for_a_turn_and_get_it(void **state)
{
    (void)state;
    struct fixture f;
    struct errbuf why = { 0 };
    const struct build_cost merge = { .merge = true };
    const struct build_cost seal = { .merge = false };
    make(&f, (struct build_budget_config){ .merges_max = 1 });
    assert_int_equal(take(&f, &merge, &why), SHOAL_OK);
    assert_int_equal(take(&f, &seal, &why), SHOAL_OK); /* waits for no merge */
    assert_int_equal(take(&f, &merge, &why), SHOAL_EBUSY);
    assert_non_null(strstr(why.text, "waits for one of 1 merges"));
    build_budget_give(f.budget, &merge);
    assert_false(build_budget_unpark(f.budget, &f.job)); /* it was submitted */
    build_budget_give(f.budget, &seal);
    assert_int_equal(end(&f), 1);
}

static void test_what_is_unparked_does_not_run(void **state)
{
    (void)state;
    struct fixture f;
    struct errbuf why = { 0 };
    const struct build_cost merge = { .merge = true };
    make(&f, (struct build_budget_config){ .merges_max = 1 });
    assert_int_equal(take(&f, &merge, &why), SHOAL_OK);
    assert_int_equal(take(&f, &merge, &why), SHOAL_EBUSY);
    assert_true(build_budget_unpark(f.budget, &f.job));
    assert_false(build_budget_unpark(f.budget, &f.job));
    build_budget_give(f.budget, &merge);
    assert_int_equal(end(&f), 0);
}

static void test_memory_is_shared_and_never_refused_to_one_alone(void **state)
{
    (void)state;
    struct fixture f;
    struct errbuf why = { 0 };
    const struct build_cost large = { .memory_bytes = 300 * MIB };
    const struct build_cost small = { .memory_bytes = 60 * MIB };
    make(&f, (struct build_budget_config){ .memory_bytes_max = 100 * MIB });
    assert_int_equal(take(&f, &large, &why), SHOAL_OK); /* waiting would not help it */
    assert_int_equal(take(&f, &small, &why), SHOAL_EBUSY);
    assert_non_null(strstr(why.text, "waits for memory"));
    assert_non_null(strstr(why.text, "60 MiB beside 300 MiB of others, of 100 MiB"));
    build_budget_give(f.budget, &large);
    assert_int_equal(take(&f, &small, &why), SHOAL_OK);
    build_budget_give(f.budget, &small);
    assert_int_equal(end(&f), 1);
}

static void test_rows_of_a_segment_fit_the_memory(void **state)
{
    (void)state;
    struct fixture f;
    make(&f, (struct build_budget_config){ .memory_bytes_max = 10 * MIB });
    assert_int_equal(build_budget_rows_max(f.budget, BUILD_SHARE_LONG, 1024, 1), 10 * 1024 * 7 / 8);
    assert_int_equal(build_budget_rows_max(f.budget, BUILD_SHARE_LONG, 1024 * 1024, 4096), 4096);
    assert_int_equal(end(&f), 0);
}

static void test_long_merges_leave_room_for_a_short_one_and_a_sealing(void **state)
{
    (void)state;
    struct fixture f;
    struct errbuf why = { 0 };
    struct build_cost costs[] = { [BUILD_SHARE_LONG] = { .merge = true, .is_long = true },
                                  [BUILD_SHARE_SHORT] = { .merge = true },
                                  [BUILD_SHARE_SEAL] = { .merge = false } };
    make(&f, (struct build_budget_config){ .merges_max = 1, .memory_bytes_max = 160 * MIB });
    for (enum build_share i = BUILD_SHARE_LONG; i <= BUILD_SHARE_SEAL; i++) {
        costs[i].memory_bytes = build_budget_rows_max(f.budget, i, MIB, 1) * MIB;
        assert_int_equal(costs[i].memory_bytes, (i == BUILD_SHARE_LONG ? 140 : 10) * MIB);
        assert_int_equal(take(&f, &costs[i], &why), SHOAL_OK);
    }
    for (enum build_share i = BUILD_SHARE_LONG; i <= BUILD_SHARE_SEAL; i++) {
        build_budget_give(f.budget, &costs[i]);
    }
    assert_int_equal(end(&f), 0);
}

static void test_several_long_merges_leave_that_room_too(void **state)
{
    (void)state;
    struct fixture f;
    struct errbuf why = { 0 };
    const struct build_cost half = { .merge = true, .is_long = true, .memory_bytes = 80 * MIB };
    make(&f, (struct build_budget_config){ .merges_max = 2, .memory_bytes_max = 160 * MIB });
    assert_int_equal(take(&f, &half, &why), SHOAL_OK);
    assert_int_equal(take(&f, &half, &why), SHOAL_EBUSY);
    build_budget_give(f.budget, &half);
    assert_int_equal(end(&f), 1);
}

static enum shoal_err one_gib_is_free(void *arg, const char *path, struct disk_space *out,
                                      struct errbuf *why)
{
    (void)arg;
    (void)path;
    (void)why;
    *out = (struct disk_space){ .free_bytes = 1024 * MIB, .total_bytes = 2048 * MIB };
    return SHOAL_OK;
}

static void test_room_on_the_disk_is_the_lesser_of_both_bounds(void **state)
{
    (void)state;
    struct fixture f;
    struct disk disk = *disk_real();
    int64_t room = 0;
    disk.space = one_gib_is_free;
    make(&f, (struct build_budget_config){ .disk_bytes_max = 900 * MIB,
                                           .disk_free_bytes_min = 200 * MIB });
    assert_int_equal(build_budget_disk_room(f.budget, &disk, "x", &room, NULL), SHOAL_OK);
    assert_int_equal(room, 824 * MIB);
    build_budget_count_disk(f.budget, (int64_t)(500 * MIB));
    assert_int_equal(build_budget_disk_room(f.budget, &disk, "x", &room, NULL), SHOAL_OK);
    assert_int_equal(room, 400 * MIB);
    build_budget_count_disk(f.budget, (int64_t)(500 * MIB));
    assert_int_equal(build_budget_disk_room(f.budget, &disk, "x", &room, NULL), SHOAL_OK);
    assert_int_equal(room, -(int64_t)(100 * MIB));
    build_budget_count_disk(f.budget, -(int64_t)(1000 * MIB));
    assert_int_equal(end(&f), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_without_a_budget_nothing_waits),
        cmocka_unit_test(test_merges_wait_for_a_turn_and_get_it),
        cmocka_unit_test(test_what_is_unparked_does_not_run),
        cmocka_unit_test(test_memory_is_shared_and_never_refused_to_one_alone),
        cmocka_unit_test(test_rows_of_a_segment_fit_the_memory),
        cmocka_unit_test(test_long_merges_leave_room_for_a_short_one_and_a_sealing),
        cmocka_unit_test(test_several_long_merges_leave_that_room_too),
        cmocka_unit_test(test_room_on_the_disk_is_the_lesser_of_both_bounds),
    };
    return cmocka_run_group_tests_name("build budget", tests, NULL, NULL);
}
