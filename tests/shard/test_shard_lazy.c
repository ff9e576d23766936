/* Lazy filters. Each point has the same values twice, once under "indexed", so a filter without an
 * index has a twin that decides every row. */
#include "tests/shard/test_shard_rig.h"

#include "tests/support/until.h"

#include <math.h>

#define DIM 16
#define POINTS 12000U
#define GROWING 500U
#define K 10
#define QUESTIONS 60
#define TEXT_MAX 200

struct result {
    struct shard_hit hits[K];
    size_t len;
    struct shard_plan plan;
};

static void create(struct rig *r, const char *json)
{
    const struct slice payload = slice_from_str(json);
    const struct op op = { .kind = OP_CREATE_INDEX, .payloads = &payload };
    assert_int_equal(rig_do(r, &op), 0);
}

/* "n" is random, "turn" has a period, and "x" follows the vector. */
static void upsert(struct rig *r, const struct rand_source *rand, uint32_t first, uint32_t len)
{
    static float rows[POINTS * DIM];
    static struct vectors vectors[POINTS];
    static char texts[POINTS][TEXT_MAX];
    static struct slice payloads[POINTS];
    static struct point_id ids[POINTS];
    for (uint32_t i = 0; i < len; i++) {
        float *row = rows + (size_t)i * DIM;
        char values[TEXT_MAX / 3];
        test_vector(rand, DISTANCE_EUCLID, DIM, row);
        (void)snprintf(values, sizeof(values), "\"n\":%u,\"turn\":%u,\"x\":%d",
                       (unsigned)rand_below(rand, 1000), i % 2, row[0] > 0);
        (void)snprintf(texts[i], TEXT_MAX, "{%s,\"indexed\":{%s}}", values, values);
        row[0] *= 10;
        ids[i] = point_id_num(first + i);
        payloads[i] = slice_from_str(texts[i]);
    }
    vectors_rows(vectors, 0, rows, len, DIM);
    const struct op op = { .kind = OP_UPSERT,
                           .points_len = len,
                           .points = ids,
                           .of = { { .dim = DIM } },
                           .vectors = vectors,
                           .payloads = payloads };
    assert_int_equal(rig_do(r, &op), len);
}

static int setup(void **state, enum index_kind kind)
{
    struct rig *r = calloc(1, sizeof(*r));
    struct rand_seeded rand;
    assert_non_null(r);
    rig_init(r);
    r->config.schema = schema_single(DIM, DISTANCE_EUCLID);
    r->config.options = (struct shard_options){
        .spaces = { { .index = kind, .m = 12, .ef_construction = 60 } }, .seal_rows = 2 * GROWING
    };
    rig_open(r);
    create(r, "{\"field_name\":\"indexed.n\",\"field_schema\":\"integer\"}");
    create(r, "{\"field_name\":\"indexed.turn\",\"field_schema\":\"integer\"}");
    create(r, "{\"field_name\":\"indexed.x\",\"field_schema\":\"integer\"}");
    rand_seeded_init(&rand, test_seed());
    upsert(r, &rand.source, 0, POINTS);
    until(rig_info(r).status == SHARD_GREEN && rig_info(r).segments > 0);
    upsert(r, &rand.source, POINTS - GROWING / 2, GROWING); /* Some rows die. */
    *state = r;
    return 0;
}

static int setup_graph(void **state)
{
    return setup(state, INDEX_HNSW);
}

static int setup_lists(void **state)
{
    return setup(state, INDEX_IVF_FLAT);
}

static const struct filter *below(const char *prefix, const char *key, unsigned bound)
{
    char json[TEXT_MAX];
    (void)snprintf(json, sizeof(json), "{\"must\":[{\"key\":\"%s%s\",\"range\":{\"lt\":%u}}]}",
                   prefix, key, bound);
    return test_filter(json);
}

