/* Tidying: lists are merged further than graphs, but not while they are loaded, and writes keep
 * step with it while they are searched. */
#include "tests/shard/test_plan_support.h"

#include "shard/upkeep/builder.h"
#include "shard/upkeep/pacer.h"
#include "tests/support/clock_manual.h"

#define STEP 300u /* rows of a sealed segment: enough for an index */
#define SECOND 1000000000ull
#define LOAD_SECONDS 3u

static struct shard_options options_of(enum index_kind kind)
{
    return (struct shard_options){ .spaces = { { .index = kind, .m = 4, .ef_construction = 4 } },
                                   .seal_rows = STEP,
                                   .pace_rows = STEP };
}

static struct build_rules rules_of(const struct shard_options *options)
{
    return (struct build_rules){
        .seal_rows = STEP, .few_rows = STEP, .rows_max = 1000000, .options = options
    };
}

/* A segment of so many steps more, which is not merged. */
static void add_segment(struct fixture *f, const struct build_rules *r, uint64_t steps)
{
    append(f->g, steps * STEP);
    const struct build_plan seal = build_plan_seal(f->g, r);
    f->kind = r->options->spaces[0].index;
    carry_out(f, &seal);
}

/* --- plans ------------------------------------------------------------------------------------ */

static void test_each_segment_of_lists_is_far_larger_than_those_behind_it(void **state)
{
    struct fixture *f = *state;
    const struct shard_options options = options_of(INDEX_IVF_FLAT);
    const struct build_rules r = rules_of(&options);
    const size_t seals = 32;
    for (size_t i = 0; i < seals; i++) {
        add_segment(f, &r, 1);
        (void)settle(f, &r);
        uint64_t behind = 0;
        for (size_t k = f->g->segments_len; k-- > 0;) {
            assert_true(f->g->segments[k].live > BUILD_TIDY_TIMES * behind);
            behind += f->g->segments[k].live;
        }
    }
    assert_true(f->written <= seals * STEP * 7); /* twice 1 + log4(32) */
}

static void test_a_long_tidying_comes_last_during_a_load_and_first_after_it(void **state)
{
    struct fixture *f = *state;
    const struct shard_options options = options_of(INDEX_IVF_FLAT);
    struct build_rules r = rules_of(&options);
    r.short_rows = 4 * STEP;
    r.loading = true;
    r.searched = true;
    add_segment(f, &r, 8);
    add_segment(f, &r, 1);
    add_segment(f, &r, 1);
    struct build_plan plan = build_plan_merge(f->g, &r);
    assert_true(plan.tidies && !plan.is_long && plan.first == 1);
    add_segment(f, &r, 1);
    add_segment(f, &r, 1);
    assert_false(build_plan_merge(f->g, &r).tidies);
    r.loading = false;
    plan = build_plan_merge(f->g, &r);
    assert_true(plan.tidies && plan.is_long && plan.len == 5);
}

static void test_graphs_are_not_tidied(void **state)
{
    struct fixture *f = *state;
    const struct shard_options options = options_of(INDEX_HNSW);
    const struct build_rules r = rules_of(&options);
    add_segment(f, &r, 1);
    add_segment(f, &r, 1);
    assert_int_equal(build_plan_merge(f->g, &r).kind, BUILD_NOTHING);
    assert_int_equal(pacer_load_of(f->g, STEP, true).last_lists, 0);
}

static void test_nothing_is_tidied_without_room(void **state)
{
    struct fixture *f = *state;
    const struct shard_options options = options_of(INDEX_IVF_FLAT);
    struct build_rules r = rules_of(&options);
    add_segment(f, &r, 2);
    add_segment(f, &r, 1);
    assert_true(build_plan_merge(f->g, &r).tidies);
    r.short_of_room = true;
    assert_int_equal(build_plan_merge(f->g, &r).kind, BUILD_NOTHING);
    r.short_of_room = false;
    r.rows_max = 3 * STEP - 1;
    assert_int_equal(build_plan_merge(f->g, &r).kind, BUILD_NOTHING);
}

/* One between large ones may stay for ever. */
static void test_the_last_small_segments_hold_writes_back_while_searched(void **state)
{
    static const uint64_t steps[] = { 1, 9, 2, 1 };
    struct fixture *f = *state;
    const struct shard_options options = options_of(INDEX_IVF_FLAT);
    const struct build_rules r = rules_of(&options);
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        add_segment(f, &r, steps[i]);
    }
    assert_int_equal(pacer_load_of(f->g, STEP, true).last_lists, 2);
}

