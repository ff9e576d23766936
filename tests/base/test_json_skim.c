/* Skimming gives the members that the parser gives. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json/json_skim.h"

#include <stdio.h>
#include <string.h>

#define TEXT_MAX 8192

static const char *const members[] = {
    "\"a\":1",
    "\"a\":{\"b\":[1,{\"c\":\"}\"}]}",
    "\"b\":\"x\\\\\"",
    "\"b\":\"\\\",\\\"a\\\":2\"",
    "\"c\":[[],{},\"]\"]",
    "\"\\u0061\":3",
    " \"c\" : null ",
    "\"\":\"\"",
    "\"ab\":true",
};

static void print_member(const struct json_doc *doc, struct slice key, struct buf *out)
{
    struct json_value v;
    if (json_get_slice(json_root(doc), key, &v)) {
        assert_int_equal(json_print(v, out), SHOAL_OK);
    }
}

static void compare(const char *text)
{
    const struct slice keys[] = { SLICE_LIT("a"), SLICE_LIT("c"), SLICE_LIT("a"), SLICE_LIT("b") };
    SCOPED(json_free) struct json_doc *whole = NULL;
    assert_int_equal(json_parse(slice_from_str(text), &whole, NULL), SHOAL_OK);
    for (size_t len = 1; len <= 4; len++) {
        SCOPED(json_free) struct json_doc *part = NULL;
        assert_int_equal(json_skim(slice_from_str(text), keys, len, &part, NULL), SHOAL_OK);
        for (size_t i = 0; i < len; i++) {
            SCOPED(buf_release) struct buf wanted = buf_make(TEXT_MAX);
            SCOPED(buf_release) struct buf got = buf_make(TEXT_MAX);
            print_member(whole, keys[i], &wanted);
            print_member(part, keys[i], &got);
            assert_true(slice_equal(buf_slice(&wanted), buf_slice(&got)));
        }
    }
}

static void test_the_members_are_those_of_the_parser(void **state)
{
    (void)state;
    const size_t n = sizeof(members) / sizeof(*members);
    char text[TEXT_MAX];
    compare("{}");
    for (size_t i = 0; i < n * n * n; i++) {
        (void)snprintf(text, sizeof(text), "{%s,%s,%s}", members[i % n], members[i / n % n],
                       members[i / n / n]);
        compare(text);
    }
    for (int len = 2030; len < 2060; len++) {
        (void)snprintf(text, sizeof(text), "{\"a\":\"%*s\",\"c\":1}", len, "");
        compare(text);
    }
}

static void test_it_stops_behind_the_last_member_and_refuses_what_ends_before(void **state)
{
    (void)state;
    const char *text = "{\"b\":\"\\\"\",\"a\":[1],never read";
    for (size_t len = 0; len <= strlen(text); len++) {
        SCOPED(json_free) struct json_doc *doc = NULL;
        assert_int_equal(json_skim(slice_make(text, len), &SLICE_LIT("a"), 1, &doc, NULL),
                         len < strlen(text) - strlen("never read") ? SHOAL_EPARSE : SHOAL_OK);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_members_are_those_of_the_parser),
        cmocka_unit_test(test_it_stops_behind_the_last_member_and_refuses_what_ends_before),
    };
    return cmocka_run_group_tests_name("json skim", tests, NULL, NULL);
}
