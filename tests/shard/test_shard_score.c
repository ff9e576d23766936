/* Scorers over a shard, and points that are listed, against scores worked out from the model. */
#include "shard/scorer.h"
#include "tests/shard/test_shard_world.h"

#define K 20u
#define POINTS 2500u
#define EXAMPLES 5u
#define ROUNDS test_rounds(2, 6)

static uint64_t seed;

static int setup(void **state)
{
    *state = world_new(seed);
    return 0;
}

static int teardown(void **state)
{
    return world_free(*state) ? 0 : -1;
}

/* Half sealed, half growing, some deleted and some written anew in both. */
static void fill(struct world *w, enum distance d)
{
    w->config.schema.spaces[0].distance = d;
    world_open_shard(w);
    world_upsert(w, 0, POINTS / 2, 1);
    world_optimize(w);
    world_upsert(w, POINTS / 2, POINTS, 1);
    world_delete(w, 0, POINTS, 7);
    world_upsert(w, 3, POINTS, 50);
}

/* --- the model -------------------------------------------------------------------------------- */

static double similarity(enum distance d, const float *a, const float *b)
{
    double sum = 0;
    for (size_t i = 0; i < WORLD_DIM; i++) {
        const double off = (double)a[i] - (double)b[i];
        sum += d == DISTANCE_EUCLID      ? -off * off
               : d == DISTANCE_MANHATTAN ? -fabs(off)
                                         : (double)a[i] * (double)b[i];
    }
    return sum;
}

static float model_score(const struct world *w, const struct scorer *s, const float *examples,
                         uint32_t n)
{
    float v[EXAMPLES];
    for (uint32_t i = 0; i < s->examples_len; i++) {
        v[i] = (float)similarity(w->config.schema.spaces[0].distance,
                                 examples + (size_t)i * WORLD_DIM, w->points[n].vector);
    }
    return scorer_score(s, v);
}

static int descending(const void *a, const void *b)
{
    const float x = *(const float *)a;
    const float y = *(const float *)b;
    return (x < y) - (x > y);
}

/* The best scores of living points of which `allows` (may be NULL) is true. */
static size_t model_best(const struct world *w, const struct scorer *s, const float *examples,
                         bool (*allows)(uint32_t n), float *out)
{
    size_t len = 0;
    for (uint32_t n = 0; n < POINTS; n++) {
        if (w->points[n].exists && (allows == NULL || allows(n))) {
            out[len++] = model_score(w, s, examples, n);
        }
    }
    qsort(out, len, sizeof(*out), descending);
    return len;
}

/* --- searches --------------------------------------------------------------------------------- */

