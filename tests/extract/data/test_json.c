/* JSON, JSON Lines and notebooks. */
#include "tests/extract/convert.h"

#define TITLE "<title>a.json</title>\n"

static void test_records(void **state)
{
    (void)state;
    check_converted(
        "a.json",
        SLICE_LIT("[\r\n {\"name\": \"K\\u00f6ln\", \"at\": {\"zip\": 50667, \"x\": null}},\r\n"
                  " {\"tags\": [\"a\", \"b, ]}\"], \"rows\": [{\"n\": 1.5}, {\"n\": 2}]}\r\n]"),
        TITLE "<pre data-line=\"2\">\nname: Köln\nat.zip: 50667\nat.x: null</pre>\n"
              "<pre data-line=\"3\">\ntags: a, b, ]}\nrows[0].n: 1.5\nrows[1].n: 2</pre>\n");
    check_converted("a.json", SLICE_LIT("{\"a\": 1}\n\n{\"a\": 2}\n{\"a\": \n"),
                    TITLE "<pre data-line=\"1\">\na: 1</pre>\n<pre data-line=\"3\">\na: 2</pre>\n"
                          "<pre data-line=\"4\">\n{&quot;a&quot;:</pre>\n");
    /* What people call JSON. */
    check_converted("a.json", SLICE_LIT("// mine\n{\"a\": 1,}\n"),
                    TITLE "<pre data-line=\"1\">\n// mine\n{&quot;a&quot;: 1,}</pre>\n");
    check_converted("a.json", SLICE_LIT(""), "<title>a.json</title>\n");
}

static void check_warned(const char *name, struct slice bytes, const char *words,
                         const char *warning)
{
    struct converted c;
    assert_int_equal(convert(&c, name, NULL, bytes), SHOAL_OK);
    if (count_words(&c, words) != 1 || strstr(c.warnings, warning) == NULL) {
        fail_msg("%s gives\n%.500s\n%s", name, buf_cstr(&c.text), c.warnings);
    }
    buf_release(&c.text);
}

static void test_numbers_of_python_leave_a_table(void **state)
{
    (void)state;
    check_warned("a.json", SLICE_LIT("[{\"a\": \"\\\"NaN\", \"b\": NaN}, {\"a\": 1, \"b\": 2}]"),
                 "<td>&quot;NaN\n<tr><td>1<td>2", "NaN is read as null");
    check_warned("a.jsonl", SLICE_LIT("{\"a\": 1, \"b\": -Infinity}\n{\"a\": 2, \"b\": 3}\n"),
                 "<td>1<td>-Infinity\n", "Infinity as text");
}

static void test_another_reader_is_named_in_a_warning(void **state)
{
    (void)state;
    struct buf text = buf_make(8u << 20);
    check_warned("a.json", SLICE_LIT("{\"a\": NaN,}"), "NaN,}", "it is not valid JSON");
    check_warned("a.jsonl", SLICE_LIT("{\"a\": 1}\n{cut\n"), "{cut", "some of it is not valid");
    check_warned("a.ipynb", SLICE_LIT("{\"a\": 1}"), "a: 1", "is read as JSON");
    check_warned("a.csv", SLICE_LIT("a,b\nc\nd\ne\nf\n"), "a,b", "not as a table");
    buf_printf(&text, "[{\"a\": 1, \"b\": 2}, {\"a\": 1, \"b\": 2}]%*s[\"behind\"]", 5 << 20, "");
    check_warned("a.json", buf_slice(&text), "behind", "some of it is not valid");
    buf_release(&text);
}

