/* Options that change on an open shard: what is sealed is built anew, and nothing else changes. */
#include "tests/shard/test_shard_world.h"

#include "base/thread.h"
#include "shard/shard_private.h"
#include "shard/upkeep/build_plan.h"

#define ROWS 3000u

static uint64_t seed;

static int setup(void **state)
{
    struct world *w = world_new(seed);
    w->config.options.spaces[0].ef_construction = 0; /* as in the options that the tests set */
    *state = w;
    world_open_shard(w);
    world_upsert(w, 0, ROWS, 1);
    world_optimize(w);
    return 0;
}

static int teardown(void **state)
{
    return world_free(*state) ? 0 : -1;
}

/* The one space of the i-th segment. */
static struct segment_space space_of(struct world *w, size_t i)
{
    struct generation *g = shard__pin(w->shard);
    assert_true(i < g->segments_len);
    const struct segment_manifest *m = segment_info(g->segments[i].segment);
    assert_int_equal(m->spaces_len, 1);
    const struct segment_space space = m->spaces[0];
    generation_unref(g);
    return space;
}

static void set(struct world *w, struct space_options options)
{
    w->config.options.spaces[0] = options;
    w->config.options.revision++;
    shard_set_options(w->shard, &w->config.options);
    assert_int_equal(world_info(w).revision, w->config.options.revision);
}

static void test_another_codec_leaves_the_graph_as_it_is(void **state)
{
    struct world *w = *state;
    world_delete(w, 5, ROWS, 7); /* fewer than would have the segment written anew */
    const uint64_t hash = world_hash(w);
    const struct segment_space before = space_of(w, 0);
    static const enum index_codec codecs[] = { INDEX_CODEC_SQ8, INDEX_CODEC_RABITQ4,
                                               INDEX_CODEC_NONE };
    for (size_t i = 0; i < 3; i++) {
        set(w, (struct space_options){ .index = INDEX_HNSW, .codec = codecs[i] });
        world_await_green(w);
        const struct segment_space now = space_of(w, 0);
        assert_int_equal(now.index.codec, codecs[i]);
        assert_int_equal(now.parts[SPACE_CODES].len > 0, codecs[i] != INDEX_CODEC_NONE);
        for (int p = SPACE_VECTORS; p <= SPACE_INDEX; p++) {
            assert_int_equal(now.parts[p].len, before.parts[p].len);
            assert_true(now.parts[p].checksum == before.parts[p].checksum);
        }
        assert_true(world_info(w).dead_rows > 0);
        assert_int_equal(world_files(w), 1);
        assert_true(hash == world_hash(w));
        assert_int_equal(shard_verify(w->shard, NULL), SHOAL_OK);
        world_assert_model(w);
        world_reopen(w);
        world_assert_model(w);
    }
}

static void test_another_index_is_built(void **state)
{
    struct world *w = *state;
    static const struct space_options wanted[] = {
        { .index = INDEX_IVF_FLAT, .nlist = 20 },
        { .index = INDEX_IVF_FLAT, .nlist = 30, .codec = INDEX_CODEC_PQ },
        { .index = INDEX_FLAT },
        { .index = INDEX_HNSW, .m = 8 },
        { .index = INDEX_HNSW, .m = 8, .ef_construction = 60 },
    };
    const uint64_t hash = world_hash(w);
    for (size_t i = 0; i < sizeof(wanted) / sizeof(wanted[0]); i++) {
        set(w, wanted[i]);
        world_await_green(w);
        const struct segment_space now = space_of(w, 0);
        assert_int_equal(now.index.kind, wanted[i].index);
        assert_int_equal(now.index.codec, wanted[i].codec);
        assert_true(wanted[i].index != INDEX_IVF_FLAT || now.index.nlist == wanted[i].nlist);
        assert_true(wanted[i].m == 0 || now.index.m == wanted[i].m);
        assert_true(hash == world_hash(w));
        world_assert_model(w);
    }
}

