/* What index/index.h says of codes, for every codec, kind and distance. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "index/format.h"
#include "index/spill.h"
#include "tests/index/vectors.h"

static const enum index_kind kinds[] = { INDEX_FLAT, INDEX_HNSW, INDEX_IVF_FLAT };
static const enum index_codec codecs[] = { INDEX_CODEC_SQ8, INDEX_CODEC_RABITQ, INDEX_CODEC_RABITQ4,
                                           INDEX_CODEC_PQ };

#define KINDS_LEN 3
#define CODECS_LEN (sizeof(codecs) / sizeof(codecs[0]))
#define K 10

static struct index_config config_for(enum index_kind kind, enum index_codec codec, enum distance d,
                                      size_t dim)
{
    return (struct index_config){
        .kind = kind,
        .distance = d,
        .dim = (uint32_t)dim,
        .m = 8,
        .ef_construction = 40,
        .codec = codec,
        .threads = 1,
        .seed = test_seed(),
    };
}

static bool fits(enum index_codec codec, unsigned d)
{
    return codec == INDEX_CODEC_SQ8 || d != DISTANCE_MANHATTAN;
}

/* One of each kind over the same rows. */
static void init_kinds(struct test_index t[KINDS_LEN], enum index_codec codec, enum distance d,
                       const float *v, size_t rows, size_t dim)
{
    for (size_t i = 0; i < KINDS_LEN; i++) {
        struct index_config config = config_for(kinds[i], codec, d, dim);
        test_index_init(&t[i], &config, v, rows);
        struct errbuf why;
        err_clear(&why);
        if (index_validate(t[i].index, &why) != SHOAL_OK) {
            fail_msg("validate: %s", why.text);
        }
    }
}

static void release_kinds(struct test_index t[KINDS_LEN])
{
    for (size_t i = 0; i < KINDS_LEN; i++) {
        test_index_release(&t[i]);
    }
}

static void check_recall(const struct test_index *t, const char *name, const float *queries,
                         size_t queries_len, const struct index_query *q, double floor)
{
    double recall = test_recall(t, queries, queries_len, q);
    if (recall < floor) {
        fail_msg("%s %s %s %s: recall %.4f is below %.3f", index_kind_name(t->config.kind),
                 index_codec_name(t->config.codec), distance_name(t->config.distance), name, recall,
                 floor);
    }
}

static void test_names_parse_back(void **state)
{
    (void)state;
    static const char *const names[] = { "none", "sq8", "rabitq", "rabitq4", "pq" };
    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        assert_string_equal(index_codec_name((enum index_codec)i), names[i]);
        enum index_codec codec = (enum index_codec)99;
        assert_int_equal(index_codec_parse(slice_from_str(names[i]), &codec), SHOAL_OK);
        assert_int_equal(codec, i);
    }
    enum index_codec codec = INDEX_CODEC_SQ8;
    assert_int_equal(index_codec_parse(slice_from_str("SQ8"), &codec), SHOAL_EPARSE);
    assert_int_equal(codec, INDEX_CODEC_SQ8);
    assert_null(index_codec_name((enum index_codec)99));
}

#define ROWS 2000
#define DIM 20
#define QUERIES 25

/* With the default, RaBitQ of one bit would compare all rows of so few components again. */
static const float oversamplings[CODECS_LEN] = { 0, 40, 0, 0 };

