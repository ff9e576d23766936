/* A long merge holds up neither sealing nor short merges. The test stops builds at gates, and so
 * decides in which order they are published. */
#include "tests/shard/test_shard_rig.h"

#include "shard/shard_private.h"
#include "tests/support/until.h"

#define STEP 10u           /* rows of a sealing */
#define LARGE (20u * STEP) /* four of these make a long merge */

struct gated {
    struct rig rig;
    struct pool *pool;
    struct build_budget *budget;
    uint64_t rows;
    struct mutex mutex; /* guards what follows */
    struct cond opened;
    bool closed[2]; /* for merges, by build_plan.is_long */
    bool reached[2];
};

static struct gated *gated;

static enum shoal_err build_gated(void *arg, const struct generation *from,
                                  const struct build_plan *plan,
                                  const struct shard_options *options, struct errbuf *why)
{
    mutex_lock(&gated->mutex);
    while (plan->kind != BUILD_SEAL && gated->closed[plan->is_long]) {
        gated->reached[plan->is_long] = true;
        cond_wait(&gated->opened, &gated->mutex);
    }
    mutex_unlock(&gated->mutex);
    return shard__build_run(arg, from, plan, options, why);
}

static void set_gate(struct gated *f, bool is_long, bool closed)
{
    mutex_lock(&f->mutex);
    f->closed[is_long] = closed;
    cond_broadcast(&f->opened);
    mutex_unlock(&f->mutex);
}

static bool is_reached(struct gated *f, bool is_long)
{
    mutex_lock(&f->mutex);
    const bool reached = f->reached[is_long];
    mutex_unlock(&f->mutex);
    return reached;
}

static int setup(void **state)
{
    static const struct build_budget_config budget = { .merges_max = 1 };
    const struct pool_config pool = {
        .name = "build", .threads_len = 3, .queue_len_max = 16, .clock = clock_real()
    };
    struct gated *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    mutex_init(&f->mutex);
    cond_init(&f->opened);
    rig_init(&f->rig);
    assert_int_equal(pool_new(&pool, &f->pool, NULL), SHOAL_OK);
    assert_int_equal(build_budget_new(&budget, &f->budget), SHOAL_OK);
    f->rig.config.builders = f->pool;
    f->rig.config.budget = f->budget;
    f->rig.config.options.seal_rows = STEP;
    f->rig.config.options.pace_rows = STEP;
    rig_open(&f->rig);
    f->rig.shard->builder.config.host.build = build_gated; /* an empty shard has no job */
    gated = f;
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct gated *f = *state;
    set_gate(f, false, false);
    set_gate(f, true, false);
    rig_close(&f->rig);
    pool_free(f->pool);
    build_budget_free(f->budget);
    const bool clean = rig_release(&f->rig);
    cond_release(&f->opened);
    mutex_release(&f->mutex);
    free(f);
    return clean ? 0 : -1;
}

static void seal_four(struct gated *f, uint32_t rows)
{
    for (int i = 0; i < 4; i++) {
        rig_upsert_many(&f->rig, f->rows, rows);
        f->rows += rows;
        until(rig_info(&f->rig).growing_rows == 0);
    }
}

static void assert_settles(struct gated *f, uint64_t points)
{
    until(rig_info(&f->rig).status == SHARD_GREEN);
    assert_int_equal(rig_info(&f->rig).segments, 2);
    assert_int_equal(rig_info(&f->rig).points, points);
    rig_verify(&f->rig);
    rig_reopen(&f->rig);
    assert_int_equal(rig_info(&f->rig).points, points);
    rig_expect(&f->rig, point_id_num(f->rows - 1), f->rows - 1, "");
}

static void test_short_merges_pass_a_long_one(void **state)
{
    struct gated *f = *state;
    set_gate(f, true, true);
    seal_four(f, LARGE);
    until(is_reached(f, true));
    seal_four(f, STEP);
    until(rig_info(&f->rig).segments == 5);
    set_gate(f, true, false);
    assert_settles(f, f->rows);
}

static void test_short_merges_pass_a_long_one_that_waits_for_its_turn(void **state)
{
    struct gated *f = *state;
    const struct build_cost other = { .merge = true, .is_long = true };
    assert_int_equal(build_budget_take(f->budget, &other, NULL, NULL, NULL), SHOAL_OK);
    seal_four(f, LARGE);
    until(rig_info(&f->rig).status == SHARD_GREY);
    seal_four(f, STEP);
    until(rig_info(&f->rig).segments == 5);
    build_budget_give(f->budget, &other);
    assert_settles(f, f->rows);
}

static void test_a_merge_finds_its_segments_after_those_before_were_replaced(void **state)
{
    struct gated *f = *state;
    set_gate(f, true, true);
    set_gate(f, false, true);
    seal_four(f, LARGE);
    until(is_reached(f, true));
    seal_four(f, STEP);
    until(is_reached(f, false));
    assert_int_equal(rig_info(&f->rig).pending_segments, 8);
    const struct point_id dying[] = { point_id_num(1), point_id_num(f->rows - 2) };
    assert_int_equal(rig_delete(&f->rig, dying[0]) + rig_delete(&f->rig, dying[1]), 2);
    set_gate(f, true, false);
    until(rig_info(&f->rig).segments == 5);
    set_gate(f, false, false);
    assert_settles(f, f->rows - 2);
    rig_expect_none(&f->rig, dying[0]);
    rig_expect_none(&f->rig, dying[1]);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_short_merges_pass_a_long_one),
        CASE(test_short_merges_pass_a_long_one_that_waits_for_its_turn),
        CASE(test_a_merge_finds_its_segments_after_those_before_were_replaced),
    };
    return cmocka_run_group_tests_name("long merge", tests, NULL, NULL);
}
