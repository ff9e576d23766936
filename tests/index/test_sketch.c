/* Sketches: their kernels against each other, what they leave out, and searches that go by them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "index/format.h"
#include "index/kernel/kernel.h"
#include "index/sketch/sketch_lists.h"
#include "index/sketch/sketch_rows.h"
#include "tests/index/vectors.h"
#include "tests/support/rounds.h"

#define LEN(a) (sizeof(a) / sizeof((a)[0]))

static const enum distance distances[] = { DISTANCE_COSINE, DISTANCE_DOT, DISTANCE_EUCLID };
/* Ends within a byte and a word, and more than the kernels add up in 8 and in 16 bits. */
static const uint32_t dims[] = { 64, 100, 261, 1300, 2100 };

/* --- alone ------------------------------------------------------------------------------------ */

/* Three blocks but one row. */
#define ROWS (3 * PQ_BLOCK - 1)
#define QUERIES 8

/* Rows around one centre, then queries. */
struct cloud {
    struct index_config config;
    float *vectors;
    uint32_t numbers[ROWS];
    char *bytes;
};

static void cloud_init(struct cloud *c, enum distance d, uint32_t dim, size_t bytes_len,
                       uint64_t draw)
{
    *c = (struct cloud){ .config = { .distance = d, .dim = dim },
                         .vectors = test_vectors(ROWS + QUERIES, dim, 1, d,
                                                 test_seed() + dim + (draw << 32)),
                         .bytes = calloc(bytes_len, 1) };
    assert_non_null(c->bytes);
    for (uint32_t i = 0; i < ROWS; i++) {
        c->numbers[i] = i;
    }
}

static void cloud_release(struct cloud *c)
{
    free(c->vectors);
    free(c->bytes);
}

static const float *row_of(const struct cloud *c, size_t row)
{
    return c->vectors + row * c->config.dim;
}

static float key_of(const struct cloud *c, const float *a, const float *b)
{
    return kernel_for(c->config.distance, ELEMENT_F32)->one(a, b, c->config.dim);
}

/* How often a row is kept when the bound is its own key, and when it is twice as near. */
struct kept {
    size_t at_bound;
    size_t far;
};

/* By the distance itself: a product with a long row may be as great as the query's with itself. */
static float much_nearer(const struct cloud *c, const float *query, size_t row)
{
    const float squares =
        kernel_for(DISTANCE_EUCLID, ELEMENT_F32)->one(query, row_of(c, row), c->config.dim);
    return key_of(c, query, row_of(c, row)) -
           squares / (c->config.distance == DISTANCE_EUCLID ? 2 : 4);
}

static void check_kept(struct kept kept, double least)
{
    assert_true((double)kept.at_bound >= least * ROWS * QUERIES);
    assert_true((double)kept.far <= 0.1 * ROWS * QUERIES);
}

static void check_rows(enum distance d, uint32_t dim)
{
    struct cloud c;
    struct kept kept = { 0 };
    cloud_init(&c, d, dim, sketch_rows_len(dim, ROWS), 0);
    assert_int_equal(sketch_rows_write(&c.config, c.vectors, ROWS, NULL, NULL, c.bytes, NULL),
                     SHOAL_OK);
    struct sketch_rows s = sketch_rows_at(c.bytes, &c.config);
    void *room = mem_aligned(sketch_rows_query_len(dim));
    for (size_t i = 0; i < QUERIES; i++) {
        const float *query = row_of(&c, ROWS + i);
        const struct sketch_rows_query *q = NULL;
        float keys[CODE_LEVELS_MAX][ROWS];
        for (s.level = 0; s.level < code__levels(); s.level++) {
            q = sketch_rows_prepare(&s, query, NULL, room);
            sketch_rows_gather(q, c.numbers, ROWS, keys[s.level]);
            assert_memory_equal(keys[s.level], keys[0], sizeof(keys[0]));
        }
        for (uint32_t row = 0; row < ROWS; row++) {
            const float key = key_of(&c, query, row_of(&c, row));
            kept.at_bound += sketch_rows_sift(q, key, (uint32_t[]){ row }, 1, keys[0]);
            kept.far += sketch_rows_sift(q, much_nearer(&c, query, row), (uint32_t[]){ row }, 1,
                                         keys[0]);
        }
    }
    check_kept(kept, 0.7);
    mem_free(room);
    cloud_release(&c);
}

