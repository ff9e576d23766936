/* Sampling: the recall that is counted is that of the searches that were asked. */
#include "tests/shard/test_search_support.h"
#include "tests/shard/test_shard_world.h"

#include "base/metrics.h"
#include "shard/search/effort.h"
#include "shard/segment/segment_file.h"
#include "shard/shard_private.h"
#include "shard/shard_view.h"

#define K 10u
#define POINTS 3000u

static int setup(void **state)
{
    struct world *w = world_new(test_seed());
    assert_int_equal(metrics_new(&w->config.metrics), SHOAL_OK);
    w->config.collection = "books";
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;
    world_close(w);
    metrics_free(w->config.metrics);
    return world_free(w) ? 0 : -1;
}

static void search(struct world *w, uint32_t point, uint32_t ef, const char *filter, bool exact)
{
    struct shard_hit hits[K];
    struct shard_plan plan;
    struct errbuf why = { 0 };
    size_t n = 0;
    const struct shard_query q = { .vector = w->points[point].vector,
                                   .k = K,
                                   .params.ef = ef,
                                   .params.exact = exact,
                                   .filter = test_filter(filter),
                                   .deadline_ns = world_seconds_from_now(60) };
    if (shard_search(w->shard, &q, hits, &n, &plan, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
}

static uint64_t sampled(const struct world *w)
{
    return metric_counter_value(w->shard->metrics.recall_sampled);
}

static uint64_t found(const struct world *w)
{
    return metric_counter_value(w->shard->metrics.recall_found);
}

/* The next search is kept, however soon. */
static void hurry(struct world *w)
{
    recall_sampler_wait(&w->shard->sampler);
    atomic_store(&w->shard->sampler.next_ns, 0);
}

static void test_searches_are_measured_beside_a_scan(void **state)
{
    struct world *w = *state;
    world_open_shard(w);
    world_upsert(w, 0, POINTS, 1);
    world_optimize(w);
    for (uint32_t i = 0; i < 20; i++) {
        hurry(w);
        search(w, i * 7, 400, "", false);
    }
    recall_sampler_wait(&w->shard->sampler);
    assert_int_equal(sampled(w), 20 * K);
    assert_true(found(w) >= 20 * K * 95 / 100 && found(w) <= 20 * K);
    /* Once in a while only; and nothing that is exact anyway. */
    search(w, 1, 100, "", false);
    recall_sampler_wait(&w->shard->sampler);
    assert_int_equal(sampled(w), 20 * K);
    static const char half[] = "{\"must\":[{\"key\":\"half\",\"match\":{\"value\":1}}]}";
    const struct slice index = SLICE_LIT("{\"field_name\":\"half\",\"field_schema\":\"integer\"}");
    world_write(w, &(struct op){ .kind = OP_CREATE_INDEX, .payloads = &index });
    hurry(w);
    search(w, 1, 0, "", true);
    search(w, 1, 0, half, false); /* few match: a scan */
    recall_sampler_wait(&w->shard->sampler);
    assert_int_equal(sampled(w), 20 * K);
    struct buf text;
    buf_init(&text, 1u << 20);
    assert_int_equal(metrics_print(w->config.metrics, &text), SHOAL_OK);
    (void)buf_append_char(&text, '\0');
    assert_non_null(strstr(text.data, "shoal_recall_neighbours_sampled_total{shard=\"7\","
                                      "collection=\"books\"} 200\n"));
    buf_release(&text);
}

static void test_a_shard_with_a_share_is_measured_at_that_depth(void **state)
{
    struct world *w = *state;
    struct shard_hit hits[K];
    struct shard_plan plan;
    size_t n = 0;
    world_open_shard(w);
    world_upsert(w, 0, 5000, 1);
    world_optimize(w);
    const struct shard_query q = { .vector = w->points[3].vector, .k = K, .share = 0.125f };
    assert_int_equal(shard_search(w->shard, &q, hits, &n, &plan, NULL), SHOAL_OK);
    recall_sampler_wait(&w->shard->sampler);
    assert_true(plan.has_more);
    assert_in_range(n, 3, K - 1);
    assert_int_equal(sampled(w), 2);
    assert_int_equal(found(w), 2);
}

static void search_sampled(struct world *w, const struct shard_query *q, struct shard_hit *hits)
{
    struct shard_plan plan;
    size_t n = 0;
    hurry(w);
    assert_int_equal(shard_search(w->shard, q, hits, &n, &plan, NULL), SHOAL_OK);
    assert_int_equal(n, q->k);
    assert_true(q->params.exact || plan.segments > 0);
    recall_sampler_wait(&w->shard->sampler);
}

static void search_unsampled(struct world *w, const struct shard_query *q, struct shard_hit *hits)
{
    struct shard_plan plan;
    size_t n = 0;
    recall_sampler_wait(&w->shard->sampler);
    atomic_store(&w->shard->sampler.next_ns, UINT64_MAX);
    assert_int_equal(shard_search(w->shard, q, hits, &n, &plan, NULL), SHOAL_OK);
    assert_int_equal(n, q->k);
}

/* In thousandths, over so many times the samples of a mean. */
static uint32_t recall_of(struct world *w, struct shard_query like, uint32_t rounds,
                          typeof(search_sampled) *ask)
{
    const uint32_t k = like.k;
    uint32_t met = 0;
    for (uint32_t i = 0; i < rounds * EFFORT_SAMPLES_MIN; i++) {
        float vector[WORLD_DIM];
        struct shard_hit hits[EFFORT_K_MAX];
        struct shard_hit truth[EFFORT_K_MAX];
        struct shard_query q = like;
        test_clustered(&w->rand.source, DISTANCE_COSINE, WORLD_DIM, w->centers, WORLD_CENTERS,
                       vector);
        q.vector = vector;
        ask(w, &q, hits);
        q.params.exact = true;
        ask(w, &q, truth);
        for (uint32_t hit = 0; hit < k; hit++) {
            met += hits[hit].score >= truth[k - 1].score - 1e-6f;
        }
    }
    return 1000 * met / (rounds * EFFORT_SAMPLES_MIN * k);
}

static void open_lists(struct world *w)
{
    w->config.options.spaces[0] = (struct space_options){ .index = INDEX_IVF_FLAT };
    world_open_shard(w);
    world_upsert(w, 0, WORLD_POINTS, 1);
    world_optimize(w);
}

/* As if the rows had been far easier to find than the hits of the queries are. */
static void flatter_curve(struct world *w)
{
    struct generation *g = shard__pin(w->shard);
    struct recall_curve *c = &g->segments[0].segment->spaces[0].recall;
    for (size_t depth = 0; depth < RECALL_DEPTHS; depth++) {
        memmove(c->found[depth], c->found[depth] + 3, (RECALL_STEPS - 3) * sizeof(uint16_t));
    }
    generation_unref(g);
}

static void test_the_effort_follows_the_queries(void **state)
{
    struct world *w = *state;
    open_lists(w);
    flatter_curve(w);
    const struct shard_query searches[] = { { .k = K },
                                            { .k = EFFORT_K_MAX },
                                            { .k = K, .params.min_recall = 0.95f } };
    for (size_t i = 0; i < sizeof(searches) / sizeof(searches[0]); i++) {
        assert_in_range(recall_of(w, searches[i], 1, search_unsampled), 0, 930);
        (void)recall_of(w, searches[i], 5, search_sampled);
        assert_in_range(recall_of(w, searches[i], 15, search_sampled), 950, 980);
    }
}

/* As if the rows had been far harder to find. */
static void belittle_curve(struct world *w)
{
    struct generation *g = shard__pin(w->shard);
    struct recall_curve *c = &g->segments[0].segment->spaces[0].recall;
    for (size_t depth = 0; depth < RECALL_DEPTHS; depth++) {
        memmove(c->found[depth] + 5, c->found[depth], (RECALL_STEPS - 5) * sizeof(uint16_t));
        memset(c->found[depth], 0, 5 * sizeof(uint16_t));
    }
    generation_unref(g);
}

static uint32_t nprobe_of(struct world *w, struct shard_query q, struct search_aim aim)
{
    struct stepper s;
    q.vector = w->points[0].vector;
    stepper_open(&s, w->shard, &q, aim);
    const uint32_t nprobe = s.plan.reads[0].query.nprobe;
    stepper_close(&s);
    return nprobe;
}

/* Of so many queries near the clusters, with this much noise in each component. */
static uint32_t count_repeated(struct world *w, uint32_t queries, float noise,
                               enum search_repeat reason)
{
    uint32_t repeated = 0;
    for (uint32_t i = 0; i < queries; i++) {
        float vector[WORLD_DIM];
        for (uint32_t j = 0; j < WORLD_DIM; j++) {
            vector[j] = w->centers[(i % WORLD_CENTERS * WORLD_DIM) + j] +
                        (noise * test_normal(&w->rand.source));
        }
        const struct shard_query q = { .vector = vector, .k = K };
        struct shard_hit hits[K];
        struct stepper s;
        stepper_open(&s, w->shard, &q, (struct search_aim){ .is_hard = false });
        repeated += stepper_step(&s, hits).repeat == reason;
        stepper_close(&s);
    }
    return repeated;
}

static void test_the_effort_falls_only_for_what_was_measured(void **state)
{
    struct world *w = *state;
    const struct shard_query plain = { .k = K };
    const struct search_aim first = { .is_hard = false };
    open_lists(w);
    belittle_curve(w);
    const uint32_t full = nprobe_of(w, plain, first);
    assert_int_equal(count_repeated(w, 100, 0.8F, SEARCH_QUERY_IS_HARD), 0);
    (void)recall_of(w, plain, 10, search_sampled);
    assert_in_range(nprobe_of(w, plain, first), 1, full / 3);
    assert_in_range(recall_of(w, plain, 15, search_unsampled), 950, 1000);
    assert_in_range(count_repeated(w, 100, 0.4F, SEARCH_QUERY_IS_HARD), 0, 10);
    assert_in_range(count_repeated(w, 100, 0.8F, SEARCH_QUERY_IS_HARD), 11, 100);

    const struct shard_query filtered = {
        .k = K, .filter = test_filter("{\"must_not\":{\"has_id\":[2]}}")
    };
    assert_int_equal(nprobe_of(w, plain, (struct search_aim){ .is_hard = true }), full);
    assert_int_equal(nprobe_of(w, plain, (struct search_aim){ .purpose.flow = 1 }), full);
    assert_int_equal(nprobe_of(w, (struct shard_query){ .k = K - 1 }, first), full);
    assert_true(nprobe_of(w, filtered, first) >= full);

    const struct search_aim no_discount = { .purpose.trial_factor = 1 };
    world_upsert(w, 0, WORLD_POINTS, 2);
    world_optimize(w);
    assert_int_equal(world_info(w).segments, 1);
    assert_int_equal(nprobe_of(w, plain, first), nprobe_of(w, plain, no_discount));
    world_reopen(w);
    assert_int_equal(nprobe_of(w, plain, first), nprobe_of(w, plain, no_discount));
}

static void test_other_searches_give_no_feedback(void **state)
{
    struct world *w = *state;
    open_lists(w);
    const struct shard_query others[] = {
        { .k = K, .params.nprobe = 1 },
        { .k = K, .params.ef = K },
        { .k = K, .params.min_recall = 0.5f }, /* It has a factor of its own. */
        { .k = K, .params.miss_weight = 2 },
        { .k = K, .params.oversampling = 1 },
        { .k = K, .filter = test_filter("{\"must_not\":{\"has_id\":[2]}}") },
        { .k = EFFORT_K_MAX + 1 },
    };
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        struct shard_hit hits[EFFORT_K_MAX + 1];
        struct shard_query q = others[i];
        q.vector = w->points[0].vector;
        for (uint32_t sample = 0; sample < EFFORT_SAMPLES_MIN; sample++) {
            search_sampled(w, &q, hits);
        }
        assert_int_equal(sampled(w), (i + 1) * EFFORT_SAMPLES_MIN * K);
        const struct effort_kind kind = { .k = q.k, .recall = EFFORT_RECALL_DEFAULT };
        assert_true(effort_feedback_advise(&w->shard->feedback, &kind).factor == 1);
    }
}

static void test_a_sample_counts_beside_writes(void **state)
{
    struct world *w = *state;
    world_open_shard(w);
    world_upsert(w, 0, POINTS, 1);
    world_optimize(w);
    struct generation *g = shard__pin(w->shard);
    struct shard_hit hits[K] = { 0 };
    const struct shard_query q = { .vector = w->points[3].vector, .k = K };
    struct shard_plan plan;
    size_t n = 0;
    struct shard_query exact = q;
    exact.params.exact = true;
    assert_int_equal(shard_search(w->shard, &exact, hits, &n, &plan, NULL), SHOAL_OK);
    const uint32_t second = world_number(&hits[1].id);
    const uint32_t fifth = world_number(&hits[4].id);
    world_delete(w, second, second + 1, 1);
    world_put(w, &fifth, 1);
    const struct recall_answer overtaken = { .q = &q,
                                             .vector_bytes = sizeof(w->points[3].vector),
                                             .distance = g->schema.spaces[0].distance,
                                             .hits = hits,
                                             .len = K,
                                             .applied = g->applied,
                                             .gives_feedback = true,
                                             .kind = { .k = K, .recall = EFFORT_RECALL_DEFAULT } };
    shard__offer_sample(w->shard, &overtaken);
    recall_sampler_wait(&w->shard->sampler);
    assert_int_equal(sampled(w), K - 2);
    assert_int_equal(found(w), K - 2);
    generation_unref(g);
}

static void test_closing_waits_for_what_is_kept(void **state)
{
    struct world *w = *state;
    world_open_shard(w);
    world_upsert(w, 0, POINTS, 1);
    world_optimize(w);
    for (uint32_t i = 0; i < 30; i++) {
        atomic_store(&w->shard->sampler.next_ns, 0);
        search(w, i, 50, "", false);
        world_reopen(w);
    }
}

/* Whoever closes the shard waits for the scan, which may take seconds on a busy machine. */
static void test_closing_ends_a_scan_early(void **state)
{
    struct world *w = *state;
    struct shard_hit hits[K];
    struct shard_plan plan;
    size_t n = 0;
    world_open_shard(w);
    world_upsert(w, 0, POINTS, 1);
    const struct shard_query q = { .vector = w->points[3].vector, .k = K, .params.exact = true };
    assert_int_equal(shard_search(w->shard, &q, hits, &n, &plan, NULL), SHOAL_OK);
    atomic_store(&w->shard->closing, true); /* as shard_close begins */
    assert_int_equal(shard_search(w->shard, &q, hits, &n, &plan, NULL), SHOAL_ECANCELED);
}

int main(void)
{
    test_heap_install();
#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_searches_are_measured_beside_a_scan),
        CASE(test_a_shard_with_a_share_is_measured_at_that_depth),
        CASE(test_the_effort_follows_the_queries),
        CASE(test_the_effort_falls_only_for_what_was_measured),
        CASE(test_other_searches_give_no_feedback),
        CASE(test_a_sample_counts_beside_writes),
        CASE(test_closing_waits_for_what_is_kept),
        CASE(test_closing_ends_a_scan_early),
    };
    return cmocka_run_group_tests_name("shard sample", tests, NULL, NULL);
}
