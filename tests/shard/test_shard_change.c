/* Vectors that are there get another distance or another element: searches are right by either from
 * the moment of the change on, whatever the builders have done, and through restarts. */
#include "tests/shard/test_shard_world.h"

#include "base/thread.h"
#include "shard/field/schema_change.h"
#include "shard/shard_private.h"
#include "tests/support/oracle.h"

#define K 10u
#define QUERIES test_rounds(6, 12)
#define SEALED 3000u
#define POINTS 3300u /* the others grow */
#define BUILDERS 2u

static uint64_t seed;

/* --- builders that wait ----------------------------------------------------------------------- */

static struct {
    struct mutex mutex;
    struct cond changed;
    bool held;
    uint32_t waiting;
} gate;

static void wait_in_line(void *arg)
{
    (void)arg;
    mutex_lock(&gate.mutex);
    gate.waiting++;
    cond_broadcast(&gate.changed);
    while (gate.held) {
        cond_wait(&gate.changed, &gate.mutex);
    }
    gate.waiting--;
    cond_broadcast(&gate.changed);
    mutex_unlock(&gate.mutex);
}

/* No builder works from here on until they are let go. */
static void hold(struct world *w)
{
    static struct pool_job jobs[BUILDERS];
    mutex_lock(&gate.mutex);
    gate.held = true;
    mutex_unlock(&gate.mutex);
    for (size_t i = 0; i < BUILDERS; i++) {
        jobs[i] = (struct pool_job){ .run = wait_in_line };
        assert_int_equal(pool_submit(w->builders, &jobs[i]), SHOAL_OK);
    }
    mutex_lock(&gate.mutex);
    while (gate.waiting < BUILDERS) {
        cond_wait(&gate.changed, &gate.mutex);
    }
    mutex_unlock(&gate.mutex);
}

static void let_go(void)
{
    mutex_lock(&gate.mutex);
    gate.held = false;
    cond_broadcast(&gate.changed);
    while (gate.waiting > 0) {
        cond_wait(&gate.changed, &gate.mutex);
    }
    mutex_unlock(&gate.mutex);
}

/* --- the world -------------------------------------------------------------------------------- */

static struct world *open_world(enum element e, enum distance d, enum index_kind index,
                                enum index_codec codec)
{
    struct world *w = world_new(seed);
    w->config.schema.spaces[0].element = e;
    w->config.schema.spaces[0].distance = d;
    w->config.options.spaces[0].index = index;
    w->config.options.spaces[0].codec = codec;
    w->config.options.spaces[0].m = test_rounds(8, 0); /* Each change builds the graph anew. */
    world_open_shard(w);
    world_upsert(w, 0, SEALED, 1);
    world_optimize(w);
    world_upsert(w, SEALED, POINTS, 1);
    return w;
}