/* Scores are checked against double for every hit: they are those of the floats. */
static void test_recall_holds_by_codes(void **state)
{
    (void)state;
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    struct test_share share = { .rand = &rand.source, .share = 0.5 };
    struct index_filter filter;
    test_filter_fill(&filter, ROWS, test_want_share, &share);
    for (size_t c = 0; c < CODECS_LEN; c++) {
        for (unsigned d = 1; d <= 4 && fits(codecs[c], d); d++) {
            float *v = test_vectors(ROWS + QUERIES, DIM, 80, (enum distance)d, test_seed());
            struct test_index t[KINDS_LEN];
            init_kinds(t, codecs[c], (enum distance)d, v, ROWS, DIM);
            for (size_t i = 0; i < KINDS_LEN; i++) {
                struct index_query q = {
                    .k = K, .ef = 48, .nprobe = 24, .oversampling = oversamplings[c]
                };
                check_recall(&t[i], "all", v + ROWS * DIM, QUERIES, &q, 0.95);
                q.filter = &filter;
                check_recall(&t[i], "half", v + ROWS * DIM, QUERIES, &q, 0.95);
                q.exact = true;
                check_recall(&t[i], "exact", v + ROWS * DIM, QUERIES, &q, 1);
            }
            release_kinds(t);
            free(v);
        }
    }
    free((void *)(uintptr_t)filter.allowed);
}

static size_t search(const struct index *ix, const struct index_query *q, struct index_hit *hits)
{
    size_t n = 0;
    assert_int_equal(index_search(ix, q, hits, &n, NULL), SHOAL_OK);
    return n;
}

/* The floats alone answer as they do for an index that has no codes. */
static void test_codes_can_be_ignored(void **state)
{
    (void)state;
    float *v = test_vectors(ROWS, DIM, 80, DISTANCE_EUCLID, test_seed());
    for (size_t c = 0; c < CODECS_LEN; c++) {
        struct test_index t[KINDS_LEN];
        init_kinds(t, codecs[c], DISTANCE_EUCLID, v, ROWS, DIM);
        for (size_t i = 0; i < KINDS_LEN; i++) {
            struct index *plain = NULL;
            assert_int_equal(index_open(&t[i].config, t[i].vectors, ROWS,
                                        slice_make(t[i].built.bytes, t[i].built.bytes_len), &plain,
                                        NULL),
                             SHOAL_OK);
            for (size_t j = 0; j < QUERIES; j++) {
                struct index_hit a[K];
                struct index_hit b[K];
                struct index_query q = { .vector = v + j * DIM, .k = K, .ef = 16, .nprobe = 2 };
                size_t n = search(plain, &q, a);
                q.ignore_codes = true;
                assert_int_equal(search(t[i].index, &q, b), n);
                for (size_t h = 0; h < n; h++) {
                    assert_true(a[h].row == b[h].row && a[h].score == b[h].score);
                }
            }
            struct index_stats stats;
            index_stats(plain, &stats);
            assert_int_equal(stats.codes_bytes, 0);
            index_stats(t[i].index, &stats);
            assert_int_equal(stats.codes_bytes, t[i].built.codes_len);
            index_close(plain);
        }
        release_kinds(t);
    }
    free(v);
}

/* How far a score by codes may be off, in squared lengths. */
static const double slacks[CODECS_LEN] = { 0.05, 0.8, 0.2, 0.5 };

/* Without the floats the scores are estimates: near, best first, of no other rows. */
static void test_scores_by_codes_alone_are_near(void **state)
{
    (void)state;
    const size_t rows = test_rounds(600, ROWS);
    for (size_t c = 0; c < CODECS_LEN; c++) {
        for (unsigned d = 1; d <= 4 && fits(codecs[c], d); d++) {
            float *v = test_vectors(rows + QUERIES, DIM, 80, (enum distance)d, test_seed());
            struct test_index t[KINDS_LEN];
            init_kinds(t, codecs[c], (enum distance)d, v, rows, DIM);
            for (size_t i = 0; i < KINDS_LEN * QUERIES; i++) {
                const struct test_index *ti = &t[i % KINDS_LEN];
                const float *query = v + (rows + i / KINDS_LEN) * DIM;
                struct index_hit hits[K];
                struct index_query q = { .vector = query, .k = K, .no_rescore = true };
                assert_int_equal(search(ti->index, &q, hits), K);
                for (size_t h = 0; h < K; h++) {
                    const float *row = ti->vectors + (size_t)hits[h].row * DIM;
                    double score = test_score((enum distance)d, query, row, DIM);
                    double lengths = test_score(DISTANCE_DOT, query, query, DIM) +
                                     test_score(DISTANCE_DOT, row, row, DIM);
                    assert_true(fabs(score - (double)hits[h].score) <= slacks[c] * (1 + lengths));
                    assert_false(h > 0 && distance_better((enum distance)d, hits[h].score,
                                                          hits[h - 1].score));
                }
            }
            release_kinds(t);
            free(v);
        }
    }
}

