/* Dates and version numbers in names, titles and cells. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "text/date.h"

static void test_dates_are_found_in_their_usual_forms(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint32_t key;
    } cases[] = {
        { "minutes-2024-03-05.md", 20240305 },
        { "scan_20240305_1.pdf", 20240305 },
        { "2023/notes 2024_01_09", 20240109 },
        { "2023/report-2024.pdf", 20240000 },
        { "Stand: 5.3.2024", 20240305 },
        { "03/25/2024", 20240325 },
        { "Meeting of March 5th, 2024", 20240305 },
        { "5. März 2024", 20240305 },
        { "1er août 2024", 20240801 },
        { "5 de marzo de 2024", 20240305 },
        { "2024年3月5日", 20240305 },
        { "budget-2024-11.xlsx", 20241100 },
        { "October 2024", 20241000 },
        { "results Q3 2024", 20240700 },
        { "the second quarter of 2024", 20240400 },
        { "4th Quarter 2024", 20241000 },
        { "im dritten Quartal 2024", 20240700 },
        { "the second half of 2024", 20240000 },
        { "FY24 plan", 20240000 },
        { "2018/19", 20180000 },
        { "2024 3 rooms", 20240000 },
        { "order 12024", 0 },
        { "20241399", 0 },
        { "You may 5 times", 0 },
        { "", 0 },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct date date;
        assert_int_equal(date_find(slice_from_str(cases[i].text), &date), cases[i].key != 0);
        assert_int_equal(date_key(&date), cases[i].key);
    }
}

static void test_dates_come_in_order_with_their_places(void **state)
{
    (void)state;
    const struct slice text = SLICE_LIT("from 03/05/2023 to Q2 2024");
    struct date date;
    assert_true(date_next(text, 0, &date));
    assert_true(date.is_ambiguous && date.begin == 5 && date.end == 15);
    assert_true(date_next(text, date.end, &date));
    assert_true(date.is_quarter && date.month == 4 && date.end == text.len);
    assert_false(date_next(text, date.end, &date));
}

static uint64_t version_of(const char *text)
{
    struct version_number version;
    return version_find(slice_from_str(text), &version) ? version.key : 0;
}

static void test_versions_sort_by_their_numbers(void **state)
{
    (void)state;
    assert_true(version_of("policy_v2.pdf") > version_of("policy_v1.9.pdf"));
    assert_true(version_of("guide-1.10.0.md") > version_of("guide-1.9.3.md"));
    assert_true(version_of("Rev. 4") == version_of("version 4.0"));
    assert_true(version_of("Rev. 4") > 0);
    assert_int_equal(version_of("minutes 5.3.2024"), 0);
    assert_int_equal(version_of("room 12"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_dates_are_found_in_their_usual_forms),
        cmocka_unit_test(test_dates_come_in_order_with_their_places),
        cmocka_unit_test(test_versions_sort_by_their_numbers),
    };
    return cmocka_run_group_tests_name("date", tests, NULL, NULL);
}
