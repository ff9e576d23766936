/* What a load of millions of rows costs: how often a row is written, and how many segments there
 * are on the way and at the end. The plans are real, but the segments are manifests without rows.
 */
#include "tests/shard/test_shard_support.h"

#include "shard/segment/segment_file.h"
#include "shard/upkeep/build_plan.h"
#include "shard/upkeep/pacer.h"

#define DIM 384u
#define SEAL_ROWS 680u
#define BATCH 1000u
#define MILLION UINT64_C(1000000)
#define SEGMENTS_MAX 128u

struct load {
    struct generation g;
    struct segment_view views[SEGMENTS_MAX];
    struct open_space space; /* All segments share it. */
    struct shard_options options;
    struct build_rules rules;
    uint64_t written; /* rows */
    uint64_t indexed; /* those of them that got an index */
    size_t segments_most;
    uint32_t small_most; /* as the pacer counts them */
};

static int setup(void **state)
{
    struct load *l = calloc(1, sizeof(*l));
    assert_non_null(l);
    l->g.schema = schema_single(DIM, DISTANCE_DOT);
    l->g.segments = l->views;
    l->options = (struct shard_options){ .spaces = { { .index = INDEX_IVF_FLAT } },
                                         .pace_rows = SEAL_ROWS };
    l->rules = (struct build_rules){ .seal_rows = SEAL_ROWS,
                                     .few_rows = SEAL_ROWS,
                                     .rows_max = 10 * MILLION,
                                     .short_rows = UINT64_C(64) * SEAL_ROWS,
                                     .options = &l->options };
    *state = l;
    return 0;
}

static int teardown(void **state)
{
    struct load *l = *state;
    for (size_t i = 0; i < l->g.segments_len; i++) {
        free(l->views[i].segment);
    }
    free(l);
    return 0;
}

static struct segment_view write_segment(struct load *l, uint64_t row_begin, uint64_t row_end,
                                         bool defers)
{
    const uint32_t rows = (uint32_t)(row_end - row_begin);
    struct segment *s = calloc(1, sizeof(*s));
    assert_non_null(s);
    s->spaces = &l->space;
    s->m = (struct segment_manifest){
        .row_begin = row_begin, .row_end = row_end, .rows = rows, .spaces_len = 1
    };
    s->m.spaces[0] = (struct segment_space){
        .kind = VECTOR_DENSE,
        .rows = rows,
        .index = { .kind = defers ? INDEX_FLAT : l->options.spaces[0].index,
                   .distance = DISTANCE_DOT,
                   .dim = DIM },
    };
    l->written += rows;
    l->indexed += defers ? 0 : rows;
    return (struct segment_view){ .segment = s, .live = rows };
}

/* Carries out the merges that the builder would not put off. */
static void merge(struct load *l)
{
    struct build_plan plan = build_plan_merge(&l->g, &l->rules);
    while (plan.kind != BUILD_NOTHING && !(plan.may_wait && l->rules.loading)) {
        const size_t end = plan.first + plan.len;
        assert_true(plan.len >= 2 && build_plan_rows(&l->g, &plan) <= l->rules.rows_max);
        for (size_t i = plan.first; i < end; i++) {
            free(l->views[i].segment);
        }
        l->views[plan.first] = write_segment(l, plan.row_begin, plan.row_end, plan.defers);
        memmove(&l->views[plan.first + 1], &l->views[end],
                (l->g.segments_len - end) * sizeof(l->views[0]));
        l->g.segments_len -= plan.len - 1;
        plan = build_plan_merge(&l->g, &l->rules);
    }
}

static void seal(struct load *l, uint64_t rows)
{
    assert_true(l->g.segments_len < SEGMENTS_MAX);
    l->views[l->g.segments_len++] = write_segment(l, l->g.next_row, l->g.next_row + rows,
                                                  l->rules.defers);
    l->g.next_row += rows;
    l->g.points = l->g.next_row;
    l->g.growing_begin = l->g.next_row;
}

static void load_until(struct load *l, uint64_t rows)
{
    l->rules.loading = true;
    while (l->g.points < rows) {
        seal(l, BATCH);
        merge(l);
        const uint32_t small = pacer_load_of(&l->g, SEAL_ROWS, l->rules.searched).small_segments;
        l->small_most = small > l->small_most ? small : l->small_most;
        if (l->g.segments_len > l->segments_most) {
            l->segments_most = l->g.segments_len;
        }
    }
}

static void rest(struct load *l)
{
    l->rules.loading = l->rules.defers = false;
    merge(l);
    print_message("a row was written %.1f times; %zu segments at the most, %zu at rest\n",
                  (double)l->written / (double)l->g.points, l->segments_most, l->g.segments_len);
}

