/* A scan with a screen gives what one without gives, to the last bit, and reads few vectors. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "index/screen.h"
#include "tests/index/vectors.h"

#define LEN(a) (sizeof(a) / sizeof((a)[0]))
#define ROWS ((size_t)333)
#define QUERIES 6
#define FIRST 7 /* row of the screen */
#define K 5

static const enum distance distances[] = { DISTANCE_COSINE, DISTANCE_DOT, DISTANCE_EUCLID };

static struct screen *screen_of(enum distance d, const float *vectors, uint32_t dim)
{
    assert_true(screen_suits(d, ELEMENT_F32, dim));
    struct screen *s = screen_new(d, dim, FIRST, ROWS);
    assert_non_null(s);
    for (uint32_t row = 0; row < ROWS; row++) {
        screen_put(s, row, vectors + (size_t)row * dim);
    }
    return s;
}

/* `s` NULL: without one. */
static size_t find(const struct screen *s, enum distance d, const float *query, struct packed from,
                   const uint8_t *allowed, struct scan_hit hits[K])
{
    struct topk t;
    topk_init(&t, d, hits, K);
    if (s != NULL) {
        screen_scan(s, &t, query, from, ROWS, 1000, allowed);
    } else {
        scan_rows(&t, query, from, ROWS, 1000, allowed);
    }
    topk_finish(&t);
    return t.len;
}

/* The queries lie behind the rows. */
static void check_same(enum distance screened, enum distance d, const float *vectors, uint32_t dim)
{
    const struct packed from = { .at = vectors, .dim = dim, .element = ELEMENT_F32 };
    struct screen *s = screen_of(screened, vectors, dim);
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    for (size_t i = 0; i < QUERIES; i++) {
        struct index_filter filter = { 0 };
        struct scan_hit with[K];
        struct scan_hit without[K];
        if (i % 3 != 0) {
            struct test_share share = { &rand.source, i % 3 == 1 ? 0.7 : 0.2 };
            test_filter_fill(&filter, ROWS, test_want_share, &share);
        }
        const float *query = vectors + (ROWS + i) * dim;
        const size_t n = find(NULL, d, query, from, filter.allowed, without);
        assert_int_equal(find(s, d, query, from, filter.allowed, with), n);
        for (size_t j = 0; j < n; j++) {
            assert_int_equal(with[j].row, without[j].row);
            assert_memory_equal(&with[j].score, &without[j].score, sizeof(float));
        }
        free((void *)(uintptr_t)filter.allowed);
    }
    mem_free(s);
}

static void test_any_rows_give_the_same(void **state)
{
    (void)state;
    static const uint32_t dims[] = { 48, 101, 520 };
    /* A component is (itself x spread + shift) x size. With little spread rows differ by less than
     * their bytes do, or than floats are rounded by. */
    static const struct {
        float spread, shift, size;
    } shapes[] = { { 1, 0, 1 },     { 0.01f, 1, 1 },  { 1e-6f, 1, 1 },  { 0, 1, 1 },
                   { 0, 0, 1 },     { 1, 0, 1e-14f }, { 1, 0, 1e-21f }, { 1, 0, 1e-42f },
                   { 1, 3, 1e13f }, { 1, 0, 1e17f } };
    for (size_t c = 0; c < LEN(distances) * LEN(dims) * LEN(shapes); c++) {
        const enum distance d = distances[c % LEN(distances)];
        const uint32_t dim = dims[c / LEN(distances) % LEN(dims)];
        const size_t shape = c / LEN(distances) / LEN(dims);
        float *v = test_vectors(ROWS + QUERIES, dim, 4, DISTANCE_DOT, test_seed() + c);
        for (size_t i = 0; i < (ROWS + QUERIES) * dim; i++) {
            v[i] = (v[i] * shapes[shape].spread + shapes[shape].shift) * shapes[shape].size;
        }
        check_same(d, d, v, dim);
        free(v);
    }
}

/* Every component of every row is rounded down by almost half a unit, or every one up, and the
 * errors add up instead of cancelling out. */
static void test_the_worst_rounding_gives_the_same(void **state)
{
    (void)state;
    enum { DIM = 64 };
    float *v = malloc((ROWS + QUERIES) * DIM * sizeof(*v));
    for (size_t row = 0; row < ROWS + QUERIES; row++) {
        for (size_t j = 0; j < DIM; j++) {
            const float own = row < ROWS ? 100.4f + (float)row / 4000 : row % 2 == 0 ? 127 : 3.49f;
            v[row * DIM + j] = j == 0 ? 127 : own;
        }
    }
    check_same(DISTANCE_DOT, DISTANCE_DOT, v, DIM);
    check_same(DISTANCE_EUCLID, DISTANCE_EUCLID, v, DIM);
    free(v);
}

static void test_another_distance_gives_the_same(void **state)
{
    (void)state;
    float *v = test_vectors(ROWS + QUERIES, 64, 4, DISTANCE_DOT, test_seed());
    check_same(DISTANCE_DOT, DISTANCE_EUCLID, v, 64);
    check_same(DISTANCE_EUCLID, DISTANCE_MANHATTAN, v, 64);
    free(v);
}

/* The floats of a far row are replaced by the query, which only a scan that reads them notices. */
static void test_far_rows_are_not_read(void **state)
{
    (void)state;
    enum { DIM = 100, FAR = 200 };
    for (size_t i = 0; i < LEN(distances); i++) {
        const enum distance d = distances[i];
        float *v = test_vectors(ROWS + 1, DIM, 4, DISTANCE_COSINE, test_seed());
        const struct packed from = { .at = v, .dim = DIM, .element = ELEMENT_F32 };
        const float *query = v + ROWS * DIM;
        float *far = v + (size_t)FAR * DIM;
        struct scan_hit hits[K];
        for (size_t j = 0; j < DIM; j++) {
            far[j] = -query[j];
        }
        struct screen *s = screen_of(d, v, DIM);
        memcpy(far, query, DIM * sizeof(*far));
        assert_int_equal(find(NULL, d, query, from, NULL, hits), K);
        assert_int_equal(hits[0].row, 1000 + FAR);
        assert_int_equal(find(s, d, query, from, NULL, hits), K);
        assert_int_not_equal(hits[0].row, 1000 + FAR);
        mem_free(s);
        free(v);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_any_rows_give_the_same),
        cmocka_unit_test(test_the_worst_rounding_gives_the_same),
        cmocka_unit_test(test_another_distance_gives_the_same),
        cmocka_unit_test(test_far_rows_are_not_read),
    };
    return cmocka_run_group_tests_name("index_screen", tests, test_group_setup,
                                       test_group_teardown);
}
