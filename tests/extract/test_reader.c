/* Reader: which stored documents are read again. */
#include "extract/reader.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_only_kinds_that_are_read_better_are_outdated(void **state)
{
    (void)state;
    static const char *const better[] = { "a.pdf", "x.txt/a.DOCX", "a.html",         "a.eml",
                                          "a.md",  "a.csv",        "Maildir/cur/17", "a.c.gz" };
    static const char *const same[] = { "a.txt", "d/A.TXT", "a.py", "d/Makefile", "a.toml" };
    char now[READER_BYTES_MAX];
    reader_print(NULL, "", now);
    for (size_t i = 0; i < sizeof(better) / sizeof(better[0]); i++) {
        assert_true(reader_is_outdated("", better[i], "auto"));
        assert_false(reader_is_outdated(now, better[i], "auto"));
        assert_false(reader_is_outdated("1000", better[i], "auto"));
    }
    for (size_t i = 0; i < sizeof(same) / sizeof(same[0]); i++) {
        assert_false(reader_is_outdated("", same[i], "auto"));
    }
}

static void test_given_languages_make_scans_outdated_once(void **state)
{
    (void)state;
    char reader[READER_BYTES_MAX];
    reader_print(NULL, "", reader);
    assert_false(reader_is_outdated(reader, "typed.pdf", "deu"));
    reader_print("auto", "", reader);
    assert_true(reader_is_outdated(reader, "scan.pdf", "deu"));
    reader_print("deu", "", reader);
    assert_false(reader_is_outdated(reader, "scan.pdf", "deu"));
    assert_false(reader_is_outdated(reader, "scan.pdf", "auto"));
    assert_false(reader_is_outdated(reader, "scan.pdf", "off"));
    assert_true(reader_is_outdated(reader, "scan.pdf", "deu+eng"));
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
        cmocka_unit_test(test_only_kinds_that_are_read_better_are_outdated),
        cmocka_unit_test(test_given_languages_make_scans_outdated_once),
        cmocka_unit_test(test_a_scan_gains_by_a_language_that_it_lacked),
    };
    return cmocka_run_group_tests_name("reader", tests, NULL, NULL);
}
