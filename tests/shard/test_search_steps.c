/* A plan says what its step will read, and an outcome says why another step is needed. The reasons
 * that rescoring gives are in test_shard_rescore.c. */
#define WORLD_DIM 64U /* With fewer, hardly a query is unlike the rows. */
#include "tests/shard/test_search_support.h"
#include "tests/shard/test_shard_world.h"

#include "shard/segment/segment_file.h"

#define K 10U
#define SEALED 8000U
#define GROWING 100U

static const struct search_aim first_aim;

static void create_index(struct world *w, const char *json)
{
    const struct slice payload = slice_from_str(json);
    struct op op = { .kind = OP_CREATE_INDEX, .payloads = &payload };
    world_write(w, &op);
}

/* One segment, in which the points 0, 2, 4... belong to the tenant "t". */
static int setup(void **state)
{
    struct world *w = world_new(test_seed());
    w->config.options.spaces[0].m = 4;
    w->config.options.tenant_rows = SEALED / 4;
    world_open_shard(w);
    create_index(w, "{\"field_name\":\"who\",\"field_schema\":"
                    "{\"type\":\"keyword\",\"is_tenant\":true}}");
    create_index(w, "{\"field_name\":\"mil\",\"field_schema\":\"integer\"}");
    world_upsert(w, 0, SEALED, 1);
    const struct slice owner = SLICE_LIT("{\"who\":\"t\"}");
    struct op op = { .kind = OP_SET_PAYLOAD,
                     .filter_json = SLICE_LIT(
                         "{\"must\":[{\"key\":\"half\",\"match\":{\"value\":0}}]}"),
                     .payloads = &owner };
    world_write(w, &op);
    world_optimize(w);
    world_upsert(w, SEALED, SEALED + GROWING, 1);
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    return world_free(*state) ? 0 : -1;
}

static struct shard_query near_point(const struct world *w, uint32_t n, const char *filter)
{
    return (struct shard_query){ .vector = w->points[n].vector,
                                 .k = K,
                                 .filter = filter != NULL ? test_filter(filter) : NULL };
}

static void test_a_plan_names_the_rows_and_the_way(void **state)
{
    static const struct {
        const char *filter;
        size_t rows;
        enum search_way way;
        bool exact;
        bool reads_payloads;
    } cases[] = {
        { NULL, SEALED, SEARCH_WAY_INDEX, false, false },
        { NULL, SEALED, SEARCH_WAY_SCAN, true, false },
        { "{\"must\":[{\"key\":\"mil\",\"match\":{\"value\":7}}]}", SEALED / 1000, SEARCH_WAY_SCAN,
          false, false },
        { "{\"must\":[{\"key\":\"who\",\"match\":{\"value\":\"t\"}}]}", SEALED / 2,
          SEARCH_WAY_TENANT_GRAPH, false, false },
        { "{\"must\":[{\"key\":\"cent\",\"range\":{\"lt\":90}}]}", SEALED, SEARCH_WAY_INDEX, false,
          true },
    };
    struct world *w = *state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct shard_query q = near_point(w, 0, cases[i].filter);
        struct stepper s;
        q.params.exact = cases[i].exact;
        stepper_open(&s, w->shard, &q, first_aim);
        assert_int_equal(s.plan.reads_len, 1);
        const struct search_read *read = &s.plan.reads[0];
        assert_int_equal(read->way, cases[i].way);
        assert_int_equal(read->rows.allowed_len, cases[i].rows);
        assert_true(read->way == SEARCH_WAY_SCAN || read->query.ef > 0);
        assert_int_equal(s.plan.reads_payloads, cases[i].reads_payloads);
        assert_int_equal(s.plan.is_pass, cases[i].reads_payloads);
        assert_true(s.plan.chunks_len > 0);
        stepper_close(&s);
    }
}

static void test_a_plan_has_no_read_where_no_row_counts(void **state)
{
    struct world *w = *state;
    const struct shard_query q = near_point(
        w, 0, "{\"must\":[{\"key\":\"mil\",\"match\":{\"value\":1000}}]}");
    struct shard_hit hits[K];
    struct stepper s;
    stepper_open(&s, w->shard, &q, first_aim);
    assert_int_equal(s.plan.reads_len, 0);
    const struct search_outcome outcome = stepper_step(&s, hits);
    assert_int_equal(outcome.repeat, SEARCH_DONE);
    assert_int_equal(outcome.hits_len, 0);
    stepper_close(&s);
}

static void test_a_plan_gives_the_same_hits_each_time(void **state)
{
    struct world *w = *state;
    struct shard_query q = near_point(w, 1, NULL);
    struct shard_hit first[K];
    struct shard_hit second[K];
    struct stepper s;
    q.params.ef = K;
    stepper_open(&s, w->shard, &q, first_aim);
    assert_int_equal(stepper_step(&s, first).hits_len, K);
    assert_int_equal(stepper_step(&s, second).hits_len, K);
    for (size_t i = 0; i < K; i++) {
        assert_int_equal(point_id_compare(&first[i].id, &second[i].id), 0);
    }
    stepper_close(&s);
}

