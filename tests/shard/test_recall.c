/* Recall: what a segment promises is what questions that it has never seen get. */
#include "tests/shard/test_shard_support.h"

#include "index/scan.h"
#include "shard/segment/recall.h"

#define DIM 24
#define ROWS 6000
#define QUESTIONS 300
#define K 10

struct fixture {
    struct test_dir dir;
    float *rows; /* ROWS, and then the questions */
    struct index_config index;
    struct segment *segment;
    size_t live_before;
};

/* Hard enough that little effort finds little: no clusters, and few links. */
static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    struct rand_seeded rand;
    assert_non_null(f);
    test_dir_make(&f->dir, test_dir_root(), "1.mdb");
    f->rows = calloc((size_t)(ROWS + QUESTIONS) * DIM, sizeof(float));
    assert_non_null(f->rows);
    rand_seeded_init(&rand, test_seed());
    for (size_t i = 0; i < ROWS + QUESTIONS; i++) {
        test_vector(&rand.source, DISTANCE_EUCLID, DIM, f->rows + i * DIM);
    }
    f->index = (struct index_config){ .kind = INDEX_HNSW,
                                      .distance = DISTANCE_EUCLID,
                                      .dim = DIM,
                                      .m = 6,
                                      .ef_construction = 40,
                                      .threads = 1,
                                      .seed = 1 };
    f->live_before = mem_live();
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    segment_unref(f->segment);
    int leaked = mem_live() != f->live_before;
    test_dir_remove(&f->dir);
    free(f->rows);
    free(f);
    return leaked ? -1 : 0;
}

static const void *vector_of(const void *arg, uint64_t origin, uint32_t space, uint32_t *len)
{
    *len = 0;
    const struct fixture *f = arg;
    return space == 0 ? f->rows + origin * DIM : NULL;
}

static void build(struct fixture *f, size_t len)
{
    struct segment_row *rows = calloc(len, sizeof(*rows));
    struct segment_manifest m;
    assert_non_null(rows);
    for (size_t i = 0; i < len; i++) {
        rows[i] = (struct segment_row){ .row = i + 1, .id = point_id_num(i), .origin = i };
    }
    const struct segment_build b = { .dir = f->dir.path,
                                     .disk = disk_real(),
                                     .id = 1,
                                     .row_begin = 1,
                                     .row_end = len + 1,
                                     .spaces_len = 1,
                                     .indexes = &f->index,
                                     .rows = rows,
                                     .rows_len = len,
                                     .vector_of = vector_of,
                                     .arg = f };
    assert_int_equal(segment_build(&b, &m, NULL), SHOAL_OK);
    assert_int_equal(segment_open(f->dir.path, disk_real(), &m, &f->segment, NULL), SHOAL_OK);
    free(rows);
}

