/* A store that is synced now and then, as the state of a shard is: when that fails, what returned
 * before may be lost, and nothing may follow it. A lack of room is no such failure. */
#include "tests/shard/test_store_support.h"

#include "base/clock.h"
#include "shard/store/store.h"
#include "tests/shard/sync_gate.h"

#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

/* What the store is told is free. */
static uint64_t free_bytes = UINT32_MAX;

int fstatvfs(int fildes, struct statvfs *buf)
{
    (void)fildes;
    *buf = (struct statvfs){ .f_frsize = 1, .f_blocks = UINT32_MAX, .f_bavail = free_bytes };
    return 0;
}

/* The next write of several pages ends after the first one. */
static bool cuts_short;

ssize_t writev(int fd, const struct iovec *iovec, int count)
{
    const int taken = cuts_short ? 1 : count;
    cuts_short = false;
    return syscall(SYS_writev, fd, iovec, taken);
}

static enum shoal_err put_in_txn(void *arg, struct store_txn *txn, struct errbuf *why)
{
    return store_put(txn, *(const store_table *)arg, SLICE_LIT("key"), SLICE_LIT("value"), why);
}

static struct store *open_new(struct test_dir *dir, enum store_sync sync, store_table *table)
{
    struct store *s = NULL;
    test_dir_make(dir, test_dir_root(), "s.mdb");
    const struct store_config config = { .path = dir->file,
                                         .map_bytes = 1u << 20,
                                         .map_bytes_max = 1u << 24,
                                         .sync = sync,
                                         .tables_max = 1,
                                         .clock = clock_real() };
    assert_int_equal(store_open(&config, &s, NULL), SHOAL_OK);
    assert_int_equal(store_table_open(s, "t", table, NULL), SHOAL_OK);
    return s;
}

static void test_after_a_failed_sync_nothing_is_written(void **state)
{
    (void)state;
    struct test_dir dir;
    store_table table;
    struct store *s = open_new(&dir, STORE_SYNC_BUILD, &table);
    assert_int_equal(store_write(s, put_in_txn, &table, NULL), SHOAL_OK);
    atomic_store(&sync_failures, 1);
    assert_int_equal(store_sync(s, NULL), SHOAL_EIO);
    assert_int_equal(store_write(s, put_in_txn, &table, NULL), SHOAL_EIO);
    assert_int_equal(store_sync(s, NULL), SHOAL_EIO);
    store_close(s);
    test_dir_remove(&dir);
}

/* LMDB calls a short write EIO. Before the store looks why, another has given its reserve back. */
static void test_a_disk_that_was_just_full_is_not_taken_for_broken(void **state)
{
    (void)state;
    struct test_dir dir;
    store_table table;
    struct store *s = open_new(&dir, STORE_SYNC_NO_META, &table);
    atomic_store(&sync_failures, 1);
    free_bytes = STORE_RESERVE_BYTES;
    assert_int_equal(store_write(s, put_in_txn, &table, NULL), SHOAL_EFULL);
    free_bytes = UINT32_MAX;
    assert_int_equal(store_write(s, put_in_txn, &table, NULL), SHOAL_OK);
    atomic_store(&sync_failures, 1);
    assert_int_equal(store_write(s, put_in_txn, &table, NULL), SHOAL_EIO);
    store_close(s);
    test_dir_remove(&dir);
}

static void test_a_short_write_is_no_damage_though_the_disk_has_room_again(void **state)
{
    (void)state;
    struct test_dir dir;
    store_table table;
    struct store *s = open_new(&dir, STORE_SYNC_NO_META, &table);
    cuts_short = true;
    assert_int_equal(store_write(s, put_in_txn, &table, NULL), SHOAL_EFULL);
    assert_int_equal(store_write(s, put_in_txn, &table, NULL), SHOAL_OK);
    store_close(s);
    test_dir_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_after_a_failed_sync_nothing_is_written),
        cmocka_unit_test(test_a_disk_that_was_just_full_is_not_taken_for_broken),
        cmocka_unit_test(test_a_short_write_is_no_damage_though_the_disk_has_room_again),
    };
    return cmocka_run_group_tests_name("store_sync", tests, NULL, NULL);
}
