/* JSON: what is read is what was written, and what is no JSON is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json/json.h"
#include "base/rand.h"
#include "tests/support/heap.h"
#include "tests/support/seed.h"

#include <math.h>
#include <string.h>

static struct json_doc *parse(const char *text)
{
    struct json_doc *doc = NULL;
    struct errbuf why = { 0 };
    if (json_parse(slice_from_str(text), &doc, &why) != SHOAL_OK) {
        fail_msg("%s: %s", text, why.text);
    }
    return doc;
}

static void check_prints(const char *text, const char *want)
{
    struct json_doc *doc = parse(text);
    struct buf out;
    buf_init(&out, 1u << 20);
    assert_int_equal(json_print(json_root(doc), &out), SHOAL_OK);
    assert_string_equal(buf_cstr(&out), want);
    buf_release(&out);
    json_free(doc);
}

static void test_values_print_as_they_were(void **state)
{
    (void)state;
    check_prints(" { \"a\" : [ 1 , -2 , 3.5 , true , false , null , \"x\" ] } ",
                 "{\"a\":[1,-2,3.5,true,false,null,\"x\"]}");
    check_prints("18446744073709551615", "18446744073709551615");
    check_prints("-9223372036854775808", "-9223372036854775808");
    check_prints("1.0", "1.0");
    check_prints("1e3", "1000.0");
    check_prints("\"\\u00e9\\n\\\"\\\\\\u0000\"", "\"\xc3\xa9\\n\\\"\\\\\\u0000\"");
    check_prints("{}", "{}");
    check_prints("[[],{},[{}]]", "[[],{},[{}]]");
    check_prints("{\"b\":1,\"a\":2,\"b\":3}", "{\"b\":1,\"a\":2,\"b\":3}");
}

static void test_what_is_no_json_is_refused(void **state)
{
    (void)state;
    static const char *const bad[] = {
        "",
        " ",
        "{",
        "}",
        "[1,]",
        "{\"a\":}",
        "{\"a\" 1}",
        "01",
        "1.",
        ".5",
        "+1",
        "nul",
        "tru",
        "\"\x01\"",
        "\"\\x\"",
        "\"a",
        "[1 2]",
        "{\"a\":1,}",
        "1 2",
        "NaN",
        "Infinity",
        "1e999",
        "'a'",
        "[1]x",
        "\"\\ud800\"",
        "{1:2}",
        "\xff",
        "\"\xc3\"",
        "-",
        "[\"a\"",
        "\"\xed\xa0\x80\"",
    };
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct json_doc *doc = NULL;
        struct errbuf why = { 0 };
        assert_int_equal(json_parse(slice_from_str(bad[i]), &doc, &why), SHOAL_EPARSE);
        assert_null(doc);
        assert_true(strlen(why.text) > 0);
    }
}

static void test_integers_beyond_64_bits_are_doubles(void **state)
{
    (void)state;
    struct json_doc *doc = parse("{\"a\\\\\\\"\":[18446744073709551615,18446744073709551616,"
                                 "-9223372036854775808,-9223372036854775809,1"
                                 "00000000000000000000000000000,0.18446744073709551616,"
                                 "1e0,\"18446744073709551616\\\"18446744073709551616\"]}");
    struct buf out;
    buf_init(&out, 1024);
    assert_int_equal(json_print(json_root(doc), &out), SHOAL_OK);
    assert_string_equal(buf_cstr(&out),
                        "{\"a\\\\\\\"\":[18446744073709551615,18446744073709551616.0,"
                        "-9223372036854775808,-9223372036854775808.0,1e+29,0.1844674407370955,"
                        "1.0,\"18446744073709551616\\\"18446744073709551616\"]}");
    buf_release(&out);
    json_free(doc);
    char text[402];
    memset(text, '9', 401);
    text[401] = '\0';
    assert_int_equal(json_parse(slice_from_str(text), &doc, NULL), SHOAL_EPARSE);
    assert_int_equal(json_parse(SLICE_LIT("[18446744073709551616,]"), &doc, NULL), SHOAL_EPARSE);
}

static void test_every_truncation_is_refused(void **state)
{
    (void)state;
    static const char text[] = "{\"a\":[1,2.5,\"x\\n\",{\"b\":null}],\"c\":true}";
    for (size_t len = 0; len < sizeof(text) - 1; len++) {
        struct json_doc *doc = NULL;
        assert_int_equal(json_parse(slice_make(text, len), &doc, NULL), SHOAL_EPARSE);
    }
}

static void check_depth(size_t depth, enum shoal_err want)
{
    char text[1024];
    assert_true(2 * depth < sizeof(text));
    memset(text, '[', depth);
    memset(text + depth, ']', depth);
    struct json_doc *doc = NULL;
    assert_int_equal(json_parse(slice_make(text, 2 * depth), &doc, NULL), want);
    json_free(doc);
}

static void test_nesting_is_bounded(void **state)
{
    (void)state;
    check_depth(100, SHOAL_OK);
    check_depth(JSON_DEPTH_MAX - 1, SHOAL_OK);
    check_depth(JSON_DEPTH_MAX + 1, SHOAL_EPARSE);
    check_depth(500, SHOAL_EPARSE);
}

/* The deepest value that can be read stands inside an answer. */
static void test_what_was_read_fits_into_what_is_written(void **state)
{
    (void)state;
    enum { DEPTH = JSON_DEPTH_MAX - 1, AROUND = JSON_WRITE_DEPTH_MAX - JSON_DEPTH_MAX };
    char text[2 * DEPTH + 1];
    memset(text, '[', DEPTH);
    memset(text + DEPTH, ']', DEPTH);
    text[2 * (size_t)DEPTH] = '\0';
    struct json_doc *doc = parse(text);
    assert_int_equal(json_depth(json_root(doc)), DEPTH);
    struct buf out;
    struct json_writer w;
    buf_init(&out, 4096);
    json_writer_init(&w, &out);
    for (int i = 0; i < AROUND; i++) {
        json_begin_array(&w);
        json_put_u64(&w, 1);
    }
    json_put_value(&w, json_root(doc));
    for (int i = 0; i < AROUND; i++) {
        json_put_u64(&w, 2);
        json_end_array(&w);
    }
    assert_int_equal(out.failed, SHOAL_OK);
    assert_int_equal(out.len, 2 * DEPTH + AROUND * 6);
    assert_memory_equal(out.data, "[1,[1,", 6);
    assert_memory_equal(out.data + out.len - 6, ",2],2]", 6);
    buf_release(&out);
    json_free(doc);
}

