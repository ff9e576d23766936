/* Searches of lists whose filter allows only rows that lie far from the query. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "index/ivf/ivf.h"
#include "tests/index/vectors.h"

#define DIM 128
#define ROWS ((size_t)8003) /* The bitmap ends within a byte. */
#define ALLOWED (ROWS / 4)
#define QUERIES ((size_t)20)
#define K 10
#define DISTANCES 3

static const enum distance distances[DISTANCES] = { DISTANCE_COSINE, DISTANCE_DOT,
                                                    DISTANCE_EUCLID };

/* Each query has a filter for the rows at the other end of a direction that is close to its own. */
struct far_set {
    float *vectors; /* the rows, then the queries */
    struct test_index t;
    struct index_filter filters[QUERIES];
};

struct far_end {
    const float *rows;
    float direction[DIM];
    float edge;
};

static const float *query_of(const struct far_set *s, size_t number)
{
    return s->vectors + (ROWS + number) * DIM;
}

TEST_ORACLE static float place_along(const struct far_end *end, size_t row)
{
    float sum = 0;
    for (size_t i = 0; i < DIM; i++) {
        sum += end->direction[i] * end->rows[row * DIM + i];
    }
    return sum;
}

static bool is_at_far_end(void *arg, size_t row)
{
    const struct far_end *end = arg;
    return place_along(end, row) < end->edge;
}

static int compare_floats(const void *a, const void *b)
{
    return (*(const float *)a > *(const float *)b) - (*(const float *)a < *(const float *)b);
}

static void fill_filter(struct far_set *s, size_t number)
{
    static float places[ROWS];
    struct far_end end = { .rows = s->t.vectors };
    for (size_t i = 0; i < DIM; i++) {
        end.direction[i] = query_of(s, number)[i] + s->vectors[number * DIM + i];
    }
    for (size_t row = 0; row < ROWS; row++) {
        places[row] = place_along(&end, row);
    }
    qsort(places, ROWS, sizeof(*places), compare_floats);
    end.edge = places[ALLOWED];
    test_filter_fill(&s->filters[number], ROWS, is_at_far_end, &end);
}

static int setup(void **state)
{
    static struct far_set all[DISTANCES];
    for (size_t d = 0; d < DISTANCES; d++) {
        const struct index_config config = { .kind = INDEX_IVF_FLAT,
                                             .distance = distances[d],
                                             .dim = DIM,
                                             .codec = INDEX_CODEC_RABITQ4,
                                             .threads = 1,
                                             .seed = test_seed() };
        all[d].vectors = test_vectors(ROWS + QUERIES, DIM, 200, distances[d], test_seed());
        test_index_init(&all[d].t, &config, all[d].vectors, ROWS);
        for (size_t q = 0; q < QUERIES; q++) {
            fill_filter(&all[d], q);
        }
    }
    *state = all;
    return 0;
}

static int teardown(void **state)
{
    struct far_set *all = *state;
    for (size_t d = 0; d < DISTANCES; d++) {
        for (size_t q = 0; q < QUERIES; q++) {
            free((void *)(uintptr_t)all[d].filters[q].allowed);
        }
        test_index_release(&all[d].t);
        free(all[d].vectors);
    }
    return test_group_teardown(state);
}

static struct index_query search_of(const struct far_set *s, size_t number)
{
    return (struct index_query){
        .vector = query_of(s, number), .k = K, .nprobe = 8, .filter = &s->filters[number]
    };
}

