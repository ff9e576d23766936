/* Range cache: what is put is got back as a copy, under its whole key only; it stays within its
 * bounds and forgets what was not used. */
#include "tests/shard/test_shard_support.h"

#include "shard/filter/range_cache.h"

struct fixture {
    struct range_cache cache;
    struct arena arena;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    range_cache_init(&f->cache);
    arena_init(&f->arena, 512u << 20);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    range_cache_release(&f->cache);
    arena_release(&f->arena);
    free(f);
    return mem_live() == 0 ? 0 : -1;
}

/* `blocks` bitmaps, each with every `step`-th row; then a list of 100 rows. */
static struct rows make(struct fixture *f, size_t blocks, uint32_t step)
{
    struct rows_union u = { .arena = &f->arena };
    struct rows rows;
    for (size_t b = 0; b <= blocks; b++) {
        uint64_t *words = rows_union_words(&u, b);
        assert_non_null(words);
        for (uint32_t i = 0; i < (b < blocks ? ROWS_BLOCK : 100 * step); i += step) {
            words[i / 64] |= (uint64_t)1 << (i % 64);
        }
    }
    assert_int_equal(rows_union_finish(&u, &rows), SHOAL_OK);
    return rows;
}

static bool get(struct fixture *f, struct range_key key, struct rows *out)
{
    return range_cache_get(&f->cache, &key, &f->arena, out);
}

static void put(struct fixture *f, struct range_key key, struct rows rows)
{
    range_cache_put(&f->cache, &key, &rows);
}

static void test_what_is_put_is_got_by_its_whole_key(void **state)
{
    struct fixture *f = *state;
    const struct range_key key = { .field = 1, .changed = 2, .low = 3, .high = 4 };
    const struct rows rows = make(f, 2, 3);
    struct rows back;
    assert_false(get(f, key, &back));
    put(f, key, rows);
    assert_true(get(f, key, &back));
    assert_int_equal(back.len, rows.len);
    assert_false(back.others);
    for (uint64_t row = 0; row < 3u * ROWS_BLOCK; row += 7) {
        assert_int_equal(rows_has(&back, row), rows_has(&rows, row));
    }
    assert_int_equal(rows_count(&back), rows_count(&rows));
    assert_false(get(f, (struct range_key){ 9, 2, 3, 4 }, &back));
    assert_false(get(f, (struct range_key){ 1, 9, 3, 4 }, &back));
    assert_false(get(f, (struct range_key){ 1, 2, 9, 4 }, &back));
    assert_false(get(f, (struct range_key){ 1, 2, 3, 9 }, &back));
    put(f, key, make(f, 1, 5)); /* again */
    assert_true(get(f, key, &back));
    assert_int_equal(back.len, 2);
}

static void test_it_keeps_what_was_used_within_its_bounds(void **state)
{
    struct fixture *f = *state;
    struct rows back;
    for (uint64_t i = 0; i < 3 * RANGE_CACHE_ENTRIES; i++) {
        put(f, (struct range_key){ .field = i }, make(f, 1, 5));
        assert_true(get(f, (struct range_key){ .field = 0 }, &back)); /* used each time */
    }
    assert_true(get(f, (struct range_key){ .field = 3 * RANGE_CACHE_ENTRIES - 1 }, &back));
    assert_false(get(f, (struct range_key){ .field = 1 }, &back));
    const struct rows large = make(f, 400, 2); /* 3.2 MB */
    for (uint64_t i = 0; i < 20; i++) {
        put(f, (struct range_key){ .field = 1000 + i }, large);
        assert_true(f->cache.bytes <= RANGE_CACHE_BYTES_MAX);
    }
    assert_true(get(f, (struct range_key){ .field = 1019 }, &back));
    assert_false(get(f, (struct range_key){ .field = 1000 }, &back));
    put(f, (struct range_key){ .field = 2000 }, make(f, 600, 2)); /* too large */
    assert_false(get(f, (struct range_key){ .field = 2000 }, &back));
    put(f, (struct range_key){ .field = 2001 }, rows_all()); /* no range */
    put(f, (struct range_key){ .field = 2001 }, rows_none());
    assert_false(get(f, (struct range_key){ .field = 2001 }, &back));
}

static void test_small_sets_are_kept_and_crowd_out_one_other_at_most(void **state)
{
    struct fixture *f = *state;
    struct rows small = make(f, 0, 1);
    struct rows_block block = small.blocks[0];
    struct rows back;
    block.len = RANGE_CACHE_SMALL_ROWS - 1;
    small.blocks = &block;
    for (uint64_t i = 0; i < 3 * RANGE_CACHE_ENTRIES; i++) {
        put(f, (struct range_key){ .field = i }, i < RANGE_CACHE_ENTRIES ? make(f, 0, 1) : small);
    }
    assert_true(get(f, (struct range_key){ .field = 3 * RANGE_CACHE_ENTRIES - 1 }, &back));
    assert_int_equal(rows_count(&back), block.len);
    for (uint64_t i = 1; i < RANGE_CACHE_ENTRIES; i++) {
        assert_true(get(f, (struct range_key){ .field = i }, &back));
    }
}

static void test_without_memory_it_finds_nothing(void **state)
{
    struct fixture *f = *state;
    const struct range_key key = { .field = 1 };
    const struct rows rows = make(f, 1, 2);
    struct rows back;
    test_heap_fail_at(0);
    put(f, key, rows);
    assert_true(test_heap_fail_never() == true);
    assert_false(get(f, key, &back));
    put(f, key, rows);
    struct arena empty;
    arena_init(&empty, 16);
    assert_false(range_cache_get(&f->cache, &key, &empty, &back));
    arena_release(&empty);
    assert_true(get(f, key, &back));
}

int main(void)
{
    test_heap_install();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_what_is_put_is_got_by_its_whole_key, setup, teardown),
        cmocka_unit_test_setup_teardown(test_it_keeps_what_was_used_within_its_bounds, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_small_sets_are_kept_and_crowd_out_one_other_at_most,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_without_memory_it_finds_nothing, setup, teardown),
    };
    return cmocka_run_group_tests_name("range cache", tests, NULL, NULL);
}
