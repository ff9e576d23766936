/* Markup: what is written for each block, and that a part can be read alone wherever it was cut. */
#include "base/mem.h"
#include "extract/grid.h"
#include "tests/extract/convert.h"
#include "tests/support/heap.h"

#include <stdlib.h>

static struct markup *begin(struct converted *c)
{
    *c = (struct converted){ .type = NULL };
    buf_init(&c->text, 1u << 30);
    struct markup *m = markup_new("dir/a.txt", take_part, c);
    assert_non_null(m);
    return m;
}

static const char *end(struct converted *c, struct markup *m)
{
    if (markup_end(m, &c->why) != SHOAL_OK) {
        fail_msg("%s", c->why.text);
    }
    markup_free(m);
    return without_mark(&c->text);
}

static void test_blocks(void **state)
{
    (void)state;
    struct converted c;
    struct markup *m = begin(&c);
    const struct slice columns[] = { SLICE_LIT("a"), SLICE_LIT("b<c") };
    const struct slice cells[] = { SLICE_LIT("1"), SLICE_LIT("2\n3") };
    markup_title(m, SLICE_LIT("One & two\nthree"));
    markup_meta(m, "author", SLICE_LIT("A \"B\" <c@d>"));
    markup_meta(m, "date", SLICE_LIT(""));
    markup_heading(m, 1, SLICE_LIT("Top"));
    markup_page(m, 2);
    markup_paragraph(m, SLICE_LIT("if\ra < b\r\nthen \x01 \x1B[1;31mc\x1B[0m"));
    markup_paragraph(m, SLICE_LIT(" \n "));
    markup_line(m, 7);
    markup_lines(m, SLICE_LIT("\n  x\n\ty"));
    markup_line(m, 8);
    markup_table_begin(m, SLICE_LIT("T"), columns, 2);
    markup_row(m, cells, 2);
    markup_table_end(m);
    assert_string_equal(end(&c, m),
                        "<title>One &amp; two three</title>\n"
                        "<meta name=\"author\" content=\"A &quot;B&quot; "
                        "&lt;c@d&gt;\">\n"
                        "<h1>Top</h1>\n"
                        "<p data-page=\"2\">if a &lt; b<br>then c</p>\n"
                        "<pre data-page=\"2\" data-line=\"8\">\n  x\n\ty</pre>\n"
                        "<table><caption>T</caption><thead><tr><th>a<th>b&lt;c</thead>\n"
                        "<tr><td>1<td>2; 3\n"
                        "</table>\n");
    assert_string_equal(c.type, DOCUMENT_BLOCKS_TYPE);
    buf_release(&c.text);
}

/* By this the reader knows it from a page of the web, which stays as it is. */
static void test_our_html_says_where_it_stands(void **state)
{
    (void)state;
    struct converted c;
    struct markup *m = begin(&c);
    markup_paragraph(m, SLICE_LIT("a"));
    assert_int_equal(markup_end(m, &c.why), SHOAL_OK);
    assert_string_equal(buf_cstr(&c.text), "<p data-line=\"0\">a</p>\n");
    buf_release(&c.text);
    markup_free(m);

    m = begin(&c);
    markup_html(m, SLICE_LIT("<p>a"));
    assert_int_equal(markup_end(m, &c.why), SHOAL_OK);
    assert_string_equal(buf_cstr(&c.text), "<p data-line=\"0\">a</p>\n");
    buf_release(&c.text);
    markup_free(m);

    assert_int_equal(convert(&c, "a.html", NULL, SLICE_LIT("<p>a")), SHOAL_OK);
    assert_string_equal(buf_cstr(&c.text), "<p>a\n");
    buf_release(&c.text);
}

static void test_lists(void **state)
{
    (void)state;
    struct converted c;
    struct markup *m = begin(&c);
    markup_item(m, 1, SLICE_LIT(""), SLICE_LIT("a"));
    markup_item(m, 2, SLICE_LIT("3."), SLICE_LIT("b"));
    markup_item(m, 2, SLICE_LIT("4."), SLICE_LIT("c"));
    markup_item(m, 2, SLICE_LIT("9."), SLICE_LIT("d"));
    markup_item(m, 1, SLICE_LIT("b)"), SLICE_LIT("e"));
    markup_item(m, 100, SLICE_LIT(""), SLICE_LIT("f"));
    markup_paragraph(m, SLICE_LIT("g"));
    assert_string_equal(end(&c, m),
                        "<ul><li>a</li>\n"
                        "<ol start=\"3\"><li>b</li>\n"
                        "<li>c</li>\n"
                        "</ol>\n<ol start=\"9\"><li>d</li>\n"
                        "</ol>\n<li>b) e</li>\n"
                        "<ul><ul><ul><ul><ul><ul><ul><li>f</li>\n"
                        "</ul>\n</ul>\n</ul>\n</ul>\n</ul>\n</ul>\n</ul>\n</ul>\n<p>g</p>\n");
    buf_release(&c.text);
}

