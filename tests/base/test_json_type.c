/* JSON types: what is written, read and described by one table. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json/json_type.h"

enum colour { RED, BLUE };

struct part {
    enum colour colour;
    char name[8];
};

struct thing {
    uint64_t made_s;
    const char *note;
    const struct part *parts;
    size_t parts_len;
    const struct part *spare;
};

static const char *const colour_words[] = { "red", "blue", NULL };
static const struct json_type colour_type = { JSON_WORD_TYPE(colour_words) };
static const struct json_key part_keys[] = {
    { JSON_FIELD_AS("colour", struct part, colour, colour_type) },
    { JSON_FIELD("name", struct part, name), .if_empty = JSON_LEFT_OUT },
};
static const struct json_type part_type = { JSON_OBJECT_TYPE(struct part, part_keys) };
static const struct json_key thing_keys[] = {
    { JSON_FIELD_AS("made", struct thing, made_s, json_time_type), .if_empty = JSON_AS_NULL },
    { JSON_FIELD("note", struct thing, note), .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD_LIST("parts", struct thing, parts, parts_len, part_type) },
    { JSON_FIELD_POINTER(NULL, struct thing, spare, part_type), .if_empty = JSON_LEFT_OUT },
};
static const struct json_type thing_type = { JSON_OBJECT_TYPE(struct thing, thing_keys) };

/* Without a value, the type is described. */
static void expect(const struct json_type *type, const void *value, const char *expected)
{
    struct buf text;
    struct json_writer w;
    buf_init(&text, 1U << 16);
    json_writer_init(&w, &text);
    if (value != NULL) {
        json_type_write(&w, type, value);
    } else {
        json_type_describe(&w, type);
    }
    assert_string_equal(buf_cstr(&text), expected);
    buf_release(&text);
}

static void test_empty_members_are_null_or_left_out(void **state)
{
    (void)state;
    expect(&thing_type, &(struct thing){ .note = "" }, "{\"made\":null,\"parts\":[]}");
}

static void test_lists_words_and_members_of_a_member_are_written(void **state)
{
    (void)state;
    const struct part parts[] = { { RED, "a\"" }, { BLUE, "" } };
    expect(&thing_type, &(struct thing){ 86400, "n", parts, 2, &parts[1] },
           "{\"made\":\"1970-01-02T00:00:00Z\",\"note\":\"n\",\"parts\":[{\"colour\":\"red\","
           "\"name\":\"a\\\"\"},{\"colour\":\"blue\"}],\"colour\":\"blue\"}");
}

#define PART_PROPERTIES \
    "\"colour\":{\"type\":\"string\",\"enum\":[\"red\",\"blue\"]},\"name\":{\"type\":\"string\"}"

static void test_a_schema_requires_what_is_always_written(void **state)
{
    (void)state;
    expect(&thing_type, NULL,
           "{\"type\":\"object\",\"properties\":{\"made\":{\"anyOf\":[{\"type\":\"string\","
           "\"format\":\"date-time\"},{\"type\":\"null\"}]},\"note\":{\"type\":\"string\"},"
           "\"parts\":{\"type\":\"array\",\"items\":{\"type\":\"object\",\"properties\":"
           "{" PART_PROPERTIES "},\"required\":[\"colour\"]}}," PART_PROPERTIES
           "},\"required\":[\"made\",\"parts\"]}");
}

struct event {
    unsigned kind;
    struct part part;
};

static void test_a_variant_is_named_by_its_type(void **state)
{
    (void)state;
    static const struct json_key variants[] = {
        { JSON_FIELD_AS("added", struct event, part, part_type) },
        { JSON_FIELD_AS("removed", struct event, part, part_type) },
    };
    static const struct json_type type = { JSON_VARIANT_TYPE(struct event, variants) };
    expect(&type, &(struct event){ .kind = 1 }, "{\"type\":\"removed\",\"colour\":\"red\"}");
}

struct page {
    struct slice name;
    uint32_t limit;
};

static void test_a_request_is_read_over_its_defaults(void **state)
{
    (void)state;
    static const struct json_key keys[] = {
        { JSON_FIELD("name", struct page, name), .required = true },
        { JSON_FIELD_OPT("limit", struct page, limit), .min = 1, .max = 9 },
    };
    static const struct page defaults = { .limit = 5 };
    static const struct json_type type = { JSON_OBJECT_TYPE(struct page, keys),
                                           .defaults = &defaults };
    struct json_reader r = { .why = NULL };
    struct json_doc *doc = NULL;
    struct page page;
    assert_int_equal(json_parse(SLICE_LIT("{\"name\":\"a\"}"), &doc, NULL), SHOAL_OK);
    assert_int_equal(json_type_read(&r, &type, json_root(doc), &page), SHOAL_OK);
    assert_true(slice_is(page.name, "a") && page.limit == 5);
    json_free(doc);
    assert_int_equal(json_parse(SLICE_LIT("{\"name\":\"a\",\"limt\":1}"), &doc, NULL), SHOAL_OK);
    assert_int_equal(json_type_read(&r, &type, json_root(doc), &page), SHOAL_EPARSE);
    json_free(doc);
    expect(
        &type, NULL,
        "{\"type\":\"object\",\"properties\":{\"name\":{\"type\":\"string\"},\"limit\":{\"type\":"
        "\"integer\",\"minimum\":1,\"maximum\":9}},\"required\":[\"name\"]}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_empty_members_are_null_or_left_out),
        cmocka_unit_test(test_lists_words_and_members_of_a_member_are_written),
        cmocka_unit_test(test_a_schema_requires_what_is_always_written),
        cmocka_unit_test(test_a_variant_is_named_by_its_type),
        cmocka_unit_test(test_a_request_is_read_over_its_defaults),
    };
    return cmocka_run_group_tests_name("json_type", tests, NULL, NULL);
}
