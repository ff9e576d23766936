/* Numbers as people write them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "text/number.h"

static void test_numbers_are_read_and_written_in_their_form(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        enum decimal_mark mark;
        double value;
        const char *printed;
    } cases[] = {
        { "1,234.5", DECIMAL_COMMA, 1234.5, "1,234.5" },
        { "1.234,5", DECIMAL_POINT, 1234.5, "1.234,5" },
        { "1 234,50 €", DECIMAL_UNKNOWN, 1234.5, "1.234,50 €" },
        { "1'234", DECIMAL_UNKNOWN, 1234, "1,234" },
        { "1,234", DECIMAL_UNKNOWN, 1234, "1,234" },
        { "1,234", DECIMAL_COMMA, 1.234, "1.234" },
        { "1.234.567", DECIMAL_UNKNOWN, 1234567, "1.234.567" },
        { "0,125", DECIMAL_UNKNOWN, 0.125, "0,125" },
        { "$ (3)", DECIMAL_UNKNOWN, -3, "-$3" },
        { "(4.5)%", DECIMAL_UNKNOWN, -4.5, "-4.5%" },
        { "(5.0%)", DECIMAL_UNKNOWN, -5, "-5.0%" },
        { "−US$0.25", DECIMAL_UNKNOWN, -0.25, "-US$0.25" },
        { "1234567890123456", DECIMAL_UNKNOWN, 1234567890123456, "1234567890123456" },
        { "17.8 MB", DECIMAL_UNKNOWN, 17.8, "17.8 MB" },
        { "1,200 (3)", DECIMAL_UNKNOWN, 1200, "1,200" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct quantity n;
        struct buf text;
        assert_true(number_parse(slice_from_str(cases[i].text), cases[i].mark, &n));
        assert_true(n.value == cases[i].value);
        buf_init(&text, 100);
        number_print(&n, &text);
        assert_string_equal(buf_cstr(&text), cases[i].printed);
        buf_release(&text);
    }
}

static void test_other_texts_are_no_numbers(void **state)
{
    (void)state;
    static const char *const texts[] = { "",         "-",          "$",        "A1",
                                         "5.3.2024", "1.2.3",      "3 May",    "1st",
                                         "(12",      "2024-03-05", "12 345 6", "1-3",
                                         "9:30",     "$'000",      "1998-",    "1e999" };
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        struct quantity n;
        assert_false(number_parse(slice_from_str(texts[i]), DECIMAL_UNKNOWN, &n));
    }
    assert_true(number_is_nil(SLICE_LIT("$—")));
    assert_false(number_is_nil(SLICE_LIT("-1")));
    assert_true(number_has_currency(SLICE_LIT("Price (EUR)")));
    assert_false(number_has_currency(SLICE_LIT("EUROPE")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_numbers_are_read_and_written_in_their_form),
        cmocka_unit_test(test_other_texts_are_no_numbers),
    };
    return cmocka_run_group_tests_name("number", tests, NULL, NULL);
}