static void test_a_deleted_winner_is_named(void **state)
{
    struct world *w = *state;
    struct shard_query q = near_point(w, SEALED, NULL);
    struct shard_hit hits[K];
    struct stepper s;
    q.params.exact = true;
    stepper_open(&s, w->shard, &q, first_aim);
    world_delete(w, SEALED, SEALED + 1, 1);
    const struct search_outcome outcome = stepper_step(&s, hits);
    assert_int_equal(outcome.repeat, SEARCH_WINNER_IS_GONE);
    assert_int_equal(outcome.hits_len, K - 1);
    stepper_close(&s);
}

/* The filter has no index, and rejects the thousand rows that are nearest to the query. */
static void test_a_pass_deepens_until_it_is_too_long(void **state)
{
    enum { NEAREST = 1000 };
    static struct shard_hit hits[NEAREST + K];
    static struct point_id ids[NEAREST];
    struct world *w = *state;
    struct shard_query q = { .vector = w->points[0].vector,
                             .k = NEAREST + K,
                             .params.exact = true };
    struct shard_plan report;
    size_t len = 0;
    assert_int_equal(shard_search(w->shard, &q, hits, &len, &report, NULL), SHOAL_OK);
    const struct point_id best_match = hits[NEAREST].id;
    for (size_t i = 0; i < NEAREST; i++) {
        ids[i] = hits[i].id;
    }
    const struct slice mark = SLICE_LIT("{\"near\":true}");
    struct op op = {
        .kind = OP_SET_PAYLOAD, .points_len = NEAREST, .points = ids, .payloads = &mark
    };
    world_write(w, &op);
    q.k = K;
    q.filter = test_filter("{\"must_not\":[{\"key\":\"near\",\"match\":{\"value\":true}}]}");

    struct stepper s;
    stepper_open(&s, w->shard, &q, first_aim);
    struct search_outcome outcome = stepper_step(&s, hits);
    assert_int_equal(outcome.repeat, SEARCH_TOO_FEW_ACCEPTED);
    while (outcome.repeat == SEARCH_TOO_FEW_ACCEPTED) {
        assert_true(outcome.sequel.depth > s.plan.k);
        s.aim.sequel = outcome.sequel;
        stepper_plan(&s);
        assert_int_equal(s.plan.k, outcome.sequel.depth);
        outcome = stepper_step(&s, hits);
    }
    assert_int_equal(outcome.repeat, SEARCH_PASS_IS_TOO_LONG);
    stepper_close(&s);

    assert_int_equal(shard_search(w->shard, &q, hits, &len, &report, NULL), SHOAL_OK);
    assert_int_equal(len, K);
    assert_int_equal(point_id_compare(&hits[0].id, &best_match), 0);
    assert_null(strstr(report.text, "about"));
}

static void test_a_damaged_graph_of_a_tenant_is_named(void **state)
{
    struct world *w = *state;
    const struct shard_query q = near_point(
        w, 0, "{\"must\":[{\"key\":\"who\",\"match\":{\"value\":\"t\"}}]}");
    struct shard_hit hits[K];
    struct stepper s;
    stepper_open(&s, w->shard, &q, first_aim);
    struct segment *segment = s.scope.g->segments[0].segment;
    atomic_store(&segment->spoilt, true);
    stepper_plan(&s);
    atomic_store(&segment->spoilt, false);
    assert_int_equal(s.plan.reads[0].way, SEARCH_WAY_NONE);
    assert_int_equal(stepper_step(&s, hits).repeat, SEARCH_TENANT_GRAPH_IS_DAMAGED);
    stepper_close(&s);

    /* With the rows listed, the reason cannot come again. */
    stepper_open(&s, w->shard, &q, (struct search_aim){ .lists_tenant_rows = true });
    atomic_store(&segment->spoilt, true);
    stepper_plan(&s);
    atomic_store(&segment->spoilt, false);
    assert_int_equal(s.plan.reads[0].way, SEARCH_WAY_SCAN);
    assert_int_equal(stepper_step(&s, hits).hits_len, K);
    stepper_close(&s);
}

static void test_an_unlike_query_is_named_once(void **state)
{
    struct world *w = *state;
    size_t unlike = 0;
    for (int i = 0; i < 20; i++) {
        float vector[WORLD_DIM];
        test_vector(&w->rand.source, DISTANCE_COSINE, WORLD_DIM, vector);
        const struct shard_query q = { .vector = vector, .k = K };
        struct shard_hit hits[K];
        struct stepper s;
        stepper_open(&s, w->shard, &q, first_aim);
        if (stepper_step(&s, hits).repeat == SEARCH_QUERY_IS_UNLIKE) {
            unlike++;
            s.aim.is_patient = true;
            stepper_plan(&s);
            assert_true(s.plan.reads[0].query.missed_max > 0);
            assert_int_equal(stepper_step(&s, hits).repeat, SEARCH_DONE);
        }
        stepper_close(&s);
    }
    assert_true(unlike > 0);
}

int main(void)
{
    test_heap_install();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_plan_names_the_rows_and_the_way),
        cmocka_unit_test(test_a_plan_has_no_read_where_no_row_counts),
        cmocka_unit_test(test_a_plan_gives_the_same_hits_each_time),
        cmocka_unit_test(test_a_deleted_winner_is_named),
        cmocka_unit_test(test_a_pass_deepens_until_it_is_too_long),
        cmocka_unit_test(test_a_damaged_graph_of_a_tenant_is_named),
        cmocka_unit_test(test_an_unlike_query_is_named_once),
    };
    return cmocka_run_group_tests_name("search_steps", tests, setup, teardown);
}
