#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "base/mem_sparse.h"

#include <malloc.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define LARGE (1u << 20)

/* The block that was just freed is likely to come back, with what was written to it. */
static void test_a_sparse_block_is_zeros_that_take_no_memory(void **state)
{
    (void)state;
    (void)mallopt(M_MMAP_THRESHOLD, 4 * LARGE);
    (void)mallopt(M_TRIM_THRESHOLD, 8 * LARGE);
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    const size_t sizes[] = { 1, page + 1, LARGE, LARGE + 1, LARGE - 17, LARGE };
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        char *used = mem_alloc(sizes[i]);
        assert_non_null(used);
        memset(used, 0xff, sizes[i]);
        mem_free(used);
        char *block = mem_sparse(sizes[i]);
        assert_non_null(block);
        if (sizes[i] > LARGE / 2) {
            char *middle = block + (LARGE / 2);
            unsigned char resident = 1;
            assert_int_equal(mincore(middle - ((uintptr_t)middle % page), page, &resident), 0);
            assert_int_equal(resident & 1, 0);
        }
        assert_true(block[0] == 0 && memcmp(block, block + 1, sizes[i] - 1) == 0);
        mem_free(block);
    }
    assert_null(mem_sparse(0));
    assert_null(mem_sparse_calloc(SIZE_MAX, 2));
}

/* glibc maps the first large block, and takes the next from the heap, where it stays. */
static void test_large_blocks_go_back_again_and_again(void **state)
{
    (void)state;
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
    skip(); /* these have an allocator of their own */
#endif
    mem_return_large();
    const size_t mapped = mallinfo2().hblkhd;
    for (int i = 0; i < 3; i++) {
        void *block = mem_alloc(LARGE);
        assert_non_null(block);
        assert_true(mallinfo2().hblkhd >= mapped + LARGE);
        mem_free(block);
        assert_int_equal(mallinfo2().hblkhd, mapped);
    }
}

/* What is read ahead is told by `begin` and `len`: whether it comes is up to the system. */
static void test_a_reader_in_order_is_read_ahead_of_farther_and_farther(void **state)
{
    (void)state;
    const size_t len = 16u << 20;
    char *bytes = mem_calloc(1, len);
    assert_non_null(bytes);
    struct mem_reader r = { .len = 0 };
    mem_reader_at(&r, bytes);
    const size_t first = r.len;
    assert_ptr_equal(r.begin, bytes);
    assert_in_range(first, 1, len / 16);

    mem_reader_at(&r, bytes + first - 1); /* within what came */
    assert_ptr_equal(r.begin, bytes);
    mem_reader_at(&r, bytes + first); /* just behind it */
    assert_ptr_equal(r.begin, bytes + first);
    assert_int_equal(r.len, 2 * first);

    mem_reader_at(&r, bytes + len / 2); /* somewhere else */
    assert_ptr_equal(r.begin, bytes + len / 2);
    assert_int_equal(r.len, first);
    mem_reader_at(&r, bytes); /* back */
    assert_ptr_equal(r.begin, bytes);
    assert_int_equal(r.len, first);
    mem_free(bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_large_blocks_go_back_again_and_again),
        cmocka_unit_test(test_a_reader_in_order_is_read_ahead_of_farther_and_farther),
        cmocka_unit_test(test_a_sparse_block_is_zeros_that_take_no_memory),
    };
    return cmocka_run_group_tests_name("mem", tests, NULL, NULL);
}