static void test_numbers_are_strict_by_kind(void **state)
{
    (void)state;
    struct json_doc *doc = parse("[5, -5, 5.0, \"5\", 9223372036854775808]");
    struct json_iter it = json_iter(json_root(doc));
    struct json_value v;
    uint64_t u = 0;
    int64_t i = 0;
    double d = 0;
    assert_true(json_next(&it, NULL, &v));
    assert_int_equal(json_kind(v), JSON_U64);
    assert_true(json_u64(v, &u) && u == 5);
    assert_true(json_i64(v, &i) && i == 5);
    assert_true(json_next(&it, NULL, &v));
    assert_int_equal(json_kind(v), JSON_I64);
    assert_false(json_u64(v, &u));
    assert_true(json_i64(v, &i) && i == -5);
    assert_true(json_next(&it, NULL, &v));
    assert_int_equal(json_kind(v), JSON_F64);
    assert_false(json_u64(v, &u));
    assert_true(json_f64(v, &d) && d == 5.0);
    assert_true(json_next(&it, NULL, &v));
    assert_false(json_f64(v, &d));
    assert_true(json_next(&it, NULL, &v));
    assert_int_equal(json_kind(v), JSON_U64);
    assert_false(json_i64(v, &i));
    assert_false(json_next(&it, NULL, &v));
    json_free(doc);
}

static void test_members_are_read_by_their_kind(void **state)
{
    (void)state;
    struct json_doc *doc = parse("{\"yes\":true,\"no\":false,\"one\":1,\"text\":\"true\"}");
    const struct json_value root = json_root(doc);
    struct slice text = { 0 };
    bool flag = true;
    assert_false(json_get_bool(root, "one", &flag) || json_get_bool(root, "absent", &flag));
    assert_true(flag);
    assert_true(json_get_bool(root, "no", &flag) && !flag);
    assert_false(json_get_string(root, "yes", &text) || json_get_string(root, "absent", &text));
    assert_true(json_get_string(root, "text", &text) && slice_equal(text, SLICE_LIT("true")));
    assert_true(json_is_true(root, "yes"));
    assert_false(json_is_true(root, "no") || json_is_true(root, "one") ||
                 json_is_true(root, "text") || json_is_true(root, "absent"));
    json_free(doc);
}

static void test_members_are_found_and_walked(void **state)
{
    (void)state;
    struct json_doc *doc = parse("{\"a\":1,\"b\":[1,2,3],\"\":4,\"a\":5}");
    struct json_value root = json_root(doc);
    struct json_value v;
    uint64_t u = 0;
    assert_int_equal(json_len(root), 4);
    assert_true(json_get(root, "a", &v) && json_u64(v, &u) && u == 1);
    assert_true(json_get(root, "", &v) && json_u64(v, &u) && u == 4);
    assert_true(json_get(root, "b", &v));
    assert_int_equal(json_len(v), 3);
    assert_false(json_get(root, "c", &v));
    assert_false(json_get(v, "a", &v));
    struct slice key;
    size_t n = 0;
    for (struct json_iter it = json_iter(root); json_next(&it, &key, &v);) {
        n++;
    }
    assert_int_equal(n, 4);
    json_free(doc);
}