static void test_oversampling_is_at_least_one(void **state)
{
    (void)state;
    float *v = test_vectors(ROWS, DIM, 80, DISTANCE_DOT, test_seed());
    struct test_index t[KINDS_LEN];
    init_kinds(t, INDEX_CODEC_SQ8, DISTANCE_DOT, v, ROWS, DIM);
    static const float bad[] = { 0.99f, -1, -INFINITY, NAN };
    static const float good[] = { 0, 1, 1.5f, 1e30f, INFINITY };
    for (size_t i = 0; i < KINDS_LEN; i++) {
        struct index_hit hits[K];
        for (size_t j = 0; j < sizeof(bad) / sizeof(bad[0]); j++) {
            struct index_query q = { .vector = v, .k = K, .oversampling = bad[j] };
            size_t n = 9;
            struct errbuf why;
            err_clear(&why);
            assert_int_equal(index_search(t[i].index, &q, hits, &n, &why), SHOAL_EINVAL);
            assert_non_null(strstr(why.text, "oversampling"));
            assert_int_equal(n, 0);
        }
        for (size_t j = 0; j < sizeof(good) / sizeof(good[0]); j++) {
            struct index_query q = { .vector = v, .k = K, .oversampling = good[j] };
            assert_int_equal(search(t[i].index, &q, hits), K);
        }
        /* More than there are rows: all are compared again. */
        struct index_query q = { .k = K, .oversampling = ROWS, .nprobe = INDEX_NLIST_MAX };
        check_recall(&t[i], "oversampled", v, 10, &q, 1);
    }
    release_kinds(t);
    free(v);
}

/* Rows that a scale or a centre could break on. */
enum shape { CONSTANT, OUTLIERS, EQUAL, ZERO, LIMIT, TINY, SHAPES_LEN };

static void spoil(float *v, size_t rows, size_t dim, enum shape shape)
{
    for (size_t i = 0; i < rows; i++) {
        float *row = v + i * dim;
        for (size_t j = 0; j < dim; j++) {
            switch (shape) {
            case CONSTANT: row[j] = j % 3 == 0 ? 1000 : row[j]; break;
            case OUTLIERS: row[j] = i % 97 == 0 ? row[j] * 1e9f : row[j]; break;
            case EQUAL: row[j] = v[j]; break;
            case ZERO: row[j] = 0; break;
            case LIMIT: row[j] = row[j] > 0 ? VECTOR_ABS_MAX : -VECTOR_ABS_MAX; break;
            case TINY: row[j] *= 1e-42f; break;
            case SHAPES_LEN: break;
            }
        }
    }
}

/* PQ: of a row a milliard times as long as the others, whether its product with a query is a little
 * above or below zero is beyond what its codes can say. */
static const double floors[CODECS_LEN] = { 0.95, 0.95, 0.95, 0.9 };

