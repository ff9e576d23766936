/* Searches on a node that lacks memory, where the best rows of all segments are rescored together.
 */
#define WORLD_DIM 64u
#include "tests/shard/test_search_support.h"
#include "tests/shard/test_shard_world.h"

#include "shard/segment/segment_file.h"
#include "shard/upkeep/build_budget.h"

#define ROWS 6000u
#define SMALL_ROWS 600u /* A segment of these is too small to be merged with the rest. */
#define QUERIES 40u
#define K_MAX 50u
#define NEAR_COPIES 50u

/* Each hit has its true score, and hardly any of the true hits is missing. */
static void check_hits(struct world *w, uint32_t k)
{
    static const struct world_filter all;
    size_t found = 0;
    for (uint32_t n = 0; n < QUERIES; n++) {
        struct scan_hit truth[2 * K_MAX];
        struct shard_hit hits[K_MAX];
        struct shard_plan plan;
        size_t len = 0;
        float query[WORLD_DIM];
        test_vector(&w->rand.source, w->config.schema.spaces[0].distance, WORLD_DIM, query);
        const struct shard_query q = { .vector = query, .k = k, .params = { .nprobe = ROWS } };
        struct stepper s;
        stepper_open(&s, w->shard, &q, (struct search_aim){ .is_eager = false });
        assert_true(s.plan.candidates_len > k);
        stepper_close(&s);
        assert_int_equal(shard_search(w->shard, &q, hits, &len, &plan, NULL), SHOAL_OK);
        assert_int_equal(len, k);
        assert_true(plan.lists > 0);
        const size_t known = world_truth(w, query, &all, 2 * K_MAX, truth);
        for (size_t i = 0; i < len; i++) {
            size_t rank = 0;
            while (rank < known && truth[rank].row != world_number(&hits[i].id)) {
                rank++;
            }
            assert_true(rank < known);
            assert_float_equal(hits[i].score, truth[rank].score, 1e-4);
            found += rank < k;
        }
    }
    assert_true(found * 100 >= (size_t)QUERIES * k * 97);
}

/* Why the first step of a search for up to K_MAX hits is not the last. */
static enum search_repeat first_outcome(struct world *w, const struct shard_query *q)
{
    struct shard_hit hits[K_MAX];
    struct stepper s;
    stepper_open(&s, w->shard, q, (struct search_aim){ .is_eager = false });
    const enum search_repeat repeat = stepper_step(&s, hits).repeat;
    stepper_close(&s);
    return repeat;
}

/* The first rows of each segment differ by less than their codes can tell. Together they are more
 * than the candidates that a search keeps. */
static void put_near_copies(struct world *w, uint32_t first)
{
    uint32_t numbers[NEAR_COPIES];
    for (uint32_t i = 0; i < NEAR_COPIES; i++) {
        float room[WORLD_DIM];
        struct world_point *p = &w->points[first + i];
        numbers[i] = first + i;
        p->exists = true;
        memcpy(p->vector, w->points[ROWS - 1].vector, sizeof(p->vector));
        p->vector[0] += (float)((i * 37 + first) % 101) * 1e-4f;
        (void)world_pack(w, p->vector, room);
    }
    world_put(w, numbers, NEAR_COPIES);
}

static void check_near_copies(struct world *w)
{
    static const struct world_filter all;
    struct scan_hit truth[K_MAX];
    struct shard_hit hits[K_MAX];
    struct shard_plan plan;
    size_t len = 0;
    float query[WORLD_DIM];
    memcpy(query, w->points[ROWS - 1].vector, sizeof(query));
    query[0] += 0.1f;
    const struct shard_query q = { .vector = query, .k = 10, .params = { .nprobe = ROWS } };
    assert_int_equal(first_outcome(w, &q), SEARCH_CODES_ARE_TOO_CLOSE);
    assert_int_equal(shard_search(w->shard, &q, hits, &len, &plan, NULL), SHOAL_OK);
    assert_int_equal(world_truth(w, query, &all, q.k, truth), len);
    for (size_t i = 0; i < len; i++) {
        assert_float_equal(hits[i].score, truth[i].score, 1e-5);
    }
}

/* The map from ordinals to vectors is damaged, but the index still finds the vectors. */
static void check_missing_vectors(struct world *w)
{
    static uint32_t nowhere[ROWS];
    struct shard_hit hits[K_MAX];
    struct shard_plan plan;
    size_t len = 0;
    const uint32_t last = ROWS - 1;
    const struct shard_query q = { .vector = w->points[last].vector,
                                   .k = 10,
                                   .params = { .nprobe = ROWS } };
    struct generation *g = shard__pin(w->shard);
    struct slice *positions = &g->segments[0].segment->spaces[0].parts[SPACE_POSITIONS];
    const struct slice intact = *positions;
    memset(nowhere, 0xff, sizeof(nowhere));
    *positions = slice_make(nowhere, intact.len);
    const enum search_repeat repeat = first_outcome(w, &q);
    const enum shoal_err rc = shard_search(w->shard, &q, hits, &len, &plan, NULL);
    *positions = intact;
    generation_unref(g);
    assert_int_equal(repeat, SEARCH_VECTOR_IS_MISSING);
    assert_int_equal(rc, SHOAL_OK);
    assert_int_equal(len, q.k);
    assert_int_equal(world_number(&hits[0].id), last);
}

static void check_world(enum element element, enum distance distance)
{
    const struct build_budget_config config = { .cache_bytes = 1 };
    struct build_budget *budget = NULL;
    assert_int_equal(build_budget_new(&config, &budget), SHOAL_OK);
    struct world *w = world_new(test_seed());
    w->config.budget = budget;
    w->config.schema.spaces[0].element = element;
    w->config.schema.spaces[0].distance = distance;
    w->config.options.seal_rows = SMALL_ROWS;
    w->config.options.spaces[0] = (struct space_options){ .index = INDEX_IVF_FLAT,
                                                          .codec = INDEX_CODEC_RABITQ4 };
    world_open_shard(w);
    const uint32_t copies = distance == DISTANCE_EUCLID ? NEAR_COPIES : 0;
    world_upsert(w, SMALL_ROWS + copies, ROWS, 1);
    if (copies > 0) {
        put_near_copies(w, SMALL_ROWS);
    }
    world_optimize(w);
    if (copies > 0) {
        put_near_copies(w, 0);
    }
    world_upsert(w, copies, SMALL_ROWS, 1);
    world_await_green(w);
    assert_true(world_info(w).segments > 1);
    if (copies > 0) {
        check_near_copies(w);
    }
    if (distance == DISTANCE_COSINE) {
        check_missing_vectors(w);
    }
    check_hits(w, 1);
    check_hits(w, K_MAX);
    world_upsert(w, 0, ROWS, 40); /* A few rows die, and as many grow. */
    check_hits(w, 10);
    world_delete(w, 0, ROWS, 12);
    check_hits(w, 10);
    assert_true(world_free(w));
    build_budget_free(budget);
}

static void test_hits_have_true_scores_and_few_are_missed(void **state)
{
    (void)state;
    check_world(ELEMENT_F32, DISTANCE_COSINE);
    check_world(ELEMENT_F16, DISTANCE_DOT);
    check_world(ELEMENT_F32, DISTANCE_EUCLID);
}

int main(void)
{
    test_heap_install();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hits_have_true_scores_and_few_are_missed),
    };
    return cmocka_run_group_tests_name("shard_rescore", tests, NULL, NULL);
}