/* The beginning of the last part. */
static const char *last_part(const struct converted *c)
{
    char mark[32];
    snprintf(mark, sizeof(mark), "\n=== %u\n", c->parts - 1);
    const char *at = memmem(c->text.data, c->text.len, mark, strlen(mark));
    assert_non_null(at);
    return at + strlen(mark);
}

static void assert_begins(const char *text, const char *beginning)
{
    if (strncmp(text, beginning, strlen(beginning)) != 0) {
        fail_msg("begins with\n%.300s\nnot\n%s", text, beginning);
    }
}

static void test_part_repeats_what_holds(void **state)
{
    (void)state;
    struct converted c;
    struct markup *m = begin(&c);
    const struct slice columns[] = { SLICE_LIT("id"), SLICE_LIT("name") };
    markup_title(m, SLICE_LIT("T"));
    markup_heading(m, 1, SLICE_LIT("One"));
    markup_heading(m, 2, SLICE_LIT("Gone"));
    markup_heading(m, 2, SLICE_LIT("Two"));
    markup_table_begin(m, SLICE_LIT(""), columns, 2);
    for (uint32_t i = 1; i <= 100000; i++) {
        char number[16];
        const struct slice cells[] = { slice_make(number, (size_t)snprintf(number, 16, "%u", i)),
                                       SLICE_LIT("somebody") };
        markup_line(m, i + 1);
        markup_row(m, cells, 2);
    }
    markup_table_end(m);
    assert_non_null(end(&c, m));
    assert_true(c.parts > 3);
    const char *last = last_part(&c);
    const char *line = strstr(last, "data-line=\"");
    char expected[256];
    assert_non_null(line);
    unsigned long number = strtoul(line + strlen("data-line=\""), NULL, 10);
    snprintf(
        expected, sizeof(expected),
        "<title>T</title>\n<h1 data-line=\"%lu\">One</h1>\n<h2>Two</h2>\n"
        "<table data-line=\"%lu\"><thead><tr><th>id<th>name</thead>\n<tr><td>%lu<td>somebody\n<tr "
        "data-line",
        number, number + 1, number);
    assert_begins(last, expected);
    buf_release(&c.text);
}

/* Whatever one block holds, a part stays below its bound (take_part checks it), and nothing is
 * lost. */
static void test_huge_blocks(void **state)
{
    (void)state;
    const size_t len = (2u << 20) + 1;
    char *bytes = mem_alloc(len);
    struct converted c;
    struct markup *m = begin(&c);
    assert_non_null(bytes);
    memset(bytes, '&', len);
    const struct slice text = slice_make(bytes, len);
    markup_heading(m, 1, text);
    markup_paragraph(m, text);
    markup_item(m, 1, SLICE_LIT("1."), text);
    markup_lines(m, text);
    markup_table_begin(m, SLICE_LIT(""), NULL, 0);
    markup_row(m, &text, 1);
    markup_table_end(m);
    assert_non_null(end(&c, m));
    assert_true(count_words(&c, "&amp;") >= 5 * len);
    buf_release(&c.text);
    mem_free(bytes);
}

