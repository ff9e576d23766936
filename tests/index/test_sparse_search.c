/* Searches over sparse rows give what brute force gives, row by row and bit by bit: for rows of
 * several shapes, filters of all selectivities, k from 1 to all rows, thresholds; and they end when
 * told to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/thread.h"
#include "tests/index/sparse_rows.h"

/* More than two windows, and a part of one. */
#define ROWS (2 * (1u << SPARSE_WINDOW_BITS) + 1000)
#define ROWS_LONG 300
#define QUERIES 2
#define QUERY_LEN 24

struct query_room {
    uint32_t indices[QUERY_LEN];
    float values[QUERY_LEN];
    struct sparse_vector vector;
};

/* A query like the rows, with every other one of weights of both signs. */
static void draw_query(struct query_room *room, enum test_shape shape, const struct rand_source *r,
                       size_t number)
{
    size_t row = rand_below(r, ROWS);
    size_t len = test_sparse_draw(shape, r, row, 1 + rand_below(r, QUERY_LEN), room->indices,
                                  room->values);
    for (size_t i = 0; i < len && number % 2 == 1; i++) {
        room->values[i] = rand_below(r, 3) == 0 ? -room->values[i] : room->values[i];
    }
    room->vector = (struct sparse_vector){ room->indices, room->values, len };
}

/* What of the truth, which is in order, a query asks for. */
static size_t pick(const struct index_hit *truth, size_t truth_len, const struct sparse_query *q,
                   struct index_hit *out)
{
    size_t n = 0;
    for (size_t i = 0; i < truth_len && n < q->k; i++) {
        if ((!q->has_threshold || truth[i].score > q->threshold) &&
            test_allows(q->filter, truth[i].row)) {
            out[n++] = truth[i];
        }
    }
    return n;
}

static struct index_hit *hits_new(size_t len)
{
    struct index_hit *hits = calloc(len + 1, sizeof(*hits));
    assert_non_null(hits);
    return hits;
}

static void assert_same(const struct index_hit *found, size_t found_len,
                        const struct index_hit *expected, size_t expected_len)
{
    assert_int_equal(found_len, expected_len);
    for (size_t i = 0; i < found_len; i++) {
        if (found[i].row != expected[i].row || found[i].score != expected[i].score) {
            fail_msg("hit %zu of %zu is row %u with %.9g, not row %u with %.9g", i, found_len,
                     found[i].row, (double)found[i].score, expected[i].row,
                     (double)expected[i].score);
        }
    }
}

static void check_query(const struct test_sparse *t, struct sparse_query q,
                        const struct index_hit *truth, size_t truth_len)
{
    struct index_hit *expected = hits_new(q.k);
    struct index_hit *found = hits_new(q.k);
    size_t expected_len = pick(truth, truth_len, &q, expected);
    for (unsigned exact = 0; exact < 2; exact++) {
        size_t n = 99;
        q.exact = exact == 1;
        assert_int_equal(sparse_search(t->index, &q, found, &n, NULL), SHOAL_OK);
        assert_same(found, n, expected, expected_len);
    }
    free(expected);
    free(found);
}

static void check_ks(const struct test_sparse *t, struct sparse_query q,
                     const struct index_hit *truth, size_t truth_len)
{
    static const size_t ks[] = { 1, 10, 100, 3000, SEARCH_K_MAX };
    for (size_t i = 0; i < sizeof(ks) / sizeof(ks[0]); i++) {
        q.k = ks[i];
        check_query(t, q, truth, truth_len);
    }
    /* Thresholds: among the scores, at one of them, at zero, and beyond all. */
    q.k = 20;
    q.has_threshold = true;
    const float thresholds[] = { truth_len == 0 ? 0 : truth[truth_len / 50].score,
                                 truth_len == 0 ? 1 : truth[truth_len - 1].score, 0, -1e30f,
                                 1e30f };
    for (size_t i = 0; i < sizeof(thresholds) / sizeof(thresholds[0]); i++) {
        q.threshold = thresholds[i];
        check_query(t, q, truth, truth_len);
    }
}

/* A filter that lets a share of the rows through; with maps it is kept in an order of its own, in
 * which some bits are no row of these. */