static bool list_keeps(const struct sketch_lists *s, const struct sketch_lists_terms *t, size_t row,
                       float bound)
{
    const char *block = sketch_lists_block(s, 0, row);
    float least[PQ_BLOCK];
    const uint32_t near = sketch_lists_kernel_at(0)(t, block, block, bound, least);
    for (size_t level = 1; level < code__levels(); level++) {
        float own[PQ_BLOCK];
        assert_int_equal(sketch_lists_kernel_at(level)(t, block, block, bound, own), near);
        assert_memory_equal(own, least, sizeof(own));
    }
    return (near >> (row % PQ_BLOCK) & 1) != 0;
}

static struct kept sample_lists(enum distance d, uint32_t dim, uint32_t bits, uint64_t draw)
{
    struct cloud c;
    struct kept kept = { 0 };
    cloud_init(&c, d, dim, sketch_lists_len(dim, bits, ROWS, 1), draw);
    float *centroid = calloc(dim, sizeof(*centroid));
    for (size_t i = 0; i < (size_t)ROWS * dim; i++) {
        centroid[i % dim] += c.vectors[i] / ROWS;
    }
    if (d != DISTANCE_EUCLID) {
        vector_normalize(centroid, dim);
    }
    const struct sketch_lists_source from = { .vectors = c.vectors,
                                              .rows = ROWS,
                                              .bits = bits,
                                              .copies = 1,
                                              .list_of = (uint32_t[ROWS]){ 0 },
                                              .place_of = c.numbers,
                                              .centroids = centroid,
                                              .begins = (uint32_t[]){ 0, ROWS },
                                              .lists = 1 };
    assert_int_equal(sketch_lists_write(&c.config, &from, NULL, c.bytes, NULL), SHOAL_OK);
    const struct sketch_lists s = sketch_lists_at(c.bytes, &c.config, bits);
    void *room = mem_aligned(sketch_lists_room_len(dim));
    for (size_t i = 0; i < QUERIES; i++) {
        const float *query = row_of(&c, ROWS + i);
        const struct sketch_lists_query q = sketch_lists_prepare(&s, query, NULL, room);
        const struct sketch_lists_terms t = sketch_lists_terms(&q, key_of(&c, query, centroid));
        for (size_t row = 0; row < ROWS; row++) {
            const float key = key_of(&c, query, row_of(&c, row));
            kept.at_bound += list_keeps(&s, &t, row, key);
            kept.far += list_keeps(&s, &t, row, much_nearer(&c, query, row));
        }
    }
    mem_free(room);
    free(centroid);
    cloud_release(&c);
    return kept;
}

/* The shortest sketches keep .955, and one sample deviates by .007. So the long form, whose seed is
 * new in each run, takes the mean of many. */
static void check_lists(enum distance d, uint32_t dim, uint32_t bits)
{
    const size_t draws = test_rounds(1, 64);
    struct kept sum = { 0 };
    for (size_t draw = 0; draw < draws; draw++) {
        const struct kept one = sample_lists(d, dim, bits, draw);
        sum.at_bound += one.at_bound;
        sum.far = one.far > sum.far ? one.far : sum.far;
    }
    check_kept(sum, 0.95 * (double)draws);
}

static void test_all_kernels_keep_what_is_near_and_drop_what_is_far(void **state)
{
    (void)state;
    for (size_t i = 0; i < LEN(distances) * LEN(dims); i++) {
        const enum distance d = distances[i / LEN(dims)];
        const uint32_t dim = dims[i % LEN(dims)];
        check_lists(d, dim, dim);
        if (dim > 256) {
            check_lists(d, dim, 256);
        }
        if (sketch_suits(INDEX_HNSW, INDEX_CODEC_RABITQ4, dim)) {
            check_rows(d, dim);
        }
    }
}

/* --- in an index ------------------------------------------------------------------------------ */

#define INDEX_ROWS 2000
#define INDEX_QUERIES 40
#define DIM 256

static const enum index_kind kinds[] = { INDEX_HNSW, INDEX_IVF_FLAT };
static const struct index_query shape = { .k = 10, .ef = 20, .nprobe = 8 };

