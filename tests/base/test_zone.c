/* Sets of trust zones. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/zone.h"

#include <stdio.h>

static void test_a_limited_set_allows_only_whole_names(void **state)
{
    const struct zone_set set = zone_set_parse(SLICE_LIT("eu-west,home"));
    const struct zone_set open = zone_set_parse(SLICE_LIT(""));
    (void)state;
    assert_true(zone_set_allows(&set, "eu-west") && zone_set_allows(&set, "home"));
    assert_false(zone_set_allows(&set, "eu") || zone_set_allows(&set, "west"));
    assert_false(zone_set_allows(&set, "") || zone_set_allows(&set, "eu-west,home"));
    assert_true(zone_set_allows(&open, "") && zone_set_allows(NULL, "us"));
    assert_true(zone_set_allows_any(&set, "us,home") && zone_set_allows_any(&open, ""));
    assert_false(zone_set_allows_any(&set, "us") || zone_set_allows_any(&set, ""));
}

static void test_a_malformed_list_allows_nothing(void **state)
{
    const char *const lists[] = { ",", "eu,,us", "eu,US", "-eu", "eu us" };
    (void)state;
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        const struct zone_set set = zone_set_parse(slice_from_str(lists[i]));
        assert_false(zone_set_allows(&set, "eu") || zone_set_allows(&set, ""));
    }
}

static void test_sets_without_a_common_zone_allow_nothing_together(void **state)
{
    const struct zone_set wide = zone_set_parse(SLICE_LIT("eu,home"));
    const struct zone_set narrow = zone_set_parse(SLICE_LIT("home"));
    const struct zone_set other = zone_set_parse(SLICE_LIT("us"));
    (void)state;
    assert_string_equal(zone_set_intersect(&wide, &narrow).list, "home");
    assert_string_equal(zone_set_intersect(NULL, &wide).list, "eu,home");
    assert_false(zone_set_intersect(NULL, NULL).is_limited);
    const struct zone_set none = zone_set_intersect(&wide, &other);
    assert_false(zone_set_allows(&none, "us") || zone_set_allows(&none, ""));
    assert_true(zone_set_is_within(&narrow, &wide) && zone_set_is_within(&wide, NULL));
    assert_false(zone_set_is_within(&wide, &narrow) || zone_set_is_within(NULL, &wide));
}

static void test_a_full_set_refuses_and_keeps_its_names_whole(void **state)
{
    struct zone_set set = { .is_limited = false };
    char name[ZONE_NAME_MAX + 1];
    (void)state;
    for (int i = 0; i < 9; i++) {
        (void)snprintf(name, sizeof(name), "%031d", i);
        assert_int_equal(zone_set_add(&set, slice_from_str(name), NULL),
                         i < 8 ? SHOAL_OK : SHOAL_EVALIDATION);
        assert_int_equal(zone_set_allows(&set, name), i < 8);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_limited_set_allows_only_whole_names),
        cmocka_unit_test(test_a_malformed_list_allows_nothing),
        cmocka_unit_test(test_sets_without_a_common_zone_allow_nothing_together),
        cmocka_unit_test(test_a_full_set_refuses_and_keeps_its_names_whole),
    };
    return cmocka_run_group_tests_name("zone", tests, NULL, NULL);
}