static void test_hard_rows_are_still_found(void **state)
{
    (void)state;
    static const char *const names[] = { "constant", "outliers", "equal", "zero", "limit", "tiny" };
    const size_t rows = 1000;
    for (size_t s = 0; s < SHAPES_LEN * CODECS_LEN; s++) {
        enum shape shape = (enum shape)(s % SHAPES_LEN);
        for (unsigned d = 2; d <= 4 && fits(codecs[s / SHAPES_LEN], d); d++) {
            float *v = test_vectors(rows, DIM, 30, DISTANCE_DOT, test_seed());
            spoil(v, rows, DIM, shape);
            for (size_t i = 0; i < 2; i++) { /* IVF: FAISS's k-means has sums of its own */
                struct index_config config = config_for(kinds[i], codecs[s / SHAPES_LEN],
                                                        (enum distance)d, DIM);
                struct test_index t;
                test_index_init(&t, &config, v, rows);
                assert_int_equal(index_validate(t.index, NULL), SHOAL_OK);
                /* In a graph, and far from everything, a walk by floats has its own limits. */
                struct index_query q = { .k = K, .ef = 64 };
                double floor = floors[s / SHAPES_LEN];
                if (i == 1) {
                    q.ignore_codes = true;
                    floor = fmin(floor, test_recall(&t, v + DIM, 40, &q) - 0.03);
                    q.ignore_codes = false;
                }
                check_recall(&t, names[shape], v + DIM, 40, &q, floor);
                test_index_release(&t);
            }
            free(v);
        }
    }
}

static void test_small_shapes_are_answered_in_full(void **state)
{
    (void)state;
    static const struct {
        size_t rows;
        size_t dim;
    } shapes[] = { { 1, 1 },   { 1, 64 },  { 2, 7 },    { 3, 63 },  { 5, 65 },
                   { 9, 128 }, { 2, 200 }, { 40, 100 }, { 300, 15 } };
    for (size_t s = 0; s < CODECS_LEN * sizeof(shapes) / sizeof(shapes[0]); s++) {
        size_t rows = shapes[s / CODECS_LEN].rows;
        size_t dim = shapes[s / CODECS_LEN].dim;
        for (unsigned d = 1; d <= 4 && fits(codecs[s % CODECS_LEN], d); d++) {
            float *v = test_vectors(rows, dim, 3, (enum distance)d, test_seed() + s);
            struct test_index t[KINDS_LEN];
            init_kinds(t, codecs[s % CODECS_LEN], (enum distance)d, v, rows, dim);
            for (size_t i = 0; i < KINDS_LEN; i++) {
                struct index_query q = { .k = rows, .nprobe = INDEX_NLIST_MAX };
                check_recall(&t[i], "all rows", v, rows < 9 ? rows : 9, &q, 1);
                q.vector = v;
                q.no_rescore = true; /* else so few rows are left to the floats */
                struct index_hit hits[300];
                assert_int_equal(search(t[i].index, &q, hits), rows);
            }
            release_kinds(t);
            free(v);
        }
    }
}

static void test_a_codec_that_does_not_fit_is_refused(void **state)
{
    (void)state;
    float *v = test_vectors(50, 4, 3, DISTANCE_MANHATTAN, test_seed());
    for (size_t c = 0; c < CODECS_LEN; c++) {
        if (fits(codecs[c], DISTANCE_MANHATTAN)) {
            continue;
        }
        struct index_config config = config_for(INDEX_FLAT, codecs[c], DISTANCE_MANHATTAN, 4);
        struct index_built built;
        struct errbuf why;
        err_clear(&why);
        assert_int_equal(index_build(&config, v, 50, NULL, &built, &why), SHOAL_EINVAL);
        assert_non_null(strstr(why.text, index_codec_name(codecs[c])));
        assert_non_null(strstr(why.text, "Manhattan"));
        struct index_config plain = config;
        plain.codec = INDEX_CODEC_NONE;
        struct test_index t;
        test_index_init(&t, &plain, v, 50);
        assert_int_equal(index_add_codes(t.index, &config, slice_make("", 0), NULL), SHOAL_EINVAL);
        test_index_release(&t);
    }
    free(v);
    for (size_t c = 0; c < CODECS_LEN; c++) {
        for (unsigned d = 1; d <= 4; d++) {
            assert_int_equal(index_codec_fits(codecs[c], (enum distance)d), fits(codecs[c], d));
        }
    }
}

