/* Containers: the growing array, the hash map and the heap, each against a plain model. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/hash_map.h"
#include "base/heap.h"
#include "base/mem.h"
#include "base/order.h"
#include "tests/support/heap.h"
#include "tests/support/seed.h"

#define ITEMS 500

/* Returns the next number of a seeded series. */
static uint64_t draw(uint64_t *series)
{
    *series = hash64(series, sizeof(*series));
    return *series;
}

/* --- array ------------------------------------------------------------------------------------ */

static void insert_at_random(struct arena *arena, size_t *cap)
{
    uint64_t series = test_seed();
    uint64_t model[ITEMS];
    uint64_t *items = NULL;
    size_t len = 0;
    for (size_t n = 0; n < ITEMS; n++) {
        const size_t at = draw(&series) % (n + 1);
        memmove(&model[at + 1], &model[at], (n - at) * sizeof(*model));
        model[at] = series;
        assert_int_equal(ARRAY_INSERT(arena, items, len, cap, at, series), SHOAL_OK);
        assert_int_equal(len, n + 1);
        assert_memory_equal(items, model, len * sizeof(*items));
    }
    assert_int_equal(ARRAY_SPLICE(arena, items, len, cap, 1, model, ITEMS), SHOAL_OK);
    assert_memory_equal(items + 1, model, sizeof(model));
    assert_memory_equal(items + 1 + ITEMS, model + 1, sizeof(model) - sizeof(*model));
    mem_free(arena == NULL ? items : NULL);
}

static void test_an_array_keeps_its_order_in_each_kind_of_memory(void **state)
{
    const size_t live = test_heap_live();
    struct arena arena = arena_make(SIZE_MAX);
    (void)state;
    insert_at_random(NULL, NULL);
    insert_at_random(NULL, &(size_t){ 0 });
    insert_at_random(&arena, NULL);
    insert_at_random(&arena, &(size_t){ 0 });
    arena_release(&arena);
    assert_int_equal(test_heap_live(), live);
}

static void test_an_array_doubles_and_may_take_its_own_item(void **state)
{
    SCOPED(mem_free) uint64_t *items = NULL;
    size_t len = 0;
    size_t cap = 0;
    (void)state;
    assert_int_equal(ARRAY_RESERVE(NULL, items, len, &cap, 0), SHOAL_OK);
    assert_non_null(items);
    assert_int_equal(ARRAY_PUSH(NULL, items, len, &cap, 7), SHOAL_OK);
    while (len < ITEMS) {
        const size_t expected = len == cap ? 2 * cap : cap;
        assert_int_equal(ARRAY_PUSH(NULL, items, len, &cap, items[len - 1]), SHOAL_OK);
        assert_int_equal(cap, expected);
        assert_int_equal(items[len - 1], 7);
    }
}

static void test_an_array_that_cannot_grow_is_unchanged(void **state)
{
    SCOPED(mem_free) uint64_t *items = NULL;
    size_t len = 0;
    size_t cap = 0;
    (void)state;
    do {
        assert_int_equal(ARRAY_PUSH(NULL, items, len, &cap, len), SHOAL_OK);
    } while (len < cap);
    const size_t full = len;
    test_heap_fail_at(0);
    assert_int_equal(ARRAY_INSERT(NULL, items, len, &cap, 0, 9), SHOAL_ENOMEM);
    test_heap_fail_never();
    assert_int_equal(ARRAY_RESERVE(NULL, items, len, &cap, SIZE_MAX), SHOAL_ENOMEM);
    assert_int_equal(ARRAY_RESERVE(NULL, items, len, &cap, SIZE_MAX / 4), SHOAL_ENOMEM);
    assert_true(len == full && cap == full && items[0] == 0 && items[full - 1] == full - 1);
}

/* --- hash map --------------------------------------------------------------------------------- */

/* The cursor must give exactly the positions of this hash, in their order. */
static void expect_positions(const struct hash_map *m, const uint64_t *hashes, uint64_t hash)
{
    struct hash_cursor c = hash_map_find(m, hash);
    for (size_t i = 0; i < m->len; i++) {
        if (hashes[i] == hash) {
            assert_true(hash_map_next(&c));
            assert_int_equal(c.position, i);
        }
    }
    assert_false(hash_map_next(&c));
}