static void build(struct test_index *t, enum index_kind kind, enum distance d,
                  enum index_codec codec, const float *vectors)
{
    const struct index_config config = { .kind = kind,
                                         .distance = d,
                                         .dim = DIM,
                                         .m = 8,
                                         .ef_construction = 32,
                                         .nlist = 40,
                                         .codec = codec,
                                         .threads = 1,
                                         .seed = 1 };
    test_index_init(t, &config, vectors, INDEX_ROWS);
}

/* A graph is then as an earlier version has written it. Of lists test_earlier.c has such. */
static void drop_sketches(struct test_index *t)
{
    struct format_header *h = (void *)t->built.bytes;
    h->bytes_len -= h->sketches_len;
    h->sketches_len = 0;
    h->version = h->kind == INDEX_HNSW ? FORMAT_VERSION : h->version;
    format_header_seal(h);
    index_close(t->index);
    assert_int_equal(index_open(&t->config, t->vectors, t->rows,
                                slice_make(t->built.bytes, h->bytes_len), &t->index, NULL),
                     SHOAL_OK);
    assert_int_equal(
        index_add_codes(t->index, &t->config, slice_make(t->built.codes, t->built.codes_len), NULL),
        SHOAL_OK);
}

static void check_recall(enum distance d, const float *vectors)
{
    const float *queries = vectors + INDEX_ROWS * DIM;
    for (size_t i = 0; i < LEN(kinds); i++) {
        struct test_index t;
        build(&t, kinds[i], d, INDEX_CODEC_RABITQ4, vectors);
        assert_false(index_lacks_sketches(t.index, INDEX_CODEC_RABITQ4));
        const double with = test_recall(&t, queries, INDEX_QUERIES, &shape);
        drop_sketches(&t);
        assert_int_equal(index_lacks_sketches(t.index, INDEX_CODEC_RABITQ4),
                         kinds[i] == INDEX_HNSW);
        assert_false(index_lacks_sketches(t.index, INDEX_CODEC_SQ8));
        const double without = test_recall(&t, queries, INDEX_QUERIES, &shape);
        if (with < without - 0.06) {
            fail_msg("%s %s: recall %.3f, without sketches %.3f", index_kind_name(kinds[i]),
                     distance_name(d), with, without);
        }
        test_index_release(&t);
    }
}

/* Rows of the same kind in 16 directions of all, as embeddings have few. */
static float *flat_vectors(enum distance d, float shift)
{
    const size_t rows = INDEX_ROWS + INDEX_QUERIES;
    float *few = test_vectors(rows, 16, 10, DISTANCE_EUCLID, test_seed());
    float *v = test_vectors(rows, DIM, 1, DISTANCE_EUCLID, test_seed());
    for (size_t i = 0; i < rows; i++) {
        for (size_t j = 0; j < DIM; j++) {
            v[i * DIM + j] = shift + few[i * 16 + j % 16] + 0.2f * v[i * DIM + j];
        }
        if (d == DISTANCE_COSINE) {
            vector_normalize(v + i * DIM, DIM);
        }
    }
    free(few);
    return v;
}

static void test_searches_find_as_much_as_without(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2 * LEN(distances); i++) {
        if (!test_is_long() && i % 2 == i / 2 % 2) {
            continue; /* The short form has each distance once, with and without a cone in turn. */
        }
        /* Some models put all their vectors into a narrow cone. */
        float *vectors = flat_vectors(distances[i / 2], i % 2 == 0 ? 0 : 5);
        check_recall(distances[i / 2], vectors);
        free(vectors);
    }
}

/* At an effort that reads one list with its guests, or one without. */
static void test_guests_are_found_and_lists_without_are_searched(void **state)
{
    (void)state;
    const struct index_query least = { .k = 10, .nprobe = 1 };
    for (size_t i = 0; i < LEN(distances); i++) {
        struct test_index t;
        float *vectors = flat_vectors(distances[i], 0);
        const float *queries = vectors + INDEX_ROWS * DIM;
        build(&t, INDEX_IVF_FLAT, distances[i], INDEX_CODEC_RABITQ4, vectors);
        const double with = test_recall(&t, queries, INDEX_QUERIES, &least);
        drop_sketches(&t);
        assert_int_equal(index_validate(t.index, NULL), SHOAL_OK);
        assert_true(test_recall(&t, queries, INDEX_QUERIES, &least) < with - 0.05);
        assert_true(test_recall(&t, queries, INDEX_QUERIES, &shape) > 0.9);
        test_index_release(&t);
        free(vectors);
    }
}

