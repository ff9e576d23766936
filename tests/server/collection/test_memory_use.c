/* How much of its memory a process uses: beside files of control groups as containers have them,
 * and by what it allocates. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/collection/memory_group.h"
#include "server/collection/memory_use.h"
#include "tests/support/dir.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define MIB (1024u * 1024u)

/* --- control groups ------------------------------------------------------------------------- */

struct file {
    const char *path; /* directories before it are made */
    const char *text;
};

static void write_file(const char *dir, const struct file *file)
{
    char path[4096];
    const int len = snprintf(path, sizeof(path), "%s/%s", dir, file->path);
    assert_true(len > 0 && (size_t)len < sizeof(path));
    for (char *at = path + strlen(dir) + 1; (at = strchr(at, '/')) != NULL; at++) {
        *at = '\0';
        (void)mkdir(path, 0755);
        *at = '/';
    }
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs(file->text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

/* -1: no limit. */
static int percent_of(const struct file *files, size_t len)
{
    char dir[256];
    char groups[300];
    uint64_t percent = 0;
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    for (size_t i = 0; i < len; i++) {
        write_file(dir, &files[i]);
    }
    (void)snprintf(groups, sizeof(groups), "%s/groups", dir);
    const bool limited = memory_group_percent(groups, dir, &percent);
    test_dir_remove(dir);
    return limited ? (int)percent : -1;
}

#define PERCENT_OF(files) percent_of(files, sizeof(files) / sizeof((files)[0]))

static void test_a_container_of_the_second_version(void **state)
{
    static const struct file files[] = {
        { "groups", "0::/\n" },
        { "memory.max", "1000000000\n" },
        { "memory.current", "900000000\n" },
        { "memory.stat", "anon 500000000\nfile 400000000\ninactive_file 300000000\n"
                         "active_file 100000000\n" },
    };
    (void)state;
    assert_int_equal(PERCENT_OF(files), 49); /* without the cache of files; rounded down */
}

static void test_a_limit_holds_for_the_groups_below_it(void **state)
{
    static const struct file files[] = {
        { "groups", "0::/system.slice/shoal.service\n" },
        { "system.slice/memory.max", "1000000000\n" },
        { "system.slice/memory.current", "800000100\n" },
        { "system.slice/memory.stat", "anon 1\n" },
        { "system.slice/shoal.service/memory.max", "max\n" },
        { "system.slice/shoal.service/memory.current", "700000000\n" },
    };
    (void)state;
    assert_int_equal(PERCENT_OF(files), 80);
}

/* The path is the host's, where the container does not see it. */
static void test_a_container_of_the_first_version(void **state)
{
    static const struct file files[] = {
        { "groups", "9:name=systemd:/docker/abc\n4:cpu,memory:/docker/abc\n0::/docker/abc\n" },
        { "memory/memory.limit_in_bytes", "2000000000\n" },
        { "memory/memory.usage_in_bytes", "1500000000\n" },
        { "memory/memory.stat", "inactive_file 7\ntotal_inactive_file 400000000\n"
                                "total_active_file 99999000\n" },
    };
    (void)state;
    assert_int_equal(PERCENT_OF(files), 50);
}

static void test_without_a_limit_there_is_none(void **state)
{
    static const struct file none[] = { { "groups", "" } };
    static const struct file unlimited[] = { { "groups", "0::/a\n" },
                                             { "a/memory.max", "max\n" },
                                             { "a/memory.current", "1\n" } };
    static const struct file odd[] = { { "groups", "\n:\n0:\nx:memory\n0::\n" } };
    (void)state;
    assert_int_equal(PERCENT_OF(none), -1);
    assert_int_equal(PERCENT_OF(unlimited), -1);
    assert_int_equal(PERCENT_OF(odd), -1);
}

/* --- the process ---------------------------------------------------------------------------- */

/* Of 400 MiB, which `ulimit -d` leaves during the call. */
static uint64_t percent_now(void)
{
    uint64_t percent = 0;
    struct rlimit before;
    assert_int_equal(getrlimit(RLIMIT_DATA, &before), 0);
    const struct rlimit small = { .rlim_cur = 400 * MIB, .rlim_max = before.rlim_max };
    assert_int_equal(setrlimit(RLIMIT_DATA, &small), 0);
    const bool known = memory_use_percent(&percent);
    assert_int_equal(setrlimit(RLIMIT_DATA, &before), 0);
    assert_true(known);
    return percent;
}

static void test_mapped_files_do_not_count_and_the_heap_does(void **state)
{
    const size_t len = 200 * MIB;
    char dir[256];
    char path[300];
    (void)state;
#ifdef __SANITIZE_THREAD__
    skip(); /* Its own memory is beyond any limit on data. */
#endif
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    (void)snprintf(path, sizeof(path), "%s/segment", dir);
    const int fd = open(path, O_RDWR | O_CREAT, 0600);
    assert_true(fd >= 0 && ftruncate(fd, (off_t)len) == 0);
    const uint64_t first = percent_now();
    char *mapped = mmap(NULL, len, PROT_READ, MAP_SHARED | MAP_POPULATE, fd, 0);
    assert_true(mapped != MAP_FAILED);
    assert_true(percent_now() < first + 10);
    char *heap = malloc(len);
    assert_non_null(heap);
    memset(heap, 1, len);
    assert_true(percent_now() >= first + 40);
    free(heap);
    assert_int_equal(munmap(mapped, len), 0);
    close(fd);
    test_dir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_container_of_the_second_version),
        cmocka_unit_test(test_a_limit_holds_for_the_groups_below_it),
        cmocka_unit_test(test_a_container_of_the_first_version),
        cmocka_unit_test(test_without_a_limit_there_is_none),
        cmocka_unit_test(test_mapped_files_do_not_count_and_the_heap_does),
    };
    return cmocka_run_group_tests_name("memory use", tests, NULL, NULL);
}
