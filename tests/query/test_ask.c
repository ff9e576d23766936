/* Which share each shard is told, and which are asked again. The shards are stand-ins: one that is
 * told a share gives SHARED_HITS hits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "query/ask.h"
#include "query/channel_ops.h"

#define SHARDS 4
#define K 6u
#define SHARED_HITS 3u

struct stand_in {
    struct channel base;
    struct shard_hit hits[K];
    size_t len;
    float share; /* of the first request */
    unsigned asked;
    bool fails_again;
};

struct fixture {
    struct stand_in shards[SHARDS];
    struct collection *collection;
    struct arena arena;
    struct query_coverage coverage;
    struct ask ask;
};

static void begin(struct channel *ch, struct channel_call *call)
{
    struct stand_in *s = (struct stand_in *)ch;
    const float share = call->request.search.share;
    s->share = s->asked++ == 0 ? share : s->share;
    if (s->fails_again && s->asked > 1) {
        call->result.rc = SHOAL_EUNAVAILABLE;
    } else {
        call->result.plan.has_more = share > 0 && s->len >= SHARED_HITS;
        call->result.len = call->result.plan.has_more ? SHARED_HITS : s->len;
        call->result.hits = s->hits;
    }
    channel__finish(call);
}

static void keep(struct channel *ch)
{
    (void)ch;
}

static const struct channel_ops ops = { .begin = begin, .free = keep };

static int setup(void **state)
{
    struct fixture *f = mem_calloc(1, sizeof(*f));
    arena_init(&f->arena, 1U << 20);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    fanout_release(&f->ask.fanout);
    collection_unref(f->collection);
    arena_release(&f->arena);
    mem_free(f);
    return mem_live() == 0 ? 0 : -1;
}

/* The shard has so many points, whose scores fall by `step` from `best`. */
static void fill(struct fixture *f, size_t shard, size_t len, float best, float step)
{
    struct stand_in *s = &f->shards[shard];
    s->len = len;
    for (size_t i = 0; i < len; i++) {
        s->hits[i] = (struct shard_hit){ .id = point_id_num(shard * K + i),
                                         .score = best - step * (float)i };
    }
}

static void search(struct fixture *f, struct collection_shard shards[SHARDS])
{
    static const float vector[] = { 1, 0 };
    const struct schema schema = schema_single(2, DISTANCE_DOT);
    for (size_t i = 0; i < SHARDS; i++) {
        f->shards[i].base.ops = &ops;
        shards[i].id = i + 1;
        shards[i].channel = &f->shards[i].base;
    }
    const struct collection_config config = { .name = SLICE_LIT("c"),
                                              .schema = &schema,
                                              .shards_len = SHARDS,
                                              .shards = shards,
                                              .keyed = shards[0].key != NULL };
    struct missing_shards missing = { 0 };
    const struct query_context ctx = {
        .clock = clock_real(), .deadline_ns = UINT64_MAX, .partial = &missing, .arena = &f->arena
    };
    const struct shard_query q = { .vector = vector, .k = K };
    assert_int_equal(collection_new(&config, &f->collection), SHOAL_OK);
    coverage_begin(&f->coverage, f->collection);
    assert_int_equal(ask_search(&f->ask, f->collection, &ctx, &q, &(struct shard_fetch){ 0 }),
                     SHOAL_OK);
    fanout_run(&f->ask.fanout);
    assert_int_equal(ask_take(&f->ask, &ctx, &f->coverage, NULL), SHOAL_OK);
}

static void assert_asked(const struct fixture *f, const unsigned times[SHARDS])
{
    for (size_t i = 0; i < SHARDS; i++) {
        assert_int_equal(f->shards[i].asked, times[i]);
    }
}

static void test_a_shard_has_the_share_of_its_slots(void **state)
{
    struct fixture *f = *state;
    search(f, (struct collection_shard[]){ { .slots_end = COLLECTION_SLOTS / 8 },
                                           { .slots_end = COLLECTION_SLOTS / 4 },
                                           { .slots_end = COLLECTION_SLOTS / 2 },
                                           { .slots_end = COLLECTION_SLOTS } });
    static const float shares[SHARDS] = { 0.125F, 0.125F, 0.25F, 0.5F };
    for (size_t i = 0; i < SHARDS; i++) {
        assert_float_equal(f->shards[i].share, shares[i], 0);
    }
}

static void test_the_shards_of_one_key_may_have_all_hits(void **state)
{
    struct fixture *f = *state;
    search(f, (struct collection_shard[]){
                  { .key = "1" }, { .key = "2" }, { .key = "2" }, { .key = "3" } });
    static const float shares[SHARDS] = { 0, 0.5F, 0.5F, 0 };
    for (size_t i = 0; i < SHARDS; i++) {
        assert_float_equal(f->shards[i].share, shares[i], 0);
    }
}

static void test_evenly_spread_hits_take_one_round(void **state)
{
    struct fixture *f = *state;
    for (size_t i = 0; i < SHARDS; i++) {
        fill(f, i, K, 100 - (float)i, SHARDS);
    }
    search(f, (struct collection_shard[SHARDS]){ 0 });
    assert_asked(f, (unsigned[]){ 1, 1, 1, 1 });
    assert_int_equal(f->ask.len, K);
    assert_float_equal(f->ask.hits[K - 1].score, 100 - (K - 1), 0);
}

static void test_only_a_shard_whose_hits_all_won_is_asked_again(void **state)
{
    struct fixture *f = *state;
    fill(f, 0, K, 50, 10);
    fill(f, 1, SHARED_HITS - 1, 60, 1);
    fill(f, 2, K, 100, 1);
    fill(f, 3, K, 10, 1);
    search(f, (struct collection_shard[SHARDS]){ 0 });
    assert_asked(f, (unsigned[]){ 1, 1, 2, 1 });
    assert_int_equal(f->ask.len, K);
    for (size_t i = 0; i < K; i++) {
        assert_int_equal(f->ask.hits[i].shard, 2);
    }
}

static void test_a_short_result_is_filled_up(void **state)
{
    struct fixture *f = *state;
    fill(f, 1, K, 100, 1);
    search(f, (struct collection_shard[SHARDS]){ 0 });
    assert_asked(f, (unsigned[]){ 1, 2, 1, 1 });
    assert_int_equal(f->ask.len, K);
}

static void test_a_shard_that_fails_the_second_time_is_missing(void **state)
{
    struct fixture *f = *state;
    fill(f, 1, K, 100, 1);
    fill(f, 2, 1, 50, 1);
    f->shards[1].fails_again = true;
    search(f, (struct collection_shard[SHARDS]){ 0 });
    assert_int_equal(f->coverage.answered, SHARDS - 1);
    assert_int_equal(f->ask.len, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_shard_has_the_share_of_its_slots),
        TEST(test_the_shards_of_one_key_may_have_all_hits),
        TEST(test_evenly_spread_hits_take_one_round),
        TEST(test_only_a_shard_whose_hits_all_won_is_asked_again),
        TEST(test_a_short_result_is_filled_up),
        TEST(test_a_shard_that_fails_the_second_time_is_missing),
    };
    return cmocka_run_group_tests_name("query/ask", tests, NULL, NULL);
}