static void test_a_load_that_nobody_searches_writes_a_row_four_times(void **state)
{
    struct load *l = *state;
    load_until(l, 5 * MILLION);
    rest(l);
    assert_true(l->written <= 4 * l->g.points);
    assert_true(l->segments_most <= 50);
    assert_true(l->small_most < 8); /* The pacer would slow writes down from there on. */
    assert_int_equal(l->g.segments_len, 1);
}

static void test_a_load_that_defers_is_indexed_once_with_what_came_before(void **state)
{
    struct load *l = *state;
    load_until(l, UINT64_C(6) * BATCH);
    l->rules.defers = true;
    load_until(l, UINT64_C(250) * BATCH);
    assert_int_equal(l->indexed, 6 * BATCH);
    rest(l);
    assert_int_equal(l->indexed, 256 * BATCH);
    assert_true(l->written <= 3 * l->g.points && l->small_most < 8);
    assert_int_equal(l->g.segments_len, 1);
}

static void test_rows_that_came_while_indexing_was_paused_are_indexed_once(void **state)
{
    struct load *l = *state;
    l->options.index_kb = BUILD_KB_PAUSED;
    l->options.spaces[0].index = INDEX_FLAT;
    load_until(l, UINT64_C(250) * BATCH);
    l->options.index_kb = 0;
    l->options.spaces[0].index = INDEX_IVF_FLAT;
    l->indexed = 0;
    rest(l);
    assert_int_equal(l->indexed, l->g.points);
}

static void test_a_load_that_is_searched_keeps_fewer_segments(void **state)
{
    struct load *l = *state;
    l->rules.searched = true;
    load_until(l, 5 * MILLION);
    rest(l);
    assert_true(l->written <= 6 * l->g.points);
    assert_true(l->segments_most <= 3 + 3 * 7); /* of each level, less than one merge */
    assert_true(l->small_most < 8);
    assert_int_equal(l->g.segments_len, 1);
}

static void test_writes_keep_step_with_tidying_only_in_a_small_shard(void **state)
{
    struct load *l = *state;
    l->rules.searched = true;
    load_until(l, (uint64_t)BUILD_TIDY_SEALINGS_MAX * SEAL_ROWS - UINT64_C(3) * BATCH);
    assert_true(l->segments_most <= 6);
    seal(l, BATCH);
    seal(l, BATCH);
    assert_true(pacer_load_of(&l->g, SEAL_ROWS, true).last_lists >= 2);
    seal(l, BATCH);
    assert_int_equal(pacer_load_of(&l->g, SEAL_ROWS, true).last_lists, 0);
}

static void test_the_first_search_of_a_load_has_its_segments_merged(void **state)
{
    struct load *l = *state;
    load_until(l, 325 * (uint64_t)BATCH);
    assert_true(l->g.segments_len > 20);
    l->rules.searched = true;
    merge(l);
    assert_int_equal(l->g.segments_len, 1);
}

static void test_a_load_fills_its_segments(void **state)
{
    struct load *l = *state;
    l->rules.rows_max = 570000;
    load_until(l, 5 * MILLION);
    rest(l);
    assert_true(l->written <= 3 * l->g.points);
    assert_int_equal(l->g.segments_len, 5 * MILLION / l->rules.rows_max + 1);
}

static void test_flat_segments_are_merged_by_levels_too(void **state)
{
    struct load *l = *state;
    l->options.spaces[0].index = INDEX_FLAT;
    load_until(l, 2 * MILLION);
    rest(l);
    assert_true(l->written <= 4 * l->g.points);
    assert_int_equal(l->g.segments_len, 1);
}

static void test_a_few_more_rows_do_not_rewrite_a_segment_just_below_a_level(void **state)
{
    struct load *l = *state;
    seal(l, UINT64_C(512) * SEAL_ROWS - 1);
    seal(l, BATCH);
    assert_int_equal(build_plan_merge(&l->g, &l->rules).kind, BUILD_NOTHING);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_a_load_that_nobody_searches_writes_a_row_four_times),
        CASE(test_a_load_that_defers_is_indexed_once_with_what_came_before),
        CASE(test_rows_that_came_while_indexing_was_paused_are_indexed_once),
        CASE(test_a_load_that_is_searched_keeps_fewer_segments),
        CASE(test_writes_keep_step_with_tidying_only_in_a_small_shard),
        CASE(test_the_first_search_of_a_load_has_its_segments_merged),
        CASE(test_a_load_fills_its_segments),
        CASE(test_flat_segments_are_merged_by_levels_too),
        CASE(test_a_few_more_rows_do_not_rewrite_a_segment_just_below_a_level),
    };
    return cmocka_run_group_tests_name("merge levels", tests, NULL, NULL);
}
