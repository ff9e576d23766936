/* Fusion by ranks and by scores, against numbers worked out by hand. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "query/fusion.h"
#include "tests/support/heap.h"

#include <math.h>

#define ARENA_MAX (1u << 20)
#define LEN(array) (sizeof(array) / sizeof((array)[0]))

static struct arena arena;

static int setup(void **state)
{
    (void)state;
    arena_init(&arena, ARENA_MAX);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    arena_release(&arena);
    return test_heap_live() == 0 ? 0 : -1;
}

static struct shard_hit hit(uint64_t id, float score)
{
    return (struct shard_hit){ .id = point_id_num(id), .version = id, .score = score };
}

static void assert_hit(const struct shard_hit *h, uint64_t id, double score)
{
    assert_int_equal(h->id.value.num, id);
    assert_int_equal(h->version, id);
    assert_true(fabs((double)h->score - score) < 1e-6);
}

static void test_rrf_sums_reciprocal_ranks(void **state)
{
    (void)state;
    const struct shard_hit a[] = { hit(1, 0.9f), hit(2, 0.8f), hit(3, 0.7f) };
    const struct shard_hit b[] = { hit(1, 9), hit(4, 8) };
    const struct merge_list lists[] = { { a, LEN(a) }, { b, LEN(b) } };
    struct shard_hit *out = NULL;
    size_t len = 0;
    assert_int_equal(fusion_rrf(lists, 2, 2, NULL, &arena, &out, &len), SHOAL_OK);
    assert_int_equal(len, 4);
    assert_hit(&out[0], 1, 1.0); /* first in both lists */
    assert_hit(&out[1], 2, 1.0 / 3);
    assert_hit(&out[2], 4, 1.0 / 3); /* ties go by id */
    assert_hit(&out[3], 3, 1.0 / 4);
}

static void test_rrf_weighs_lists(void **state)
{
    (void)state;
    const struct shard_hit a[] = { hit(1, 0), hit(2, 0) };
    const struct shard_hit b[] = { hit(3, 0), hit(2, 0) };
    const struct merge_list lists[] = { { a, LEN(a) }, { b, LEN(b) }, { NULL, 0 } };
    const float weights[] = { 3, 0, 1 };
    struct shard_hit *out = NULL;
    size_t len = 0;
    assert_int_equal(fusion_rrf(lists, 3, 10, weights, &arena, &out, &len), SHOAL_OK);
    assert_int_equal(len, 3);
    assert_hit(&out[0], 1, 1 / (1.0 / 3 + 9));
    assert_hit(&out[1], 2, 1 / (2.0 / 3 + 9));
    assert_hit(&out[2], 3, 0); /* of a list that counts nothing */
}

static void test_dbsf_places_scores_by_their_spread(void **state)
{
    (void)state;
    const struct shard_hit a[] = { hit(1, 3), hit(2, 2), hit(3, 1) }; /* mean 2, deviation 1 */
    const struct shard_hit b[] = { hit(3, 7), hit(1, 7) };            /* no spread */
    const struct shard_hit c[] = { hit(9, 123) };                     /* one alone */
    const struct merge_list lists[] = { { a, LEN(a) }, { b, LEN(b) }, { c, LEN(c) }, { NULL, 0 } };
    struct shard_hit *out = NULL;
    size_t len = 0;
    assert_int_equal(fusion_dbsf(lists, 4, NULL, &arena, &out, &len), SHOAL_OK);
    assert_int_equal(len, 4);
    assert_hit(&out[0], 1, 4.0 / 6 + 0.5);
    assert_hit(&out[1], 3, 2.0 / 6 + 0.5);
    assert_hit(&out[2], 2, 0.5);
    assert_hit(&out[3], 9, 0.5);
    const float weights[] = { 3, 0, 8, 1 };
    assert_int_equal(fusion_dbsf(lists, 4, weights, &arena, &out, &len), SHOAL_OK);
    assert_int_equal(len, 4);
    assert_hit(&out[0], 9, 4);
    assert_hit(&out[1], 1, 2);
    assert_hit(&out[3], 3, 1);
}

static void test_dbsf_gives_most_to_the_least_distance(void **state)
{
    (void)state;
    const struct shard_hit distances[] = { hit(1, 0), hit(2, 1), hit(3, 2) };
    const struct merge_list list = { distances, LEN(distances) };
    struct shard_hit *out = NULL;
    size_t len = 0;
    assert_int_equal(fusion_dbsf(&list, 1, NULL, &arena, &out, &len), SHOAL_OK);
    assert_int_equal(len, 3);
    assert_hit(&out[0], 1, 4.0 / 6);
    assert_hit(&out[2], 3, 2.0 / 6);
}

static void test_union_has_each_point_once(void **state)
{
    (void)state;
    const struct shard_hit a[] = { hit(5, 3), hit(2, 2) };
    const struct shard_hit b[] = { hit(2, 7), hit(1, 7), hit(5, 6) };
    const struct merge_list lists[] = { { a, LEN(a) }, { b, LEN(b) } };
    struct shard_hit *out = NULL;
    size_t len = 0;
    float *scores = NULL;
    assert_int_equal(fusion_union(lists, 2, &arena, &out, &len, &scores), SHOAL_OK);
    assert_int_equal(len, 3);
    assert_hit(&out[0], 5, 3);
    assert_hit(&out[1], 2, 2);
    assert_hit(&out[2], 1, 7);
    const float expected[] = { 3, 6, 2, 7, NAN, 7 }; /* each point's from both lists */
    for (size_t i = 0; i < LEN(expected); i++) {
        assert_true(isnan(expected[i]) ? isnan(scores[i]) : scores[i] == expected[i]);
    }
}

static void test_nothing_fuses_to_nothing(void **state)
{
    (void)state;
    const struct merge_list none[] = { { NULL, 0 } };
    struct shard_hit *out = NULL;
    size_t len = 1;
    assert_int_equal(fusion_rrf(none, 1, 2, NULL, &arena, &out, &len), SHOAL_OK);
    assert_int_equal(len, 0);
    assert_int_equal(fusion_dbsf(none, 1, NULL, &arena, &out, &len), SHOAL_OK);
    assert_int_equal(len, 0);
    assert_int_equal(fusion_union(none, 0, &arena, &out, &len, NULL), SHOAL_OK);
    assert_int_equal(len, 0);
}

static void test_a_full_arena_is_told(void **state)
{
    (void)state;
    struct shard_hit many[64];
    for (size_t i = 0; i < LEN(many); i++) {
        many[i] = hit(i, 1);
    }
    const struct merge_list list = { many, LEN(many) };
    struct shard_hit *out = NULL;
    size_t len = 0;
    arena.max = 256;
    assert_int_equal(fusion_rrf(&list, 1, 2, NULL, &arena, &out, &len), SHOAL_ENOMEM);
    assert_int_equal(fusion_dbsf(&list, 1, NULL, &arena, &out, &len), SHOAL_ENOMEM);
    assert_int_equal(fusion_union(&list, 1, &arena, &out, &len, NULL), SHOAL_ENOMEM);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_rrf_sums_reciprocal_ranks),
        TEST(test_rrf_weighs_lists),
        TEST(test_dbsf_places_scores_by_their_spread),
        TEST(test_dbsf_gives_most_to_the_least_distance),
        TEST(test_union_has_each_point_once),
        TEST(test_nothing_fuses_to_nothing),
        TEST(test_a_full_arena_is_told),
    };
    return cmocka_run_group_tests_name("query/fusion", tests, NULL, NULL);
}