/* The model's vectors become what is left of them. */
static void change(struct world *w, enum distance d, enum element e)
{
    struct schema next = w->config.schema;
    const struct space wanted = { .dim = WORLD_DIM, .distance = d, .element = e };
    struct errbuf why = { 0 };
    next.version++;
    if (space_change(&w->config.schema.spaces[0], &wanted, &next.spaces[0], &why) != SHOAL_OK ||
        shard_set_schema(w->shard, &next, world_seconds_from_now(60), &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    w->config.schema = next;
    for (uint32_t n = 0; n < WORLD_POINTS; n++) {
        float room[WORLD_DIM];
        if (w->points[n].exists) {
            (void)world_pack(w, w->points[n].vector, room);
        }
    }
}

static uint64_t unfit_segments(struct world *w)
{
    uint64_t n = 0;
    struct shard_options options;
    struct generation *g = shard__pin(w->shard);
    shard__options(w->shard, &options);
    for (size_t i = 0; i < g->segments_len; i++) {
        n += build_fit_of(g, i, &options) != BUILD_FITS;
    }
    generation_unref(g);
    return n;
}

/* --- searching -------------------------------------------------------------------------------- */

static bool near_enough(float a, float b)
{
    return fabsf(a - b) <= 2e-3f * (1 + fabsf(b));
}

TEST_ORACLE static float score_of(const struct world *w, enum distance d, const float *query,
                                  uint32_t n)
{
    double dot = 0;
    double square = 0;
    double row = 0;
    double sum = 0;
    double asked = 0;
    for (uint32_t i = 0; i < WORLD_DIM; i++) {
        const double x = (double)query[i];
        const double y = (double)w->points[n].vector[i];
        dot += x * y;
        square += (x - y) * (x - y);
        sum += fabs(x - y);
        row += y * y;
        asked += x * x;
    }
    switch (d) {
    case DISTANCE_DOT: return (float)dot;
    case DISTANCE_EUCLID: return (float)sqrt(square);
    case DISTANCE_MANHATTAN: return (float)sum;
    default: return row > 0 && asked > 0 ? (float)(dot / sqrt(row * asked)) : 0;
    }
}

/* The share of the true best that is found by a distance, which need not be the shard's. */
static double search(struct world *w, enum distance d, bool exact)
{
    size_t found = 0;
    const bool bytes = w->config.schema.spaces[0].element == ELEMENT_U8 ||
                       w->points[0].vector[0] > 20;
    for (size_t i = 0; i < QUERIES; i++) {
        float query[WORLD_DIM];
        struct scan_hit room[K];
        struct topk truth;
        struct shard_hit hits[K];
        struct shard_plan plan;
        struct errbuf why = { 0 };
        size_t n = 0;
        const struct world_point *p = &w->points[rand_below(&w->rand.source, POINTS)];
        for (uint32_t j = 0; j < WORLD_DIM; j++) {
            query[j] = p->vector[j] + test_normal(&w->rand.source) * (bytes ? 10 : 0.1f);
        }
        topk_init(&truth, d, room, K);
        for (uint32_t at = 0; at < WORLD_POINTS; at++) {
            if (w->points[at].exists) {
                topk_push(&truth, at, score_of(w, d, query, at));
            }
        }
        topk_finish(&truth);
        const struct shard_query q = { .distance = d,
                                       .vector = query,
                                       .k = K,
                                       .params.exact = exact,
                                       .deadline_ns = world_seconds_from_now(60) };
        if (shard_search(w->shard, &q, hits, &n, &plan, &why) != SHOAL_OK) {
            fail_msg("%s", why.text);
        }
        assert_int_equal(n, K);
        for (size_t j = 0; j < K; j++) {
            assert_true(
                near_enough(hits[j].score, score_of(w, d, query, world_number(&hits[j].id))));
            found += near_enough(hits[j].score, room[K - 1].score) ||
                     distance_better(d, hits[j].score, room[K - 1].score);
        }
    }
    return (double)found / (QUERIES * K);
}

static const enum distance all[] = { DISTANCE_COSINE, DISTANCE_DOT, DISTANCE_EUCLID,
                                     DISTANCE_MANHATTAN };

/* By the shard's own distance, and by those that a gateway may still ask by: what is left of the
 * old index may answer these. */
static void assert_right(struct world *w)
{
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        assert_true(search(w, all[i], true) == 1);
        assert_true(search(w, all[i], false) >= 0.8);
    }
}

/* A sum of which one example has all the weight puts rows in the order of their nearness to it. */
static void assert_scorers_agree(struct world *w)
{
    const enum distance d = w->config.schema.spaces[0].distance;
    static const float weights[2] = { 1, 0 };
    float examples[2 * WORLD_DIM];
    struct shard_hit nearest;
    struct shard_hit best;
    struct shard_plan plan;
    size_t n = 0;
    for (uint32_t i = 0; i < 2 * WORLD_DIM; i++) {
        examples[i] = w->points[i / WORLD_DIM].vector[i % WORLD_DIM] * 1.01f + 0.01f;
    }
    const struct scorer scorer = { .kind = SCORER_SUM, .examples_len = 2, .weights = weights };
    struct shard_query q = { .distance = d, .vector = examples, .scorer = scorer, .k = 1 };
    assert_int_equal(shard_search(w->shard, &q, &best, &n, &plan, NULL), SHOAL_OK);
    assert_int_equal(n, 1);
    q = (struct shard_query){ .distance = d, .vector = examples, .k = 1, .params.exact = true };
    assert_int_equal(shard_search(w->shard, &q, &nearest, &n, &plan, NULL), SHOAL_OK);
    const float a = score_of(w, d, examples, world_number(&best.id));
    assert_true(near_enough(a, nearest.score));
    const struct shard_query listed = {
        .distance = d, .vector = examples, .k = 1, .ids = &nearest.id, .ids_len = 1
    };
    assert_int_equal(shard_search(w->shard, &listed, &best, &n, &plan, NULL), SHOAL_OK);
    assert_true(n == 1 && near_enough(best.score, nearest.score));
}

/* --- distance --------------------------------------------------------------------------------- */

/* Each of them after each other one. The first five have every distance. */
static const enum distance round_trip[] = {
    DISTANCE_EUCLID, DISTANCE_DOT,       DISTANCE_MANHATTAN, DISTANCE_DOT,
    DISTANCE_COSINE, DISTANCE_EUCLID,    DISTANCE_MANHATTAN, DISTANCE_EUCLID,
    DISTANCE_COSINE, DISTANCE_MANHATTAN, DISTANCE_COSINE,    DISTANCE_DOT,
};

#define ROUND_TRIP_LEN (sizeof(round_trip) / sizeof(round_trip[0]))

static void go_round(enum element e, enum index_kind index, enum index_codec codec, size_t changes)
{
    struct world *w = open_world(e, DISTANCE_DOT, index, codec);
    for (size_t i = 0; i < changes; i++) {
        const uint64_t hash = world_hash(w);
        hold(w);
        change(w, round_trip[i], e);
        assert_int_equal(unfit_segments(w), 1);
        assert_int_equal(world_info(w).status, SHARD_YELLOW);
        assert_true(search(w, round_trip[i], false) == 1); /* nothing but scans */
        assert_right(w);
        assert_scorers_agree(w);
        let_go();
        world_close(w); /* in the middle of building, or before */
        hold(w);
        world_open_log(w);
        world_open_shard(w);
        assert_right(w);
        assert_true(hash == world_hash(w));
        let_go();
        world_upsert(w, (uint32_t)i, POINTS, 37);
        world_await_green(w);
        assert_int_equal(unfit_segments(w), 0);
        const double recall = search(w, round_trip[i], false);
        print_message("%s %s %s: recall %.3f\n", element_name(e), index_kind_name(index),
                      distance_name(round_trip[i]), recall);
        assert_true(recall >= 0.8);
        assert_right(w);
        assert_scorers_agree(w);
        world_assert_model(w);
    }
    assert_true(world_free(w));
}

static void test_every_distance_comes_after_every_other(void **state)
{
    (void)state;
    go_round(ELEMENT_F32, INDEX_HNSW, INDEX_CODEC_NONE, ROUND_TRIP_LEN);
}

/* Two of these codecs know no manhattan. */
static void test_so_it_is_with_codes_and_packed_vectors(void **state)
{
    (void)state;
    const size_t changes = test_rounds(5, ROUND_TRIP_LEN);
    go_round(ELEMENT_F32, INDEX_HNSW, INDEX_CODEC_RABITQ4, changes);
    go_round(ELEMENT_F16, INDEX_IVF_FLAT, INDEX_CODEC_PQ, changes);
    go_round(ELEMENT_U8, INDEX_HNSW, INDEX_CODEC_SQ8, changes);
}

/* Nothing was derived from the distance. */
static void test_scans_have_nothing_to_build(void **state)
{
    (void)state;
    struct world *w = open_world(ELEMENT_F32, DISTANCE_DOT, INDEX_FLAT, INDEX_CODEC_NONE);
    struct generation *before = shard__pin(w->shard);
    change(w, DISTANCE_COSINE, ELEMENT_F32);
    assert_int_equal(world_info(w).status, SHARD_GREEN);
    assert_right(w);
    struct generation *now = shard__pin(w->shard);
    assert_ptr_equal(before->segments[0].segment, now->segments[0].segment);
    generation_unref(now);
    generation_unref(before);
    world_reopen(w);
    assert_right(w);
    assert_true(world_free(w));
}

static void test_a_vector_of_zeros_is_no_nearer_than_a_right_angle(void **state)
{
    (void)state;
    struct world *w = open_world(ELEMENT_F32, DISTANCE_DOT, INDEX_HNSW, INDEX_CODEC_NONE);
    const uint32_t zeros[] = { 1, SEALED + 1 };
    struct point_id ids[2] = { world_id(zeros[0]), world_id(zeros[1]) };
    for (size_t i = 0; i < 2; i++) {
        memset(w->points[zeros[i]].vector, 0, sizeof(w->points[0].vector));
    }
    world_put(w, zeros, 1);
    world_optimize(w);
    world_put(w, zeros + 1, 1);
    hold(w);
    change(w, DISTANCE_COSINE, ELEMENT_F32);
    for (int built = 0; built < 2; built++) {
        struct shard_hit hits[2];
        struct shard_plan plan;
        size_t n = 0;
        const struct shard_query q = { .distance = DISTANCE_COSINE,
                                       .vector = w->points[0].vector,
                                       .k = 2,
                                       .ids = ids,
                                       .ids_len = 2 };
        assert_int_equal(shard_search(w->shard, &q, hits, &n, &plan, NULL), SHOAL_OK);
        assert_true(n == 2 && hits[0].score == 0 && hits[1].score == 0);
        if (built == 0) {
            let_go();
            world_await_green(w);
        }
    }
    assert_true(world_free(w));
}

/* --- elements --------------------------------------------------------------------------------- */

struct step {
    enum element from, to;
    enum distance before, after;
};

static void repack(const struct step *s)
{
    struct world *w = open_world(s->from, s->before, INDEX_HNSW, INDEX_CODEC_NONE);
    hold(w);
    change(w, s->after, s->to);
    assert_int_equal(unfit_segments(w), 1);
    world_assert_model(w); /* it is given out as it will be */
    assert_right(w);
    assert_scorers_agree(w);
    const uint64_t hash = world_hash(w);
    let_go();
    world_close(w);
    hold(w);
    world_open_log(w);
    world_open_shard(w);
    world_assert_model(w);
    let_go();
    world_await_green(w);
    assert_true(hash == world_hash(w));
    struct generation *g = shard__pin(w->shard);
    const struct segment_space *space = &segment_info(g->segments[0].segment)->spaces[0];
    assert_int_equal(space->parts[SPACE_VECTORS].len,
                     space->rows * WORLD_DIM * element_size(s->to));
    generation_unref(g);
    assert_true(search(w, s->after, false) >= 0.8);
    world_upsert(w, 0, POINTS, 7);
    world_optimize(w);
    world_assert_model(w);
    assert_right(w);
    assert_true(world_free(w));
}

static void test_vectors_are_packed_anew(void **state)
{
    (void)state;
    static const struct step steps[] = {
        { ELEMENT_F32, ELEMENT_F16, DISTANCE_DOT, DISTANCE_DOT },
        { ELEMENT_F16, ELEMENT_F32, DISTANCE_EUCLID, DISTANCE_COSINE },
        { ELEMENT_U8, ELEMENT_F32, DISTANCE_COSINE, DISTANCE_COSINE },
        { ELEMENT_U8, ELEMENT_F16, DISTANCE_COSINE, DISTANCE_DOT },
    };
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        repack(&steps[i]);
    }
}