static void filter_init(struct index_filter *f, size_t rows, double share, bool mapped,
                        const struct rand_source *r)
{
    struct test_share want = { .rand = r, .share = share };
    if (!mapped) {
        test_filter_fill(f, rows, test_want_share, &want);
        return;
    }
    size_t bits = rows + rows / 3 + 1;
    test_filter_fill(f, bits, test_want_share, &want);
    uint32_t *bit_of = calloc(rows, sizeof(*bit_of));
    uint32_t *row_of = calloc(bits, sizeof(*row_of));
    assert_non_null(bit_of);
    assert_non_null(row_of);
    memset(row_of, 0xff, bits * sizeof(*row_of));
    f->allowed_len = 0;
    for (size_t i = 0; i < rows; i++) {
        size_t bit = rows - 1 - i + i % 2 * (rows / 3);
        while (row_of[bit] != UINT32_MAX) {
            bit = (bit + 1) % bits;
        }
        row_of[bit] = (uint32_t)i;
        bit_of[i] = (uint32_t)bit;
        f->allowed_len += f->allowed[bit / 8] >> (bit % 8) & 1;
    }
    f->bits_len = bits;
    f->bit_of = bit_of;
    f->row_of = row_of;
}

static void filter_release(struct index_filter *f)
{
    free((void *)(uintptr_t)f->allowed);
    free((void *)(uintptr_t)f->bit_of);
    free((void *)(uintptr_t)f->row_of);
}

static void check_filters(const struct test_sparse *t, struct sparse_query q,
                          const struct index_hit *truth, size_t truth_len,
                          const struct rand_source *r)
{
    static const double shares[] = { 0, 0.0005, 0.02, 0.4, 0.95, 1 };
    for (size_t i = 0; i < sizeof(shares) / sizeof(shares[0]); i++) {
        struct index_filter filter;
        filter_init(&filter, t->rows_len, shares[i], i % 2 == 1, r);
        q.filter = &filter;
        q.k = 10;
        check_query(t, q, truth, truth_len);
        q.k = 700;
        check_query(t, q, truth, truth_len);
        filter_release(&filter);
    }
}

static void check_shape(enum test_shape shape)
{
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed() + shape);
    struct test_sparse t;
    test_sparse_init(&t, shape, shape == SHAPE_LONG ? ROWS_LONG : ROWS, test_seed());
    assert_int_equal(sparse_rows_validate(&t.rows, NULL), SHOAL_OK);
    assert_int_equal(sparse_index_validate(t.index, NULL), SHOAL_OK);
    struct index_hit *truth = hits_new(t.rows_len);
    size_t found = 0;
    for (size_t i = 0; i < QUERIES; i++) {
        struct query_room room;
        draw_query(&room, shape, &rand.source, i);
        size_t truth_len = test_sparse_truth(&t, &room.vector, truth);
        struct sparse_query q = { .vector = room.vector };
        check_ks(&t, q, truth, truth_len);
        check_filters(&t, q, truth, truth_len, &rand.source);
        found += truth_len;
    }
    print_message("%s: %zu rows found by brute force\n", test_shape_name(shape), found);
    assert_true(found > 0);
    free(truth);
    test_sparse_release(&t);
}

static void test_answers_are_those_of_brute_force(void **state)
{
    (void)state;
    for (enum test_shape shape = 0; shape < SHAPES_LEN; shape++) {
        check_shape(shape);
    }
}

/* Every row asked for itself, one term alone, and a query of many terms that no row has. */
static void test_queries_of_odd_shapes(void **state)
{
    (void)state;
    struct test_sparse t;
    test_sparse_init(&t, SHAPE_ZIPF, 3000, test_seed());
    struct index_hit *truth = hits_new(t.rows_len);
    static uint32_t indices[SPARSE_LEN_MAX];
    static float values[SPARSE_LEN_MAX];
    for (size_t i = 0; i < SPARSE_LEN_MAX; i++) {
        indices[i] = (uint32_t)i;
        values[i] = 1.0f / (float)(i + 1);
    }
    const struct sparse_vector vectors[] = {
        { indices, values, SPARSE_LEN_MAX },
        { indices + 1, values, 1 },
        { indices + 2999, values, 1 },
        { indices + 3000, values, SPARSE_LEN_MAX - 3000 },
        { NULL, NULL, 0 },
        test_sparse_row(&t, 77),
    };
    for (size_t i = 0; i < sizeof(vectors) / sizeof(vectors[0]); i++) {
        struct sparse_query q = { .vector = vectors[i], .k = 10 };
        check_ks(&t, q, truth, test_sparse_truth(&t, &vectors[i], truth));
    }
    free(truth);
    test_sparse_release(&t);
}

