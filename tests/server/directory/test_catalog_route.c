/* Whom a process asks about the catalog, at times that the test tells. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/directory/catalog_route.h"
#include "tests/support/heap.h"

#define PAUSE_NS (CATALOG_ROUTE_PAUSE_MS * UINT64_C(1000000))

static const char *const copies[] = { "a", "b", "c", "last" };

static void test_it_stays_with_one_that_answers_and_turns_from_one_that_does_not(void **state)
{
    (void)state;
    struct catalog_route r = { .len = 0 };
    assert_null(catalog_route_now(&r, 5));
    catalog_route_failed(&r, 5);
    assert_int_equal(catalog_route_set(&r, copies, 3, 3), SHOAL_OK);
    assert_string_equal(catalog_route_now(&r, 5), "a");
    catalog_route_answered(&r);
    assert_string_equal(catalog_route_now(&r, 5), "a");
    catalog_route_failed(&r, 5);
    assert_string_equal(catalog_route_now(&r, 5), "b"); /* at once */
    catalog_route_answered(&r);
    assert_string_equal(catalog_route_now(&r, 5), "b");
    for (int i = 0; i < 3; i++) { /* a pause follows when all have failed */
        assert_non_null(catalog_route_now(&r, 5));
        catalog_route_failed(&r, 5);
    }
    assert_null(catalog_route_now(&r, 5));
    assert_null(catalog_route_now(&r, 4 + PAUSE_NS));
    assert_string_equal(catalog_route_now(&r, 5 + PAUSE_NS), "b");
    catalog_route_release(&r);
}

static void test_new_members_take_the_place_of_the_old_ones(void **state)
{
    (void)state;
    static const char *const next[] = { "d", "b", "d" };
    struct catalog_route r = { .len = 0 };
    assert_int_equal(catalog_route_set(&r, copies, 3, 3), SHOAL_OK);
    catalog_route_failed(&r, 5);
    assert_int_equal(catalog_route_set(&r, next, 3, 3), SHOAL_OK);
    assert_int_equal(r.len, 2);
    assert_string_equal(catalog_route_now(&r, 5), "b"); /* it goes on with the same */
    assert_int_equal(catalog_route_set(&r, next, 1, 1), SHOAL_OK);
    assert_string_equal(catalog_route_now(&r, 5), "d");
    catalog_route_release(&r);
}

/* Two that only hand on what they hear must not follow each other for good. */
static void test_it_does_not_stay_with_one_that_has_no_copy(void **state)
{
    (void)state;
    struct catalog_route r = { .len = 0 };
    assert_int_equal(catalog_route_set(&r, copies, 4, 3), SHOAL_OK);
    for (int i = 0; i < 3; i++) {
        catalog_route_failed(&r, 5);
    }
    assert_string_equal(catalog_route_now(&r, 5), "last");
    catalog_route_answered(&r);
    assert_string_equal(catalog_route_now(&r, 5), "a");
    catalog_route_release(&r);
}

static void test_without_memory_it_is_as_before(void **state)
{
    (void)state;
    static const char *const next[] = { "d", "e" };
    struct catalog_route r = { .len = 0 };
    const size_t live_before = test_heap_live();
    assert_int_equal(catalog_route_set(&r, copies, 2, 2), SHOAL_OK);
    for (size_t nth = 0; nth < 2; nth++) {
        test_heap_fail_at(nth);
        assert_int_equal(catalog_route_set(&r, next, 2, 2), SHOAL_ENOMEM);
        test_heap_fail_never();
        assert_string_equal(catalog_route_now(&r, 5), "a");
    }
    catalog_route_release(&r);
    assert_int_equal(test_heap_live(), live_before);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_it_stays_with_one_that_answers_and_turns_from_one_that_does_not),
        cmocka_unit_test(test_new_members_take_the_place_of_the_old_ones),
        cmocka_unit_test(test_it_does_not_stay_with_one_that_has_no_copy),
        cmocka_unit_test(test_without_memory_it_is_as_before),
    };
    return cmocka_run_group_tests_name("catalog_route", tests, NULL, NULL);
}
