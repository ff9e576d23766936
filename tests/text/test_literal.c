/* Literal: which parts of a query are to be found as they are written. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "text/literal.h"

static void expect(const char *query, const char *wanted)
{
    struct buf found;
    struct literal l;
    buf_init(&found, 1024);
    for (struct slice rest = slice_from_str(query); literal_next(&rest, &l);) {
        (void)buf_printf(&found, "%.*s|", (int)l.text.len, l.text.data);
    }
    assert_string_equal(found.len == 0 ? "" : buf_cstr(&found), wanted);
    buf_release(&found);
}

static void test_names_and_quotes_are_literals(void **state)
{
    (void)state;
    expect("Is MAX_SIZE in src/a.c, or (parseConfig)?", "MAX_SIZE|src/a.c|parseConfig|");
    expect("ERR-4012: use --force with C++", "ERR-4012|--force|C++|");
    expect("\"not found\", `->`, „zu spät“ and 'it's so'", "not found|->|zu spät|it's so|");
    expect("parseConfig在哪里？", "parseConfig|");
    expect("Don't the crew's long-term plans of 2024 cost 3.50? ¿Qué? \" \" ((", "");
}

static bool is_in(const char *literal, const char *text)
{
    return literal_is_in(slice_from_str(literal), slice_from_str(text));
}

static void test_a_longer_name_is_another_one(void **state)
{
    (void)state;
    assert_true(is_in("MAX_SIZE", "f(MAX_SIZE)"));
    assert_false(is_in("MAX_SIZE", "MAX_SIZE_2 MY_MAX_SIZE max_size"));
    assert_true(is_in("err-40", "ERR-40"));
    assert_false(is_in("err-40", "ERR-401"));
    assert_true(is_in("->", "a->b"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_and_quotes_are_literals),
        cmocka_unit_test(test_a_longer_name_is_another_one),
    };
    return cmocka_run_group_tests_name("literal", tests, NULL, NULL);
}