static void test_large_members_have_headings(void **state)
{
    (void)state;
    struct converted c;
    struct buf text;
    buf_init(&text, 1u << 20);
    buf_append_str(&text, "{\"body\": \"");
    for (int i = 0; i < 100; i++) {
        buf_append_str(&text, "word ");
    }
    buf_append_str(&text, "end\", \"users\": [");
    for (int i = 0; i < 50; i++) {
        buf_printf(&text, "%s{\"id\": %d}", i > 0 ? "," : "", i);
    }
    buf_append_str(&text, "], \"at\": [1");
    for (int i = 0; i < 50; i++) {
        buf_append_str(&text, ",1");
    }
    buf_append_str(&text, "], \"v\": 1}");
    assert_int_equal(convert(&c, "a.json", NULL, buf_slice(&text)), SHOAL_OK);
    assert_non_null(buf_cstr(&c.text));
    assert_non_null(strstr(c.text.data, TITLE "<pre data-line=\"1\">\nat: 51 numbers\nv: 1</pre>\n"
                                              "<p>body: word word "));
    assert_non_null(strstr(c.text.data, "end</p>\n<h1>users</h1>\n<pre>\nid: 0</pre>\n"
                                        "<pre>\nid: 1</pre>\n"));
    buf_release(&c.text);
    buf_release(&text);
}

/* Taken apart without being parsed, an object says what a small one does. */
static void test_beyond_what_is_parsed(void **state)
{
    (void)state;
    struct converted c;
    struct buf text;
    buf_init(&text, 64u << 20);
    buf_append_str(&text, "{\"v\": 1,\n\"users\": [\n");
    for (int i = 0; i < 200000; i++) {
        buf_printf(&text, "%s{\"id\": %d, \"name\": \"]},\\\"\"}", i > 0 ? ",\n" : "", i);
    }
    buf_append_str(&text, "]\n}");
    assert_int_equal(convert(&c, "a.json", NULL, buf_slice(&text)), SHOAL_OK);
    assert_non_null(buf_cstr(&c.text));
    assert_non_null(strstr(
        c.text.data, "<h1 data-line=\"2\">users</h1>\n<table><thead><tr><th>id<th>name</thead>\n"
                     "<tr data-line=\"3\"><td>0<td>]},&quot;\n<tr data-line=\"4\"><td>1<td>"));
    assert_non_null(strstr(c.text.data, "<tr data-line=\"200002\"><td>199999<td>"));
    buf_reset(&text);
    buf_release(&c.text);

    for (int i = 0; i < 5000000; i++) { /* nothing but brackets */
        buf_append_char(&text, '[');
    }
    assert_int_equal(convert(&c, "a.json", NULL, buf_slice(&text)), SHOAL_OK);
    buf_release(&c.text);
    buf_release(&text);
}

static void test_notebook(void **state)
{
    (void)state;
    check_converted(
        "a.ipynb",
        SLICE_LIT("{\"cells\": ["
                  "{\"cell_type\": \"markdown\", \"source\": [\"# Title\\n\", \"Text\"]},"
                  "{\"cell_type\": \"code\", \"source\": \"print('```')\", \"outputs\": ["
                  "{\"output_type\": \"stream\", \"text\": [\"1\\n\"]},"
                  "{\"data\": {\"image/png\": \"iVBOR\", \"text/plain\": [\"<Figure>\"]}}]},"
                  "{\"cell_type\": \"code\", \"source\": [], \"outputs\": []}],"
                  "\"metadata\": {\"kernelspec\": {\"language\": \"python\"}}}"),
        "# Title\nText\n\n````python\nprint('```')\n````\n\n```\n1\n```\n\n"
        "```\n<Figure>\n```\n\n");
    check_converted("old.ipynb",
                    SLICE_LIT("{\"worksheets\": [{\"cells\": [{\"cell_type\": \"code\", "
                              "\"input\": [\"x\"]}]}]}"),
                    "```\nx\n```\n\n");
    struct converted c;
    assert_int_equal(convert(&c, "a.ipynb", NULL, SLICE_LIT("{\"cells\": [")), SHOAL_EPARSE);
    buf_release(&c.text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_records),
        cmocka_unit_test(test_numbers_of_python_leave_a_table),
        cmocka_unit_test(test_another_reader_is_named_in_a_warning),
        cmocka_unit_test(test_large_members_have_headings),
        cmocka_unit_test(test_beyond_what_is_parsed),
        cmocka_unit_test(test_notebook),
    };
    return cmocka_run_group_tests_name("kind_json", tests, NULL, NULL);
}