/* The window that promises more is searched first, and the row of an earlier window that then only
 * equals what was found comes before it all the same. */
static void test_ties_go_to_the_first_row(void **state)
{
    (void)state;
    const uint32_t indices[] = { 0, 1 };
    const float values[] = { 1, 1 };
    const size_t late = (1u << SPARSE_WINDOW_BITS) + 100;
    struct test_sparse t = { .rows_len = late + 2 };
    t.begins = calloc(t.rows_len + 1, sizeof(*t.begins));
    t.indices = calloc(3, sizeof(*t.indices));
    t.values = calloc(3, sizeof(*t.values));
    assert_non_null(t.begins);
    assert_non_null(t.indices);
    assert_non_null(t.values);
    t.indices[2] = 1; /* rows 5 and `late` have index 0, the last has index 1 */
    for (size_t i = 0; i < 3; i++) {
        t.values[i] = 1;
    }
    for (size_t i = 0; i <= t.rows_len; i++) {
        t.begins[i] = (uint64_t)(i > 5) + (i > late) + (i > late + 1);
    }
    test_sparse_write(&t);
    test_sparse_open(&t);
    struct index_hit hit;
    size_t n = 0;
    struct sparse_query q = { .vector = { indices, values, 2 }, .k = 1 };
    assert_int_equal(sparse_search(t.index, &q, &hit, &n, NULL), SHOAL_OK);
    assert_int_equal(n, 1);
    assert_int_equal(hit.row, 5);
    test_sparse_release(&t);
}

/* Indices chosen so that the table of the query cannot hold them: the way out is as exact. */
static void test_query_of_colliding_indices(void **state)
{
    (void)state;
    struct test_sparse t;
    test_sparse_init(&t, SHAPE_WIDE, 2000, test_seed());
    static uint32_t indices[4096];
    static float values[4096];
    const uint32_t inverse[] = { 0x144cbc89u, 0xa5cb9243u };
    for (size_t i = 0; i < 4096; i++) {
        indices[i] = (uint32_t)i * inverse[i % 2] + (uint32_t)(i % 3);
        values[i] = (float)i;
    }
    sparse_sort(indices, values, 4096);
    size_t len = 0;
    for (size_t i = 0; i < 4096; i++) {
        if (len == 0 || indices[i] != indices[len - 1]) {
            indices[len] = indices[i];
            values[len++] = values[i];
        }
    }
    struct index_hit *truth = hits_new(t.rows_len);
    struct sparse_query q = { .vector = { indices, values, len }, .k = 10 };
    check_ks(&t, q, truth, test_sparse_truth(&t, &q.vector, truth));
    free(truth);
    test_sparse_release(&t);
}

static void test_bad_queries_are_refused(void **state)
{
    (void)state;
    struct test_sparse t;
    test_sparse_init(&t, SHAPE_ZIPF, 100, test_seed());
    const uint32_t good[] = { 1, 2 };
    const uint32_t bad[] = { 2, 1 };
    const float values[] = { 1, 1 };
    const uint8_t bits[16] = { 0xff };
    const uint32_t map[100] = { 0 };
    const struct index_filter many = { .allowed = bits, .allowed_len = 101 };
    const struct index_filter half = { .allowed = bits, .allowed_len = 8, .row_of = map };
    const struct {
        struct sparse_query q;
        enum shoal_err rc;
    } cases[] = {
        { { .vector = { good, values, 2 }, .k = 0 }, SHOAL_EINVAL },
        { { .vector = { good, values, 2 }, .k = SEARCH_K_MAX + 1 }, SHOAL_EINVAL },
        { { .vector = { bad, values, 2 }, .k = 1 }, SHOAL_EVALIDATION },
        { { .vector = { good, values, 2 }, .k = 1, .filter = &many }, SHOAL_EINVAL },
        { { .vector = { good, values, 2 }, .k = 1, .filter = &half }, SHOAL_EINVAL },
        { { .vector = { good, values, 2 }, .k = 1, .has_threshold = true, .threshold = NAN },
          SHOAL_EINVAL },
        { { .vector = { good, values, 2 }, .k = 1, .has_threshold = true, .threshold = INFINITY },
          SHOAL_EINVAL },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct index_hit hit;
        struct errbuf why;
        err_clear(&why);
        size_t n = 7;
        assert_int_equal(sparse_search(t.index, &cases[i].q, &hit, &n, &why), cases[i].rc);
        assert_int_equal(n, 0);
        assert_true(why.text[0] != '\0');
        assert_int_equal(sparse_scan(&t.rows, &cases[i].q, &hit, &n, NULL), cases[i].rc);
    }
    test_sparse_release(&t);
}