static void test_float_arrays(void **state)
{
    (void)state;
    struct json_doc *doc = parse("[1, -2.5, 3e38, 1e39, 0.19]");
    float v[5];
    assert_true(json_floats(json_root(doc), v, 5));
    assert_true(v[0] == 1.0f && v[1] == -2.5f && v[2] == 3e38f && isinf(v[3]) && v[4] == 0.19f);
    assert_false(json_floats(json_root(doc), v, 4));
    json_free(doc);
    doc = parse("[1, \"2\"]");
    assert_false(json_floats(json_root(doc), v, 2));
    json_free(doc);
}

static void test_floats_print_shortest_and_read_back(void **state)
{
    (void)state;
    struct rand_seeded r;
    rand_seeded_init(&r, test_seed());
    struct buf out;
    struct json_writer w;
    buf_init(&out, 1u << 20);
    for (int i = 0; i < 20000; i++) {
        uint32_t bits = (uint32_t)rand_u64(&r.source);
        float v;
        memcpy(&v, &bits, sizeof(v));
        if (!isfinite(v)) {
            continue;
        }
        buf_reset(&out);
        json_writer_init(&w, &out);
        json_begin_array(&w);
        json_put_f32(&w, v);
        json_end_array(&w);
        struct json_doc *doc = parse(buf_cstr(&out));
        float back = 0;
        assert_true(json_floats(json_root(doc), &back, 1));
        assert_true(back == v);
        json_free(doc);
    }
    buf_reset(&out);
    json_writer_init(&w, &out);
    json_put_f32(&w, 0.19f);
    assert_string_equal(buf_cstr(&out), "0.19");
    buf_release(&out);
}

static void test_writer_puts_commas_and_escapes(void **state)
{
    (void)state;
    struct buf out;
    struct json_writer w;
    buf_init(&out, 4096);
    json_writer_init(&w, &out);
    json_begin_object(&w);
    json_key(&w, "a\"b");
    json_begin_array(&w);
    json_put_u64(&w, UINT64_MAX);
    json_put_i64(&w, INT64_MIN);
    json_put_f64(&w, NAN);
    json_put_bool(&w, true);
    json_put_string(&w, slice_make("\x01\b\f\n\r\t\xff\xc3\xa9", 9));
    json_end_array(&w);
    json_key(&w, "raw");
    json_put_raw(&w, SLICE_LIT("{\"x\":1}"));
    json_end_object(&w);
    assert_string_equal(buf_cstr(&out),
                        "{\"a\\\"b\":[18446744073709551615,-9223372036854775808,null,true,"
                        "\"\\u0001\\b\\f\\n\\r\\t\xef\xbf\xbd\xc3\xa9\"],\"raw\":{\"x\":1}}");
    buf_release(&out);
}

/* Parsers are used again. */
static void test_a_document_stays_while_others_come_and_go(void **state)
{
    (void)state;
    struct slice text;
    struct json_doc *doc = NULL;
    check_prints("[\"an earlier and longer text\"]", "[\"an earlier and longer text\"]");
    struct json_doc *kept = parse("\"kept\"");
    check_prints("\"other\"", "\"other\"");
    assert_int_equal(json_parse(SLICE_LIT("\"othe"), &doc, NULL), SHOAL_EPARSE);
    check_prints("[12345]", "[12345]");
    check_prints("1", "1");
    assert_true(json_string(json_root(kept), &text));
    assert_true(slice_is(text, "kept"));
    json_free(kept);
}

static void test_parse_survives_each_failed_allocation(void **state)
{
    (void)state;
    size_t live = test_heap_live();
    enum shoal_err rc = SHOAL_ENOMEM;
    for (size_t nth = 0; rc == SHOAL_ENOMEM && nth < TEST_ALLOCS_MAX; nth++) {
        struct json_doc *doc = NULL;
        test_heap_fail_at(nth);
        rc = json_parse(SLICE_LIT("{\"a\":[1,2]}"), &doc, NULL);
        test_heap_fail_never();
        json_free(doc);
        assert_int_equal(test_heap_live(), live);
    }
    assert_int_equal(rc, SHOAL_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_values_print_as_they_were),
        cmocka_unit_test(test_what_is_no_json_is_refused),
        cmocka_unit_test(test_integers_beyond_64_bits_are_doubles),
        cmocka_unit_test(test_every_truncation_is_refused),
        cmocka_unit_test(test_nesting_is_bounded),
        cmocka_unit_test(test_what_was_read_fits_into_what_is_written),
        cmocka_unit_test(test_numbers_are_strict_by_kind),
        cmocka_unit_test(test_members_are_read_by_their_kind),
        cmocka_unit_test(test_members_are_found_and_walked),
        cmocka_unit_test(test_float_arrays),
        cmocka_unit_test(test_floats_print_shortest_and_read_back),
        cmocka_unit_test(test_writer_puts_commas_and_escapes),
        cmocka_unit_test(test_a_document_stays_while_others_come_and_go),
        cmocka_unit_test(test_parse_survives_each_failed_allocation),
    };
    return cmocka_run_group_tests_name("json", tests, NULL, NULL);
}