static struct ivf_work work_of(const struct far_set *s, const struct index_query *q)
{
    const struct index_built *b = &s->t.built;
    const struct index_rows rows = { .rows = ROWS, .distance = s->t.config.distance };
    struct ivf_work work = { 0 };
    struct codes codes;
    struct shortlist best;
    _Alignas(float) char room[SHORTLIST_BYTES(K)];
    void *ivf = NULL;
    assert_int_equal(
        index__ivf.open(&s->t.config, &rows, slice_make(b->bytes, b->bytes_len), &ivf, NULL),
        SHOAL_OK);
    assert_int_equal(
        codes_open(&codes, &s->t.config, ROWS, slice_make(b->codes, b->codes_len), NULL), SHOAL_OK);
    void *prepared = mem_aligned(codes.ops->query_len(DIM));
    const struct index_space space = {
        .rows = &rows, .query = q->vector, .codes = &codes, .code_query = prepared
    };
    shortlist_init(&best, K, room);
    codes.ops->prepare(&codes, q->vector, prepared);
    assert_int_equal(ivf__search_counting(ivf, &space, q, &best, &work, NULL), SHOAL_OK);
    mem_free(prepared);
    index__ivf.close(ivf);
    return work;
}

/* Some searches meet enough allowed rows in their first lists, and do not sweep. */
static void test_a_sweep_finds_far_rows_and_compares_under_half_of_their_codes(void **state)
{
    const struct far_set *all = *state;
    for (size_t d = 0; d < DISTANCES; d++) {
        double found = 0;
        size_t swept = 0;
        size_t compared = 0;
        for (size_t i = 0; i < QUERIES; i++) {
            const struct index_query q = search_of(&all[d], i);
            const struct ivf_work work = work_of(&all[d], &q);
            if (work.swept > 0) {
                found += test_recall(&all[d].t, q.vector, 1, &q);
                compared += work.passed;
                swept++;
            }
        }
        assert_true(swept > QUERIES / 2);
        assert_true(found > 0.95 * (double)swept);
        assert_true(compared < swept * ALLOWED / 2);
    }
}

/* The map reverses the rows. */
static void test_a_filter_with_maps_finds_the_same(void **state)
{
    const struct far_set *s = *state;
    static uint32_t map[ROWS];
    for (size_t i = 0; i < QUERIES; i++) {
        struct index_query q = search_of(s, i);
        struct index_hit hits[2][K];
        size_t len = 0;
        uint8_t bits[ROWS / 8 + 1] = { 0 };
        for (uint32_t row = 0; row < ROWS; row++) {
            map[row] = (uint32_t)ROWS - 1 - row;
            bits[map[row] / 8] |= (uint8_t)(test_allows(q.filter, row) << map[row] % 8);
        }
        const struct index_filter mapped = { .allowed = bits,
                                             .allowed_len = q.filter->allowed_len,
                                             .bit_of = map,
                                             .row_of = i % 2 == 0 ? map : NULL };
        assert_int_equal(index_search(s->t.index, &q, hits[0], &len, NULL), SHOAL_OK);
        q.filter = &mapped;
        assert_int_equal(index_search(s->t.index, &q, hits[1], &len, NULL), SHOAL_OK);
        assert_int_equal(len, K);
        assert_memory_equal(hits[0], hits[1], sizeof(hits[0]));
    }
}

static bool may_alloc(void *arg, size_t len)
{
    size_t *left = arg;
    (void)len;
    *left -= *left > 0;
    return *left > 0;
}

static void test_a_search_without_memory_says_so(void **state)
{
    const struct far_set *s = *state;
    for (size_t i = 0; i < QUERIES; i++) {
        const struct index_query q = search_of(s, i);
        size_t left = 0;
        for (size_t nth = 1; left == 0; nth++) {
            const struct mem_hook hook = { .may_alloc = may_alloc, .arg = &left };
            struct index_hit hits[K];
            size_t len = 0;
            left = nth;
            mem_hook_set(&hook);
            const enum shoal_err rc = index_search(s->t.index, &q, hits, &len, NULL);
            mem_hook_set(NULL);
            assert_int_equal(rc, left == 0 ? SHOAL_ENOMEM : SHOAL_OK);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_sweep_finds_far_rows_and_compares_under_half_of_their_codes),
        cmocka_unit_test(test_a_filter_with_maps_finds_the_same),
        cmocka_unit_test(test_a_search_without_memory_says_so),
    };
    return cmocka_run_group_tests_name("index_sweep", tests, setup, teardown);
}