/* A clock that moves when it is looked at, and counts that. */
struct counting_clock {
    struct clock clock;
    uint64_t looks;
};

static uint64_t count_look(void *arg)
{
    struct counting_clock *c = arg;
    return ++c->looks;
}

static void counting_clock_init(struct counting_clock *c)
{
    *c = (struct counting_clock){ .clock = { .mono_ns = count_look, .arg = c } };
}

/* Stopped at each look in turn; the index stays fit for the next search. */
static void test_search_ends_at_its_deadline(void **state)
{
    (void)state;
    struct test_sparse t;
    test_sparse_init(&t, SHAPE_SIGNED, ROWS, test_seed());
    const uint32_t indices[] = { 0, 1, 2, 3, 5, 8, 13 };
    const float values[] = { 1, -2, 1, 3, 1, -1, 2 };
    struct index_hit expected[30];
    struct index_hit hits[30];
    struct counting_clock clock;
    for (unsigned exact = 0; exact < 2; exact++) {
        struct sparse_query q = {
            .vector = { indices, values, 7 }, .k = 30, .exact = exact == 1, .clock = &clock.clock
        };
        size_t expected_len = 0;
        assert_int_equal(sparse_search(t.index, &q, expected, &expected_len, NULL), SHOAL_OK);
        enum shoal_err rc = SHOAL_ETIMEOUT;
        size_t n = 0;
        uint64_t deadline = 1;
        for (; rc == SHOAL_ETIMEOUT && deadline < 10000; deadline++) {
            counting_clock_init(&clock);
            q.deadline_ns = deadline;
            rc = sparse_search(t.index, &q, hits, &n, NULL);
            assert_true(rc == SHOAL_OK || (n == 0 && clock.looks == deadline));
        }
        assert_int_equal(rc, SHOAL_OK);
        assert_same(hits, n, expected, expected_len);
        print_message("%s: %llu looks at the clock\n", exact == 1 ? "scan" : "walk",
                      (unsigned long long)clock.looks);
        assert_true(clock.looks > 3);
    }
    test_sparse_release(&t);
}

/* Of a rare term and a common one the rare is added first, and the search ends before the other. */
static void test_search_ends_between_lists_of_two_forms(void **state)
{
    (void)state;
    struct test_sparse t;
    test_sparse_init(&t, SHAPE_ZIPF, ROWS, test_seed());
    const uint32_t indices[] = { 0, 100 };
    const float values[] = { 1, 0.001f };
    assert_true(sparse_df(t.index, 0) > ROWS / 3 && sparse_df(t.index, 100) < ROWS / 50);
    struct index_hit hits[10];
    struct index_hit expected[10];
    struct sparse_query q = { .vector = { indices, values, 2 }, .k = 10, .exact = true };
    size_t n = 0;
    size_t expected_len = 0;
    assert_int_equal(sparse_search(t.index, &q, expected, &expected_len, NULL), SHOAL_OK);
    atomic_bool cancel = true;
    q.exact = false;
    q.cancel = &cancel;
    assert_int_equal(sparse_search(t.index, &q, hits, &n, NULL), SHOAL_ECANCELED);
    atomic_store(&cancel, false);
    assert_int_equal(sparse_search(t.index, &q, hits, &n, NULL), SHOAL_OK);
    assert_same(hits, n, expected, expected_len);
    test_sparse_release(&t);
}

static void test_search_ends_when_cancelled(void **state)
{
    (void)state;
    struct test_sparse t;
    test_sparse_init(&t, SHAPE_ZIPF, 1000, test_seed());
    const uint32_t index = 0;
    const float value = 1;
    atomic_bool cancel = true;
    struct sparse_query q = { .vector = { &index, &value, 1 }, .k = 3, .cancel = &cancel };
    struct index_hit hits[3];
    size_t n = 0;
    assert_int_equal(sparse_search(t.index, &q, hits, &n, NULL), SHOAL_ECANCELED);
    assert_int_equal(sparse_scan(&t.rows, &q, hits, &n, NULL), SHOAL_ECANCELED);
    atomic_store(&cancel, false);
    assert_int_equal(sparse_search(t.index, &q, hits, &n, NULL), SHOAL_OK);
    assert_int_equal(n, 3);
    test_sparse_release(&t);
}

