/* Reader: which stored documents are read again. */
#include "extract/reader.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_documents_without_blocks_are_outdated(void **state)
{
    (void)state;
    char now[READER_BYTES_MAX];
    reader_print(NULL, "", now);
    assert_true(reader_is_outdated("", "auto"));
    assert_true(reader_is_outdated("2", "auto"));
    assert_false(reader_is_outdated(now, "auto"));
    assert_false(reader_is_outdated("1000", "auto"));
}

static void test_given_languages_make_scans_outdated_once(void **state)
{
    (void)state;
    char reader[READER_BYTES_MAX];
    reader_print(NULL, "", reader);
    assert_false(reader_is_outdated(reader, "deu"));
    reader_print("auto", "", reader);
    assert_true(reader_is_outdated(reader, "deu"));
    reader_print("deu", "", reader);
    assert_false(reader_is_outdated(reader, "deu"));
    assert_false(reader_is_outdated(reader, "auto"));
    assert_false(reader_is_outdated(reader, "off"));
    assert_true(reader_is_outdated(reader, "deu+eng"));
    assert_false(reader_lacks_language(reader));
}

static void test_a_scan_gains_by_a_language_that_it_lacked(void **state)
{
    (void)state;
    char reader[READER_BYTES_MAX];
    reader_print("auto", "deu+rus", reader);
    assert_true(reader_lacks_language(reader));
    assert_false(reader_gains(reader, SLICE_LIT("deu_frak+eng")));
    assert_true(reader_gains(reader, SLICE_LIT("eng+rus")));
    reader_print("off", READER_LACKS_ANY, reader);
    assert_false(reader_gains(reader, slice_make(NULL, 0)));
    assert_true(reader_gains(reader, SLICE_LIT("eng")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_documents_without_blocks_are_outdated),
        cmocka_unit_test(test_given_languages_make_scans_outdated_once),
        cmocka_unit_test(test_a_scan_gains_by_a_language_that_it_lacked),
    };
    return cmocka_run_group_tests_name("reader", tests, NULL, NULL);
}
