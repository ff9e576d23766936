/* Objects read by tables of keys: where values go, and what is said of those that do not fit. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json/json_schema.h"
#include "base/mem.h"

#include <string.h>

#define ARENA_MAX 4096u
#define LEN(array) (sizeof(array) / sizeof((array)[0]))

struct inner {
    bool flag;
};

struct outer {
    uint32_t small;
    uint64_t large;
    float number;
    struct slice name;
    struct inner inner;
    const struct inner *list;
    size_t list_len;
};

static const struct json_key inner_keys[] = { { JSON_FIELD_OPT("flag", struct inner, flag) } };

static enum shoal_err take_inner(struct json_reader *r, struct json_value v, void *inner_out)
{
    return JSON_READ(r, v, inner_keys, inner_out);
}

static enum shoal_err take_list(struct json_reader *r, struct json_value v, void *out)
{
    static const struct json_list items = {
        .nouns = "items", .max = 2, .size = sizeof(struct inner), .take = take_inner
    };
    struct outer *o = out;
    void *list = NULL;
    enum shoal_err rc = json_read_list(r, v, &items, &list, &o->list_len);
    o->list = list;
    return rc;
}

static const struct json_key keys[] = {
    { JSON_FIELD("small", struct outer, small), .min = 1, .max = 9, .required = true },
    { JSON_FIELD_OPT("tiny", struct outer, small), .min = 1, .max = 9, .alias = true },
    { JSON_FIELD_OPT("large", struct outer, large), .max = UINT64_MAX },
    { JSON_FIELD_OPT("number", struct outer, number) },
    { JSON_FIELD_OPT("name", struct outer, name) },
    { JSON_FIELD_AS("inner", struct outer, inner, json_object_type), .take = take_inner },
    { JSON_BY("list", take_list) },
    { JSON_BY("later", NULL) },
};

struct fixture {
    struct arena arena;
    struct json_doc *doc;
    struct errbuf why;
    struct warning warning;
    struct slice ignored;
    struct outer out;
};

static int setup(void **state)
{
    static struct fixture f;
    f = (struct fixture){ .doc = NULL };
    arena_init(&f.arena, ARENA_MAX);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    json_free(f->doc);
    arena_release(&f->arena);
    return mem_live() == 0 ? 0 : -1;
}

static enum shoal_err read(struct fixture *f, enum json_manner manner, bool closed,
                           const char *text)
{
    json_free(f->doc);
    f->doc = NULL;
    f->why = (struct errbuf){ 0 };
    f->warning = (struct warning){ .text = "" };
    f->ignored = slice_make(NULL, 0);
    f->out = (struct outer){ 0 };
    assert_int_equal(json_parse(slice_from_str(text), &f->doc, NULL), SHOAL_OK);
    struct json_reader r = { .arena = &f->arena,
                             .why = &f->why,
                             .manner = manner,
                             .ignored = &f->ignored,
                             .warning = &f->warning };
    return closed ? JSON_READ_CLOSED(&r, json_root(f->doc), keys, &f->out)
                  : JSON_READ(&r, json_root(f->doc), keys, &f->out);
}

static void test_values_go_where_the_table_says(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(
        read(f, JSON_OF_POINTS, true,
             "{\"tiny\":9,\"large\":18446744073709551615,\"number\":0.5,\"name\":\"n\","
             "\"inner\":{\"flag\":true},\"list\":[{},{\"flag\":true}]}"),
        SHOAL_OK);
    assert_int_equal(f->out.small, 9);
    assert_true(f->out.large == UINT64_MAX && f->out.number == 0.5f);
    assert_true(slice_is(f->out.name, "n") && f->out.inner.flag);
    assert_true(f->out.list_len == 2 && !f->out.list[0].flag && f->out.list[1].flag);
}

static void test_a_null_counts_as_not_given(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(read(f, JSON_OF_POINTS, true, "{\"small\":1,\"name\":null,\"later\":null}"),
                     SHOAL_OK);
    assert_null(f->out.name.data);
    assert_int_equal(read(f, JSON_OF_POINTS, true, "{\"small\":null}"), SHOAL_EPARSE);
    assert_string_equal(f->why.text, "key \"small\" is missing");
}

static void test_refusals_name_the_place_and_what_is_wrong(void **state)
{
    static const struct {
        enum json_manner manner;
        const char *json;
        enum shoal_err rc;
        const char *text;
    } cases[] = {
        { JSON_OF_POINTS, "[]", SHOAL_EPARSE, "must be an object, not array" },
        { JSON_OF_POINTS, "{\"small\":\"1\"}", SHOAL_EPARSE,
          "small: must be a whole number, not string" },
        { JSON_OF_POINTS, "{\"small\":-1}", SHOAL_EVALIDATION,
          "small: value -1 invalid, must be 1 or larger" },
        { JSON_OF_POINTS, "{\"small\":0}", SHOAL_EVALIDATION,
          "small: value 0 invalid, must be 1 or larger" },
        { JSON_OF_POINTS, "{\"small\":10}", SHOAL_EVALIDATION,
          "small: value 10 invalid, must be 9 or smaller" },
        { JSON_OF_POINTS, "{\"small\":1,\"tiny\":2}", SHOAL_EPARSE,
          "key \"small\" is given twice" },
        { JSON_OF_POINTS, "{\"smal\":1}", SHOAL_EPARSE,
          "key \"small\" is missing, and \"smal\" is none" },
        { JSON_OF_POINTS, "{\"small\":1,\"list\":[{},{\"flag\":3}]}", SHOAL_EPARSE,
          "list[1]: flag: must be true or false, not integer" },
        { JSON_OF_POINTS, "{\"small\":1,\"list\":[{},{},{}]}", SHOAL_ETOOBIG,
          "3 items in one request; send at most 2 at a time" },
        { JSON_OF_POINTS, "{\"small\":1,\"number\":1e300}", SHOAL_EVALIDATION,
          "number: value 1e+300 invalid, must fit a 32-bit float" },
        { JSON_OF_POINTS, "{\"small\":1,\"later\":{}}", SHOAL_EUNSUPPORTED,
          "later: not supported yet; leave it out" },
        { JSON_OF_SETTINGS, "{\"small\":\"1\"}", SHOAL_EINVAL, "small: must be a whole number" },
        { JSON_OF_SETTINGS, "{\"small\":-1}", SHOAL_EINVAL, "small: must be a whole number" },
        { JSON_OF_SETTINGS, "{\"small\":10}", SHOAL_EVALIDATION,
          "small: value 10 invalid, must be from 1 to 9" },
    };
    struct fixture *f = *state;
    for (size_t i = 0; i < LEN(cases); i++) {
        const enum shoal_err rc = read(f, cases[i].manner, false, cases[i].json);
        if (rc != cases[i].rc || strcmp(f->why.text, cases[i].text) != 0) {
            fail_msg("%s: %s, \"%s\"", cases[i].json, err_word(rc), f->why.text);
        }
    }
}

static void test_an_unknown_key_is_told_or_refused(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(read(f, JSON_OF_POINTS, false, "{\"a\":1,\"small\":1,\"b\":1}"), SHOAL_OK);
    assert_true(slice_is(f->ignored, "a"));
    assert_int_equal(read(f, JSON_OF_POINTS, true, "{\"a\":1,\"small\":1}"), SHOAL_EPARSE);
    assert_string_equal(f->why.text, "unknown key \"a\"");
    assert_int_equal(read(f, JSON_OF_SETTINGS, false, "{\"small\":1,\"inner\":{\"b\":1},\"a\":1}"),
                     SHOAL_OK);
    assert_string_equal(f->warning.text, "inner: \"b\" is not known here and has no effect; "
                                         "body: \"a\" is not known here and has no effect");
    assert_int_equal(read(f, JSON_OF_SETTINGS, false, "{\"small\":1,\"a\":1}"), SHOAL_OK);
    assert_string_equal(f->warning.text, "body: \"a\" is not known here and has no effect");
}

static void test_of_a_setting_that_comes_twice_the_last_counts(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(read(f, JSON_OF_SETTINGS, true, "{\"small\":1,\"small\":2}"), SHOAL_OK);
    assert_int_equal(f->out.small, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_values_go_where_the_table_says, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_null_counts_as_not_given, setup, teardown),
        cmocka_unit_test_setup_teardown(test_refusals_name_the_place_and_what_is_wrong, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_unknown_key_is_told_or_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_of_a_setting_that_comes_twice_the_last_counts, setup,
                                        teardown),
    };
    return cmocka_run_group_tests_name("json_read", tests, NULL, NULL);
}
