/* A query that was prepared once for many indexes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "index/prepared.h"
#include "tests/index/vectors.h"

#define DIM 72
#define ROWS ((size_t)2000)
#define QUERIES ((size_t)10)
#define K 10

struct searched {
    float *vectors; /* the rows, then the queries */
    struct test_index t;
    struct arena arena;
};

static void searched_init(struct searched *s, enum distance distance, enum index_codec codec)
{
    const struct index_config config = {
        .kind = INDEX_IVF_FLAT, .distance = distance, .dim = DIM, .codec = codec, .threads = 1
    };
    s->vectors = test_vectors(ROWS + QUERIES, DIM, 20, distance, 1);
    test_index_init(&s->t, &config, s->vectors, ROWS);
    arena_init(&s->arena, 1U << 20);
}

static void searched_release(struct searched *s)
{
    arena_release(&s->arena);
    test_index_release(&s->t);
    free(s->vectors);
}

/* Counts the hits by codes alone that stay in their places when the search brings a prepared query,
 * which is made of the vector times `times`. */
static size_t count_same(struct searched *s, float times, uint32_t dim, enum distance distance)
{
    size_t same = 0;
    for (size_t i = 0; i < QUERIES; i++) {
        struct index_query q = {
            .vector = s->vectors + (ROWS + i) * DIM, .k = K, .nprobe = 4, .no_rescore = true
        };
        struct index_hit hits[2][K];
        float scaled[DIM];
        size_t len = 0;
        for (size_t j = 0; j < DIM; j++) {
            scaled[j] = times * q.vector[j];
        }
        assert_int_equal(index_search(s->t.index, &q, hits[0], &len, NULL), SHOAL_OK);
        q.prepared = index_prepare(scaled, dim, distance, &s->arena);
        assert_non_null(q.prepared);
        assert_int_equal(index_search(s->t.index, &q, hits[1], &len, NULL), SHOAL_OK);
        assert_int_equal(len, K);
        for (size_t j = 0; j < K; j++) {
            same += hits[0][j].row == hits[1][j].row &&
                    fabsf(hits[0][j].score - hits[1][j].score) < 1e-3F;
        }
    }
    return same;
}

static void test_it_is_used_and_finds_the_same(void **state)
{
    static const enum distance distances[] = { DISTANCE_DOT, DISTANCE_COSINE };
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct searched s;
        const float length = distances[i] == DISTANCE_COSINE ? 4 : 1;
        searched_init(&s, distances[i], INDEX_CODEC_RABITQ4);
        assert_int_equal(count_same(&s, length, DIM, distances[i]), QUERIES * K);
        assert_int_equal(count_same(&s, -1, DIM, distances[i]), 0);
        searched_release(&s);
    }
}

static void test_an_index_that_it_does_not_fit_ignores_it(void **state)
{
    static const struct {
        enum distance distance;
        enum index_codec codec;
        uint32_t dim;
    } others[] = {
        { DISTANCE_EUCLID, INDEX_CODEC_RABITQ4, DIM },
        { DISTANCE_COSINE, INDEX_CODEC_RABITQ4, DIM },
        { DISTANCE_DOT, INDEX_CODEC_SQ8, DIM },
        { DISTANCE_DOT, INDEX_CODEC_RABITQ4, DIM - 1 },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        struct searched s;
        searched_init(&s, others[i].distance, others[i].codec);
        assert_int_equal(count_same(&s, -1, others[i].dim, DISTANCE_DOT), QUERIES * K);
        searched_release(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_it_is_used_and_finds_the_same),
        cmocka_unit_test(test_an_index_that_it_does_not_fit_ignores_it),
    };
    return cmocka_run_group_tests_name("index_prepared", tests, test_group_setup,
                                       test_group_teardown);
}
