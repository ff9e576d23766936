/* The bitmaps that a segment keeps in the order of its index. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shard/segment/filter_cache.h"

#include <string.h>

#define ROWS FILTER_CACHE_ROWS_MIN
#define BYTES (ROWS / 8)

/* Each allows one half of the ordinals, and the index has its rows in reverse. */
static void test_filters_with_equally_many_matches_are_kept_side_by_side(void **state)
{
    static struct filter_cache cache;
    static uint32_t row_of[ROWS];
    static uint8_t halves[2][BYTES];
    (void)state;
    for (uint32_t bit = 0; bit < ROWS; bit++) {
        row_of[bit] = ROWS - 1 - bit;
    }
    memset(halves[0], UINT8_MAX, BYTES / 2);
    memset(halves[1] + BYTES / 2, UINT8_MAX, BYTES / 2);
    for (size_t turn = 0; turn < 6; turn++) {
        struct index_filter f = {
            .allowed = halves[turn % 2], .allowed_len = ROWS / 2, .bits_len = ROWS, .row_of = row_of
        };
        struct bits *kept = filter_cache_reorder(&cache, &f, ROWS);
        assert_int_equal(kept != NULL, turn >= 2);
        assert_memory_equal(f.allowed, halves[(turn + (kept != NULL)) % 2], BYTES);
        bits_unref(kept);
    }
    filter_cache_release(&cache);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_filters_with_equally_many_matches_are_kept_side_by_side),
    };
    return cmocka_run_group_tests_name("filter_cache", tests, NULL, NULL);
}
