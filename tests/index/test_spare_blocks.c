/* Large blocks are used again, up to a number of them; small ones are not kept. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "index/spare_blocks.h"

static void test_large_blocks_are_used_again(void **state)
{
    (void)state;
    const size_t before = mem_live();
    struct spare_blocks s = { .len = SPARE_BYTES_MIN };
    void *blocks[SPARE_BLOCKS_MAX + 1];
    for (int round = 0; round < 2; round++) {
        for (size_t i = 0; i <= SPARE_BLOCKS_MAX; i++) {
            blocks[i] = spare_blocks_take(&s);
            assert_non_null(blocks[i]);
        }
        assert_int_equal(mem_live(), before + SPARE_BLOCKS_MAX + 1);
        assert_int_equal(spare_blocks_bytes(&s), 0);
        for (size_t i = 0; i <= SPARE_BLOCKS_MAX; i++) {
            spare_blocks_give(&s, blocks[i]);
        }
        assert_int_equal(spare_blocks_bytes(&s), SPARE_BLOCKS_MAX * SPARE_BYTES_MIN);
    }
    spare_blocks_release(&s);
    assert_int_equal(mem_live(), before);
}

static void test_small_blocks_are_freed(void **state)
{
    (void)state;
    const size_t before = mem_live();
    struct spare_blocks s = { .len = SPARE_BYTES_MIN - 1 };
    spare_blocks_give(&s, spare_blocks_take(&s));
    assert_int_equal(mem_live(), before);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_large_blocks_are_used_again),
        cmocka_unit_test(test_small_blocks_are_freed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
