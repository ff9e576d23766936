/* The disk watch tells a mapping that is in memory from one that is not, and notices a change. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shard/segment/disk_watch.h"

#include <string.h>
#include <sys/mman.h>

#define BYTES ((size_t)1 << 20)

/* Returns the last answer of so many calls that some of them look again. */
static bool settle(struct disk_watch *w, struct slice part)
{
    bool on_disk = false;
    for (unsigned i = 0; i < 32 * DISK_WATCH_CALLS; i++) {
        on_disk = disk_watch_is_on_disk(w, part);
    }
    return on_disk;
}

/* Anonymous pages that were never touched are not in memory either, on any file system. */
static void test_the_answer_follows_the_pages(void **state)
{
    (void)state;
    char *bytes = mmap(NULL, BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    assert_true(bytes != MAP_FAILED);
    const struct slice part = slice_make(bytes + 16, BYTES - 16);
    struct disk_watch w = { 0 };
    assert_true(disk_watch_is_on_disk(&w, part));
    memset(bytes, 1, BYTES);
    assert_false(settle(&w, part));
    assert_int_equal(madvise(bytes, BYTES / 4 * 3, MADV_DONTNEED), 0);
    assert_true(settle(&w, part));
    assert_int_equal(munmap(bytes, BYTES), 0);
}

static void test_an_empty_part_is_in_memory(void **state)
{
    (void)state;
    struct disk_watch w = { 0 };
    assert_false(settle(&w, slice_make(NULL, 0)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_answer_follows_the_pages),
        cmocka_unit_test(test_an_empty_part_is_in_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