/* What cosine has scaled stays so. */
static void test_scaled_vectors_are_packed_anew(void **state)
{
    (void)state;
    struct world *w = open_world(ELEMENT_F32, DISTANCE_COSINE, INDEX_HNSW, INDEX_CODEC_NONE);
    for (int i = 0; i < 2; i++) {
        hold(w);
        change(w, DISTANCE_COSINE, i == 0 ? ELEMENT_F16 : ELEMENT_F32);
        assert_int_equal(w->config.schema.spaces[0].distance, DISTANCE_COSINE);
        world_assert_model(w);
        assert_true(search(w, DISTANCE_COSINE, true) == 1);
        let_go();
        world_await_green(w);
        world_assert_model(w);
        assert_true(search(w, DISTANCE_COSINE, false) >= 0.9);
    }
    assert_true(world_free(w));
}

/* A point that gets another vector beside it takes this one from the old segment to a new row. */
static void test_a_point_moves_while_its_segment_waits(void **state)
{
    (void)state;
    struct world *w = world_new(seed);
    w->config.schema.spaces_len = 2;
    w->config.schema.spaces[0].distance = DISTANCE_DOT;
    w->config.schema.spaces[1] =
        (struct space){ .name = "b", .dim = 2, .distance = DISTANCE_EUCLID };
    w->config.options.spaces[1] = (struct space_options){ .index = INDEX_FLAT };
    world_open_shard(w);
    world_upsert(w, 0, SEALED, 1);
    world_optimize(w);
    hold(w);
    change(w, DISTANCE_DOT, ELEMENT_F16);
    struct point_id ids[100];
    struct vectors vectors[100];
    static const float b[2] = { 3, 4 };
    for (uint32_t i = 0; i < 100; i++) {
        ids[i] = world_id(i * 7);
        vectors[i] = (struct vectors){ .of = { NULL, b } };
    }
    struct op op = { .kind = OP_UPDATE_VECTORS,
                     .points_len = 100,
                     .points = ids,
                     .of = { { 0 }, { .dim = 2 } },
                     .vectors = vectors };
    world_write(w, &op);
    world_assert_model(w);
    let_go();
    world_await_green(w);
    world_assert_model(w);
    world_reopen(w);
    world_assert_model(w);
    assert_true(world_free(w));
}

