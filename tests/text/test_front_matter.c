/* Front matter: its properties are metadata with their types, and labelled paragraphs. */
#include "tests/text/document_rows.h"

/* Title, metadata and text of the source are those expected. */
static void check(const char *source, const char *title, const char *metadata, const char *text)
{
    struct arena arena;
    struct document d;
    arena_init(&arena, ARENA_MAX);
    assert_int_equal(document_parse(slice_from_str(source), DOCUMENT_MARKDOWN, &arena, &d, NULL),
                     SHOAL_OK);
    if (!slice_is(d.title, title) || !slice_is(d.metadata, metadata) || !slice_is(d.text, text)) {
        fail_msg("%s\n  gives \"%.*s\", %.*s, \"%.*s\"", source, (int)d.title.len, d.title.data,
                 (int)d.metadata.len, d.metadata.data, (int)d.text.len, d.text.data);
    }
    arena_release(&arena);
}

static void test_yaml(void **state)
{
    (void)state;
    check("---\ntitle: Harbour rules\nauthor: Ada\ndate: 2024-03-05\ndraft: false\n---\n\n# "
          "Other\n\nx",
          "Harbour rules", "{\"author\":\"Ada\",\"date\":\"2024-03-05\",\"draft\":false}",
          "author: Ada\n\ndate: 2024-03-05\n\nOther\n\nx");
    check("---\r\ntitle: Larch: a manual # yes\r\ntags:\r\n- one\r\n- \"two\"\r\n...\r\nx",
          "Larch: a manual", "{\"tags\":[\"one\",\"two\"]}", "tags: one, two\n\nx");
    check("---\ntitle: \"A \\\"q\\\" \\u00e9\"\ntags: [a,\n  'b c']\nsummary: >-\n  long\n  "
          "text\n---\nx",
          "A \"q\" \xC3\xA9",
          "{\"tags\":[\"a\",\"b c\"],\"description\":\"long text\",\"summary\":\"long text\"}",
          "tags: a, b c\n\nsummary: long text\n\nx");
    check("---\ntitle: 'It''s here'\n---\nx", "It's here", "", "x");
    check("---\nauthors:\n  - name: Ada\n    url: u\n  - Bo\nlang: de\n---\nx", "",
          "{\"author\":\"Ada, Bo\",\"language\":\"de\","
          "\"authors\":[{\"name\":\"Ada\",\"url\":\"u\"},\"Bo\"],\"lang\":\"de\"}",
          "authors: name Ada, url u, Bo\n\nlang: de\n\nx");
}

static void test_properties_keep_their_types(void **state)
{
    (void)state;
    check("---\ndue date: 2025-03-04\ncost: -1.50\nzip: 007\nid: '7'\npaid: True\nnone:\n"
          "by: [[Ada]]\nsize: {w: 1, h: [2, 3]}\nurl: /a/b\n---\n# Plan",
          "Plan",
          "{\"due date\":\"2025-03-04\",\"cost\":-1.50,\"zip\":\"007\",\"id\":\"7\",\"paid\":true,"
          "\"none\":null,\"by\":\"[[Ada]]\",\"size\":{\"w\":1,\"h\":[2,3]},\"url\":\"/a/b\"}",
          "due date: 2025-03-04\n\nzip: 007\n\nid: 7\n\nby: Ada\n\n"
          "size: w 1, h 2, 3\n\nPlan");
    check("---\na: 1\nstray words\na: 2\n---\n", "", "{\"a\":1,\"properties_left_out\":1}",
          "a: 1\n\nstray words\n\na: 2");
    check("---\ntitle: Only this\n---\n", "Only this", "", "Only this");
}

static void test_toml(void **state)
{
    (void)state;
    check("+++\ntitle = \"Bakery\"\nweight = 20\ndate = 2024-01-01\n[taxonomies]\ntags = [\"a\"]\n"
          "[extra]\nauthor = \"nobody\"\n+++\nx",
          "Bakery",
          "{\"date\":\"2024-01-01\",\"tags\":[\"a\"],\"weight\":20,"
          "\"extra\":{\"author\":\"nobody\"}}",
          "date: 2024-01-01\n\ntags: a\n\nextra: author nobody\n\nx");
    check("+++\ndescription = \"\"\"\nlong\ntext\"\"\"\ntitle = 'T'\n+++\nx", "T",
          "{\"description\":\"long text\"}", "description: long text\n\nx");
}

static void test_other_lines_are_text(void **state)
{
    (void)state;
    check("---\n\nA rule above.\n\n---\n\nx", "", "", "A rule above.\n\nx");
    check("---\ntitle: no end", "", "", "title: no end");
    check("x\n\n---\ntitle: later\n---\n", "", "", "x\n\ntitle: later");
    check("---\n---\nx", "", "", "x");
}

static void test_lines_are_counted_from_the_top(void **state)
{
    (void)state;
    struct arena arena;
    struct document d;
    arena_init(&arena, ARENA_MAX);
    assert_int_equal(document_parse(SLICE_LIT("---\ntitle: T\n---\n\nfive\n"), DOCUMENT_MARKDOWN,
                                    &arena, &d, NULL),
                     SHOAL_OK);
    assert_int_equal(document_place(&d, 0).line, 5);
    arena_release(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_yaml),
        cmocka_unit_test(test_properties_keep_their_types),
        cmocka_unit_test(test_toml),
        cmocka_unit_test(test_other_lines_are_text),
        cmocka_unit_test(test_lines_are_counted_from_the_top),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