static void test_unknown_codecs_are_refused(void **state)
{
    (void)state;
    float *v = test_vectors(50, 4, 3, DISTANCE_DOT, test_seed());
    struct index_config config = config_for(INDEX_FLAT, (enum index_codec)99, DISTANCE_DOT, 4);
    struct index_built built;
    struct errbuf why;
    err_clear(&why);
    assert_int_equal(index_build(&config, v, 50, NULL, &built, &why), SHOAL_EINVAL);
    assert_non_null(strstr(why.text, "codec"));
    char *codes = (char *)v;
    size_t len = 7;
    assert_int_equal(index_encode(&config, NULL, v, 50, NULL, &codes, &len, NULL), SHOAL_EINVAL);
    assert_null(codes);
    assert_int_equal(len, 0);
    config.codec = INDEX_CODEC_NONE;
    assert_int_equal(index_encode(&config, NULL, v, 50, NULL, &codes, &len, NULL), SHOAL_EINVAL);
    struct test_index t;
    test_index_init(&t, &config, v, 50);
    assert_int_equal(index_add_codes(t.index, &config, slice_make("", 0), NULL), SHOAL_EINVAL);
    test_index_release(&t);
    free(v);
}

/* Rows in stored order give the codes that the build gave: the part can be made again alone. */
static void test_encoding_alone_gives_the_same_codes(void **state)
{
    (void)state;
    float *v = test_vectors(ROWS, DIM, 80, DISTANCE_EUCLID, test_seed());
    for (size_t i = 0; i < KINDS_LEN * CODECS_LEN; i++) {
        struct index_config config = config_for(kinds[i % KINDS_LEN], codecs[i / KINDS_LEN],
                                                DISTANCE_EUCLID, DIM);
        struct test_index t;
        test_index_init(&t, &config, v, ROWS);
        char *codes = NULL;
        size_t len = 0;
        assert_int_equal(index_encode(&config, NULL, t.vectors, ROWS, NULL, &codes, &len, NULL),
                         SHOAL_OK);
        assert_int_equal(len, t.built.codes_len);
        assert_memory_equal(codes, t.built.codes, len);
        mem_free(codes);
        test_index_release(&t);
    }
    free(v);
}

static void test_codes_take_their_share_of_memory(void **state)
{
    (void)state;
    static const double most[] = { 0.27, 0.06, 0.15, 0.1 };
    float *v = test_vectors(ROWS, 100, 80, DISTANCE_COSINE, test_seed());
    for (size_t c = 0; c < CODECS_LEN; c++) {
        struct index_config config = config_for(INDEX_FLAT, codecs[c], DISTANCE_COSINE, 100);
        struct test_index t;
        test_index_init(&t, &config, v, ROWS);
        double share = (double)t.built.codes_len / (ROWS * 100 * sizeof(float));
        print_message("%s: %.3f of the floats\n", index_codec_name(codecs[c]), share);
        assert_true(share <= most[c]);
        test_index_release(&t);
    }
    free(v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_parse_back),
        cmocka_unit_test(test_recall_holds_by_codes),
        cmocka_unit_test(test_codes_can_be_ignored),
        cmocka_unit_test(test_scores_by_codes_alone_are_near),
        cmocka_unit_test(test_oversampling_is_at_least_one),
        cmocka_unit_test(test_hard_rows_are_still_found),
        cmocka_unit_test(test_small_shapes_are_answered_in_full),
        cmocka_unit_test(test_a_codec_that_does_not_fit_is_refused),
        cmocka_unit_test(test_unknown_codecs_are_refused),
        cmocka_unit_test(test_encoding_alone_gives_the_same_codes),
        cmocka_unit_test(test_codes_take_their_share_of_memory),
    };
    return cmocka_run_group_tests_name("codec", tests, test_group_setup, test_group_teardown);
}
