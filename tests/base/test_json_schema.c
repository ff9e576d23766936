#include "base/json/json_record.h"
#include "base/json/json_schema.h"
#include "base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* The expected text has ' in the place of ". */
static void expect_text(struct buf *text, const char *expected)
{
    for (size_t i = 0; i < text->len; i++) {
        if (text->data[i] == '"') {
            text->data[i] = '\'';
        }
    }
    assert_string_equal(buf_cstr(text), expected);
    buf_release(text);
}

static void expect_alone(const struct json_type *type, const char *expected)
{
    struct buf text;
    struct json_writer w;
    buf_init(&text, 1U << 16);
    json_writer_init(&w, &text);
    json_schema_write(&w, type, NULL);
    expect_text(&text, expected);
}

static const struct json_type tree_type = {
    .name = "Tree",
    .is_closed = true,
    JSON_MEMBERS({ JSON_FIELD_BY("size", json_u64_type), .description = "Bytes." },
                 { JSON_FIELD_BY_OPT("below", *JSON_MAP_OF(&tree_type)) }),
};
static const struct json_type short_tree_type = { .schema = "{\"type\":\"object\"}",
                                                  .in_full = &tree_type };
static const struct json_type forest_type = {
    JSON_CHOICES(JSON_ENUM("none"), JSON_ARRAY_OF(&short_tree_type)),
};

static void test_a_schema_without_components_has_the_short_form(void **state)
{
    (void)state;
    expect_alone(&forest_type, "{'anyOf':[{'type':'string','enum':['none']},"
                               "{'type':'array','items':{'type':'object'}}]}");
}

static void test_a_component_is_written_once_and_may_contain_itself(void **state)
{
    (void)state;
    struct buf text;
    struct json_writer w;
    struct json_components *components = mem_calloc(1, sizeof(*components));
    assert_non_null(components);
    buf_init(&text, 1U << 16);
    json_writer_init(&w, &text);
    json_components_add(components, &forest_type, "oak_forest", "reply");
    json_components_add(components, &forest_type, "wood", "");
    json_components_add(components, &tree_type, "oak", "");
    json_begin_object(&w);
    json_components_write(&w, components);
    json_end_object(&w);
    mem_free(components);
    expect_text(&text, "{'OakForestReply':{'anyOf':[{'type':'string','enum':['none']},"
                       "{'type':'array','items':{'$ref':'#/components/schemas/Tree'}}]},"
                       "'Tree':{'type':'object','properties':{"
                       "'size':{'type':'integer','format':'int64','description':'Bytes.'},"
                       "'below':{'type':'object','additionalProperties':"
                       "{'$ref':'#/components/schemas/Tree'}}},"
                       "'required':['size'],'additionalProperties':false}}");
}

struct lamp {
    struct json_record given;
    unsigned colour;
    uint64_t hours;
};

struct room {
    struct json_record given;
    struct lamp *lamp;
};

static void test_a_record_is_described_by_its_table_and_may_show_nulls(void **state)
{
    (void)state;
    static const char *const colour_words[] = { "red", "blue" };
    static const struct json_words colours = JSON_WORDS(colour_words, "a colour");
    static const struct json_key lamp_keys[] = {
        { JSON_KEEP_WORD("colour", struct lamp, colour, colours) },
        { JSON_KEEP_COUNT("hours", struct lamp, hours) },
    };
    static const struct json_table lamp_table = { JSON_TABLE(struct lamp, lamp_keys) };
    static const struct json_key room_keys[] = {
        { JSON_KEEP_RECORD(struct lamp, "lamp", struct room, lamp, lamp_table) },
    };
    expect_alone(JSON_TYPE(JSON_KEYS(room_keys), .required = JSON_NAMES("lamp")),
                 "{'type':'object','properties':{'lamp':{'type':'object','properties':{"
                 "'colour':{'anyOf':[{'type':'string','enum':['red','blue']},{'type':'null'}]},"
                 "'hours':{'anyOf':[{'type':'integer','minimum':0},{'type':'null'}]}},"
                 "'required':[]}},'required':['lamp']}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_schema_without_components_has_the_short_form),
        cmocka_unit_test(test_a_component_is_written_once_and_may_contain_itself),
        cmocka_unit_test(test_a_record_is_described_by_its_table_and_may_show_nulls),
    };
    return cmocka_run_group_tests_name("json_schema", tests, NULL, NULL);
}