/* Work is counted by looks at the clock: one for some thousand entries. */
static void test_windows_that_cannot_matter_are_not_read(void **state)
{
    (void)state;
    struct test_sparse t;
    test_sparse_init(&t, SHAPE_EQUAL, 8 * (1u << SPARSE_WINDOW_BITS), test_seed());
    /* Only rows of the first window can be hits or tie with one. */
    for (uint64_t i = t.begins[1u << SPARSE_WINDOW_BITS]; i < t.begins[t.rows_len]; i++) {
        t.values[i] *= 0.99f;
    }
    sparse_index_close(t.index);
    mem_free(t.rows_bytes);
    mem_free(t.lists_bytes);
    test_sparse_write(&t);
    test_sparse_open(&t);
    const uint32_t indices[] = { 0, 7, 14 };
    const float values[] = { 0.3f, 0.1f, 0.7f };
    struct index_hit hits[10];
    uint64_t looks[2];
    for (unsigned exact = 0; exact < 2; exact++) {
        struct counting_clock clock;
        counting_clock_init(&clock);
        struct sparse_query q = { .vector = { indices, values, 3 },
                                  .k = 10,
                                  .exact = exact == 1,
                                  .deadline_ns = UINT64_MAX,
                                  .clock = &clock.clock };
        size_t n = 0;
        assert_int_equal(sparse_search(t.index, &q, hits, &n, NULL), SHOAL_OK);
        assert_int_equal(n, 10);
        looks[exact] = clock.looks;
    }
    print_message("%llu looks, %llu by scanning\n", (unsigned long long)looks[0],
                  (unsigned long long)looks[1]);
    assert_true(looks[0] * 8 < looks[1]);
    test_sparse_release(&t);
}

struct searcher {
    const struct test_sparse *t;
    struct sparse_vector vector;
    struct index_hit expected[10];
    size_t expected_len;
    size_t wrong;
};

static void search_often(void *arg)
{
    struct searcher *s = arg;
    for (size_t i = 0; i < 40; i++) {
        struct index_hit hits[10];
        size_t n = 0;
        struct sparse_query q = { .vector = s->vector, .k = 10 };
        bool right = sparse_search(s->t->index, &q, hits, &n, NULL) == SHOAL_OK &&
                     n == s->expected_len && memcmp(hits, s->expected, n * sizeof(*hits)) == 0;
        s->wrong += !right;
    }
}

static void test_threads_search_side_by_side(void **state)
{
    (void)state;
    struct test_sparse t;
    test_sparse_init(&t, SHAPE_ZIPF, ROWS, test_seed());
    struct searcher searchers[4];
    struct thread threads[4] = { 0 };
    for (size_t i = 0; i < 4; i++) {
        searchers[i] = (struct searcher){ .t = &t, .vector = test_sparse_row(&t, 10 + i) };
        struct sparse_query q = { .vector = searchers[i].vector, .k = 10, .exact = true };
        assert_int_equal(
            sparse_search(t.index, &q, searchers[i].expected, &searchers[i].expected_len, NULL),
            SHOAL_OK);
    }
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(thread_start(&threads[i], "search", search_often, &searchers[i], NULL),
                         SHOAL_OK);
    }
    for (size_t i = 0; i < 4; i++) {
        thread_join(&threads[i]);
        assert_int_equal(searchers[i].wrong, 0);
    }
    struct sparse_stats stats;
    sparse_index_stats(t.index, &stats);
    assert_true(stats.private_bytes > 0 && stats.private_bytes < 4 * 400000);
    test_sparse_release(&t);
}

static int teardown(void **state)
{
    (void)state;
    return mem_live() == 0 ? 0 : -1;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_answers_are_those_of_brute_force),
        cmocka_unit_test(test_queries_of_odd_shapes),
        cmocka_unit_test(test_ties_go_to_the_first_row),
        cmocka_unit_test(test_query_of_colliding_indices),
        cmocka_unit_test(test_bad_queries_are_refused),
        cmocka_unit_test(test_search_ends_at_its_deadline),
        cmocka_unit_test(test_search_ends_between_lists_of_two_forms),
        cmocka_unit_test(test_search_ends_when_cancelled),
        cmocka_unit_test(test_windows_that_cannot_matter_are_not_read),
        cmocka_unit_test(test_threads_search_side_by_side),
    };
    return cmocka_run_group_tests_name("sparse_search", tests, NULL, teardown);
}
