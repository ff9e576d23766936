/* A filter that leaves few rows: they are compared by their vectors, or by codes if that is sooner
 * and finds as much. */
#define WORLD_DIM 384u
#include "tests/shard/test_shard_world.h"

#include "tests/support/filter.h"

#define ROWS 2000u
#define QUERIES 20u
#define K 10u

static bool is_even(const struct world *w, uint32_t n)
{
    (void)w;
    return n % 2 == 0;
}

static bool is_hundredth(const struct world *w, uint32_t n)
{
    (void)w;
    return n % 100 == 0;
}

static const struct world_filter half = {
    .text = "{\"must\":[{\"key\":\"half\",\"match\":{\"value\":0}}]}", .allows = is_even
};
static const struct world_filter cent = {
    .text = "{\"must\":[{\"key\":\"cent\",\"match\":{\"value\":0}}]}", .allows = is_hundredth
};

static struct world *indexed_world(enum index_codec codec)
{
    const struct slice indexes[] = {
        SLICE_LIT("{\"field_name\":\"half\",\"field_schema\":\"integer\"}"),
        SLICE_LIT("{\"field_name\":\"cent\",\"field_schema\":\"integer\"}"),
    };
    struct world *w = world_open(test_seed(), ELEMENT_F32, DISTANCE_COSINE, INDEX_IVF_FLAT, codec);
    for (size_t i = 0; i < sizeof(indexes) / sizeof(indexes[0]); i++) {
        struct op create = { .kind = OP_CREATE_INDEX, .payloads = &indexes[i] };
        world_write(w, &create);
    }
    world_upsert(w, 0, ROWS, 1);
    world_optimize(w);
    return w;
}

/* Checks the hits of several searches, and returns how many vectors the last one scanned. */
static uint64_t scanned_rows(struct world *w, const struct world_filter *filter)
{
    struct shard_plan plan;
    size_t found = 0;
    for (uint32_t n = 0; n < QUERIES; n++) {
        struct scan_hit truth[K];
        struct shard_hit hits[K];
        size_t len = 0;
        const struct shard_query q = { .vector = w->points[2 * n + 1].vector,
                                       .k = K,
                                       .filter = test_filter(filter->text) };
        assert_int_equal(shard_search(w->shard, &q, hits, &len, &plan, NULL), SHOAL_OK);
        assert_int_equal(len, world_truth(w, q.vector, filter, K, truth));
        for (size_t i = 0; i < len; i++) {
            assert_true(filter->allows(w, world_number(&hits[i].id)));
            found += hits[i].score >= truth[K - 1].score - 1e-5f;
        }
    }
    test_filters_free();
    assert_true(found >= QUERIES * K * 95 / 100);
    return plan.scanned;
}

static void test_a_thousand_long_rows_are_compared_by_codes_of_four_bits(void **state)
{
    (void)state;
    struct world *w = indexed_world(INDEX_CODEC_AUTO);
    assert_int_equal(scanned_rows(w, &half), 0);
    assert_int_equal(scanned_rows(w, &cent), ROWS / 100);
    assert_true(world_free(w));
}

static void test_coarser_codes_leave_them_to_the_vectors(void **state)
{
    (void)state;
    struct world *w = indexed_world(INDEX_CODEC_RABITQ);
    assert_int_equal(scanned_rows(w, &half), ROWS / 2);
    assert_true(world_free(w));
}

static void test_a_few_excluded_ids_cost_no_look_at_every_row(void **state)
{
    (void)state;
    struct world *w = indexed_world(INDEX_CODEC_RABITQ4);
    struct shard_request q = {
        .kind = SHARD_SEARCH,
        .deadline_ns = world_seconds_from_now(60),
        .search = { .vector = w->points[4].vector,
                    .k = K,
                    .filter = test_filter("{\"must_not\":[{\"has_id\":[4,6,999999]}]}") },
    };
    struct shard_answer answer;
    struct arena arena;
    arena_init(&arena, 1u << 20);
    assert_int_equal(shard_answer(w->shard, &q, &arena, &answer), SHOAL_OK);
    assert_int_equal(answer.plan.matched, ROWS - 2);
    assert_int_equal(answer.len, K);
    assert_int_not_equal(world_number(&answer.hits[0].id), 4);
    assert_in_range(answer.work, 1, ROWS / 2);
    arena_release(&arena);
    assert_true(world_free(w));
}

int main(void)
{
    test_heap_install();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_thousand_long_rows_are_compared_by_codes_of_four_bits),
        cmocka_unit_test(test_a_few_excluded_ids_cost_no_look_at_every_row),
        cmocka_unit_test(test_coarser_codes_leave_them_to_the_vectors),
    };
    return cmocka_run_group_tests_name("shard_matches", tests, NULL, NULL);
}
