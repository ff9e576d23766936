/* Values of payloads as keys and as orders: what compares how, and what comes back. */
#include "base/json/json.h"
#include "base/mem.h"
#include "base/point/order_value.h"
#include "base/point/scalar.h"
#include "base/secret.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_order_values_compare_by_value(void **state)
{
    (void)state;
    const struct order_value ascending[] = {
        order_value_real(-1e300),
        order_value_integer(INT64_MIN),
        order_value_integer(-2),
        order_value_real(-1.5),
        order_value_integer(0),
        order_value_real(0),
        order_value_integer(1),
        order_value_integer((INT64_C(1) << 53) + 1), /* as a double it is the next one */
        order_value_real(0x1p53 + 2),
        order_value_integer(INT64_MAX - 1),
        order_value_integer(INT64_MAX),
        order_value_real(1e300),
    };
    const size_t len = sizeof(ascending) / sizeof(ascending[0]);
    for (size_t i = 0; i < len; i++) {
        for (size_t j = 0; j < len; j++) {
            const int order = order_value_compare(&ascending[i], &ascending[j]);
            assert_int_equal((order > 0) - (order < 0), (i > j) - (i < j));
        }
    }
}

static void test_scalars_compare_and_come_back(void **state)
{
    (void)state;
    static const char *const ascending[] = { "false",
                                             "true",
                                             "-9223372036854775808",
                                             "-1",
                                             "0",
                                             "7",
                                             "9223372036854775808",
                                             "18446744073709551615",
                                             "\"\"",
                                             "\"1\"",
                                             "\"a\"",
                                             "\"a\\u0000\"",
                                             "\"ab\"",
                                             "\"\xc3\xa9\"" };
    enum { LEN = sizeof(ascending) / sizeof(ascending[0]) };
    struct json_doc *docs[LEN];
    struct scalar values[LEN];
    for (size_t i = 0; i < LEN; i++) {
        struct buf text;
        struct json_writer w;
        assert_int_equal(json_parse(slice_from_str(ascending[i]), &docs[i], NULL), SHOAL_OK);
        assert_true(scalar_from_json(json_root(docs[i]), &values[i]));
        buf_init(&text, 1000);
        json_writer_init(&w, &text);
        scalar_put(&w, &values[i]);
        assert_true(slice_is(buf_slice(&text), ascending[i]));
        buf_release(&text);
    }
    for (size_t i = 0; i < LEN; i++) {
        for (size_t j = 0; j < LEN; j++) {
            const int order = scalar_compare(&values[i], &values[j]);
            assert_int_equal((order > 0) - (order < 0), (i > j) - (i < j));
            assert_int_equal(scalar_hash(&values[i]) == scalar_hash(&values[j]), i == j);
        }
    }
    for (size_t i = 0; i < LEN; i++) {
        json_free(docs[i]);
    }
}

static void test_what_names_nothing_is_no_scalar(void **state)
{
    (void)state;
    static const char *const none[] = { "null", "1.0", "1e3", "[]", "[1]", "{}" };
    for (size_t i = 0; i < sizeof(none) / sizeof(none[0]); i++) {
        struct json_doc *doc = NULL;
        struct scalar v = { .bits = 5 };
        assert_int_equal(json_parse(slice_from_str(none[i]), &doc, NULL), SHOAL_OK);
        assert_false(scalar_from_json(json_root(doc), &v));
        assert_int_equal(v.bits, 5);
        json_free(doc);
    }
}

static void test_only_the_whole_secret_matches(void **state)
{
    (void)state;
    static const char *const wrong[] = { "", "a", "aba", "abaab", "abab", "bbaa" };
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        assert_false(secret_matches(SLICE_LIT("abaa"), slice_from_str(wrong[i])));
        assert_false(secret_matches(slice_from_str(NULL), slice_from_str(wrong[i])));
    }
    assert_true(secret_matches(SLICE_LIT("abaa"), SLICE_LIT("abaa")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_order_values_compare_by_value),
        cmocka_unit_test(test_scalars_compare_and_come_back),
        cmocka_unit_test(test_only_the_whole_secret_matches),
        cmocka_unit_test(test_what_names_nothing_is_no_scalar),
    };
    return cmocka_run_group_tests_name("values", tests, NULL, NULL);
}
