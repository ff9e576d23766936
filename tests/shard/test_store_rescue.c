/* The rescue of a file that a host with other pages has written. */
#include "base/disk.h"
#include "shard/store/store_page.h"
#include "shard/store/store_rescue.h"
#include "tests/support/dir.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { PAGES = 4, PAGE_BYTES_MOST = 32768 };

static enum shoal_err count(void *arg, struct slice key, struct slice value, struct errbuf *why)
{
    (void)why;
    *(size_t *)arg += slice_is(key, "ke") && slice_is(value, "va");
    return SHOAL_OK;
}

/* A leaf with one entry, which stands at its end. */
static void put_leaf(uint8_t *page, size_t page_bytes, uint64_t number)
{
    static const uint8_t node[] = { 2, 0, 0, 0, 0, 0, 2, 0, 'k', 'e', 'v', 'a' };
    const uint16_t at = (uint16_t)(page_bytes - sizeof(node));
    bytes_put_le64(page, number);
    bytes_put_le16(page + 10, PAGE_LEAF);
    bytes_put_le16(page + 12, PAGE_HEAD + 2);
    bytes_put_le16(page + 14, at);
    bytes_put_le16(page + PAGE_HEAD, at);
    memcpy(page + at, node, sizeof(node));
}

static void test_pages_of_every_size_are_read_without_the_head(void **state)
{
    (void)state;
    static uint8_t file[PAGES * PAGE_BYTES_MOST];
    char dir[512];
    char path[DISK_PATH_MAX];
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    assert_int_equal(disk_join(path, sizeof(path), dir, "log.mdb"), SHOAL_OK);
    for (size_t bytes = 4096; bytes <= PAGE_BYTES_MOST; bytes *= 2) {
        struct store_rescue *rescue = NULL;
        size_t found = 0;
        memset(file, 0, sizeof(file));
        for (size_t number = 2; number < PAGES; number++) {
            put_leaf(file + number * bytes, bytes, number);
        }
        assert_int_equal(disk_real()->write_whole(NULL, path, file, PAGES * bytes, NULL), SHOAL_OK);
        assert_int_equal(store_rescue_open(path, &rescue, NULL), SHOAL_OK);
        assert_int_equal(store_rescue_each(rescue, count, &found, NULL), SHOAL_OK);
        store_rescue_close(rescue);
        assert_int_equal(found, PAGES - 2);
    }
    test_dir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pages_of_every_size_are_read_without_the_head),
    };
    return cmocka_run_group_tests_name("store_rescue", tests, NULL, NULL);
}
