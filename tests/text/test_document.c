/* Documents: what is kept of HTML, Markdown and plain text, what is left out, and what hostile
 * input gets. */
#include "base/buf.h"
#include "base/utf8.h"
#include "tests/support/heap.h"
#include "tests/text/document_rows.h"
#include "text/parse/block_writer.h"
#include "text/parse/parse.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static void test_formats(void **state)
{
    (void)state;
    enum document_format format = DOCUMENT_TEXT;
    struct errbuf why;
    assert_int_equal(document_format_parse(SLICE_LIT("text/HTML; charset=utf-8"), &format, &why),
                     SHOAL_OK);
    assert_int_equal(format, DOCUMENT_HTML);
    assert_int_equal(document_format_parse(SLICE_LIT("md"), &format, &why), SHOAL_OK);
    assert_int_equal(format, DOCUMENT_MARKDOWN);
    assert_int_equal(document_format_parse(SLICE_LIT("txt"), &format, &why), SHOAL_OK);
    assert_int_equal(format, DOCUMENT_TEXT);
    assert_int_equal(document_format_parse(SLICE_LIT("pdf"), &format, &why), SHOAL_EUNSUPPORTED);
    assert_int_equal(document_format_parse(SLICE_LIT(""), &format, &why), SHOAL_EUNSUPPORTED);
}

static void test_html_blocks(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "", "" },
        { "<p>One\n two</p><p>three<br>four</p>", "[]One two\n\nthree\nfour" },
        { "<h1>A</h1>x<h2>B</h2><p>y<h3>C</h3>z<h2>D</h2>w", "[A]x[A > B]y[A > B > C]z[A > D]w" },
        { "<ul><li>a<li><p>b</p><p>c</p><ul><li>d</ul></ul>", "[]- a\n- b\n\n  c\n\n  - d" },
        { "<ol start=3><li>a<li>b</ol>", "[]3. a\n4. b" },
        { "<dl><dt>t<dd>one<dt>u<dt>v<dd>two</dl>", "[]- t: one\n- u, v: two" },
        { "x<pre>\n a\n\n\tb  \n</pre>", "[]x\n\n a\n\n\tb" },
        { "<div>a</div>b<span>c</span>&amp;d", "[]a\n\nbc&d" },
        { "a<br><br>b", "[]a\n\nb" },
        { "<h1>H<a class=headerlink>&para;</a></h1>x", "[H]x" },
        { "a&nbsp;b&#0;c\xFF", "[]a b\xEF\xBF\xBD"
                               "c\xEF\xBF\xBD" },
    };
    CHECK(DOCUMENT_HTML, rows);
}

static void test_headings_without_text_are_text(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "# Numbers\n## Fire: 112\n## Police: 110\n## Office\nOpen daily.",
          "[Numbers]Fire: 112\n\nPolice: 110[Numbers > Office]Open daily." },
        { "# A\n## B\ntext\n## The end", "[A > B]text[A]The end" },
        { "## B\n# Last", "[]B\n\nLast" },
        { "# A\n### C\n## B\nx\n### D\n", "[A]C[A > B]x[A > B]D" },
        { "# A\n## B\n### C\ntext", "[A > B > C]text" },
    };
    CHECK(DOCUMENT_MARKDOWN, rows);
}

static void test_html_leaves_out(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "<script>a</script><style>b</style><nav>c</nav><noscript>d</noscript>x", "[]x" },
        { "<div class='left toc'>a</div><div role=navigation>b</div><p hidden>c</p>x", "[]x" },
        { "<p style='color:red; display: none'>a</p><p aria-hidden=true>b</p>x", "[]x" },
        { "<form><input value=a><label>b</label></form>x", "[]x" },
        { "<form><p>the page</p><button>b</button></form>", "[]the page" },
        { "<p>a</p><main><p>b</p></main><p>c</p>", "[]b" },
        { "<!-- a --><template>b</template><svg><title>c</title></svg>x", "[]x" },
        { "<body style='visibility:hidden'>x", "[]x" },
    };
    CHECK(DOCUMENT_HTML, rows);
}

