/* A store's file beside what other processes do: they fork, and they delete it. */
#include "tests/shard/test_store_support.h"

#include "shard/store/store.h"

#include <sys/wait.h>
#include <unistd.h>

static enum shoal_err open_at(const struct test_dir *dir, struct store **out)
{
    const struct store_config config = {
        .path = dir->file, .map_bytes = 1u << 20, .map_bytes_max = 64u << 20, .tables_max = 4
    };
    return store_open(&config, out, NULL);
}

static void test_a_forked_process_does_not_keep_the_lock(void **state)
{
    (void)state;
    struct test_dir dir;
    struct store *store = NULL;
    int ends[2];
    test_dir_make(&dir, test_dir_root(), "s.mdb");
    assert_int_equal(open_at(&dir, &store), SHOAL_OK);
    assert_int_equal(pipe(ends), 0);
    const pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        char byte;
        close(ends[1]);
        _exit((int)read(ends[0], &byte, 1));
    }
    store_close(store);
    assert_int_equal(open_at(&dir, &store), SHOAL_OK);
    close(ends[0]);
    close(ends[1]);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    store_close(store);
    test_dir_remove(&dir);
}

static void test_a_deleted_file_takes_no_writes_and_leaves_its_successor_alone(void **state)
{
    (void)state;
    struct test_dir dir;
    struct store *deleted = NULL;
    struct store *successor = NULL;
    store_table table = 0;
    char lock[sizeof(dir.file) + 8];
    test_dir_make(&dir, test_dir_root(), "s.mdb");
    (void)snprintf(lock, sizeof(lock), "%s-lock", dir.file);
    assert_int_equal(open_at(&dir, &deleted), SHOAL_OK);
    assert_int_equal(store_table_open(deleted, "before", &table, NULL), SHOAL_OK);
    assert_int_equal(unlink(dir.file), 0);
    assert_int_equal(unlink(lock), 0);
    assert_int_equal(open_at(&dir, &successor), SHOAL_OK);
    assert_int_equal(store_table_open(deleted, "after", &table, NULL), SHOAL_EIO);
    store_close(deleted);
    assert_int_equal(access(lock, F_OK), 0);
    store_close(successor);
    test_dir_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_forked_process_does_not_keep_the_lock),
        cmocka_unit_test(test_a_deleted_file_takes_no_writes_and_leaves_its_successor_alone),
    };
    return cmocka_run_group_tests_name("store_disk", tests, NULL, NULL);
}
