/* Directories like those that the kernel shows, in both versions. */
#include "base/cgroup.h"
#include "base/disk.h"
#include "base/thread.h"
#include "tests/support/dir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static char root[512];

static int setup(void **state)
{
    (void)state;
    return test_dir_make(root, sizeof(root));
}

static int teardown(void **state)
{
    (void)state;
    test_dir_remove(root);
    return 0;
}

static void put(const char *dir, const char *name, const char *text)
{
    char path[DISK_PATH_MAX];
    snprintf(path, sizeof(path), "%s%s", root, dir);
    assert_int_equal(disk_real()->make_dir(NULL, path, NULL), SHOAL_OK);
    snprintf(path, sizeof(path), "%s%s/%s", root, dir, name);
    assert_int_equal(disk_real()->write_whole(NULL, path, text, strlen(text), NULL), SHOAL_OK);
}

/* `groups` is the text of /proc/self/cgroup. */
static double cores(const char *groups)
{
    char path[DISK_PATH_MAX];
    put("", "groups", groups);
    snprintf(path, sizeof(path), "%s/groups", root);
    return cgroup_cores(path, root);
}

static void test_without_a_limit_there_is_none(void **state)
{
    (void)state;
    assert_true(cgroup_cores("/does/not/exist", root) == 0);
    assert_true(cores("") == 0);
    assert_true(cores("0::/user.slice\n") == 0);
    put("/user.slice", "cpu.max", "max 100000\n");
    assert_true(cores("0::/user.slice\n") == 0);
}

static void test_the_least_limit_on_the_way_up_holds(void **state)
{
    (void)state;
    put("/a/b", "cpu.max", "150000 100000\n");
    assert_true(cores("0::/a/b\n") == 1.5);
    put("/a", "cpu.max", "50000 100000\n");
    assert_true(cores("0::/a/b\n") == 0.5);
    put("/a", "cpu.max", "max 100000\n");
    assert_true(cores("0::/a/b\n") == 1.5);
}

/* A container's own group is mounted at the root, whatever the host calls it. */
static void test_a_group_that_is_mounted_at_the_root_is_found(void **state)
{
    (void)state;
    put("", "cpu.max", "200000 100000\n");
    assert_true(cores("0::/docker/0123\n") == 2);
    assert_true(cores("0::/\n") == 2);
}

static void test_version_1_has_a_hierarchy_for_the_cpu(void **state)
{
    (void)state;
    static const char groups[] = "5:memory:/job\n4:cpuset:/job\n3:cpuacct,cpu:/job\n0::/\n";
    put("/cpu/job", "cpu.cfs_quota_us", "-1\n");
    put("/cpu/job", "cpu.cfs_period_us", "100000\n");
    assert_true(cores(groups) == 0);
    put("/cpu/job", "cpu.cfs_quota_us", "300000\n");
    assert_true(cores(groups) == 3);
}

static uint64_t memory(const char *groups)
{
    char path[DISK_PATH_MAX];
    put("", "groups", groups);
    snprintf(path, sizeof(path), "%s/groups", root);
    return cgroup_memory_bytes(path, root);
}

static void test_memory_has_a_limit_in_both_versions(void **state)
{
    (void)state;
    put("/a/b", "memory.max", "max\n");
    put("/memory/a", "memory.limit_in_bytes", "9223372036854771712\n");
    assert_int_equal(memory("4:memory:/a\n0::/a/b\n"), 0);
    put("/a", "memory.max", "1073741824\n");
    assert_int_equal(memory("0::/a/b\n"), 1073741824);
    put("/memory/a", "memory.limit_in_bytes", "5000000000\n");
    assert_int_equal(memory("1:cpu:/\n4:memory:/a\n"), 5000000000);
}

static void test_the_lower_of_high_and_max_holds(void **state)
{
    (void)state;
    put("/a", "memory.max", "max\n");
    put("/a", "memory.high", "2000\n");
    assert_int_equal(memory("0::/a\n"), 2000);
    put("/a", "memory.max", "3000\n");
    assert_int_equal(memory("0::/a\n"), 2000);
    put("/a", "memory.max", "1000\n");
    assert_int_equal(memory("0::/a\n"), 1000);
    put("/a", "memory.high", "max\n");
    assert_int_equal(memory("0::/a\n"), 1000);
}

static void test_a_process_has_a_core(void **state)
{
    (void)state;
    assert_true(thread_cores() >= 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_without_a_limit_there_is_none, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_least_limit_on_the_way_up_holds, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_group_that_is_mounted_at_the_root_is_found, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_version_1_has_a_hierarchy_for_the_cpu, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_memory_has_a_limit_in_both_versions, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_lower_of_high_and_max_holds, setup, teardown),
        cmocka_unit_test(test_a_process_has_a_core),
    };
    return cmocka_run_group_tests_name("cgroup", tests, NULL, NULL);
}
