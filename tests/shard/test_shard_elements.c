/* Vectors kept as halves and as bytes: through the log, growing rows, segments and restarts. */
#include "tests/shard/test_shard_world.h"

#include "shard/scorer.h"
#include "shard/shard_private.h"
#include "tests/support/rounds.h"

#define K 10u
#define QUERIES 20u
#define ROWS 3000u

static uint64_t seed;

static const struct world_filter all = { NULL, NULL };

/* A stored vector, somewhat moved: queries are floats, whatever is kept. */
static void draw_query(struct world *w, float query[WORLD_DIM])
{
    const bool bytes = w->config.schema.spaces[0].element == ELEMENT_U8;
    const struct world_point *p = &w->points[rand_below(&w->rand.source, ROWS)];
    for (uint32_t i = 0; i < WORLD_DIM; i++) {
        query[i] = p->vector[i] + test_normal(&w->rand.source) * (bytes ? 10 : 0.1f);
    }
    if (w->config.schema.spaces[0].distance == DISTANCE_COSINE) {
        vector_normalize(query, WORLD_DIM);
    }
}

static bool near_enough(float a, float b)
{
    return fabsf(a - b) <= 1e-4f * (1 + fabsf(b));
}

/* Recall against a model that compares what is left of the vectors when they are packed. */
static double search(struct world *w, bool exact)
{
    const enum distance d = w->config.schema.spaces[0].distance;
    size_t found = 0;
    for (size_t i = 0; i < QUERIES; i++) {
        float query[WORLD_DIM];
        struct scan_hit truth[K];
        struct shard_hit hits[K];
        struct shard_plan plan;
        struct errbuf why = { 0 };
        size_t n = 0;
        draw_query(w, query);
        const struct shard_query q = { .vector = query,
                                       .k = K,
                                       .params.exact = exact,
                                       .deadline_ns = world_seconds_from_now(60) };
        assert_int_equal(world_truth(w, query, &all, K, truth), K);
        if (shard_search(w->shard, &q, hits, &n, &plan, &why) != SHOAL_OK) {
            fail_msg("%s", why.text);
        }
        assert_int_equal(n, K);
        for (size_t j = 0; j < K; j++) {
            assert_true(!exact || near_enough(hits[j].score, truth[j].score));
            found += near_enough(hits[j].score, truth[K - 1].score) ||
                     distance_better(d, hits[j].score, truth[K - 1].score);
        }
    }
    return (double)found / (QUERIES * K);
}

/* A sum of which one example has all the weight puts rows in the order of their nearness to it. */
static void assert_scorers_agree(struct world *w)
{
    float examples[2 * WORLD_DIM];
    static const float weights[2] = { 1, 0 };
    draw_query(w, examples);
    draw_query(w, examples + WORLD_DIM);
    const struct scorer scorer = { .kind = SCORER_SUM, .examples_len = 2, .weights = weights };
    const struct shard_query q = {
        .vector = examples, .scorer = scorer, .k = 1, .deadline_ns = world_seconds_from_now(60)
    };
    struct scan_hit truth[2];
    struct shard_hit hit;
    struct shard_plan plan;
    size_t n = 0;
    (void)world_truth(w, examples, &all, 2, truth);
    assert_int_equal(shard_search(w->shard, &q, &hit, &n, &plan, NULL), SHOAL_OK);
    assert_int_equal(n, 1);
    assert_true(world_number(&hit.id) == truth[0].row ||
                near_enough(truth[0].score, truth[1].score));
}

static void assert_takes(struct world *w, size_t bytes)
{
    struct generation *g = shard__pin(w->shard);
    assert_int_equal(g->segments_len, 1);
    const struct segment_space *space = &segment_info(g->segments[0].segment)->spaces[0];
    assert_int_equal(space->parts[SPACE_VECTORS].len, space->rows * WORLD_DIM * bytes);
    generation_unref(g);
}

struct plan {
    enum index_kind index;
    enum index_codec codec;
};

