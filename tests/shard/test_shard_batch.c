/* Each search of a batch gets the answer that it gets alone. */
#define WORLD_DIM 64U /* From here on lists have sketches. */
#include "tests/shard/test_shard_world.h"

#include "base/point/hidden_members.h"
#include "shard/shard_batch.h"

#define LARGE 5000U
#define SMALL 1000U /* A larger one would be merged. */
#define GROWING 100U
#define JOBS 40U

/* Two segments with deleted and hidden rows, and growing ones. */
static struct world *open_world(enum index_kind index)
{
    struct world *w = world_new(test_seed());
    w->config.options.spaces[0].index = index;
    w->config.options.spaces[0].codec = INDEX_CODEC_AUTO;
    w->config.options.spaces[0].m = 4;
    world_open_shard(w);
    world_upsert(w, 0, LARGE, 1);
    world_optimize(w);
    w->config.options.seal_rows = SMALL;
    shard_set_options(w->shard, &w->config.options);
    world_upsert(w, LARGE, LARGE + SMALL, 1);
    world_await_green(w);
    world_upsert(w, LARGE + SMALL, LARGE + SMALL + GROWING, 1);
    world_delete(w, 0, LARGE, 29);
    const struct slice hides = SLICE_LIT("{\"" HIDES_MEMBER "\":[\"none\"]}");
    world_write(w, &(struct op){ .kind = OP_SET_PAYLOAD,
                                 .filter_json = SLICE_LIT(
                                     "{\"must\":{\"key\":\"cent\",\"range\":{\"lt\":10}}}"),
                                 .payloads = &hides });
    world_await_green(w);
    assert_int_equal(world_info(w).segments, 2);
    assert_int_equal(world_info(w).growing_rows, GROWING);
    return w;
}

/* The periods have no common factor, so that each lane meets all kinds of neighbours. */
static struct shard_request request_of(struct world *w, uint32_t i, float vector[WORLD_DIM])
{
    static const char *const filters[] = { "", "",
                                           "{\"must\":{\"key\":\"half\",\"match\":{\"value\":1}}}",
                                           "{\"must\":{\"key\":\"mil\",\"match\":{\"value\":77}}}",
                                           "{\"must_not\":{\"has_id\":[2,4]}}" };
    static const struct search_params params[] = { { .ef = 0 },         { .ef = 12, .nprobe = 2 },
                                                   { .ef = 0 },         { .min_recall = 0.9F },
                                                   { .exact = true },   { .no_rescore = true },
                                                   { .miss_weight = 3 } };
    static const uint32_t ks[] = { 10, 1, 70 };
    if (i % 11 == 0) { /* unlike the rows */
        test_vector(&w->rand.source, DISTANCE_COSINE, WORLD_DIM, vector);
    } else {
        test_clustered(&w->rand.source, DISTANCE_COSINE, WORLD_DIM, w->centers, WORLD_CENTERS,
                       vector);
    }
    return (struct shard_request){
        .kind = SHARD_SEARCH,
        .deadline_ns = i % 13 == 5 ? 1 : world_seconds_from_now(60),
        .sees_hidden = i % 2 == 0,
        .what.with_payload = i % 4 < 3,
        .search = { .vector = vector,
                    .k = i == 17 ? 0 : ks[i % 3],
                    .params = params[i % 7],
                    .filter = test_filter(filters[i % 5]) },
    };
}

static void assert_same(const struct shard_answer *a, const struct shard_answer *b)
{
    assert_int_equal(a->rc, b->rc);
    assert_int_equal(a->len, b->len);
    assert_int_equal(a->work, b->work);
    assert_string_equal(a->plan.text, b->plan.text);
    for (size_t i = 0; i < a->len; i++) {
        assert_int_equal(point_id_compare(&a->hits[i].id, &b->hits[i].id), 0);
        assert_true(a->hits[i].score == b->hits[i].score);
        assert_true(a->records == NULL ||
                    slice_equal(a->records[i].payload, b->records[i].payload));
    }
}

static void check_batch(enum index_kind index)
{
    static float vectors[JOBS][WORLD_DIM];
    static struct shard_request requests[JOBS];
    static struct shard_answer answers[JOBS];
    struct shard_job jobs[JOBS];
    struct world *w = open_world(index);
    struct arena arena;
    arena_init(&arena, 64U << 20);
    for (uint32_t i = 0; i < JOBS; i++) {
        requests[i] = request_of(w, i, vectors[i]);
        jobs[i] = (struct shard_job){ &requests[i], &arena, &answers[i] };
    }
    shard_answer_all(w->shard, jobs, JOBS); /* Caches of filters are filled, and save work. */
    shard_answer_all(w->shard, jobs, JOBS);
    for (uint32_t i = 0; i < JOBS; i++) {
        struct shard_answer alone;
        const enum shoal_err rc = shard_answer(w->shard, &requests[i], &arena, &alone);
        assert_int_equal(rc, i == 17 ? SHOAL_EVALIDATION : i % 13 == 5 ? SHOAL_ETIMEOUT : SHOAL_OK);
        assert_true(rc != SHOAL_OK || alone.len > 0);
        assert_same(&answers[i], &alone);
    }
    arena_release(&arena);
    assert_true(world_free(w));
}

static void test_searches_of_lists(void **state)
{
    (void)state;
    check_batch(INDEX_IVF_FLAT);
}

static void test_searches_of_graphs(void **state)
{
    (void)state;
    check_batch(INDEX_HNSW);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_searches_of_lists),
        cmocka_unit_test(test_searches_of_graphs),
    };
    return cmocka_run_group_tests_name("shard batch", tests, NULL, NULL);
}