static void test_markdown(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "# A\nOne *two*\n`three`.\n\n## B\n\n- a\n- b\n  - c\n",
          "[A]One two three.[A > B]- a\n- b\n  - c" },
        { "```c\nint x;\n\n  y();\n```\n", "[]int x;\n\n  y();" },
        { "| a | b |\n|---|:-:|\n| 1 | `2` |\n\nx", "[]a: 1 | b: 2\n\nx" },
        { "Sizes:\n| a | b |\n|---|---|\n| 1 | `2\\|3` |\n| | \\| |",
          "[]Sizes:\n\na: 1 | b: 2|3\nb: |" },

        { "Head\n====\n<b>x</b> [link](http://example.org)", "[Head]x link (http://example.org)" },
        { "<div>\n<p>raw</p>\n</div>\n", "[]raw" },
    };
    CHECK(DOCUMENT_MARKDOWN, rows);
}

static void test_plain_text(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "", "" },
        { " \n\r\n\t", "" },
        { "\xEF\xBB\xBFOne\n two\r\n\r\nthree", "[]One two\n\nthree" },
        { "It:\n- a\n- b\n  c\n\n# no heading", "[]It:\n\n- a\n- b c\n\n# no heading" },
        { "a\x01\x7F"
          "b\xC3(\xE2\x82",
          "[]a b\xEF\xBF\xBD(\xEF\xBF\xBD" },
    };
    CHECK(DOCUMENT_TEXT, rows);
}

static void test_titles(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "<title> T\n t </title><h1>A</h1>", "T t" },
        { "<h2>B</h2><h1>A</h1><h2>C</h2>", "A" },
        { "<h2>B</h2><h1>A</h1><h1>C</h1>", "" }, /* These are sections. */
        { "<p>x<h2>General</h2>y", "" },
        { "<h2>A</h2><h3>B</h3>x", "A" },
        { "<p>x", "" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct arena arena;
        struct document d;
        arena_init(&arena, ARENA_MAX);
        assert_int_equal(
            document_parse(slice_from_str(rows[i].source), DOCUMENT_HTML, &arena, &d, NULL),
            SHOAL_OK);
        assert_true(slice_is(d.title, rows[i].expected));
        arena_release(&arena);
    }
}

/* The place of each word is the number that follows it. */
static void check_places(const char *source, enum document_format format)
{
    struct arena arena;
    struct document d;
    size_t checked = 0;
    arena_init(&arena, ARENA_MAX);
    assert_int_equal(document_parse(slice_from_str(source), format, &arena, &d, NULL), SHOAL_OK);
    for (size_t i = 0; i + 2 < d.text.len; i++) {
        if (d.text.data[i] == '@') {
            struct place place = document_place(&d, i);
            char got[32];
            snprintf(got, sizeof(got), "%u.%u ", place.page, place.line);
            if (strncmp(got, d.text.data + i + 1, strlen(got) - 1) != 0) {
                fail_msg("%.12s stands at %s", d.text.data + i, got);
            }
            checked++;
        }
    }
    assert_true(checked > 1);
    arena_release(&arena);
}

static void test_places(void **state)
{
    (void)state;
    check_places("@0.1 x\n\n\n@0.4 y\n\n- @0.6\n- @0.7\n\n\n\n@0.11", DOCUMENT_TEXT);
    check_places("# @0.1\n\ntext\n@0.4\n\n- a\n- @0.7\n\n```\n@0.10\n@0.11\n```\n\n    @0.14\n\n"
                 "|a|b|\n|-|-|\n|1|@0.18|\n|1|@0.19|\n",
                 DOCUMENT_MARKDOWN);
    check_places("<title>t</title>\n<h1>\n@0.2</h1><p>\n\n@0.5<p>@0.5<pre>\n@0.6\n@0.7</pre>\n"
                 "<table><tr><td>x\n<td>y\n<tr><td>@0.10<td>y</table>",
                 DOCUMENT_HTML);
    /* Pages of the web use these attributes for their own ends. */
    check_places("<p data-page=2>@0.1</p>\n<p data-line=9>@0.2", DOCUMENT_HTML);
}

