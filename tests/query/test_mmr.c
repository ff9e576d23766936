/* Maximal marginal relevance on the plane, where likeness can be seen. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "query/mmr.h"
#include "tests/support/heap.h"

#define LEN(array) (sizeof(array) / sizeof((array)[0]))

static struct arena arena;

static int setup(void **state)
{
    (void)state;
    arena_init(&arena, 1u << 20);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    arena_release(&arena);
    return test_heap_live() == 0 ? 0 : -1;
}

/* Two that are all but the same near the query, one off it, one across. */
static const float query[] = { 1, 0 };
static const float rows[][2] = { { 0.6f, 0.8f }, { 1, 0 }, { 0.999f, 0.0447f }, { -1, 0 } };
static const float *const vectors[] = { rows[0], rows[1], rows[2], rows[3] };
static const uint32_t lens[LEN(vectors)];
static const struct shard_hit hits[LEN(vectors)] = {
    { .id = { .kind = POINT_ID_NUM, .value.num = 7 } },
    { .id = { .kind = POINT_ID_NUM, .value.num = 9 } },
    { .id = { .kind = POINT_ID_NUM, .value.num = 3 } },
    { .id = { .kind = POINT_ID_NUM, .value.num = 5 } },
};
static const struct space plane = { .dim = 2, .distance = DISTANCE_DOT };

static void assert_choice(enum distance d, float diversity, size_t k, const size_t *expected,
                          size_t expected_len)
{
    const struct space space = { .dim = 2, .distance = d };
    const struct mmr m = { .space = &space,
                           .query = query,
                           .vectors = vectors,
                           .lens = lens,
                           .hits = hits,
                           .len = LEN(vectors),
                           .diversity = diversity,
                           .clock = clock_real(),
                           .deadline_ns = UINT64_MAX };
    size_t chosen[LEN(vectors)];
    size_t len = 0;
    assert_int_equal(mmr_choose(&m, k, &arena, chosen, &len), SHOAL_OK);
    assert_int_equal(len, expected_len);
    assert_memory_equal(chosen, expected, len * sizeof(*chosen));
}

static void test_relevance_alone_is_the_order_of_a_search(void **state)
{
    (void)state;
    const size_t order[] = { 1, 2, 0, 3 };
    assert_choice(DISTANCE_COSINE, 0, 9, order, 4);
    assert_choice(DISTANCE_EUCLID, 0, 4, order, 4);
    assert_choice(DISTANCE_MANHATTAN, 0, 2, order, 2);
}

static void test_diversity_passes_over_the_double(void **state)
{
    (void)state;
    const size_t half[] = { 1, 3, 0, 2 };
    const size_t full[] = { 1, 3, 0 };
    assert_choice(DISTANCE_COSINE, 0.8f, 4, half, 4);
    assert_choice(DISTANCE_COSINE, 1, 3, full, 3);
}

static void test_equal_candidates_are_chosen_by_id(void **state)
{
    (void)state;
    const float *const copies[] = { rows[0], rows[0], rows[0], rows[0] };
    const struct mmr m = { .space = &plane,
                           .query = query,
                           .vectors = copies,
                           .lens = lens,
                           .hits = hits,
                           .len = LEN(copies),
                           .diversity = 0.5f,
                           .clock = clock_real(),
                           .deadline_ns = UINT64_MAX };
    const size_t by_id[] = { 2, 3, 0, 1 };
    size_t chosen[LEN(copies)];
    size_t len = 0;
    assert_int_equal(mmr_choose(&m, 4, &arena, chosen, &len), SHOAL_OK);
    assert_memory_equal(chosen, by_id, sizeof(by_id));
}

static void test_of_nothing_nothing_is_chosen(void **state)
{
    (void)state;
    const struct mmr m = { .space = &plane, .query = query };
    size_t chosen[1];
    size_t len = 7;
    assert_int_equal(mmr_choose(&m, 5, &arena, chosen, &len), SHOAL_OK);
    assert_int_equal(len, 0);
}

static void test_a_full_arena_is_told(void **state)
{
    (void)state;
    const struct mmr m = { .space = &plane,
                           .query = query,
                           .vectors = vectors,
                           .lens = lens,
                           .hits = hits,
                           .len = 4,
                           .clock = clock_real(),
                           .deadline_ns = UINT64_MAX };
    size_t chosen[4];
    size_t len = 0;
    arena.max = 8;
    assert_int_equal(mmr_choose(&m, 4, &arena, chosen, &len), SHOAL_ENOMEM);
    assert_int_equal(len, 0);
}

/* Ten thousand candidates of a thousand components take minutes. */
static void test_it_ends_by_the_deadline(void **state)
{
    (void)state;
    const struct mmr m = { .space = &plane,
                           .query = query,
                           .vectors = vectors,
                           .lens = lens,
                           .hits = hits,
                           .len = LEN(vectors),
                           .clock = clock_real(),
                           .deadline_ns = 1 };
    size_t chosen[LEN(vectors)];
    size_t len = 0;
    assert_int_equal(mmr_choose(&m, 4, &arena, chosen, &len), SHOAL_ETIMEOUT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_relevance_alone_is_the_order_of_a_search),
        TEST(test_diversity_passes_over_the_double),
        TEST(test_equal_candidates_are_chosen_by_id),
        TEST(test_of_nothing_nothing_is_chosen),
        TEST(test_a_full_arena_is_told),
        TEST(test_it_ends_by_the_deadline),
    };
    return cmocka_run_group_tests_name("query/mmr", tests, NULL, NULL);
}
