/* A search that asks for nothing finds .95 of the nearest, also where rows are hard to tell apart,
 * and however many segments they lie in just now. */
#include "tests/shard/test_shard_rig.h"

#include "tests/support/until.h"

#define DIM 24
#define ROWS_MAX 8000u
#define SEAL_ROWS 300u
#define QUESTIONS 200
#define K 10

/* Hard enough that little effort finds little: no clusters, and few links. */
static int setup(void **state)
{
    struct rig *r = calloc(1, sizeof(*r));
    assert_non_null(r);
    rig_init(r);
    r->config.schema = schema_single(DIM, DISTANCE_EUCLID);
    r->config.options = (struct shard_options){
        .spaces = { { .index = INDEX_HNSW, .m = 6, .ef_construction = 40 } }, .seal_rows = SEAL_ROWS
    };
    rig_open(r);
    *state = r;
    return 0;
}

/* In one operation, and so in one segment. */
static void upsert(struct rig *r, const struct rand_source *rand, uint32_t first, uint32_t n)
{
    static float rows[ROWS_MAX * DIM];
    static struct vectors vectors[ROWS_MAX];
    static const struct slice payloads[ROWS_MAX];
    static struct point_id ids[ROWS_MAX];
    for (uint32_t i = 0; i < n; i++) {
        ids[i] = point_id_num(first + i);
        test_vector(rand, DISTANCE_EUCLID, DIM, rows + (size_t)i * DIM);
    }
    vectors_rows(vectors, 0, rows, n, DIM);
    const struct op op = { .kind = OP_UPSERT,
                           .points_len = n,
                           .points = ids,
                           .of = { { .dim = DIM } },
                           .vectors = vectors,
                           .payloads = payloads };
    assert_int_equal(rig_do(r, &op), n);
    until(rig_info(r).status == SHARD_GREEN);
}

static size_t ask(struct rig *r, const float *vector, bool exact, struct shard_hit hits[K])
{
    const struct shard_query q = { .vector = vector, .k = K, .params.exact = exact };
    struct shard_plan plan;
    struct errbuf why = { 0 };
    size_t n = 0;
    if (shard_search(r->shard, &q, hits, &n, &plan, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    return n;
}

static double recall_now(struct rig *r, uint64_t seed)
{
    struct rand_seeded rand;
    size_t found = 0;
    rand_seeded_init(&rand, seed);
    for (int i = 0; i < QUESTIONS; i++) {
        float vector[DIM];
        struct shard_hit hits[K];
        struct shard_hit truth[K];
        test_vector(&rand.source, DISTANCE_EUCLID, DIM, vector);
        const size_t n = ask(r, vector, false, hits);
        assert_int_equal(ask(r, vector, true, truth), K);
        for (size_t j = 0; j < n; j++) {
            found += hits[j].score <= truth[K - 1].score;
        }
    }
    return (double)found / (QUESTIONS * K);
}

static void test_enough_is_found_without_any_setting(void **state)
{
    struct rig *r = *state;
    const uint64_t seed = test_seed();
    static const uint32_t sizes[] = { ROWS_MAX, 3600, 1600, 700, SEAL_ROWS }; /* not to be merged */
    struct rand_seeded rand;
    uint32_t first = 0;
    rand_seeded_init(&rand, seed);
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        upsert(r, &rand.source, first, sizes[i]);
        first += sizes[i];
    }
    const uint64_t segments = rig_info(r).segments;
    const double many = recall_now(r, seed + 1);
    rig_optimize(r);
    const double one = recall_now(r, seed + 1);
    print_message("recall@%d %.3f in %" PRIu64 " segments, %.3f in one\n", K, many, segments, one);
    assert_int_equal(rig_info(r).segments, 1);
    assert_int_equal(segments, 5);
    /* 200 questions tell a recall to about .01. */
    assert_true(many >= 0.94);
    assert_true(one >= 0.94);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_enough_is_found_without_any_setting, setup,
                                        rig_teardown),
    };
    return cmocka_run_group_tests_name("shard recall", tests, NULL, NULL);
}
