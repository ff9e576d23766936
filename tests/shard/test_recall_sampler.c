/* Which searches are measured, and what is counted of them, by a clock that is turned by hand. */
#include "tests/shard/test_shard_support.h"

#include "base/pool.h"
#include "shard/recall_sampler.h"
#include "tests/support/clock_manual.h"
#include "tests/support/filter.h"

#define SECOND 1000000000ull
#define K 10u
#define FILTER "{\"must\":{\"has_id\":[1,2]}}"
#define DIM 2u

struct fixture {
    struct clock_manual clock;
    struct pool *pool;
    struct recall_sampler sampler;
    uint64_t applied;  /* of the shard, when it is scanned */
    uint32_t deleted;  /* so many of the nearest points, since the search */
    uint32_t added;    /* so many points that are nearer than all */
    uint64_t takes_ns; /* a scan */
    bool on_disk;
    unsigned scans;
    uint64_t neighbours, found;
    size_t live_before;
};

/* Point n has the score n; smaller is nearer. The truth is 1, 2, .. 10 unless it was written. */
static enum shoal_err scan(void *arg, const struct shard_query *q, struct recall_truth *out)
{
    struct fixture *f = arg;
    assert_true(q->params.exact);
    assert_int_equal(q->k, K);
    assert_true(q->vector[0] == 3 && q->vector[1] == 4);
    struct slice filter;
    assert_int_equal(filter_print(q->filter, &test_filters, &filter, NULL), SHOAL_OK);
    assert_true(slice_is(filter, FILTER));
    for (uint32_t i = 0; i < K; i++) {
        const uint32_t n = i < f->added ? 0 : i + 1 + f->deleted - f->added;
        out->hits[i] = (struct shard_hit){ .id = point_id_num(n),
                                           .version = n == 0 ? f->applied : 7,
                                           .score = (float)n };
    }
    out->len = K;
    out->applied = f->applied;
    out->on_disk = f->on_disk;
    clock_manual_advance_ns(&f->clock, f->takes_ns);
    f->scans++;
    return SHOAL_OK;
}

static void count(void *arg, uint64_t neighbours, uint64_t found)
{
    struct fixture *f = arg;
    f->neighbours += neighbours;
    f->found += found;
}

static int setup(void **state)
{
    static struct fixture f;
    const struct pool_config pool = { .name = "build", .threads_len = 1, .queue_len_max = 4 };
    const struct recall_host host = { .scan = scan, .count = count, .arg = &f };
    f = (struct fixture){ .applied = 7, .live_before = mem_live() };
    clock_manual_init(&f.clock, 5 * SECOND);
    assert_int_equal(pool_new(&pool, &f.pool, NULL), SHOAL_OK);
    recall_sampler_init(&f.sampler, &f.clock.clock, f.pool, &host);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    recall_sampler_stop(&f->sampler);
    recall_sampler_release(&f->sampler);
    pool_free(f->pool);
    test_filters_free();
    return mem_live() == f->live_before ? 0 : -1;
}

/* A search found the first `right` neighbours, and others in the place of the rest. */
static void offer(struct fixture *f, const struct shard_query *like, uint32_t right)
{
    const float vector[DIM] = { 3, 4 };
    struct shard_hit hits[K];
    struct shard_query q = *like;
    for (uint32_t i = 0; i < K; i++) {
        const uint32_t n = i < right ? i + 1 : 100 + i;
        hits[i] = (struct shard_hit){ .id = point_id_num(n), .score = (float)n };
    }
    q.vector = vector;
    q.filter = test_filter(FILTER);
    const struct recall_answer answer = { .q = &q,
                                          .vector_bytes = sizeof(vector),
                                          .distance = DISTANCE_EUCLID,
                                          .hits = hits,
                                          .len = K,
                                          .applied = 7 };
    recall_sampler_offer(&f->sampler, &answer);
    recall_sampler_wait(&f->sampler);
}

static void test_neighbours_that_were_found_are_counted(void **state)
{
    struct fixture *f = *state;
    const struct shard_query q = { .k = K };
    offer(f, &q, 8);
    assert_int_equal(f->neighbours, K);
    assert_int_equal(f->found, 8);
    clock_manual_advance_ns(&f->clock, SECOND);
    offer(f, &q, K);
    assert_int_equal(f->neighbours, 2 * K);
    assert_int_equal(f->found, 8 + K);
}

static void test_scans_take_a_small_part_of_the_time(void **state)
{
    struct fixture *f = *state;
    const struct shard_query q = { .k = K };
    offer(f, &q, K);
    clock_manual_advance_ns(&f->clock, SECOND - 1);
    offer(f, &q, K);
    assert_int_equal(f->scans, 1);
    clock_manual_advance_ns(&f->clock, 1);
    f->takes_ns = SECOND;
    offer(f, &q, K);
    assert_int_equal(f->scans, 2);
    clock_manual_advance_ns(&f->clock, 50 * SECOND - 1);
    offer(f, &q, K);
    assert_int_equal(f->scans, 2);
    clock_manual_advance_ns(&f->clock, 1);
    f->on_disk = true;
    offer(f, &q, K);
    assert_int_equal(f->scans, 3);
    clock_manual_advance_ns(&f->clock, 500 * SECOND - 1);
    offer(f, &q, K);
    assert_int_equal(f->scans, 3);
    clock_manual_advance_ns(&f->clock, 1);
    offer(f, &q, K);
    assert_int_equal(f->scans, 4);
}

static void test_what_cannot_be_compared_is_not_kept(void **state)
{
    struct fixture *f = *state;
    const struct shard_query others[] = {
        { .k = K - 1 },
        { .k = K, .has_threshold = true },
        { .k = K, .params.no_rescore = true },
        { .k = K, .params.indexed_only = true },
    };
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        offer(f, &others[i], K);
    }
    assert_int_equal(f->scans, 0);
}

static void test_points_that_were_written_meanwhile_are_left_out(void **state)
{
    struct fixture *f = *state;
    static const struct {
        uint32_t right, deleted, added;
        uint32_t neighbours, found;
    } cases[] = { { 8, 0, 0, 10, 8 }, { 10, 3, 0, 7, 7 }, { 8, 3, 0, 7, 5 },
                  { 10, 0, 3, 7, 7 }, { 5, 0, 3, 7, 5 },  { 6, 2, 3, 7, 4 },
                  { 10, 0, 10, 0, 0 } };
    f->applied = 8;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        f->deleted = cases[i].deleted;
        f->added = cases[i].added;
        f->neighbours = f->found = 0;
        offer(f, &(const struct shard_query){ .k = K }, cases[i].right);
        assert_int_equal(f->neighbours, cases[i].neighbours);
        assert_int_equal(f->found, cases[i].found);
        clock_manual_advance_ns(&f->clock, SECOND);
    }
}

int main(void)
{
    test_heap_install();
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_neighbours_that_were_found_are_counted),
        CASE(test_scans_take_a_small_part_of_the_time),
        CASE(test_what_cannot_be_compared_is_not_kept),
        CASE(test_points_that_were_written_meanwhile_are_left_out),
    };
    return cmocka_run_group_tests_name("recall sampler", tests, NULL, NULL);
}