static size_t search(struct world *w, const struct shard_query *query, struct shard_hit *hits)
{
    struct errbuf why = { 0 };
    struct shard_plan plan;
    struct shard_query q = *query;
    size_t n = 0;
    q.deadline_ns = world_seconds_from_now(60);
    if (shard_search(w->shard, &q, hits, &n, &plan, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    return n;
}

static bool near_enough(float a, float b)
{
    return fabsf(a - b) <= 1e-4f * (1 + fabsf(b));
}

static bool is_odd(uint32_t n)
{
    return n % 2 == 1;
}

/* The scores of the hits are their points' own, and no better ones were left out. */
static void assert_best(struct world *w, const struct scorer *s, const float *examples,
                        const char *filter, bool (*allows)(uint32_t n))
{
    static float best[WORLD_POINTS];
    struct shard_hit hits[K];
    const struct shard_query q = {
        .vector = examples, .scorer = *s, .k = K, .filter = test_filter(filter)
    };
    const size_t len = search(w, &q, hits);
    const size_t all = model_best(w, s, examples, allows, best);
    assert_int_equal(len, all < K ? all : K);
    for (size_t i = 0; i < len; i++) {
        const uint32_t n = world_number(&hits[i].id);
        assert_true(w->points[n].exists && (allows == NULL || allows(n)));
        assert_true(hits[i].version > 0);
        assert_true(near_enough(hits[i].score, model_score(w, s, examples, n)));
        assert_true(near_enough(hits[i].score, best[i]));
    }
}

static void draw_examples(struct world *w, float *examples)
{
    for (size_t i = 0; i < EXAMPLES; i++) {
        test_clustered(&w->rand.source, w->config.schema.spaces[0].distance, WORLD_DIM, w->centers,
                       WORLD_CENTERS, examples + i * WORLD_DIM);
    }
}

static void try_all_scorers(struct world *w)
{
    static const char odd[] = "{\"must\":[{\"key\":\"half\",\"match\":{\"value\":1}}]}";
    static const float weights[EXAMPLES] = { 1, 0.5f, -1, 2, -0.25f };
    float examples[EXAMPLES * WORLD_DIM];
    draw_examples(w, examples);
    const struct scorer scorers[] = {
        { SCORER_BEST, EXAMPLES, 3, NULL, NULL },   { SCORER_BEST, 2, 0, NULL, NULL },
        { SCORER_SUM, EXAMPLES, 0, NULL, weights }, { SCORER_DISCOVER, EXAMPLES, 0, NULL, NULL },
        { SCORER_DISCOVER, 1, 0, NULL, NULL },      { SCORER_CONTEXT, 4, 0, NULL, NULL },
    };
    for (size_t i = 0; i < sizeof(scorers) / sizeof(scorers[0]); i++) {
        assert_best(w, &scorers[i], examples, NULL, NULL);
        assert_best(w, &scorers[i], examples, odd, is_odd);
    }
}

static void test_scores_are_those_of_the_model(void **state)
{
    struct world *w = *state;
    fill(w, DISTANCE_COSINE);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        try_all_scorers(w);
    }
}

static void test_euclid_scores_by_the_squared_distance(void **state)
{
    struct world *w = *state;
    fill(w, DISTANCE_EUCLID);
    try_all_scorers(w);
}

static void test_manhattan_scores_by_the_distance(void **state)
{
    struct world *w = *state;
    fill(w, DISTANCE_MANHATTAN);
    try_all_scorers(w);
}

static void test_examples_need_not_be_normalised(void **state)
{
    struct world *w = *state;
    float examples[EXAMPLES * WORLD_DIM];
    float longer[EXAMPLES * WORLD_DIM];
    struct shard_hit hits[K];
    struct shard_hit same[K];
    fill(w, DISTANCE_COSINE);
    draw_examples(w, examples);
    for (size_t i = 0; i < EXAMPLES * WORLD_DIM; i++) {
        longer[i] = 3 * examples[i];
    }
    const struct scorer s = { SCORER_BEST, EXAMPLES, 3, NULL, NULL };
    const struct scorer t = { SCORER_BEST, EXAMPLES, 3, NULL, NULL };
    const size_t len = search(w, &(struct shard_query){ .vector = examples, .scorer = s, .k = K },
                              hits);
    assert_int_equal(
        search(w, &(struct shard_query){ .vector = longer, .scorer = t, .k = K }, same), len);
    for (size_t i = 0; i < len; i++) {
        assert_true(near_enough(hits[i].score, same[i].score));
    }
}

/* So many examples that a scan of the segment is too much work; all but three are negative and lie
 * on the other side. */
#define MANY 1000u
#define MANY_POINTS 8000u

static void draw_many(struct world *w, float *examples)
{
    for (size_t i = 0; i < MANY; i++) {
        float *example = examples + i * WORLD_DIM;
        test_clustered(&w->rand.source, DISTANCE_COSINE, WORLD_DIM, w->centers, 2, example);
        for (size_t j = 0; j < WORLD_DIM && i >= 3; j++) {
            example[j] = -example[j];
        }
    }
}

/* Nearly all of the best are found, and no score is another than the point's own. */
static void test_large_segments_are_asked_by_their_index(void **state)
{
    struct world *w = *state;
    static float best[WORLD_POINTS];
    static float examples[MANY * WORLD_DIM];
    struct shard_hit hits[K];
    struct shard_plan plan = { 0 };
    size_t found = 0;
    size_t len = 0;
    world_open_shard(w);
    world_upsert(w, 0, MANY_POINTS, 1);
    world_optimize(w);
    world_upsert(w, 100, 300, 1);
    draw_many(w, examples);
    const struct scorer three = { SCORER_BEST, 3, 3, NULL, NULL };
    const struct scorer s = { SCORER_BEST, MANY, 3, NULL, NULL };
    const struct shard_query q = {
        .vector = examples, .scorer = s, .k = K, .deadline_ns = world_seconds_from_now(60)
    };
    assert_int_equal(shard_search(w->shard, &q, hits, &len, &plan, NULL), SHOAL_OK);
    assert_int_equal(len, K);
    assert_true(plan.segments > 0 && plan.scanned < MANY_POINTS);
    size_t all = 0;
    for (uint32_t n = 0; n < MANY_POINTS; n++) {
        best[all++] = model_score(w, &three, examples, n);
    }
    qsort(best, all, sizeof(*best), descending);
    for (size_t i = 0; i < len; i++) {
        const float score = model_score(w, &three, examples, world_number(&hits[i].id));
        assert_true(near_enough(hits[i].score, score));
        found += score >= best[K - 1] - 1e-4f;
    }
    assert_true(found * 100 >= len * 95);
}

static void test_threshold_is_strict_and_higher_is_better(void **state)
{
    struct world *w = *state;
    float examples[EXAMPLES * WORLD_DIM];
    struct shard_hit hits[K];
    fill(w, DISTANCE_EUCLID);
    draw_examples(w, examples);
    const struct scorer s = { SCORER_BEST, EXAMPLES, 3, NULL, NULL };
    struct shard_query q = { .vector = examples, .scorer = s, .k = K };
    assert_int_equal(search(w, &q, hits), K);
    q.has_threshold = true;
    q.threshold = hits[4].score;
    const size_t len = search(w, &q, hits);
    assert_true(len <= 4);
    for (size_t i = 0; i < len; i++) {
        assert_true(hits[i].score > q.threshold);
    }
}

static void test_random_draws_everyone_alike(void **state)
{
    struct world *w = *state;
    static uint32_t drawn[WORLD_POINTS];
    struct shard_hit hits[K];
    const struct scorer s = { .kind = SCORER_RANDOM };
    fill(w, DISTANCE_DOT);
    memset(drawn, 0, sizeof(drawn));
    for (int round = 0; round < 400; round++) {
        assert_int_equal(search(w, &(struct shard_query){ .scorer = s, .k = K }, hits), K);
        for (size_t i = 0; i < K; i++) {
            const uint32_t n = world_number(&hits[i].id);
            assert_true(w->points[n].exists);
            drawn[n]++;
        }
    }
    uint32_t never = 0;
    uint32_t living = 0;
    for (uint32_t n = 0; n < POINTS; n++) {
        living += w->points[n].exists;
        never += w->points[n].exists && drawn[n] == 0;
        assert_true(drawn[n] < 30); /* 3.7 are expected */
    }
    assert_true(never < living / 10); /* 2.4 % are expected */
}

/* --- listed points ---------------------------------------------------------------------------- */

#define LISTED 60u

static void list_points(const struct world *w, struct point_id *ids)
{
    (void)w;
    for (uint32_t i = 0; i < LISTED - 1; i++) {
        ids[i] = world_id(i * 40 + 1);
    }
    ids[LISTED - 1] = point_id_num(123456789); /* no such point */
}

static void test_listed_points_are_compared_exactly(void **state)
{
    struct world *w = *state;
    struct point_id ids[LISTED];
    struct shard_hit hits[K];
    float query[WORLD_DIM];
    fill(w, DISTANCE_EUCLID);
    list_points(w, ids);
    test_clustered(&w->rand.source, DISTANCE_EUCLID, WORLD_DIM, w->centers, WORLD_CENTERS, query);
    const struct shard_query q = { .vector = query, .ids = ids, .ids_len = LISTED, .k = K };
    const size_t len = search(w, &q, hits);
    assert_int_equal(len, K);
    for (size_t i = 0; i < len; i++) {
        const uint32_t n = world_number(&hits[i].id);
        assert_true(n % 40 == 1 && w->points[n].exists);
        assert_true(i == 0 || hits[i].score >= hits[i - 1].score);
        const double d = sqrt(-similarity(DISTANCE_EUCLID, query, w->points[n].vector));
        assert_true(near_enough(hits[i].score, (float)d));
        assert_true(hits[i].version > 0);
    }
    size_t nearer = 0; /* of those listed that are not among the hits, none is nearer */
    for (uint32_t i = 0; i < LISTED - 1; i++) {
        const uint32_t n = i * 40 + 1;
        const double d = sqrt(-similarity(DISTANCE_EUCLID, query, w->points[n].vector));
        nearer += w->points[n].exists && (float)d < hits[K - 1].score - 1e-4f;
    }
    assert_true(nearer <= K - 1);
}

static void test_listed_points_go_by_a_scorer_too(void **state)
{
    struct world *w = *state;
    struct point_id ids[LISTED];
    struct shard_hit hits[LISTED];
    float examples[EXAMPLES * WORLD_DIM];
    fill(w, DISTANCE_COSINE);
    list_points(w, ids);
    draw_examples(w, examples);
    const struct scorer s = { SCORER_DISCOVER, EXAMPLES, 0, NULL, NULL };
    const struct shard_query q = {
        .vector = examples, .scorer = s, .ids = ids, .ids_len = LISTED, .k = LISTED
    };
    const size_t len = search(w, &q, hits);
    size_t living = 0;
    for (uint32_t i = 0; i < LISTED - 1; i++) {
        living += w->points[i * 40 + 1].exists;
    }
    assert_int_equal(len, living);
    for (size_t i = 0; i < len; i++) {
        assert_true(
            near_enough(hits[i].score, model_score(w, &s, examples, world_number(&hits[i].id))));
        assert_true(i == 0 || hits[i].score <= hits[i - 1].score);
    }
}

static void test_an_empty_list_finds_nothing(void **state)
{
    struct world *w = *state;
    const struct point_id none = { .kind = POINT_ID_NUM };
    struct shard_hit hits[K];
    float query[WORLD_DIM] = { 1 };
    fill(w, DISTANCE_DOT);
    const struct shard_query q = { .vector = query, .ids = &none, .ids_len = 0, .k = K };
    assert_int_equal(search(w, &q, hits), 0);
}

/* --- what is refused, and what fails ---------------------------------------------------------- */

static void test_bad_scorers_are_refused(void **state)
{
    struct world *w = *state;
    struct shard_hit hits[K];
    struct shard_plan plan;
    struct errbuf why = { 0 };
    size_t len = 0;
    float examples[WORLD_DIM] = { NAN };
    world_open_shard(w);
    struct shard_query q = { .vector = examples, .scorer.kind = SCORER_BEST, .k = K };
    assert_int_equal(shard_search(w->shard, &q, hits, &len, &plan, &why), SHOAL_EINVAL);
    q.scorer = (struct scorer){ SCORER_BEST, 1, 1, NULL, NULL };
    assert_int_equal(shard_search(w->shard, &q, hits, &len, &plan, &why), SHOAL_EVALIDATION);
}

static void test_a_passed_deadline_ends_a_scan(void **state)
{
    struct world *w = *state;
    struct shard_hit hits[K];
    struct shard_plan plan;
    size_t len = 0;
    float examples[WORLD_DIM] = { 1 };
    fill(w, DISTANCE_DOT);
    const struct scorer s = { SCORER_BEST, 1, 1, NULL, NULL };
    const struct shard_query q = { .vector = examples, .scorer = s, .k = K, .deadline_ns = 1 };
    assert_int_equal(shard_search(w->shard, &q, hits, &len, &plan, NULL), SHOAL_ETIMEOUT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_scores_are_those_of_the_model),
        TEST(test_euclid_scores_by_the_squared_distance),
        TEST(test_manhattan_scores_by_the_distance),
        TEST(test_examples_need_not_be_normalised),
        TEST(test_large_segments_are_asked_by_their_index),
        TEST(test_threshold_is_strict_and_higher_is_better),
        TEST(test_random_draws_everyone_alike),
        TEST(test_listed_points_are_compared_exactly),
        TEST(test_listed_points_go_by_a_scorer_too),
        TEST(test_an_empty_list_finds_nothing),
        TEST(test_bad_scorers_are_refused),
        TEST(test_a_passed_deadline_ends_a_scan),
    };
    seed = test_seed();
    return cmocka_run_group_tests_name("shard/shard_score", tests, NULL, NULL);
}