/* --- the builder ------------------------------------------------------------------------------ */

/* A shard into which rows come for LOAD_SECONDS, too few for a sealing. */
struct loaded {
    struct fixture *f;
    struct clock_manual clock;
    struct mutex mutex;
    struct cond built;
    uint64_t first_row;
    uint64_t built_at; /* the second; UINT64_MAX: not yet */
};

static struct generation *look(void *arg, struct shard_options *options)
{
    struct loaded *l = arg;
    struct generation *g = NULL;
    const uint64_t second = l->clock.now_ns / SECOND;
    *options = options_of(INDEX_IVF_FLAT);
    mutex_lock(&l->mutex);
    assert_int_equal(generation_copy(l->f->g, &g), SHOAL_OK);
    mutex_unlock(&l->mutex);
    const uint64_t came = (second < LOAD_SECONDS ? second + 1 : LOAD_SECONDS) * (STEP / 3 - 1);
    assert_int_equal(generation_skip_to(g, l->first_row + came), SHOAL_OK);
    return g;
}

static enum shoal_err build(void *arg, const struct generation *from, const struct build_plan *plan,
                            const struct shard_options *options, struct errbuf *why)
{
    struct loaded *l = arg;
    (void)from;
    (void)options;
    (void)why;
    assert_true(plan->tidies);
    mutex_lock(&l->mutex);
    carry_out(l->f, plan);
    l->built_at = l->clock.now_ns / SECOND;
    cond_broadcast(&l->built);
    mutex_unlock(&l->mutex);
    return SHOAL_OK;
}

static void ended(void *arg, int lane, enum shoal_err rc, const struct errbuf *why)
{
    (void)arg;
    (void)lane;
    (void)why;
    assert_int_equal(rc, SHOAL_OK);
}

/* The second in which a builder merges two segments. */
static uint64_t tidied_at(struct fixture *f, bool is_searched)
{
    const struct shard_options options = options_of(INDEX_IVF_FLAT);
    const struct build_rules r = rules_of(&options);
    add_segment(f, &r, 1);
    add_segment(f, &r, 1);
    struct loaded l = { .f = f, .first_row = f->g->next_row, .built_at = UINT64_MAX };
    clock_manual_init(&l.clock, 1);
    mutex_init(&l.mutex);
    cond_init(&l.built);
    struct builder b;
    struct builder_config config = {
        .clock = &l.clock.clock, .host = { .look = look, .build = build, .ended = ended, .arg = &l }
    };
    const struct pool_config pool = {
        .name = "build", .threads_len = 1, .queue_len_max = 4, .clock = config.clock
    };
    assert_int_equal(pool_new(&pool, &config.pool, NULL), SHOAL_OK);
    builder_init(&b, &config);
    if (is_searched) {
        builder_note_search(&b);
    }
    builder_wake(&b);
    mutex_lock(&l.mutex);
    while (l.built_at == UINT64_MAX) {
        cond_wait(&l.built, &l.mutex);
    }
    mutex_unlock(&l.mutex);
    builder_stop(&b);
    clock_manual_advance_ns(&l.clock, 2 * SECOND);
    assert_false(builder_is_searched(&b));
    builder_release(&b);
    pool_free(config.pool);
    cond_release(&l.built);
    mutex_release(&l.mutex);
    return l.built_at;
}

static void test_tidying_waits_for_the_end_of_a_load(void **state)
{
    assert_int_equal(tidied_at(*state, false), LOAD_SECONDS);
}

static void test_tidying_does_not_wait_in_a_shard_that_is_searched(void **state)
{
    assert_int_equal(tidied_at(*state, true), 0);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_each_segment_of_lists_is_far_larger_than_those_behind_it),
        CASE(test_a_long_tidying_comes_last_during_a_load_and_first_after_it),
        CASE(test_graphs_are_not_tidied),
        CASE(test_nothing_is_tidied_without_room),
        CASE(test_the_last_small_segments_hold_writes_back_while_searched),
        CASE(test_tidying_waits_for_the_end_of_a_load),
        CASE(test_tidying_does_not_wait_in_a_shard_that_is_searched),
    };
    return cmocka_run_group_tests_name("tidying", tests, NULL, NULL);
}
