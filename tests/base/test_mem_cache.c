#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "base/mem_cache.h"

#include <string.h>

#define LARGE ((size_t)1 << 20)

static unsigned announced;

static void announce(void)
{
    announced++;
}

static void begin(void)
{
#ifdef __SANITIZE_ADDRESS__
    skip();
#endif
    announced = 0;
    mem_cache_enable(announce);
}

static int teardown(void **state)
{
    (void)state;
    mem_cache_enable(NULL);
    return mem_cache_age() ? -1 : 0;
}

static void test_a_block_serves_a_request_of_about_its_size(void **state)
{
    (void)state;
    begin();
    void *block = mem_alloc(LARGE);
    const uintptr_t address = (uintptr_t)block;
    mem_free(block);
    assert_null(mem_cache_take(2 * LARGE, 1));
    assert_null(mem_cache_take(LARGE / 3, 1));
    void *aligned = mem_aligned(LARGE);
    assert_int_equal((uintptr_t)aligned % 64, 0);
    assert_true((uintptr_t)aligned != address || address % 64 == 0);
    if ((uintptr_t)aligned == address) {
        mem_free(TAKE(aligned));
    }

    char *grown = mem_strdup("kept");
    grown = mem_realloc(grown, LARGE * 2 / 3);
    assert_int_equal((uintptr_t)grown, address);
    grown = mem_realloc(grown, LARGE);
    assert_int_equal((uintptr_t)grown, address);
    assert_string_equal(grown, "kept");
    mem_free(grown);
    mem_free(aligned);
}

static void test_blocks_are_bounded_and_age(void **state)
{
    (void)state;
    begin();
    const size_t bytes = MEM_CACHE_BYTES_MAX / 5;
    void *blocks[8];
    for (size_t i = 0; i < 8; i++) {
        blocks[i] = mem_alloc(bytes);
    }
    for (size_t i = 0; i < 8; i++) {
        mem_free(blocks[i]);
    }
    assert_int_equal(announced, 1);
    size_t len = 0;
    while ((blocks[len] = mem_cache_take(bytes, 1)) != NULL) {
        len++;
    }
    assert_in_range(len, 4, 5);
    while (len > 0) {
        assert_true(mem_cache_keep(blocks[--len]));
    }
    assert_true(mem_cache_age());
    assert_false(mem_cache_age());
    assert_null(mem_cache_take(bytes, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_block_serves_a_request_of_about_its_size, teardown),
        cmocka_unit_test_teardown(test_blocks_are_bounded_and_age, teardown),
    };
    return cmocka_run_group_tests_name("mem cache", tests, NULL, NULL);
}