static void check_boxes(const struct document *d, const char *part, const char *expected)
{
    struct page_box spans[DOCUMENT_SPANS_MAX];
    struct page_box boxes[DOCUMENT_BOXES_MAX];
    char got[256] = "";
    const char *at = memmem(d->text.data, d->text.len, part, strlen(part));
    assert_non_null(at);
    const size_t begin = (size_t)(at - d->text.data);
    const size_t len = page_boxes_merge(
        spans, document_spans(d, begin, begin + strlen(part), spans), boxes);
    for (const struct page_box *b = boxes; b < boxes + len; b++) {
        snprintf(got + strlen(got), sizeof(got) - strlen(got), "%u %u %u %u %u,", b->page, b->left,
                 b->top, b->right, b->bottom);
    }
    assert_string_equal(got, expected);
}

static void put_boxed(struct block_writer *w, const char *text, uint32_t page,
                      const struct page_box *boxes, size_t len)
{
    struct written_paragraph p = { .text = slice_from_str(text), .place.page = page };
    for (size_t i = 0; i < len; i++) {
        block_writer_box(w, boxes[i], &p.place);
    }
    block_writer_paragraph(w, &p);
}

static void test_boxes(void **state)
{
    (void)state;
    static const struct page_box boxes[] = {
        { 1, 100, 100, 900, 200, 1 },   { 1, 100, 250, 950, 300, 1 },
        { 2, 100, 100, 900, 150, 2 },   { 2, 100, 5000, 900, 5100, 1 },
        { 2, 100, 5100, 900, 5200, 1 }, { 3, 1, 10, 9, 20, 6 },
        { 3, 1, 20, 9, 30, 13 },        { 4, 1, 10, 9, 20, 19 },
    };
    struct block_writer w;
    struct arena arena;
    struct document d;
    arena_init(&arena, ARENA_MAX);
    block_writer_init(&w, ARENA_MAX);
    put_boxed(&w, "One.", 1, boxes, 1);
    put_boxed(&w, "Two.", 1, boxes + 1, 2);
    put_boxed(&w, "Three.", 2, boxes + 3, 1);
    put_boxed(&w, "Four.", 2, boxes + 4, 1);
    put_boxed(&w, "Five.", 2, NULL, 0);
    put_boxed(&w, "Six.", 3, NULL, 0);
    put_boxed(&w, "Seven, eight, nine.", 3, boxes + 5, 3);
    assert_int_equal(block_writer_finish(&w, &arena, &d, NULL), SHOAL_OK);
    block_writer_release(&w);
    check_boxes(&d, "One.", "1 100 100 900 200,");
    check_boxes(&d, "One.\n\nTwo.", "1 100 100 950 300,2 100 100 900 150,");
    check_boxes(&d, "Four", "2 100 5100 900 5200,");
    check_boxes(&d, "Five.\n\nSix.", "");
    struct page_box spans[DOCUMENT_SPANS_MAX];
    const char *five = memmem(d.text.data, d.text.len, "Five.", 5);
    const size_t begin = (size_t)(five - d.text.data);
    assert_int_equal(document_spans(&d, begin, begin + strlen("Five.\n\nSix."), spans), 2);
    assert_true(spans[0].page == 2 && spans[0].end == strlen("Five.\n\n") && spans[1].page == 3);
    check_boxes(&d, "Seven, eight,", "3 1 10 9 30,");
    check_boxes(&d, "eight,", "3 1 20 9 30,");
    check_boxes(&d, ", nine.", "4 1 10 9 20,");
    arena_release(&arena);
}

