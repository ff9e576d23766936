#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/disk.h"
#include "base/temporary_directory.h"

#include <stdio.h>
#include <unistd.h>

/* A wrong yes would leave a lasting database without its syncs. */
static void test_it_holds_only_what_is_in_it_while_it_lives(void **state)
{
    (void)state;
    struct temporary_directory *d = NULL;
    char path[DISK_PATH_MAX];
    char inside[DISK_PATH_MAX + 16];
    char beside[DISK_PATH_MAX + 16];
    assert_int_equal(temporary_directory_new(&d, NULL), SHOAL_OK);
    (void)snprintf(path, sizeof(path), "%s", temporary_directory_path(d));
    (void)snprintf(inside, sizeof(inside), "%s/log.mdb", path);
    (void)snprintf(beside, sizeof(beside), "%s2/log.mdb", path);
    assert_int_equal(disk_real()->write_whole(disk_real()->arg, inside, "x", 1, NULL), SHOAL_OK);
    assert_true(temporary_directory_holds(path));
    assert_true(temporary_directory_holds(inside));
    assert_false(temporary_directory_holds(beside));
    assert_false(temporary_directory_holds("/tmp"));
    assert_false(temporary_directory_holds(""));
    temporary_directory_free(d);
    assert_false(temporary_directory_holds(inside));
    assert_int_equal(access(path, F_OK), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_it_holds_only_what_is_in_it_while_it_lives),
    };
    return cmocka_run_group_tests_name("temporary_directory", tests, NULL, NULL);
}
