/* AsciiDoc: what a reader of the rendered page sees. */
#include "tests/extract/convert.h"

struct row {
    const char *source;
    const char *expected;
};

static void check_rows(const struct row *rows, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        check_converted("a.adoc", slice_from_str(rows[i].source), rows[i].expected);
    }
}

static void test_titles_and_text(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "= Book\nAnna <a@b.c>\n:docs: https://d.e\n// a comment\n\n== One\n\nA *bold* `f(x)` "
          "word,\n"
          "2 * 3 * 4, see {docs}/x[the docs], <<one,above>>, {unknown} and a_b_c.\n",
          "<h1 data-line=\"1\">Book</h1>\n<p data-line=\"2\">Anna &lt;a@b.c&gt;</p>\n"
          "<h2 data-line=\"6\">One</h2>\n<p data-line=\"8\">A bold f(x) word, 2 * 3 * 4, see the "
          "docs "
          "(https://d.e/x), above, {unknown} and a_b_c.</p>\n" },
        { "Größe\n=====\n\nPart\n----\n\nText\n", "<h1 data-line=\"1\">Größe</h1>\n"
                                                  "<h2 data-line=\"4\">Part</h2>\n"
                                                  "<p data-line=\"7\">Text</p>\n" },
        { "include::a.adoc[]\nifdef::x[]\nimage::a.png[A cat,300]\nendif::[]\n",
          "<p data-line=\"3\">A cat</p>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_lists_and_blocks(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "* one\nmore\n** inner\n* two\n+\nBelow it.\n\n. first\n. second\n\nport:: A number.\n",
          "<ul><li data-line=\"1\">one more</li>\n<ul><li data-line=\"3\">inner</li>\n</ul>\n"
          "<li data-line=\"4\">two</li>\n</ul>\n<p data-line=\"6\">Below it.</p>\n"
          "<ol><li data-line=\"8\">first</li>\n<li data-line=\"9\">second</li>\n</ol>\n"
          "<p data-line=\"11\">port:: A number.</p>\n" },
        { ".Listing\n[source,c]\n----\nint *x;\n\n== y\n----\n\n[source]\nf *x*\n\n $ "
          "run\n\n[NOTE]\n====\n"
          "Beware.\n====\n////\nno\n////\n",
          "<p data-line=\"1\">Listing</p>\n<pre data-line=\"4\">\nint *x;\n\n== y</pre>\n"
          "<pre data-line=\"10\">\nf *x*</pre>\n<pre data-line=\"12\">\n $ run</pre>\n"
          "<p data-line=\"16\">Beware.</p>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_tables(void **state)
{
    (void)state;
    static const struct row rows[] = {
        { "|===\n|Name |Size\n\n|a *b* |1\n|c\n|2 and\nmore\n|===\n",
          "<table data-line=\"2\"><thead><tr><th>Name<th>Size</thead>\n"
          "<tr data-line=\"4\"><td>a b<td>1\n<tr data-line=\"5\"><td>c<td>2 and more\n</table>\n" },
        { "[cols=\"1,3\"]\n|===\n|a\n|b\n|c\n|d\n|===\n\nend\n",
          "<table data-line=\"3\">\n<tr><td>a<td>b\n<tr data-line=\"5\"><td>c<td>d\n</table>\n"
          "<p data-line=\"9\">end</p>\n" },
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void test_odd_input(void **state)
{
    (void)state;
    static const char *const rows[] = { "=",  "= ", "----", "|===",  "[",        ":",
                                        "::", "*",  "* ",   "<<",    "`a",       "{",
                                        "{}", ".",  "..",   "link:", "http://[", "|===\n||" };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct converted c;
        assert_int_equal(convert(&c, "a.adoc", NULL, slice_from_str(rows[i])), SHOAL_OK);
        buf_release(&c.text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_titles_and_text),
        cmocka_unit_test(test_lists_and_blocks),
        cmocka_unit_test(test_tables),
        cmocka_unit_test(test_odd_input),
    };
    return cmocka_run_group_tests_name("kind_asciidoc", tests, NULL, NULL);
}
