/* What a build without Parquet says of such a file. The functions are no part of a library, since
 * others of these names are linked into every whole build. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/cli/transfer/no_parquet.c"

#include <string.h>

static void test_files_are_refused_with_what_to_do(void **state)
{
    (void)state;
    char text[200] = "";
    const struct parquet_why why = { .text = text, .len = sizeof(text) };
    struct parquet_file file = { .rows = 1 };
    assert_null(parquet_open(SLICE_LIT("PAR1"), NULL, 0, &file, &why));
    assert_int_equal(file.rows, 0);
    assert_non_null(strstr(text, "`make`"));
    text[0] = '\0';
    assert_null(parquet_create("points.parquet", &(struct parquet_layout){ 0 }, &why));
    assert_non_null(strstr(text, "`make`"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_files_are_refused_with_what_to_do),
    };
    return cmocka_run_group_tests_name("no parquet", tests, NULL, NULL);
}
