/* Searches that are continued, and exact searches of several vectors. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "index/progress.h"
#include "tests/index/vectors.h"

#define DIM 64
#define ROWS ((size_t)12003)
#define QUERIES ((size_t)12)
#define STEPS 3
#define K_MAX 160

static const struct index_config configs[] = {
    { .kind = INDEX_HNSW, .codec = INDEX_CODEC_NONE, .m = 8, .ef_construction = 50 },
    { .kind = INDEX_HNSW, .codec = INDEX_CODEC_RABITQ4, .m = 8, .ef_construction = 50 },
    { .kind = INDEX_IVF_FLAT, .codec = INDEX_CODEC_NONE },
    { .kind = INDEX_IVF_FLAT, .codec = INDEX_CODEC_PQ },
    { .kind = INDEX_IVF_FLAT, .codec = INDEX_CODEC_RABITQ4 },
};

static void assert_no_row_twice(const struct shortlist *compared)
{
    static bool seen[ROWS];
    memset(seen, 0, sizeof(seen));
    for (size_t i = 0; i < compared->len; i++) {
        assert_false(seen[compared->rows[i]]);
        seen[compared->rows[i]] = true;
    }
}

static size_t count_found(const struct test_index *t, const struct index_query *q)
{
    struct index_hit hits[K_MAX];
    size_t len = 0;
    size_t true_len = 0;
    assert_int_equal(index_search(t->index, q, hits, &len, NULL), SHOAL_OK);
    assert_int_equal(len, q->k);
    return test_check_hits(t, q, hits, len, &true_len);
}

static void check_steps(const struct test_index *t, const float *queries,
                        const struct index_filter *filter)
{
    size_t continued[STEPS] = { 0 };
    size_t fresh[STEPS] = { 0 };
    for (size_t i = 0; i < QUERIES; i++) {
        struct index_progress *progress = NULL;
        void *own = NULL;
        for (uint32_t step = 0; step < STEPS; step++) {
            struct index_query q = { .vector = queries + (i * DIM),
                                     .k = (size_t)10 << (2 * step),
                                     .ef = 24U << (2 * step - (step > 1)),
                                     .nprobe = 4U << step,
                                     .filter = filter };
            fresh[step] += count_found(t, &q);
            q.progress = &progress;
            continued[step] += count_found(t, &q);
            assert_no_row_twice(&progress->compared);
            assert_true(step == 0 ? !progress->is_complete : progress->own == own);
            own = progress->own;
        }
        index_progress_free(progress);
    }
    for (uint32_t step = 0; step < STEPS; step++) {
        const double all = (double)(QUERIES * ((size_t)10 << (2 * step)));
        assert_true((double)continued[step] / all >= ((double)fresh[step] / all) - 0.03);
    }
}

static void check_together(const struct test_index *t, const float *queries,
                           const struct index_filter *filter)
{
    enum { K = 7 };
    struct index_hit together[QUERIES * K];
    struct index_query q = {
        .vector = queries, .vectors_len = QUERIES, .k = K, .exact = true, .filter = filter
    };
    size_t len = 0;
    assert_int_equal(index_search(t->index, &q, together, &len, NULL), SHOAL_OK);
    assert_int_equal(len, QUERIES * K);
    q.vectors_len = 0;
    for (size_t i = 0; i < QUERIES; i++, q.vector += DIM) {
        struct index_hit alone[K];
        assert_int_equal(index_search(t->index, &q, alone, &len, NULL), SHOAL_OK);
        assert_memory_equal(alone, together + (i * K), sizeof(alone));
    }
}

static void test_continued_and_shared_searches_find_what_single_ones_find(void **state)
{
    (void)state;
    struct rand_seeded rand;
    struct index_filter half;
    float *vectors = test_vectors(ROWS + QUERIES, DIM, 40, DISTANCE_COSINE, test_seed());
    rand_seeded_init(&rand, test_seed());
    test_filter_fill(&half, ROWS, test_want_share, &(struct test_share){ &rand.source, 0.6 });
    for (size_t i = 0; i < sizeof(configs) / sizeof(*configs); i++) {
        struct test_index t;
        struct index_config config = configs[i];
        config.distance = DISTANCE_COSINE;
        config.dim = DIM;
        config.threads = 1;
        config.seed = test_seed();
        test_index_init(&t, &config, vectors, ROWS);
        check_steps(&t, vectors + (ROWS * DIM), NULL);
        check_steps(&t, vectors + (ROWS * DIM), &half);
        check_together(&t, vectors + (ROWS * DIM), i % 2 == 0 ? NULL : &half);
        test_index_release(&t);
    }
    free((void *)(uintptr_t)half.allowed);
    free(vectors);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_continued_and_shared_searches_find_what_single_ones_find),
    };
    return cmocka_run_group_tests_name("progress", tests, test_group_setup, test_group_teardown);
}