static bool is_nth(void *arg, size_t row)
{
    return row % *(const size_t *)arg == 0;
}

/* With many allowed rows by sketches, with few without. */
static void test_filters_hold_for_guests(void **state)
{
    (void)state;
    struct test_index t;
    float *vectors = flat_vectors(DISTANCE_COSINE, 0);
    build(&t, INDEX_IVF_FLAT, DISTANCE_COSINE, INDEX_CODEC_RABITQ4, vectors);
    for (size_t nth = 2; nth <= 16; nth *= 2) {
        struct index_filter filter;
        test_filter_fill(&filter, INDEX_ROWS, is_nth, &nth);
        /* Without rescoring few rows are not simply scanned. */
        const struct index_query q = {
            .k = 10, .nprobe = 2, .filter = &filter, .no_rescore = true
        };
        struct index_hit hits[10];
        for (size_t i = 0; i < INDEX_ROWS; i += 16 * 7) {
            struct index_query own = q;
            size_t n = 0;
            own.vector = t.vectors + i * DIM;
            assert_int_equal(index_search(t.index, &own, hits, &n, NULL), SHOAL_OK);
            assert_int_equal(n, q.k);
            assert_int_equal(hits[0].row, i);
            for (size_t j = 1; j < n; j++) {
                assert_true(hits[j].row % nth == 0 && hits[j].row != hits[j - 1].row);
            }
        }
        free((void *)(uintptr_t)filter.allowed);
    }
    test_index_release(&t);
    free(vectors);
}

/* The hits that the caller has may all be poor: it asked an index of another topic first. */
static void test_lists_that_hold_all_hits_are_searched_with_all_effort(void **state)
{
    struct test_index t;
    size_t same = 0;
    /* Without clusters, so that each list more finds more. */
    float *vectors = test_vectors(INDEX_ROWS + INDEX_QUERIES, DIM, 1, DISTANCE_COSINE, test_seed());
    (void)state;
    build(&t, INDEX_IVF_FLAT, DISTANCE_COSINE, INDEX_CODEC_RABITQ4, vectors);
    for (size_t i = 0; i < INDEX_QUERIES; i++) {
        struct index_query q = { .vector = vectors + (INDEX_ROWS + i) * DIM, .k = 10, .nprobe = 3 };
        struct index_hit alone[10];
        struct index_hit later[10];
        size_t n = 0;
        assert_int_equal(index_search(t.index, &q, alone, &n, NULL), SHOAL_OK);
        q.has_worst = true;
        q.worst = -1;
        assert_int_equal(index_search(t.index, &q, later, &n, NULL), SHOAL_OK);
        assert_int_equal(n, q.k);
        same += later[n - 1].score >= alone[n - 1].score;
    }
    assert_true(same >= INDEX_QUERIES * 8 / 10);
    test_index_release(&t);
    free(vectors);
}

static void test_what_is_better_than_the_worst_is_found(void **state)
{
    (void)state;
    for (size_t d = 0; d < LEN(distances); d++) {
        struct test_index t;
        size_t same = 0;
        float *vectors = flat_vectors(distances[d], 0);
        build(&t, INDEX_IVF_FLAT, distances[d], INDEX_CODEC_RABITQ4, vectors);
        for (size_t i = 0; i < INDEX_QUERIES; i++) {
            struct index_query q = shape;
            struct index_hit all[10];
            struct index_hit few[10];
            size_t n = 0;
            q.vector = vectors + (INDEX_ROWS + i) * DIM;
            assert_int_equal(index_search(t.index, &q, all, &n, NULL), SHOAL_OK);
            q.has_worst = true;
            q.worst = all[2].score;
            assert_int_equal(index_search(t.index, &q, few, &n, NULL), SHOAL_OK);
            same += n >= 2 && few[0].row == all[0].row && few[1].row == all[1].row;
            /* What cannot be as good is not compared again. */
            q.worst = distances[d] == DISTANCE_EUCLID ? 0 : 2 * all[0].score;
            assert_int_equal(index_search(t.index, &q, few, &n, NULL), SHOAL_OK);
            assert_int_equal(n, 0);
        }
        assert_true(same >= INDEX_QUERIES * 8 / 10);
        test_index_release(&t);
        free(vectors);
    }
}

