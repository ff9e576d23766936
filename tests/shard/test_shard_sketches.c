/* Segments without sketches, as earlier versions wrote them: they are searched, and built again in
 * the background where that makes them faster. And growing rows, which have screens instead. */
#define WORLD_DIM 64u
#include "tests/shard/test_shard_world.h"

#include "shard/shard_private.h"

#define ROWS 1500u

/* Of the one segment. */
static uint64_t check_segment(struct world *w, enum index_codec codec, bool lacks_sketches)
{
    struct generation *g = shard__pin(w->shard);
    assert_int_equal(g->segments_len, 1);
    const struct segment *s = g->segments[0].segment;
    const uint64_t id = segment_info(s)->id;
    assert_int_equal(segment_info(s)->spaces[0].index.codec, codec);
    assert_int_equal(segment_lacks_sketches(s, 0, INDEX_CODEC_RABITQ4), lacks_sketches);
    generation_unref(g);
    assert_int_equal(shard_verify(w->shard, NULL), SHOAL_OK);
    world_assert_model(w);
    return id;
}

static void test_lists_of_pq_are_built_again_unless_pq_was_asked_for(void **state)
{
    (void)state;
    struct world *w = world_open(test_seed(), ELEMENT_F32, DISTANCE_COSINE, INDEX_IVF_FLAT,
                                 INDEX_CODEC_PQ);
    world_upsert(w, 0, ROWS, 1);
    world_optimize(w);
    const uint64_t hash = world_hash(w);
    const uint64_t first = check_segment(w, INDEX_CODEC_PQ, true);
    world_reopen(w);
    world_await_green(w);
    assert_int_equal(check_segment(w, INDEX_CODEC_PQ, true), first);

    /* The segment is what INDEX_CODEC_AUTO once meant. */
    w->config.options.spaces[0].codec = INDEX_CODEC_AUTO;
    world_reopen(w);
    world_await_green(w);
    const uint64_t second = check_segment(w, INDEX_CODEC_RABITQ4, false);
    assert_true(hash == world_hash(w));
    world_reopen(w);
    world_await_green(w);
    assert_int_equal(check_segment(w, INDEX_CODEC_RABITQ4, false), second);
    assert_true(world_free(w));
}

static void check_exact(struct world *w)
{
    enum { K = 10 };
    const struct world_filter all = { 0 };
    for (uint32_t n = 0; n < ROWS; n += 97) {
        struct scan_hit truth[K];
        struct shard_hit hits[K];
        struct shard_plan plan;
        size_t len = 0;
        float query[WORLD_DIM];
        test_vector(&w->rand.source, DISTANCE_COSINE, WORLD_DIM, query);
        const struct shard_query q = { .vector = query, .k = K };
        assert_int_equal(shard_search(w->shard, &q, hits, &len, &plan, NULL), SHOAL_OK);
        assert_int_equal(len, world_truth(w, query, &all, K, truth));
        for (size_t i = 0; i < len; i++) {
            assert_int_equal(world_number(&hits[i].id), truth[i].row);
        }
    }
}

static void test_growing_rows_are_screened_and_found_exactly(void **state)
{
    (void)state;
    struct world *w = world_open(test_seed(), ELEMENT_F32, DISTANCE_DOT, INDEX_IVF_FLAT,
                                 INDEX_CODEC_AUTO);
    world_upsert(w, 0, ROWS, 1);
    world_delete(w, 0, ROWS, 3);
    world_upsert(w, 0, ROWS, 5);
    check_exact(w);
    world_reopen(w);
    check_exact(w);
    struct generation *g = shard__pin(w->shard);
    assert_int_equal(g->segments_len, 0);
    assert_non_null(atomic_load(&g->chunks[0].chunk->screens[0]));
    generation_unref(g);
    assert_true(world_free(w));
}

int main(void)
{
    test_heap_install();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lists_of_pq_are_built_again_unless_pq_was_asked_for),
        cmocka_unit_test(test_growing_rows_are_screened_and_found_exactly),
    };
    return cmocka_run_group_tests_name("shard_sketches", tests, NULL, NULL);
}