static void live(enum element e, enum distance d, struct plan plan)
{
    struct world *w = world_open(seed, e, d, plan.index, plan.codec);
    world_upsert(w, 0, ROWS, 1);
    assert_true(search(w, false) == 1); /* growing rows are scanned */
    assert_scorers_agree(w);
    world_reopen(w);
    world_assert_model(w);
    world_optimize(w);
    assert_takes(w, element_size(e));
    const double recall = search(w, false);
    print_message("%s %s %s %s: recall %.3f\n", element_name(e), distance_name(d),
                  index_kind_name(plan.index), index_codec_name(plan.codec), recall);
    assert_true(recall >= 0.95);
    assert_true(search(w, true) == 1);
    assert_scorers_agree(w);
    world_upsert(w, 0, ROWS, 3); /* beside the segment, and then into one with it */
    world_delete(w, 1, ROWS, 50);
    world_assert_model(w);
    world_optimize(w);
    world_verify(w);
    world_reopen(w);
    world_assert_model(w);
    assert_true(search(w, true) == 1);
    assert_true(world_free(w));
}

static void test_packed_vectors_live_as_floats_do(void **state)
{
    (void)state;
    static const struct plan plans[] = {
        { INDEX_HNSW, INDEX_CODEC_NONE },
        { INDEX_HNSW, INDEX_CODEC_SQ8 },
        { INDEX_IVF_FLAT, INDEX_CODEC_NONE },
        { INDEX_FLAT, INDEX_CODEC_NONE },
    };
    /* Indexes find less by dot products of vectors that all lie on one side, packed or not. */
    for (int e = ELEMENT_F16; e < ELEMENTS; e++) {
        live((enum element)e, DISTANCE_DOT, plans[3]);
        live((enum element)e, DISTANCE_EUCLID, plans[2]);
        /* The short form gives each element one of the two graphs. */
        if (test_is_long() || e % 2 == 0) {
            live((enum element)e, DISTANCE_COSINE, plans[1]);
        }
        if (test_is_long() || e % 2 == 1) {
            live((enum element)e, DISTANCE_MANHATTAN, plans[0]);
        }
    }
}

/* Codes are made anew from the packed vectors. */
static void test_codes_change_under_packed_vectors(void **state)
{
    (void)state;
    struct world *w = world_open(seed, ELEMENT_U8, DISTANCE_COSINE, INDEX_HNSW, INDEX_CODEC_NONE);
    world_upsert(w, 0, ROWS, 1);
    world_optimize(w);
    w->config.options.spaces[0].codec = INDEX_CODEC_SQ8;
    w->config.options.revision++;
    shard_set_options(w->shard, &w->config.options);
    world_await_green(w);
    assert_true(search(w, false) >= 0.95);
    world_verify(w);
    assert_true(world_free(w));
}

static void test_what_does_not_fit_is_refused(void **state)
{
    (void)state;
    struct world *w = world_open(seed, ELEMENT_U8, DISTANCE_DOT, INDEX_HNSW, INDEX_CODEC_NONE);
    float vector[WORLD_DIM] = { 1, 2.5f };
    const struct point_id id = world_id(1);
    const struct vectors vectors = vectors_single(vector);
    const struct slice payload = { 0 };
    const struct op op = { .kind = OP_UPSERT,
                           .points_len = 1,
                           .points = &id,
                           .of = { { .dim = WORLD_DIM } },
                           .vectors = &vectors,
                           .payloads = &payload };
    struct shard_written written;
    struct errbuf why = { 0 };
    struct buf b;
    buf_init(&b, 4096);
    assert_int_equal(op_encode(&b, &op), SHOAL_OK);
    assert_int_equal(shard_write(w->shard, slice_make(b.data, b.len), SHARD_VISIBLE,
                                 world_seconds_from_now(60), &written, &why),
                     SHOAL_EVALIDATION);
    assert_non_null(strstr(why.text, "component 1 of the vector is 2.5"));
    buf_release(&b);
    assert_true(world_free(w));
}

static void test_another_element_is_another_shard(void **state)
{
    (void)state;
    struct world *w = world_open(seed, ELEMENT_F16, DISTANCE_DOT, INDEX_HNSW, INDEX_CODEC_NONE);
    struct errbuf why = { 0 };
    shard_close(w->shard);
    w->config.schema.spaces[0].element = ELEMENT_F32;
    assert_int_equal(shard_open(&w->config, &w->shard, &why), SHOAL_ECONFLICT);
    assert_non_null(strstr(why.text, "float16"));
    assert_true(world_free(w));
}

int main(void)
{
    seed = test_seed();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_packed_vectors_live_as_floats_do),
        cmocka_unit_test(test_codes_change_under_packed_vectors),
        cmocka_unit_test(test_what_does_not_fit_is_refused),
        cmocka_unit_test(test_another_element_is_another_shard),
    };
    return cmocka_run_group_tests_name("shard_elements", tests, NULL, NULL);
}