static struct result ask(struct rig *r, struct shard_query q)
{
    struct result out;
    struct errbuf why = { 0 };
    q.k = K;
    if (shard_search(r->shard, &q, out.hits, &out.len, &out.plan, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    return out;
}

/* Exact searches must equal the twin's. Returns the recall of the others, and their last plan. */
static double recall_under(struct rig *r, const char *prefix, const char *key, unsigned bound,
                           float first, struct search_params params, struct shard_plan *plan)
{
    struct rand_seeded rand;
    size_t found = 0;
    rand_seeded_init(&rand, test_seed() + bound);
    for (int i = 0; i < QUESTIONS; i++) {
        float vector[DIM];
        test_vector(&rand.source, DISTANCE_EUCLID, DIM, vector);
        vector[0] = first;
        struct shard_query q = { .vector = vector, .params.exact = true };
        q.filter = below("indexed.", key, bound);
        const struct result truth = ask(r, q);
        q.filter = below(prefix, key, bound);
        const struct result exact = i % 10 == 0 ? ask(r, q) : truth;
        q.params = params;
        const struct result got = ask(r, q);
        assert_int_equal(truth.len, K);
        assert_int_equal(exact.len, K);
        assert_int_equal(got.len, K);
        for (size_t j = 0; j < K; j++) {
            assert_int_equal(point_id_compare(&exact.hits[j].id, &truth.hits[j].id), 0);
            for (size_t t = 0; t < K; t++) {
                found += point_id_compare(&got.hits[j].id, &truth.hits[t].id) == 0;
            }
        }
        *plan = got.plan;
    }
    return (double)found / (QUESTIONS * K);
}

static unsigned long payloads_read(const struct shard_plan *plan)
{
    const char *at = strstr(plan->text, "; ");
    assert_non_null(at);
    return strtoul(at + 2, NULL, 10);
}

static void test_a_search_reads_few_payloads_where_many_match(void **state)
{
    static const unsigned bounds[] = { 950, 500, 100 };
    static const struct search_params efforts[] = { { .ef = 0 }, { .ef = 64 }, { .nprobe = 24 } };
    for (size_t i = 0; i < 3; i++) {
        for (size_t e = 0; e < 3; e++) {
            struct shard_plan plan;
            const double plain = recall_under(*state, "indexed.", "n", 1000, 0, efforts[e], &plan);
            const double recall = recall_under(*state, "", "n", bounds[i], 0, efforts[e], &plan);
            print_message("recall %.3f, among all %.3f: %s\n", recall, plain, plan.text);
            assert_true(recall >= (e == 0 ? 0.95 : plain - 0.03));
            assert_non_null(strstr(plan.text, "filter about "));
            assert_true(payloads_read(&plan) < 100 * K * 100 / bounds[i]);
        }
    }
}

static void test_rare_and_distant_matches_are_all_found(void **state)
{
    const struct search_params usual = { .ef = 0 };
    struct shard_plan plan;
    assert_true(recall_under(*state, "", "n", 3, 0, usual, &plan) == 1);
    assert_null(strstr(plan.text, "about"));
    assert_true(recall_under(*state, "", "x", 1, 3, usual, &plan) >= 0.94);
    assert_true(recall_under(*state, "", "x", 1, 100, usual, &plan) >= 0.94);
}

/* Half of all rows match, but few of those that are nearest to these queries. */
static void test_a_search_goes_on_where_too_few_of_its_rows_match(void **state)
{
    struct rand_seeded rand;
    size_t continued = 0;
    rand_seeded_init(&rand, test_seed());
    for (int i = 0; i < QUESTIONS; i++) {
        float vector[DIM];
        test_vector(&rand.source, DISTANCE_EUCLID, DIM, vector);
        vector[0] = 0.7F;
        const struct shard_query q = { .vector = vector, .filter = below("", "x", 1) };
        const struct result got = ask(*state, q);
        const char *at = strstr(got.plan.text, "continued to ");
        if (at != NULL) { /* Only the hits were read twice. */
            assert_true(payloads_read(&got.plan) < strtoul(at + 13, NULL, 10) + 6 * K);
            continued++;
        }
    }
    assert_true(continued > 0);
    struct shard_plan plan;
    assert_true(recall_under(*state, "", "x", 1, 0.7F, (struct search_params){ 0 }, &plan) >= 0.95);
}

static void test_excluded_ids_are_passed_over(void **state)
{
    enum { NEAREST = 300 };
    static struct shard_hit nearest[NEAREST + K];
    static struct point_id ids[NEAREST];
    struct rig *r = *state;
    const float vector[DIM] = { 0 };
    struct shard_query q = { .vector = vector, .k = NEAREST + K, .params.exact = true };
    struct shard_plan plan;
    SCOPED(arena_release) struct arena arena;
    const struct filter *listed = NULL;
    size_t len = 0;
    arena_init(&arena, FILTER_BYTES_MAX);
    assert_int_equal(shard_search(r->shard, &q, nearest, &len, &plan, NULL), SHOAL_OK);
    for (size_t i = 0; i < NEAREST; i++) {
        ids[i] = nearest[i].id;
    }
    assert_int_equal(filter_has_id(ids, NEAREST, &arena, &listed), SHOAL_OK);
    assert_int_equal(filter_none(&listed, 1, &arena, &q.filter), SHOAL_OK);
    const struct result got = ask(r, q);
    assert_non_null(strstr(got.plan.text, "continued to "));
    assert_int_equal(got.len, K);
    for (size_t i = 0; i < K; i++) {
        assert_int_equal(point_id_compare(&got.hits[i].id, &nearest[NEAREST + i].id), 0);
    }
}

/* So many are looked up at once, and the index must get past them. */
static void test_lists_find_what_lies_behind_many_excluded_ids(void **state)
{
    enum { NEAREST = 1500 };
    static struct shard_hit nearest[NEAREST + K];
    static struct point_id ids[NEAREST];
    struct rig *r = *state;
    struct rand_seeded rand;
    size_t found = 0;
    rand_seeded_init(&rand, test_seed());
    for (int question = 0; question < K; question++) {
        float vector[DIM];
        struct shard_query q = { .vector = vector, .k = NEAREST + K, .params.exact = true };
        struct shard_plan plan;
        SCOPED(arena_release) struct arena arena;
        const struct filter *listed = NULL;
        size_t len = 0;
        arena_init(&arena, FILTER_BYTES_MAX);
        test_vector(&rand.source, DISTANCE_EUCLID, DIM, vector);
        assert_int_equal(shard_search(r->shard, &q, nearest, &len, &plan, NULL), SHOAL_OK);
        for (size_t i = 0; i < NEAREST; i++) {
            ids[i] = nearest[i].id;
        }
        assert_int_equal(filter_has_id(ids, NEAREST, &arena, &listed), SHOAL_OK);
        assert_int_equal(filter_none(&listed, 1, &arena, &q.filter), SHOAL_OK);
        q.params.exact = false;
        const struct result got = ask(r, q);
        for (size_t i = 0; i < got.len; i++) {
            found += got.hits[i].score <= nearest[NEAREST + K - 1].score;
        }
    }
    assert_true(found >= 95);
}

static void test_a_pass_gives_only_the_hits_of_the_best_groups_and_ends(void **state)
{
    const float vector[DIM] = { 0 };
    struct shard_query q = { .vector = vector };
    q.groups = (struct shard_groups){ SLICE_LIT("turn"), 2, 3, 3, true };
    struct result got = ask(*state, q);
    assert_int_equal(got.len, 6);
    assert_true(got.plan.is_cut && payloads_read(&got.plan) < 40);
    q.groups.limit = 3; /* There is no third. */
    got = ask(*state, q);
    assert_int_equal(got.len, 6);
    assert_true(got.plan.is_cut && payloads_read(&got.plan) < 400);
    q.groups = (struct shard_groups){ SLICE_LIT("indexed.n"), 3, 3, 3, true };
    got = ask(*state, q); /* An index fills them. */
    assert_true(got.plan.is_cut && payloads_read(&got.plan) < 6);
}

static void test_a_threshold_ends_a_lazy_search(void **state)
{
    const float vector[DIM] = { 0 };
    struct shard_query q = { .vector = vector, .filter = below("indexed.", "n", 500) };
    q.params.exact = true;
    q.threshold = ask(*state, q).hits[3].score;
    q.has_threshold = true;
    q.filter = below("", "n", 500);
    const struct result got = ask(*state, q);
    assert_int_equal(got.len, 3);
    assert_true(payloads_read(&got.plan) < 100);
}

static void test_a_count_is_estimated_only_where_many_payloads_match(void **state)
{
    struct rig *r = *state;
    struct rand_seeded rand;
    uint64_t exact = 0;
    uint64_t estimate = 0;
    rand_seeded_init(&rand, test_seed());
    for (uint32_t i = 1; i <= 8; i++) { /* A scan of so many takes a long view. */
        upsert(r, &rand.source, 2 * POINTS * i, POINTS);
    }
    assert_int_equal(shard_count(r->shard, below("", "turn", 1), &exact, NULL), SHOAL_OK);
    assert_int_equal(shard_estimate_count(r->shard, below("", "turn", 1), &estimate, NULL),
                     SHOAL_OK);
    assert_int_not_equal(estimate, exact);
    assert_true(fabs((double)estimate / (double)exact - 1) < 0.15);
    const struct filter *exactly[] = { below("indexed.", "turn", 1), below("", "n", 5), NULL };
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(shard_count(r->shard, exactly[i], &exact, NULL), SHOAL_OK);
        assert_int_equal(shard_estimate_count(r->shard, exactly[i], &estimate, NULL), SHOAL_OK);
        assert_int_equal(estimate, exact);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_search_reads_few_payloads_where_many_match,
                                        setup_graph, rig_teardown),
        cmocka_unit_test_setup_teardown(test_a_search_reads_few_payloads_where_many_match,
                                        setup_lists, rig_teardown),
        cmocka_unit_test_setup_teardown(test_rare_and_distant_matches_are_all_found, setup_graph,
                                        rig_teardown),
        cmocka_unit_test_setup_teardown(test_rare_and_distant_matches_are_all_found, setup_lists,
                                        rig_teardown),
        cmocka_unit_test_setup_teardown(test_a_threshold_ends_a_lazy_search, setup_lists,
                                        rig_teardown),
        cmocka_unit_test_setup_teardown(test_a_count_is_estimated_only_where_many_payloads_match,
                                        setup_lists, rig_teardown),
        cmocka_unit_test_setup_teardown(test_a_search_goes_on_where_too_few_of_its_rows_match,
                                        setup_graph, rig_teardown),
        cmocka_unit_test_setup_teardown(test_a_search_goes_on_where_too_few_of_its_rows_match,
                                        setup_lists, rig_teardown),
        cmocka_unit_test_setup_teardown(test_excluded_ids_are_passed_over, setup_lists,
                                        rig_teardown),
        cmocka_unit_test_setup_teardown(test_a_pass_gives_only_the_hits_of_the_best_groups_and_ends,
                                        setup_graph, rig_teardown),
        cmocka_unit_test_setup_teardown(test_lists_find_what_lies_behind_many_excluded_ids,
                                        setup_lists, rig_teardown),
    };
    return cmocka_run_group_tests_name("lazy filters", tests, NULL, NULL);
}