/* Few distinct hashes make long runs, some of which wrap around the end of the table. */
static void test_a_growing_map_keeps_the_order_of_equal_hashes(void **state)
{
    const size_t live = test_heap_live();
    struct arena arena = arena_make(SIZE_MAX);
    uint64_t series = test_seed();
    uint64_t hashes[ITEMS] = { 0 };
    (void)state;
    for (uint64_t distinct = 1; distinct <= 40; distinct++) {
        SCOPED(hash_map_release) struct hash_map m = { .arena = distinct % 2 ? &arena : NULL };
        expect_positions(&m, hashes, 0);
        for (size_t n = 0; n < ITEMS; n++) {
            hashes[n] = draw(&series) % distinct;
            assert_int_equal(hash_map_reserve(&m, 1), SHOAL_OK);
            hash_map_add(&m, hashes[n], n);
        }
        for (uint64_t hash = 0; hash <= distinct; hash++) {
            expect_positions(&m, hashes, hash);
        }
    }
    arena_release(&arena);
    assert_int_equal(test_heap_live(), live);
}

static void test_a_map_has_the_room_that_was_reserved_also_after_a_failure(void **state)
{
    uint64_t hashes[40] = { 0 };
    (void)state;
    for (size_t room = 1; room <= 40; room++) {
        SCOPED(hash_map_release) struct hash_map m = { .len = 0 };
        assert_int_equal(hash_map_init(&m, NULL, room), SHOAL_OK);
        for (size_t round = 0; round < 2; round++) {
            hash_map_clear(&m);
            for (size_t n = 0; n < room; n++) {
                hashes[n] = (uint64_t)(n + round) << 40;
                hash_map_add(&m, hashes[n], n);
            }
        }
        test_heap_fail_at(0);
        assert_int_equal(hash_map_reserve(&m, ITEMS), SHOAL_ENOMEM);
        test_heap_fail_never();
        assert_int_equal(hash_map_reserve(&m, SIZE_MAX), SHOAL_ENOMEM);
        for (uint64_t n = 0; n <= room; n++) {
            expect_positions(&m, hashes, n << 40);
        }
    }
}

/* --- heap ------------------------------------------------------------------------------------- */

struct heap_item {
    uint64_t key;
    size_t at;
};

static int compare_items(const void *a, const void *b, void *unused)
{
    (void)unused;
    return order_u64(a, b);
}

static void note_place(void *item, size_t at, void *unused)
{
    (void)unused;
    ((struct heap_item *)item)->at = at;
}

static void test_a_heap_stays_ordered_and_loses_nothing(void **state)
{
    struct heap_item items[ITEMS];
    const struct heap h = { items, sizeof(*items), compare_items, NULL, note_place };
    uint64_t series = test_seed();
    size_t counts[64] = { 0 };
    size_t len = 0;
    (void)state;
    for (size_t step = 0; step < ITEMS; step++) {
        const struct heap_item item = { .key = draw(&series) % 64 };
        const size_t at = len == 0 ? 0 : draw(&series) % len;
        const uint64_t action = len == 0 ? 0 : draw(&series) % 4;
        if (action < 2) {
            heap_put(h, len + 1, len, &item);
            len++;
        } else {
            counts[items[at].key]--;
            len -= action == 3;
            heap_put(h, len, at, action == 3 ? &items[len] : &item);
        }
        counts[item.key] += action != 3;
        size_t found[64] = { 0 };
        for (size_t i = 0; i < len; i++) {
            assert_true(items[i].at == i && (i == 0 || items[(i - 1) / 2].key >= items[i].key));
            found[items[i].key]++;
        }
        assert_memory_equal(found, counts, sizeof(counts));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_array_keeps_its_order_in_each_kind_of_memory),
        cmocka_unit_test(test_an_array_doubles_and_may_take_its_own_item),
        cmocka_unit_test(test_an_array_that_cannot_grow_is_unchanged),
        cmocka_unit_test(test_a_growing_map_keeps_the_order_of_equal_hashes),
        cmocka_unit_test(test_a_map_has_the_room_that_was_reserved_also_after_a_failure),
        cmocka_unit_test(test_a_heap_stays_ordered_and_loses_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