/* What only searches look at builds nothing. */
static void test_search_settings_hold_at_once(void **state)
{
    struct world *w = *state;
    const struct shard_info before = world_info(w);
    struct generation *g = shard__pin(w->shard);
    set(w, (struct space_options){ .index = INDEX_HNSW, .ef = 300, .recall_target = 0.9f });
    assert_int_equal(world_info(w).status, SHARD_GREEN);
    struct generation *now = shard__pin(w->shard);
    assert_ptr_equal(g->segments[0].segment, now->segments[0].segment);
    generation_unref(now);
    generation_unref(g);
    assert_int_equal(world_info(w).segments, before.segments);
    struct shard_hit hits[10];
    struct shard_plan plan;
    size_t n = 0;
    const struct shard_query q = { .vector = w->points[0].vector, .k = 10 };
    assert_int_equal(shard_search(w->shard, &q, hits, &n, &plan, NULL), SHOAL_OK);
    assert_true(plan.recall > 0);
}

static void test_options_at_opening_count_as_much(void **state)
{
    struct world *w = *state;
    w->config.options.spaces[0] = (struct space_options){ .index = INDEX_FLAT };
    world_reopen(w);
    world_await_green(w);
    assert_int_equal(space_of(w, 0).index.kind, INDEX_FLAT);
    world_assert_model(w);
}

struct searcher {
    struct world *w;
    struct thread thread;
    float query[WORLD_DIM];
    atomic_bool stop;
    uint64_t searches;
    uint64_t wrong; /* an assertion would not end the test from here */
};

static void search_on(void *arg)
{
    struct searcher *s = arg;
    while (!atomic_load(&s->stop)) {
        struct shard_hit hits[10];
        struct shard_plan plan;
        size_t n = 0;
        const struct shard_query q = { .vector = s->query,
                                       .k = 10,
                                       .params.exact = s->searches % 2 == 0 };
        /* A winner that is deleted while the search is under way is left out. */
        s->wrong += shard_search(s->w->shard, &q, hits, &n, &plan, NULL) != SHOAL_OK || n < 8;
        s->searches++;
    }
}

static void test_reads_and_writes_go_on_meanwhile(void **state)
{
    struct world *w = *state;
    struct searcher s = { .w = w };
    memcpy(s.query, w->points[0].vector, sizeof(s.query));
    assert_int_equal(thread_start(&s.thread, "searcher", search_on, &s, NULL), SHOAL_OK);
    for (uint32_t round = 0; round < 12; round++) {
        static const enum index_codec codecs[] = { INDEX_CODEC_SQ8, INDEX_CODEC_RABITQ4 };
        set(w, (struct space_options){ .index = round % 3 == 0 ? INDEX_IVF_FLAT : INDEX_HNSW,
                                       .codec = codecs[round % 2] });
        world_upsert(w, round, ROWS, 41); /* some of these lie in what is being built */
        world_delete(w, round + 1, ROWS, 97);
    }
    world_await_green(w);
    atomic_store(&s.stop, true);
    thread_join(&s.thread);
    assert_true(s.searches > 0);
    assert_int_equal(s.wrong, 0);
    world_assert_model(w);
    const uint64_t hash = world_hash(w);
    world_reopen(w);
    assert_true(hash == world_hash(w));
    world_assert_model(w);
}

static void test_closing_in_the_middle_is_made_good_later(void **state)
{
    struct world *w = *state;
    for (uint32_t round = 0; round < 6; round++) {
        set(w, (struct space_options){ .index = INDEX_HNSW,
                                       .codec = round % 2 == 0 ? INDEX_CODEC_SQ8
                                                               : INDEX_CODEC_RABITQ4 });
        world_reopen(w);
    }
    world_await_green(w);
    assert_int_equal(space_of(w, 0).index.codec, INDEX_CODEC_RABITQ4);
    assert_int_equal(world_files(w), 1);
    world_assert_model(w);
}

int main(void)
{
    test_heap_install();
    seed = test_seed();
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_another_codec_leaves_the_graph_as_it_is),
        CASE(test_another_index_is_built),
        CASE(test_search_settings_hold_at_once),
        CASE(test_options_at_opening_count_as_much),
        CASE(test_reads_and_writes_go_on_meanwhile),
        CASE(test_closing_in_the_middle_is_made_good_later),
    };
#undef CASE
    return cmocka_run_group_tests_name("shard_options", tests, NULL, NULL);
}
