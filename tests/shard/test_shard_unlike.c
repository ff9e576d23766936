/* The promised recall holds for queries that are unlike the rows, from the first one on. The rows
 * lie in tight clusters, so their curves ask for next to no effort. No feedback helps, since the
 * shard has no metrics. */
#define WORLD_DIM 64U
#include "tests/shard/test_shard_world.h"

#define QUESTIONS 100U
#define K_MAX 30U
#define PATIENT "until no more hits came"

struct outcome {
    double recall;
    uint32_t patient; /* searches */
};

static struct world *open_filled(enum index_kind index, enum distance distance)
{
    struct world *w = world_new(test_seed());
    w->config.schema.spaces[0].distance = distance;
    /* With more links, a walk among so few rows would be a scan. */
    w->config.options.spaces[0] = (struct space_options){
        .index = index, .codec = INDEX_CODEC_AUTO, .m = 4, .ef_construction = 40
    };
    world_open_shard(w);
    world_upsert(w, 0, WORLD_POINTS, 1);
    world_optimize(w);
    return w;
}

static void close_filled(struct world *w)
{
    world_close(w);
    assert_true(world_free(w));
}

static struct outcome ask(struct world *w, struct shard_query q, bool is_like_rows)
{
    const enum distance distance = w->config.schema.spaces[0].distance;
    struct outcome out = { .recall = 0 };
    for (uint32_t i = 0; i < QUESTIONS; i++) {
        float vector[WORLD_DIM];
        struct shard_hit hits[K_MAX];
        struct shard_hit truth[K_MAX];
        struct shard_plan plan;
        size_t n = 0;
        if (is_like_rows) {
            test_clustered(&w->rand.source, distance, WORLD_DIM, w->centers, WORLD_CENTERS, vector);
        } else {
            test_vector(&w->rand.source, distance, WORLD_DIM, vector);
        }
        q.vector = vector;
        struct shard_query exact = q;
        exact.params.exact = true;
        assert_int_equal(shard_search(w->shard, &exact, truth, &n, &plan, NULL), SHOAL_OK);
        assert_int_equal(shard_search(w->shard, &q, hits, &n, &plan, NULL), SHOAL_OK);
        assert_int_equal(n, q.k);
        for (size_t j = 0; j < n * n; j++) {
            const bool is_met = point_id_compare(&hits[j / n].id, &truth[j % n].id) == 0;
            out.recall += (double)is_met / (QUESTIONS * q.k);
        }
        out.patient += strstr(plan.text, PATIENT) != NULL;
    }
    print_message("recall@%u %.3f, %u patient\n", q.k, out.recall, out.patient);
    return out;
}

static void test_every_index_and_distance_keeps_the_recall(void **state)
{
    (void)state;
    static const struct {
        enum index_kind index;
        enum distance distance;
    } kinds[] = { { INDEX_IVF_FLAT, DISTANCE_COSINE },
                  { INDEX_IVF_FLAT, DISTANCE_DOT },
                  { INDEX_IVF_FLAT, DISTANCE_EUCLID },
                  { INDEX_IVF_FLAT, DISTANCE_MANHATTAN },
                  { INDEX_HNSW, DISTANCE_COSINE } };
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        struct world *w = open_filled(kinds[i].index, kinds[i].distance);
        const struct shard_query stated = { .k = 10, .params.min_recall = 0.99F };
        assert_true(ask(w, (struct shard_query){ .k = 10 }, false).recall >= 0.95);
        assert_true(ask(w, stated, false).recall >= 0.98);
        assert_in_range(ask(w, (struct shard_query){ .k = 10 }, true).patient, 0, 5);
        close_filled(w);
    }
}

static void test_every_kind_of_search_keeps_the_recall(void **state)
{
    (void)state;
    struct world *w = open_filled(INDEX_IVF_FLAT, DISTANCE_COSINE);
    world_delete(w, 0, WORLD_POINTS, 50);
    world_reopen(w); /* What tells such queries apart is not stored. */
    const struct shard_query searches[] = {
        { .k = 1 },
        { .k = K_MAX },
        { .k = 10, .filter = test_filter("{\"must_not\":{\"has_id\":[2]}}") },
    };
    for (size_t i = 0; i < sizeof(searches) / sizeof(searches[0]); i++) {
        assert_true(ask(w, searches[i], false).recall >= 0.95);
    }
    const struct shard_query all = { .k = 10, .params.min_recall = 1 };
    assert_true(ask(w, all, false).recall > 0.9995);
    const struct shard_query named = { .k = 10, .params.nprobe = 1 };
    assert_int_equal(ask(w, named, false).patient, 0);
    test_filters_free();
    close_filled(w);
}

int main(void)
{
    test_heap_install();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_index_and_distance_keeps_the_recall),
        cmocka_unit_test(test_every_kind_of_search_keeps_the_recall),
    };
    return cmocka_run_group_tests_name("shard unlike", tests, NULL, NULL);
}