static struct recall_curve measure(const struct fixture *f)
{
    struct recall_curve c;
    struct errbuf why = { 0 };
    if (recall_measure(f->segment, 0, NULL, &c, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    return c;
}

static double recall_of(const struct fixture *f, uint32_t effort)
{
    size_t met = 0;
    for (size_t i = 0; i < QUESTIONS; i++) {
        struct index_hit hits[K];
        struct index_hit truth[K];
        size_t n = 0;
        struct index_query q = {
            .vector = f->rows + (ROWS + i) * DIM, .k = K, .ef = effort, .nprobe = effort
        };
        assert_int_equal(segment_search(f->segment, 0, &q, hits, &n, NULL), SHOAL_OK);
        q.exact = true;
        size_t true_len = 0;
        assert_int_equal(segment_search(f->segment, 0, &q, truth, &true_len, NULL), SHOAL_OK);
        assert_int_equal(true_len, K);
        for (size_t h = 0; h < n; h++) {
            met += hits[h].score <= truth[K - 1].score;
        }
    }
    return (double)met / (QUESTIONS * K);
}

static void test_promises_are_kept(void **state)
{
    struct fixture *f = *state;
    static const enum index_kind kinds[] = { INDEX_HNSW, INDEX_IVF_FLAT };
    for (size_t k = 0; k < 2; k++) {
        f->index.kind = kinds[k];
        build(f, ROWS);
        const struct recall_curve c = measure(f);
        assert_true(recall_is_measured(&c));
        for (size_t step = 0; step < RECALL_STEPS && c.found[0][step] != 0; step++) {
            const uint32_t effort = recall_effort(kinds[k], step);
            const double promised = c.found[0][step] / 65535.0;
            const double got = recall_of(f, effort);
            /* Both are estimates; where half is missed, rough ones. */
            const double slack = got < 0.85 ? 0.14 : 0.07;
            if (fabs(promised - got) > slack) {
                fail_msg("%s at effort %" PRIu32 ": %.3f promised, %.3f found",
                         index_kind_name(kinds[k]), effort, promised, got);
            }
        }
        segment_retire(f->segment);
        segment_unref(f->segment);
        f->segment = NULL;
    }
}

/* The truth comes from another loop than the hits, and must agree with them to the last row. */
static void test_all_lists_hold_exactly_the_truth(void **state)
{
    struct fixture *f = *state;
    f->index.kind = INDEX_IVF_FLAT;
    f->index.nlist = recall_effort(INDEX_IVF_FLAT, 3);
    build(f, ROWS - 1);
    const struct recall_curve c = measure(f);
    for (size_t depth = 0; depth < RECALL_DEPTHS; depth++) {
        assert_in_range(c.found[depth][0], 1, 60000);
        assert_int_equal(c.found[depth][3], 65535);
    }
}

static void test_the_least_effort_that_is_enough_is_chosen(void **state)
{
    (void)state;
    struct recall_curve c = { { { 30000, 45000, 60000, 65535 }, { 0, 0, 20000, 40000 } } };
    float expected = 0;
    assert_int_equal(recall_effort_for(INDEX_HNSW, &c, 10, 0.5f, &expected),
                     recall_effort(INDEX_HNSW, 1));
    assert_true(fabsf(expected - 45000 / 65535.0f) < 1e-4f);
    assert_int_equal(recall_effort_for(INDEX_HNSW, &c, 1, 1.0f, &expected),
                     recall_effort(INDEX_HNSW, 3));
    assert_int_equal(recall_effort_for(INDEX_HNSW, &c, 11, 0.5f, &expected),
                     recall_effort(INDEX_HNSW, 3));
    /* More hits than were looked at: as much more effort. */
    assert_int_equal(recall_effort_for(INDEX_HNSW, &c, 300, 0.5f, &expected),
                     3 * recall_effort(INDEX_HNSW, 3));
    assert_int_equal(recall_effort_for(INDEX_IVF_FLAT, &c, 900, 0.5f, &expected),
                     3 * recall_effort(INDEX_IVF_FLAT, 3));
    /* None was enough, or none was tried: a scan. */
    assert_int_equal(recall_effort_for(INDEX_HNSW, &c, 100, 0.9f, &expected), 0);
    const struct recall_curve none = { 0 };
    assert_int_equal(recall_effort_for(INDEX_IVF_FLAT, &none, 10, 0.1f, &expected), 0);
    assert_false(recall_is_measured(&none));
    for (size_t step = 1; step < RECALL_STEPS; step++) {
        assert_true(recall_effort(INDEX_HNSW, step) > recall_effort(INDEX_HNSW, step - 1));
        assert_true(recall_effort(INDEX_IVF_FLAT, step) > recall_effort(INDEX_IVF_FLAT, step - 1));
    }
}

static void test_an_effort_between_two_steps_is_interpolated(void **state)
{
    (void)state;
    const struct recall_curve c = { { { 30000, 45000, 60000, 65535 }, { 0, 0, 20000, 40000 } } };
    const float halfway = 52500 / 65535.0f;
    assert_true(fabsf(recall_nprobe_for(&c, 10, halfway) - 2.5f) < 0.01f);
    /* Nothing is known below the first step that was measured, or above the last. */
    assert_true(recall_nprobe_for(&c, 10, 0.1f) == 1);
    assert_true(recall_nprobe_for(&c, 100, 0.1f) == 3);
    assert_true(recall_nprobe_for(&c, 400, 0.1f) == 6);
    assert_true(recall_nprobe_for(&c, 100, 0.9f) ==
                (float)recall_effort(INDEX_IVF_FLAT, RECALL_STEPS - 1));
}

static void test_small_and_flat_segments_are_not_measured(void **state)
{
    struct fixture *f = *state;
    build(f, 1000);
    struct recall_curve c = measure(f);
    assert_false(recall_is_measured(&c));
    segment_unref(f->segment);
    f->index.kind = INDEX_FLAT;
    build(f, ROWS);
    c = measure(f);
    assert_false(recall_is_measured(&c));
    assert_int_equal(recall_measure(f->segment, 7, NULL, &c, NULL), SHOAL_OK);
    assert_false(recall_is_measured(&c));
}

static void test_cancelling_and_failed_allocations_end_it(void **state)
{
    struct fixture *f = *state;
    struct recall_curve c;
    atomic_bool cancel;
    atomic_init(&cancel, true);
    build(f, ROWS);
    assert_int_equal(recall_measure(f->segment, 0, &cancel, &c, NULL), SHOAL_ECANCELED);
    const size_t live = mem_live();
    for (long nth = 0; nth < 2; nth++) {
        test_heap_fail_at(nth);
        assert_int_equal(recall_measure(f->segment, 0, NULL, &c, NULL), SHOAL_ENOMEM);
        assert_true(test_heap_fail_never());
        assert_int_equal(mem_live(), live);
    }
}

int main(void)
{
    test_heap_install();
#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_promises_are_kept),
        CASE(test_all_lists_hold_exactly_the_truth),
        CASE(test_the_least_effort_that_is_enough_is_chosen),
        CASE(test_an_effort_between_two_steps_is_interpolated),
        CASE(test_small_and_flat_segments_are_not_measured),
        CASE(test_cancelling_and_failed_allocations_end_it),
    };
    return cmocka_run_group_tests_name("recall", tests, NULL, NULL);
}
