/* Walks of a batch take turns, and find what each finds alone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/interleave.h"
#include "index/lanes.h"
#include "tests/index/vectors.h"

#define ROWS ((size_t)1500)
#define DIM 256U /* From here on a graph has sketches. */
#define QUERIES ((size_t)20)
#define K 10

struct batch {
    const struct index *index;
    const float *queries;
    struct index_hit hits[QUERIES][K];
    size_t yields;
};

static void search(void *arg, size_t i)
{
    struct batch *b = arg;
    const struct index_query q = {
        .vector = b->queries + (i * DIM), .k = K, .ef = 16, .ignore_codes = i % 3 == 0
    };
    size_t n = 0;
    assert_int_equal(index_search(b->index, &q, b->hits[i], &n, NULL), SHOAL_OK);
    assert_int_equal(n, K);
}

static void count_yield(void *arg, size_t i)
{
    (void)i;
    ((struct batch *)arg)->yields++;
}

static void test_walks_that_take_turns_find_the_same(void **state)
{
    (void)state;
    const struct index_config config = { .kind = INDEX_HNSW,
                                         .distance = DISTANCE_COSINE,
                                         .dim = DIM,
                                         .m = 4,
                                         .ef_construction = 16,
                                         .codec = INDEX_CODEC_RABITQ4,
                                         .threads = 1,
                                         .seed = test_seed() };
    float *vectors = test_vectors(ROWS + QUERIES, DIM, 20, config.distance, test_seed());
    struct test_index t;
    test_index_init(&t, &config, vectors, ROWS);
    struct batch alone = { .index = t.index, .queries = vectors + (ROWS * DIM) };
    struct batch together = alone;
    interleave_run(&(struct interleaved_tasks){ QUERIES, 1, search, NULL, &alone });
    interleave_run(
        &(struct interleaved_tasks){ QUERIES, INDEX_LANES, search, count_yield, &together });
    assert_memory_equal(alone.hits, together.hits, sizeof(alone.hits));
    assert_true(together.yields > 4 * QUERIES || !INTERLEAVE_HAS_LANES);
    test_index_release(&t);
    free(vectors);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_walks_that_take_turns_find_the_same),
    };
    return cmocka_run_group_tests_name("lanes", tests, NULL, test_group_teardown);
}
