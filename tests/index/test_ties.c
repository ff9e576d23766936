/* Of rows with equal scores, every index returns the first in the tie order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/index/vectors.h"

#define DIM ((size_t)64)
#define ROWS ((size_t)8000)
#define CROWDS ((size_t)50)
#define COPIES ((size_t)100)
#define QUERIES 400
#define K_MAX 12

static int compare_scattered(const void *unused, uint64_t a, uint64_t b)
{
    (void)unused;
    return (int)(a * 7919 % ROWS) - (int)(b * 7919 % ROWS);
}

/* The first crowds x copies rows repeat the first `crowds`. */
static float *make_vectors(size_t crowds, size_t copies)
{
    float *v = test_vectors(ROWS, DIM, 40, DISTANCE_COSINE, test_seed());
    for (size_t i = crowds; i < crowds * copies; i++) {
        memcpy(v + (i * DIM), v + (i % crowds * DIM), DIM * sizeof(*v));
    }
    return v;
}

/* All hits must tie. */
static void check_query(const struct test_index *t, const float *query, size_t k)
{
    struct index_query q = { .vector = query, .k = k, .ef = 32, .ties.compare = compare_scattered };
    struct index_hit hits[2][K_MAX];
    size_t len[2];
    assert_int_equal(index_search(t->index, &q, hits[0], &len[0], NULL), SHOAL_OK);
    q.exact = true;
    assert_int_equal(index_search(t->index, &q, hits[1], &len[1], NULL), SHOAL_OK);
    assert_int_equal(len[0], k);
    assert_memory_equal(hits[0], hits[1], k * sizeof(struct index_hit));
    for (size_t j = 1; j < k; j++) {
        assert_true(hits[0][j - 1].score == hits[0][j].score);
        assert_true(compare_scattered(NULL, hits[0][j - 1].row, hits[0][j].row) < 0);
    }
}

/* Each query lies near one crowd, which has all of its hits. */
static void check_crowds(struct index_config config, size_t crowds, size_t copies)
{
    float *v = make_vectors(crowds, copies);
    struct test_index t;
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed() + 1);
    test_index_init(&t, &config, v, ROWS);
    for (size_t i = 0; i < QUERIES; i++) {
        float query[DIM];
        for (size_t j = 0; j < DIM; j++) {
            query[j] = v[(i % crowds * DIM) + j] + (0.01F * test_normal(&rand.source));
        }
        vector_normalize(query, DIM);
        check_query(&t, query, 1 + (i % K_MAX));
    }
    test_index_release(&t);
    free(v);
}

static struct index_config config_of(enum index_kind kind, enum index_codec codec)
{
    return (struct index_config){ .kind = kind,
                                  .distance = DISTANCE_COSINE,
                                  .element = ELEMENT_F32,
                                  .dim = DIM,
                                  .m = 16,
                                  .ef_construction = 64,
                                  .codec = codec,
                                  .threads = 1,
                                  .seed = test_seed() };
}

static void test_sketches_rule_out_no_copy(void **state)
{
    (void)state;
    check_crowds(config_of(INDEX_IVF_FLAT, INDEX_CODEC_RABITQ4), CROWDS, COPIES);
}

static void test_a_graph_compares_all_of_many_copies(void **state)
{
    (void)state;
    check_crowds(config_of(INDEX_HNSW, INDEX_CODEC_NONE), 2, 3000);
}

/* The query asks for one component, in which the rows of a plateau agree. The smaller plateau is
 * completed by the index, and the larger one by a scan. */
static void check_plateaus(struct index_config config)
{
    const size_t lens[] = { 50, 2000 };
    float *v = test_vectors(ROWS, DIM, 40, DISTANCE_COSINE, test_seed());
    for (size_t axis = 0, row = 0; axis < 2; axis++) {
        for (size_t i = 0; i < lens[axis]; i++, row++) {
            v[(row * DIM) + axis] = 3;
        }
    }
    struct test_index t;
    config.distance = DISTANCE_DOT;
    test_index_init(&t, &config, v, ROWS);
    for (size_t axis = 0; axis < 2; axis++) {
        float query[DIM] = { 0 };
        query[axis] = 1;
        for (size_t k = 1; k <= K_MAX; k++) {
            check_query(&t, query, k);
        }
    }
    test_index_release(&t);
    free(v);
}

static void test_a_plateau_is_wider_than_the_rescored_rows(void **state)
{
    (void)state;
    check_plateaus(config_of(INDEX_IVF_FLAT, INDEX_CODEC_RABITQ4));
    check_plateaus(config_of(INDEX_FLAT, INDEX_CODEC_RABITQ4));
}

static void test_a_plateau_is_wider_than_the_walk_of_a_graph(void **state)
{
    (void)state;
    check_plateaus(config_of(INDEX_HNSW, INDEX_CODEC_NONE));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sketches_rule_out_no_copy),
        cmocka_unit_test(test_a_graph_compares_all_of_many_copies),
        cmocka_unit_test(test_a_plateau_is_wider_than_the_rescored_rows),
        cmocka_unit_test(test_a_plateau_is_wider_than_the_walk_of_a_graph),
    };
    return cmocka_run_group_tests(tests, test_group_setup, test_group_teardown);
}
