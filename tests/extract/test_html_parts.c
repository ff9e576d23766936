/* HTML longer than a part: each part can be read alone, and no text is lost. */
#include "tests/extract/convert.h"

static const char *last_part(const struct converted *c)
{
    const char *mark = NULL;
    for (const char *at = c->text.data; (at = strstr(at, "\n=== ")) != NULL; at++) {
        mark = at;
    }
    assert_non_null(mark);
    return strchr(mark + 1, '\n') + 1;
}

static void assert_begins(const char *text, const char *beginning)
{
    if (strncmp(text, beginning, strlen(beginning)) != 0) {
        fail_msg("begins with\n%.300s\nnot\n%s", text, beginning);
    }
}

static void test_open_elements_go_on(void **state)
{
    (void)state;
    struct converted c;
    struct buf html;
    buf_init(&html, 64u << 20);
    buf_append_str(&html,
                   "<!DOCTYPE html><html lang=en><head><title>T</title><script>if (a<b) '<p>'"
                   "</script><meta name=author content=A></head><body><nav><p>menu</nav>"
                   "<main class='x>y'><h1>One</h1><p>a<h2>Gone</h2><h2>Two</h2>\n<ul>");
    while (html.len < 3u << 20) {
        buf_append_str(&html, "<li>an item <b>of many</b> with a < b\n");
    }
    buf_append_str(&html, "</ul></main></body></html>");
    assert_int_equal(convert(&c, "a.html", NULL, buf_slice(&html)), SHOAL_OK);
    assert_non_null(buf_cstr(&c.text));
    assert_true(c.parts > 2);
    assert_begins(
        last_part(&c),
        "<script></script><title>T</title><meta name=author content=A><html lang=en><body>"
        "<main class='x>y'><h1>One</h1>\n<h2>Two</h2>\n<ul><li>an item");
    assert_null(strstr(c.text.data, "if (a<b)"));
    buf_release(&c.text);
    buf_release(&html);
}

static void test_lines_keep_their_numbers(void **state)
{
    (void)state;
    struct converted c;
    struct buf html;
    size_t line = 6;
    buf_init(&html, 64u << 20);
    buf_append_str(&html, "<style>\np {}\n</style><!-- a\nremark -->\n<h1>One</h1>\n");
    for (; html.len < 3u << 20; line++) {
        buf_append_str(&html, "<p>This is one of very many paragraphs of the page.\n");
    }
    buf_append_str(&html, "<p>The end");
    assert_int_equal(convert(&c, "a.html", NULL, buf_slice(&html)), SHOAL_OK);
    assert_non_null(buf_cstr(&c.text));
    assert_true(c.parts > 2);
    size_t found = c.line;
    for (const char *at = last_part(&c); strncmp(at, "<p>The end", 10) != 0; at++) {
        found += *at == '\n';
    }
    assert_int_equal(found, line);
    buf_release(&c.text);
    buf_release(&html);
}

static void test_names_of_columns_go_on(void **state)
{
    (void)state;
    struct converted c;
    struct buf html;
    buf_init(&html, 64u << 20);
    buf_append_str(&html, "<table><thead><tr><th>a</th><th>b</th></tr></thead><tbody>");
    while (html.len < 3u << 20) {
        buf_append_str(&html, "<tr><td>1</td><td>2</td></tr>");
    }
    assert_int_equal(convert(&c, "a.html", NULL, buf_slice(&html)), SHOAL_OK);
    assert_non_null(buf_cstr(&c.text));
    assert_begins(last_part(&c), "<table><tr><th>a</th><th>b</th></tr><tbody><tr><td>1</td>");
    buf_release(&c.text);
    buf_release(&html);
}

static void test_pictures_and_text_without_blocks(void **state)
{
    (void)state;
    struct converted c;
    struct buf html;
    size_t lines = 0;
    buf_init(&html, 64u << 20);
    buf_append_str(&html, "<p>x<img alt=\"a cat\" src=\"data:image/png;base64,");
    while (html.len < 3u << 20) {
        buf_append_str(&html, "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA");
    }
    buf_append_str(&html, "\" title='b'><pre>");
    while (html.len < 9u << 20) {
        buf_append_str(&html, "a line of a log &amp; more\n");
        lines++;
    }
    assert_int_equal(convert(&c, "a.html", NULL, buf_slice(&html)), SHOAL_OK);
    assert_non_null(buf_cstr(&c.text));
    assert_begins(c.text.data, "<p>x<img alt=\"a cat\" src=\"\" title='b'><pre>a line of a log");
    assert_begins(last_part(&c), "<pre>a line of a log");
    assert_int_equal(count_words(&c, "a line"), lines);
    buf_release(&c.text);
    buf_release(&html);
}

/* Time grows no faster than the page, whatever is left open. */
static void test_unfinished_elements(void **state)
{
    (void)state;
    static const char *const pieces[] = { "<tr><th>a", "<h1>b",    "<",   "<!--",
                                          "<div>",     "</table>", "<li>" };
    for (size_t i = 0; i < sizeof(pieces) / sizeof(pieces[0]); i++) {
        struct converted c;
        struct buf html;
        buf_init(&html, 64u << 20);
        buf_append_str(&html, "<html>");
        while (html.len < 2u << 20) {
            buf_append_str(&html, pieces[i]);
        }
        assert_int_equal(convert(&c, "a.html", NULL, buf_slice(&html)), SHOAL_OK);
        buf_release(&c.text);
        buf_release(&html);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_open_elements_go_on),
        cmocka_unit_test(test_lines_keep_their_numbers),
        cmocka_unit_test(test_names_of_columns_go_on),
        cmocka_unit_test(test_pictures_and_text_without_blocks),
        cmocka_unit_test(test_unfinished_elements),
    };
    return cmocka_run_group_tests_name("html_parts", tests, NULL, NULL);
}
