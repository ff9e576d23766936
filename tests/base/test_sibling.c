/* Where the other programs of Shoal are found. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/sibling.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

/* nice stands for a shoald that lies far away, and env for the program beside it. */
static void test_a_program_is_found_beside_the_shoald_that_was_named(void **state)
{
    (void)state;
    const struct sibling wanted = { .name = "env", .does = "helps", .variable = "SHOAL_TEST_ENV" };
    char path[PATH_MAX];
    assert_int_equal(unsetenv(SIBLING_SHOALD_VARIABLE), 0);
    assert_int_equal(sibling_find(&wanted, path, sizeof(path), NULL), SHOAL_EUNAVAILABLE);
    assert_int_equal(setenv(SIBLING_SHOALD_VARIABLE, "/usr/bin/nice", 1), 0);
    assert_int_equal(sibling_find(&wanted, path, sizeof(path), NULL), SHOAL_OK);
    assert_non_null(strstr(path, "/bin/env"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_program_is_found_beside_the_shoald_that_was_named),
    };
    return cmocka_run_group_tests_name("sibling", tests, NULL, NULL);
}
