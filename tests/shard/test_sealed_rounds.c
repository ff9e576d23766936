/* The rounds in which a sealed shard fetches points and records do not grow with their number. */
#include "tests/shard/test_sealed_support.h"

#define BATCHES 12
#define WANTED 100

struct fixture {
    struct rig rig;
    struct memory_source source;
    struct buf head;
    struct block_cache *cache;
    struct shard *sealed;
    struct arena arena;
};

static const struct shard_fetch payloads = { .with_payload = true };

static bool always(void *arg)
{
    (void)arg;
    return true;
}

/* The shard has payloads of the old form, which sealing converts. */
static int setup(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof(*f));
    struct rand_seeded seeded;
    assert_non_null(f);
    rand_seeded_init(&seeded, test_seed());
    rig_init(&f->rig);
    f->rig.config.schema = sample_schema();
    f->rig.config.has_earlier_peers = always;
    rig_open(&f->rig);
    sample_fill(&f->rig, &seeded.source, BATCHES);
    memory_source_init(&f->source);
    f->head = buf_make(INT32_MAX);
    f->arena = arena_make(SIZE_MAX);
    const struct seal_config config = { .sink = { memory_source_put, &f->source } };
    assert_int_equal(shard_seal(f->rig.shard, &config, &f->head, NULL), SHOAL_OK);
    return 0;
}

static void close_sealed(struct fixture *f)
{
    shard_close(TAKE(f->sealed));
    block_cache_free(TAKE(f->cache));
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    close_sealed(f);
    arena_release(&f->arena);
    buf_release(&f->head);
    memory_source_release(&f->source);
    const bool is_clean = rig_release(&f->rig);
    free(f);
    return is_clean ? 0 : -1;
}

/* Counts the rounds from zero. */
static struct shard_answer ask(struct fixture *f, struct shard_request q)
{
    struct shard_answer a;
    memory_source_reset_counts(&f->source);
    if (shard_answer(f->sealed, &q, &f->arena, &a) != SHOAL_OK) {
        fail_msg("%s", a.why.text);
    }
    return a;
}

/* With an empty cache, but for what hides points. */
static void open_cold(struct fixture *f)
{
    close_sealed(f);
    assert_int_equal(block_cache_new(f->rig.dir.path, 1U << 30, &f->cache), SHOAL_OK);
    const struct sealed_config config = {
        .source = { buf_slice(&f->head), { .source = &f->source.base, .cache = f->cache } },
        .id = 9,
        .schema = f->rig.config.schema,
        .options = f->rig.config.options,
        .dir = f->rig.dir.path,
        .clock = clock_real()
    };
    assert_int_equal(sealed_open(&config, &f->sealed, NULL), SHOAL_OK);
    (void)ask(f, (struct shard_request){ .kind = SHARD_COUNT });
}

static void test_a_fetch_by_ids_takes_two_rounds(void **state)
{
    struct fixture *f = *state;
    struct point_id ids[WANTED];
    for (uint64_t i = 0; i < WANTED; i++) {
        ids[i] = sample_id(300 + (i * 50));
    }
    open_cold(f);
    const struct shard_answer a = ask(
        f, (struct shard_request){ SHARD_FETCH, .what = payloads, .fetch = { ids, WANTED, NULL } });
    assert_int_equal(a.len, WANTED);
    assert_true(a.records[WANTED - 1].payload.len > 0);
    assert_in_range(f->source.rounds, 1, 2);
}

static void test_a_page_takes_few_rounds(void **state)
{
    struct fixture *f = *state;
    const struct point_id uuids = { .kind = POINT_ID_UUID };
    for (size_t filter = 0; filter < 2; filter++) {
        const struct shard_scroll scroll = { &uuids, WANTED - 10,
                                             filter == 0 ? NULL : test_filter(sample_filters[1]),
                                             payloads };
        open_cold(f);
        assert_int_equal(ask(f, (struct shard_request){ SHARD_SCROLL, .scroll = scroll }).len,
                         scroll.limit);
        assert_in_range(f->source.rounds, 1, 3 + (3 * filter));
    }
}

static void test_the_fetch_after_a_search_takes_no_round(void **state)
{
    struct fixture *f = *state;
    const float vector[SAMPLE_DIM] = { 0 };
    const struct shard_query search = { .vector = vector, .k = WANTED };
    struct point_id ids[WANTED];
    uint64_t rows[WANTED];
    open_cold(f);
    const struct shard_answer found = ask(f,
                                          (struct shard_request){ SHARD_SEARCH, .search = search });
    assert_int_equal(found.len, WANTED);
    assert_in_range(f->source.rounds, 1, 5);
    for (size_t i = 0; i < WANTED; i++) {
        ids[i] = found.hits[i].id;
        rows[i] = found.hits[i].row;
    }
    const struct shard_request q = { SHARD_FETCH, .what = payloads,
                                     .fetch = { ids, WANTED, rows } };
    assert_int_equal(ask(f, q).len, WANTED);
    assert_int_equal(f->source.rounds, 0);
}

int main(void)
{
    test_heap_install();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_fetch_by_ids_takes_two_rounds),
        cmocka_unit_test(test_a_page_takes_few_rounds),
        cmocka_unit_test(test_the_fetch_after_a_search_takes_no_round),
    };
    return cmocka_run_group_tests_name("sealed rounds", tests, setup, teardown);
}