/* Whoever may ask for it. */
static void test_a_shard_refuses_what_would_lose_its_vectors(void **state)
{
    (void)state;
    struct world *w = open_world(ELEMENT_F32, DISTANCE_DOT, INDEX_FLAT, INDEX_CODEC_NONE);
    for (int i = 0; i < 2; i++) {
        struct schema next = w->config.schema;
        struct errbuf why = { 0 };
        next.version++;
        next.spaces[0].element = i == 0 ? ELEMENT_U8 : ELEMENT_F32;
        next.spaces[0].distance = i == 0 ? DISTANCE_DOT
                                         : DISTANCE_COSINE; /* as if it were scaled */
        assert_int_equal(shard_set_schema(w->shard, &next, world_seconds_from_now(60), &why),
                         SHOAL_ECONFLICT);
    }
    world_assert_model(w);
    assert_true(world_free(w));
}

int main(void)
{
    test_heap_install();
    seed = test_seed();
    mutex_init(&gate.mutex);
    cond_init(&gate.changed);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_distance_comes_after_every_other),
        cmocka_unit_test(test_so_it_is_with_codes_and_packed_vectors),
        cmocka_unit_test(test_scans_have_nothing_to_build),
        cmocka_unit_test(test_a_vector_of_zeros_is_no_nearer_than_a_right_angle),
        cmocka_unit_test(test_vectors_are_packed_anew),
        cmocka_unit_test(test_scaled_vectors_are_packed_anew),
        cmocka_unit_test(test_a_point_moves_while_its_segment_waits),
        cmocka_unit_test(test_a_shard_refuses_what_would_lose_its_vectors),
    };
    return cmocka_run_group_tests_name("shard_change", tests, NULL, NULL);
}