static void test_metadata(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "<p>x", "" },
        { "<html lang=de><meta name=author content=' Ada \n Example'><meta name=keywords "
          "content='a, b,,a'><meta property='article:published_time' content=2024-03-05>",
          "{\"author\":\"Ada Example\",\"date\":\"2024-03-05\",\"tags\":[\"a\",\"b\"],"
          "\"language\":\"de\"}" },
        { "<meta property='og:description' content=long><meta name=description "
          "content='\"short\"'>",
          "{\"description\":\"\\\"short\\\"\"}" },
        { "<meta name=author content=A><meta name=author content=B><meta name=viewport content=x>",
          "{\"author\":\"A, B\"}" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct arena arena;
        struct document d;
        arena_init(&arena, ARENA_MAX);
        assert_int_equal(
            document_parse(slice_from_str(rows[i].source), DOCUMENT_HTML, &arena, &d, NULL),
            SHOAL_OK);
        if (!slice_is(d.metadata, rows[i].expected)) {
            fail_msg("%s\n  gives %.*s", rows[i].source, (int)d.metadata.len, d.metadata.data);
        }
        arena_release(&arena);
    }
}

/* `unit` n times, parsed; whatever is accepted is UTF-8. */
static enum shoal_err parse_many(const char *before, const char *unit, size_t n,
                                 enum document_format format)
{
    struct buf text;
    struct arena arena;
    struct document d;
    struct errbuf why;
    buf_init(&text, DOCUMENT_BYTES_MAX + 4096u);
    arena_init(&arena, ARENA_MAX);
    buf_append_str(&text, before);
    for (size_t i = 0; i < n; i++) {
        buf_append_str(&text, unit);
    }
    assert_int_equal(text.failed, SHOAL_OK);
    enum shoal_err rc = document_parse(buf_slice(&text), format, &arena, &d, &why);
    if (rc == SHOAL_OK) {
        assert_true(utf8_valid(d.text));
        struct section_list all;
        rc = section__find_all(&d, 0, &arena, &all, &why);
        for (size_t i = 0; i < all.len; i++) {
            assert_true(all.list[i].heading.len <= DOCUMENT_HEADING_BYTES_MAX);
        }
    } else {
        assert_null(d.blocks);
    }
    arena_release(&arena);
    buf_release(&text);
    return rc;
}

static void test_bounds(void **state)
{
    (void)state;
    assert_int_equal(parse_many("", "<div>", 390, DOCUMENT_HTML), SHOAL_OK);
    assert_int_equal(parse_many("", "<div>", 4000, DOCUMENT_HTML), SHOAL_OK);
    assert_int_equal(parse_many("", "<div>", 100000, DOCUMENT_HTML), SHOAL_ETOOBIG);
    assert_int_equal(parse_many("", "<figure><figcaption>a", 190, DOCUMENT_HTML), SHOAL_OK);
    assert_int_equal(parse_many("", "> ", 390, DOCUMENT_MARKDOWN), SHOAL_OK);
    assert_int_equal(parse_many("", "> ", 100000, DOCUMENT_MARKDOWN), SHOAL_ETOOBIG);
    assert_int_equal(parse_many("", "<h1>a</h1>b", 100010, DOCUMENT_HTML), SHOAL_ETOOBIG);
    assert_int_equal(
        parse_many("", "0123456789abcde\n", (DOCUMENT_BYTES_MAX >> 4) + 1, DOCUMENT_TEXT),
        SHOAL_ETOOBIG);
    assert_int_equal(parse_many("<p title='", "attribute ", 100000, DOCUMENT_HTML), SHOAL_OK);
    assert_int_equal(parse_many("<h1>", "heading \xC3\xA9 ", 1000, DOCUMENT_HTML), SHOAL_OK);
    assert_int_equal(parse_many("<h1>h</h1>", "h\xFF<p", 10000, DOCUMENT_HTML), SHOAL_OK);
}

