/* Error texts: how they grow on the way up, and what of them is a place in a request. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/warning.h"

#include <string.h>

static void test_places_grow_from_the_inside(void **state)
{
    struct errbuf why;
    (void)state;
    (void)err_set(&why, SHOAL_EINVAL, "must be %s", "a number");
    assert_int_equal(why.at_len, 0);
    assert_int_equal(err_at(&why, SHOAL_EINVAL, "id"), SHOAL_EINVAL);
    (void)err_at(&why, SHOAL_EINVAL, "[%d]", 3);
    (void)err_at_outer(&why, SHOAL_EINVAL, "points");
    assert_string_equal(why.text, "points[3]: id: must be a number");
    assert_string_equal(why.text + why.at_len, "must be a number");
}

static void test_a_prefix_is_no_place(void **state)
{
    struct errbuf why;
    (void)state;
    (void)err_at(&why, err_set(&why, SHOAL_EINVAL, "no"), "id");
    (void)err_prefix(&why, SHOAL_EINVAL, "shard %d", 7);
    assert_string_equal(why.text, "shard 7: id: no");
    assert_int_equal(why.at_len, 0);
}

static void test_what_is_about_no_value_gets_no_place(void **state)
{
    struct errbuf why;
    (void)state;
    assert_int_equal(err_refuse(&why, "too %s", "late"), SHOAL_EINVAL);
    assert_int_equal(err_at(&why, SHOAL_EINVAL, "id"), SHOAL_EINVAL);
    assert_string_equal(why.text, "Bad request: too late");
    assert_int_equal(why.about, ERR_ABOUT_REQUEST);
    (void)err_set_about(&why, ERR_ABOUT_NAMED, SHOAL_EUNSUPPORTED, "n other than 1");
    (void)err_at(&why, SHOAL_EUNSUPPORTED, "n");
    assert_string_equal(why.text, "n other than 1");
    (void)err_set(&why, SHOAL_EINVAL, "again about a value");
    assert_int_equal(why.about, ERR_ABOUT_VALUE);
}

static void test_the_place_of_a_text_that_is_cut_ends_within_it(void **state)
{
    char name[ERRBUF_TEXT_MAX];
    struct errbuf why;
    (void)state;
    memset(name, 'x', sizeof(name) - 1);
    name[sizeof(name) - 1] = '\0';
    (void)err_set(&why, SHOAL_EINVAL, "no");
    for (int i = 0; i < 3; i++) {
        (void)err_at(&why, SHOAL_EINVAL, "%s", name);
        assert_true(why.at_len < ERRBUF_TEXT_MAX);
        assert_int_equal(strlen(why.text), ERRBUF_TEXT_MAX - 1);
    }
}

static void test_an_error_is_passed_on_with_all_that_it_has(void **state)
{
    struct errbuf from;
    struct errbuf to;
    (void)state;
    (void)err_at(&from, err_set(&from, SHOAL_EVALIDATION, "no"), "id");
    assert_int_equal(err_pass(&to, &from), SHOAL_EVALIDATION);
    assert_string_equal(to.text, "id: no");
    assert_int_equal(to.at_len, strlen("id: "));
    assert_int_equal(err_pass(NULL, &from), SHOAL_EVALIDATION);
}

static void test_each_of_several_warnings_is_told_once(void **state)
{
    struct warning w = { .text = "" };
    (void)state;
    warning_set(&w, "%d replica", 1);
    warning_set(&w, "another");
    warning_set(&w, "another");
    assert_string_equal(w.text, "1 replica; another");
    warning_set(&w, "%*s", ERRBUF_TEXT_MAX - 30, "too long");
    warning_set(&w, "a third");
    assert_string_equal(w.text, "1 replica; another; and further warnings");
    warning_set(NULL, "to nobody");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_places_grow_from_the_inside),
        cmocka_unit_test(test_a_prefix_is_no_place),
        cmocka_unit_test(test_what_is_about_no_value_gets_no_place),
        cmocka_unit_test(test_the_place_of_a_text_that_is_cut_ends_within_it),
        cmocka_unit_test(test_an_error_is_passed_on_with_all_that_it_has),
        cmocka_unit_test(test_each_of_several_warnings_is_told_once),
    };
    return cmocka_run_group_tests_name("err", tests, NULL, NULL);
}