static void test_a_guest_that_is_no_row_is_refused(void **state)
{
    (void)state;
    struct test_index t;
    float *vectors = flat_vectors(DISTANCE_COSINE, 0);
    build(&t, INDEX_IVF_FLAT, DISTANCE_COSINE, INDEX_CODEC_RABITQ4, vectors);
    assert_int_equal(index_validate(t.index, NULL), SHOAL_OK);
    memcpy(t.built.bytes + t.built.bytes_len - 4, &(uint32_t){ INDEX_ROWS }, 4);
    assert_int_equal(index_validate(t.index, NULL), SHOAL_ECORRUPT);
    test_index_release(&t);
    free(vectors);
}

/* Searches go by the sketches, so they find less with wrong ones; but what they find is right, and
 * as much as they ask for. */
static void test_wrong_sketches_lead_nowhere(void **state)
{
    (void)state;
    float *vectors = flat_vectors(DISTANCE_COSINE, 0);
    const float *queries = vectors + INDEX_ROWS * DIM;
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    for (size_t i = 0; i < LEN(kinds); i++) {
        struct test_index t;
        build(&t, kinds[i], DISTANCE_COSINE, INDEX_CODEC_RABITQ4, vectors);
        const double before = test_recall(&t, queries, INDEX_QUERIES, &shape);
        const size_t own_len = format_own_len((void *)t.built.bytes);
        for (size_t at = own_len + 64 + sketch_frame_len(DIM); at < t.built.bytes_len; at++) {
            t.built.bytes[at] = (char)rand_u64(&rand.source);
        }
        assert_true(test_recall(&t, queries, INDEX_QUERIES, &shape) < before - 0.05);
        for (size_t at = own_len; at < t.built.bytes_len; at++) {
            t.built.bytes[at] = (char)rand_u64(&rand.source);
        }
        struct index_query q = shape;
        struct index_hit hits[10];
        size_t n = 0;
        q.vector = queries;
        assert_int_equal(index_search(t.index, &q, hits, &n, NULL), SHOAL_OK);
        assert_int_equal(n, q.k);
        test_index_release(&t);
    }
    free(vectors);
}

static void test_sketches_of_another_length_are_refused(void **state)
{
    (void)state;
    float *vectors = flat_vectors(DISTANCE_COSINE, 0);
    for (size_t i = 0; i < LEN(kinds); i++) {
        struct test_index t;
        struct index *ix = NULL;
        build(&t, kinds[i], DISTANCE_COSINE, INDEX_CODEC_RABITQ4, vectors);
        struct format_header *h = (void *)t.built.bytes;
        h->bytes_len -= 64;
        h->sketches_len -= 64;
        format_header_seal(h);
        assert_int_equal(index_open(&t.config, t.vectors, t.rows,
                                    slice_make(t.built.bytes, h->bytes_len), &ix, NULL),
                         SHOAL_ECORRUPT);
        test_index_release(&t);
    }
    free(vectors);
}

static void test_other_codes_get_none(void **state)
{
    (void)state;
    float *vectors = flat_vectors(DISTANCE_COSINE, 0);
    for (size_t i = 0; i < LEN(kinds); i++) {
        struct test_index t;
        build(&t, kinds[i], DISTANCE_COSINE, INDEX_CODEC_SQ8, vectors);
        const struct format_header *h = (void *)t.built.bytes;
        assert_int_equal(h->version, FORMAT_VERSION);
        assert_int_equal(h->sketches_len, 0);
        test_index_release(&t);
    }
    free(vectors);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_kernels_keep_what_is_near_and_drop_what_is_far),
        cmocka_unit_test(test_searches_find_as_much_as_without),
        cmocka_unit_test(test_guests_are_found_and_lists_without_are_searched),
        cmocka_unit_test(test_filters_hold_for_guests),
        cmocka_unit_test(test_lists_that_hold_all_hits_are_searched_with_all_effort),
        cmocka_unit_test(test_what_is_better_than_the_worst_is_found),
        cmocka_unit_test(test_a_guest_that_is_no_row_is_refused),
        cmocka_unit_test(test_wrong_sketches_lead_nowhere),
        cmocka_unit_test(test_sketches_of_another_length_are_refused),
        cmocka_unit_test(test_other_codes_get_none),
    };
    return cmocka_run_group_tests_name("sketch", tests, test_group_setup, test_group_teardown);
}