static void test_markdown_parts(void **state)
{
    (void)state;
    struct converted c;
    struct buf text;
    buf_init(&text, 1u << 30);
    buf_append_str(&text, "---\ntitle: T\n---\n# One\n\nGone\n----\n\nTwo\n---\n\n");
    buf_append_str(&text, "| a | b |\n|---|---|\n| - | - |\n");
    while (text.len < 5u << 20) {
        buf_append_str(&text, "| one | two |\n");
    }
    assert_int_equal(convert(&c, "a.md", NULL, buf_slice(&text)), SHOAL_OK);
    assert_string_equal(c.type, "text/markdown");
    assert_int_equal(c.parts, 2);
    assert_non_null(buf_cstr(&c.text));
    assert_begins(last_part(&c),
                  "---\ntitle: T\n---\n# One\n## Two\n| a | b |\n|---|---|\n| one |");
    buf_release(&c.text);

    buf_reset(&text);
    buf_append_str(&text, "# One\n\n~~~~ sh\n# no heading\n\n");
    while (text.len < 5u << 20) {
        buf_append_str(&text, "# a line\n");
    }
    assert_int_equal(convert(&c, "a.md", NULL, buf_slice(&text)), SHOAL_OK);
    assert_int_equal(c.parts, 2);
    assert_non_null(buf_cstr(&c.text));
    assert_non_null(strstr(c.text.data, "# a line\n~~~~\n\n=== 1\n"));
    assert_begins(last_part(&c), "# One\n~~~~ sh\n# a line\n");
    buf_release(&c.text);

    buf_reset(&text);
    buf_append_str(&text, "# a | b\n|---|\n"); /* a heading names no columns */
    while (text.len < 5u << 20) {
        buf_append_str(&text, "word ");
    }
    assert_int_equal(convert(&c, "a.md", NULL, buf_slice(&text)), SHOAL_OK);
    assert_int_equal(c.parts, 2);
    assert_non_null(buf_cstr(&c.text));
    assert_begins(last_part(&c), "# a | b\nword ");
    buf_release(&c.text);
    buf_release(&text);
}

/* A cell that finds no memory is an error of the table, not one to wait for. */
static void test_grid_without_memory_ends(void **state)
{
    (void)state;
    struct converted c;
    struct markup *m = begin(&c);
    struct grid g;
    grid__init(&g);
    grid__row(&g);
    g.text.failed = SHOAL_ENOMEM;
    grid__append(&g, 3, SLICE_LIT("a"));
    assert_int_equal(grid__write(&g, m, SLICE_LIT(""), GRID_LOOK), SHOAL_ENOMEM);
    grid__release(&g);
    assert_string_equal(end(&c, m), "");
    buf_release(&c.text);
}

static enum shoal_err take_line(void *arg, const struct extract_part *part)
{
    unsigned long *wrong = arg; /* lines whose text is not their number */
    unsigned long line = part->line;
    for (const char *at = part->text.data; at < part->text.data + part->text.len;) {
        *wrong += *at != '\n' && strtoul(at, NULL, 10) != line;
        at = (const char *)rawmemchr(at, '\n') + 1;
        line++;
    }
    return SHOAL_OK;
}

static void test_plain_text_counts_lines_across_parts(void **state)
{
    (void)state;
    struct buf text;
    struct errbuf why;
    unsigned long wrong = 0;
    buf_init(&text, 1u << 30);
    for (unsigned line = 1; text.len < 3u << 20; line++) {
        buf_printf(&text, line % 50 == 0 ? "\n" : "%u is the number of this line\n", line);
    }
    struct markup *m = markup_new(NULL, take_line, &wrong);
    assert_non_null(m);
    markup_plain(m, buf_slice(&text));
    assert_int_equal(markup_end(m, &why), SHOAL_OK);
    assert_int_equal(wrong, 0);
    markup_free(m);
    buf_release(&text);
}

static void test_document_within_the_document(void **state)
{
    (void)state;
    struct converted c;
    struct markup *m = begin(&c);
    markup_title(m, SLICE_LIT("Mail"));
    markup_paragraph(m, SLICE_LIT("Hello"));
    assert_string_equal(markup_name(m), "dir/a.txt");
    assert_true(markup_inner_begin(m, "b.txt"));
    assert_string_equal(markup_name(m), "b.txt");
    markup_title(m, SLICE_LIT("not the mail's"));
    markup_page(m, 3);
    markup_heading(m, 1, SLICE_LIT("H"));
    markup_plain(m, SLICE_LIT("one\ntwo\n \n\nthree\n"));
    markup_inner_end(m);
    assert_true(markup_inner_begin(m, NULL));
    markup_paragraph(m, SLICE_LIT("p"));
    markup_inner_end(m);
    assert_string_equal(end(&c, m),
                        "<title>Mail</title>\n<p>Hello</p>\n<h1>b.txt</h1>\n"
                        "<p data-page=\"3\">not the mail's</p>\n<h2>H</h2>\n<p>one<br>two</p>\n"
                        "<p>three</p>\n"
                        "<h1 data-page=\"0\">Attachment</h1>\n<p>p</p>\n");
    buf_release(&c.text);
}

