/* Markup languages: a text that is longer than a reader's buffer is kept, or warned of. */
#include "extract/markup/paragraph.h"
#include "tests/extract/convert.h"
#include "tests/support/heap.h"

/* Converts `before`, then a line of at least `len` bytes, then `after`. */
static void convert_long(struct converted *c, const char *name, const char *before, size_t len,
                         const char *after)
{
    struct buf text;
    buf_init(&text, 2 * PARAGRAPH_BYTES_MAX);
    buf_append_str(&text, before);
    for (const size_t end = text.len + len; text.len < end;) {
        buf_printf(&text, "%01000d ", 0);
    }
    buf_append_str(&text, after);
    assert_int_equal(convert(c, name, NULL, buf_slice(&text)), SHOAL_OK);
    buf_release(&text);
}

static void test_long_line_is_kept(void **state)
{
    (void)state;
    static const char *const names[] = { "a.rst", "a.tex" };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct converted c;
        convert_long(&c, names[i], "", PARAGRAPH_BYTES_MAX, "end\n\nNext.\n");
        assert_true(c.text.len > PARAGRAPH_BYTES_MAX);
        assert_non_null(strstr(buf_cstr(&c.text), "0 end</p>\n<p data-line=\"3\">Next.</p>"));
        assert_string_equal(c.warnings, "");
        buf_release(&c.text);
    }
}

static void test_long_label_is_kept(void **state)
{
    (void)state;
    struct converted c;
    convert_long(&c, "a.svg", "<svg><text>", 4u << 20, "End</text><text>Next</text></svg>");
    assert_string_equal(c.warnings, "");
    assert_true(c.text.len > 4u << 20);
    assert_true(count_words(&c, "End") == 1 && count_words(&c, "Next") == 1);
    buf_release(&c.text);
}

static void test_overflow_warns_and_spares_what_follows(void **state)
{
    (void)state;
    static const struct {
        const char *name, *before, *after;
    } rows[] = {
        { "a.1", ".TH A 1\n.B ", "\n.B Next\n" },
        { "a.1", ".TH A 1\n.nf\n", "\n.fi\n.nf\nNext\n.fi\n" },
        { "a.1", ".TH A 1\n.TS\nl l.\na\t", "\nNext\tb\n.TE\n" },
        { "a.adoc", "|===\n|a |", "\n|Next |b\n|===\n" },
        { "a.tex", "\\begin{tabular}{ll}\na & ", "\\\\\nNext & b\n\\end{tabular}\n" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct converted c;
        convert_long(&c, rows[i].name, rows[i].before, 4u << 20, rows[i].after);
        char *of_row = strstr(c.warnings, "a row of more than 1 MiB");
        if (of_row != NULL) {
            *of_row = '\0';
        }
        assert_string_equal(c.warnings, "a very long line, cell or listing is cut\n");
        assert_non_null(strstr(buf_cstr(&c.text), "Next"));
        buf_release(&c.text);
    }
}

static void test_lack_of_memory_is_an_error(void **state)
{
    (void)state;
    enum shoal_err rc = SHOAL_ENOMEM;
    for (size_t nth = 0; rc == SHOAL_ENOMEM && nth < TEST_ALLOCS_MAX; nth++) {
        char room[4096]; /* So take_part() allocates nothing. */
        struct converted c = { .text = {
                                   .data = room, .cap = sizeof(room), .max = sizeof(room) - 1 } };
        struct markup *m = markup_new("a.rst", take_part, &c);
        assert_non_null(m);
        test_heap_fail_at(nth);
        rc = kind__rst(SLICE_LIT("One.\n\nTwo.\n"), m, NULL);
        rc = rc == SHOAL_OK ? markup_end(m, NULL) : rc;
        test_heap_fail_never();
        markup_free(m);
        assert_string_equal(c.warnings, "");
        assert_true(rc != SHOAL_OK || count_words(&c, "One.") + count_words(&c, "Two.") == 2);
    }
    assert_int_equal(rc, SHOAL_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_long_line_is_kept),
        cmocka_unit_test(test_long_label_is_kept),
        cmocka_unit_test(test_overflow_warns_and_spares_what_follows),
        cmocka_unit_test(test_lack_of_memory_is_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