/* As in mail archives: each message opens a list in the one before. */
static void test_lists_that_are_never_closed(void **state)
{
    (void)state;
    struct buf text;
    struct arena arena;
    struct document d;
    buf_init(&text, 1u << 20);
    arena_init(&arena, ARENA_MAX);
    for (int i = 0; i < 1000; i++) {
        buf_printf(&text, "<ul><li>Re: rope %d<p>Message %d.<script>no %d</script>", i, i, i);
    }
    assert_int_equal(document_parse(buf_slice(&text), DOCUMENT_HTML, &arena, &d, NULL), SHOAL_OK);
    size_t at = 0;
    for (int i = 0; i < 1000; i++) {
        char wanted[2][32];
        snprintf(wanted[0], sizeof(wanted[0]), "rope %d\n", i);
        snprintf(wanted[1], sizeof(wanted[1]), "Message %d.", i);
        for (size_t k = 0; k < 2; k++) {
            const char *found = memmem(d.text.data + at, d.text.len - at, wanted[k],
                                       strlen(wanted[k]));
            assert_non_null(found);
            at = (size_t)(found - d.text.data);
        }
    }
    assert_null(memmem(d.text.data, d.text.len, "no 999", 6));
    arena_release(&arena);
    buf_release(&text);
}

static void test_arena_ceiling_counts(void **state)
{
    (void)state;
    struct arena arena;
    struct document d;
    arena_init(&arena, 64);
    char text[256];
    memset(text, 'a', sizeof(text));
    assert_int_equal(
        document_parse(slice_make(text, sizeof(text)), DOCUMENT_TEXT, &arena, &d, NULL),
        SHOAL_ENOMEM);
    arena_release(&arena);
}

static void test_each_failed_allocation(void **state)
{
    (void)state;
    static const char html[] = "<title>t</title><h1>a</h1><p>b</p><ul><li>c</ul><dl><dt>t<dd>d</dl>"
                               "<table><tr><th>x<th>y<tr><td>1<td>2</table><pre>p\nq</pre>"
                               "<meta name=author content=A><figure><img alt=i><figcaption>c"
                               "</figure><math><mfrac><mi>a</mi><mi>b</mi></mfrac></math>";
    static const char markdown[] =
        "---\ntitle: 'a'\ntags: [b]\n---\n# a\n\nb *c*\n\n- d\n\n| x | y |\n|---|---|\n| 1 | 2 |\n";
    static const struct {
        struct slice source;
        enum document_format format;
    } cases[] = {
        { { html, sizeof(html) - 1 }, DOCUMENT_HTML },
        { { markdown, sizeof(markdown) - 1 }, DOCUMENT_MARKDOWN },
        { { markdown, sizeof(markdown) - 1 }, DOCUMENT_TEXT },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        size_t live = test_heap_live();
        enum shoal_err rc = SHOAL_ENOMEM;
        for (size_t nth = 0; rc != SHOAL_OK; nth++) {
            struct arena arena;
            struct document d;
            assert_true(nth < TEST_ALLOCS_MAX);
            arena_init(&arena, ARENA_MAX);
            test_heap_fail_at(nth);
            rc = document_parse(cases[i].source, cases[i].format, &arena, &d, NULL);
            test_heap_fail_never();
            assert_int_equal(rc, test_heap_failed() ? SHOAL_ENOMEM : SHOAL_OK);
            arena_release(&arena);
            assert_int_equal(test_heap_live(), live);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_formats),
        cmocka_unit_test(test_html_blocks),
        cmocka_unit_test(test_headings_without_text_are_text),
        cmocka_unit_test(test_html_leaves_out),
        cmocka_unit_test(test_markdown),
        cmocka_unit_test(test_plain_text),
        cmocka_unit_test(test_titles),
        cmocka_unit_test(test_places),
        cmocka_unit_test(test_boxes),
        cmocka_unit_test(test_metadata),
        cmocka_unit_test(test_bounds),
        cmocka_unit_test(test_lists_that_are_never_closed),
        cmocka_unit_test(test_arena_ceiling_counts),
        cmocka_unit_test(test_each_failed_allocation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