static void test_warnings_are_told_once_with_their_place(void **state)
{
    (void)state;
    struct converted c;
    struct markup *m = begin(&c);
    static const uint32_t pages[] = { 2, 3, 3, 4, 9 };
    markup_warn(m, "the file %s is not read", "a\n\x1B[1m\xFF");
    for (size_t i = 0; i < sizeof(pages) / sizeof(pages[0]); i++) {
        markup_warn_page(m, pages[i], "no text");
        markup_warn(m, "again");
    }
    assert_true(markup_inner_begin(m, "scan.pdf"));
    markup_warn_page(m, 1, "no text");
    markup_inner_end(m);
    end(&c, m);
    assert_string_equal(c.warnings, "the file a  [1m\xEF\xBF\xBD is not read\n"
                                    "pages 2-4, 9: no text\n"
                                    "again\n"
                                    "scan.pdf: page 1: no text\n");
    buf_release(&c.text);
}

static void test_warnings_beyond_the_bound_are_counted(void **state)
{
    (void)state;
    struct converted c;
    struct markup *m = begin(&c);
    markup_warn(m, "%2000s", "long");
    for (uint32_t i = 1; i <= 100; i++) {
        markup_warn_page(m, 2 * i, "even");
        markup_warn(m, "number %u", i);
    }
    end(&c, m);
    assert_non_null(strstr(c.warnings, "  ...\npages 2, 4, "));
    assert_non_null(strstr(c.warnings, " 22, 24 and 88 more: even\n"));
    assert_non_null(strstr(c.warnings, "number 29\nand 71 more like these\n"));
    buf_release(&c.text);
}

static enum shoal_err refuse(void *arg, const struct extract_part *part)
{
    (void)part;
    ++*(int *)arg;
    return SHOAL_ECANCELED;
}

static void test_refused_part_ends_it(void **state)
{
    (void)state;
    int calls = 0;
    struct errbuf why;
    struct markup *m = markup_new(NULL, refuse, &calls);
    static char line[1u << 16];
    memset(line, 'x', sizeof(line));
    for (int i = 0; i < 1000 && markup_is_wanted(m); i++) {
        markup_paragraph(m, slice_make(line, sizeof(line)));
    }
    assert_false(markup_is_wanted(m));
    assert_int_equal(markup_end(m, &why), SHOAL_ECANCELED);
    assert_int_equal(calls, 1);
    markup_free(m);
}

static void test_survives_each_failed_allocation(void **state)
{
    (void)state;
    const struct slice cells[] = { SLICE_LIT("1"), SLICE_LIT("2") };
    enum shoal_err rc = SHOAL_ENOMEM;
    size_t live = test_heap_live();
    for (size_t nth = 0; rc == SHOAL_ENOMEM && nth < TEST_ALLOCS_MAX; nth++) {
        struct converted c = { .type = NULL };
        char room[4096]; /* take_part() allocates nothing that may fail */
        c.text = (struct buf){ .data = room, .cap = sizeof(room), .max = sizeof(room) - 1 };
        test_heap_fail_at(nth);
        struct markup *m = markup_new(NULL, take_part, &c);
        if (m != NULL) {
            markup_title(m, SLICE_LIT("T"));
            markup_heading(m, 1, SLICE_LIT("H"));
            markup_table_begin(m, SLICE_LIT("T"), cells, 2);
            markup_row(m, cells, 2);
            markup_table_end(m);
            rc = markup_end(m, NULL);
            markup_free(m);
        }
        test_heap_fail_never();
        assert_int_equal(test_heap_live(), live);
    }
    assert_int_equal(rc, SHOAL_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_blocks),
        cmocka_unit_test(test_our_html_says_where_it_stands),
        cmocka_unit_test(test_lists),
        cmocka_unit_test(test_part_repeats_what_holds),
        cmocka_unit_test(test_huge_blocks),
        cmocka_unit_test(test_markdown_parts),
        cmocka_unit_test(test_grid_without_memory_ends),
        cmocka_unit_test(test_plain_text_counts_lines_across_parts),
        cmocka_unit_test(test_document_within_the_document),
        cmocka_unit_test(test_warnings_are_told_once_with_their_place),
        cmocka_unit_test(test_warnings_beyond_the_bound_are_counted),
        cmocka_unit_test(test_refused_part_ends_it),
        cmocka_unit_test(test_survives_each_failed_allocation),
    };
    return cmocka_run_group_tests_name("markup", tests, NULL, NULL);
}
