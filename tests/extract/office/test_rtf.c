/* RTF files. */
#include "tests/extract/convert.h"

static void check_rtf(const char *text, const char *expected)
{
    check_converted("test.rtf", slice_from_str(text), expected);
}

static void test_letters_of_all_code_pages(void **state)
{
    (void)state;
    check_rtf(
        "{\\rtf1\\ansi\\ansicpg1252{\\fonttbl{\\f0\\fcharset0 Arial;}{\\f1\\fcharset204 Arial;}"
        "{\\f2\\fcharset128 Gothic;}}Caf\\'e9 \\f1\\'cf\\'f0\\f0  {\\f2\\'93\\'fa} \\u8364 ? "
        "{\\uc2\\u-10179\\'81\\'40\\u-8704\\'81\\'40}\\emdash\\{x\\}\\par}",
        "<p>Caf\xC3\xA9 \xD0\x9F\xD1\x80 \xE6\x97\xA5 \xE2\x82\xAC \xF0\x9F\x98\x80"
        "\xE2\x80\x94{x}</p>\n");
}

static void test_an_unknown_code_page_is_named(void **state)
{
    (void)state;
    struct converted c;
    assert_int_equal(
        convert(&c, "test.rtf", NULL, SLICE_LIT("{\\rtf1\\ansi\\ansicpg4711 Caf\\'e9\\par}")),
        SHOAL_OK);
    assert_non_null(strstr(c.warnings, "code page 4711"));
    buf_release(&c.text);
}

static void test_structure_is_kept(void **state)
{
    (void)state;
    check_rtf("{\\rtf1{\\stylesheet{\\s0 Normal;}{\\s3 heading 2;}}"
              "{\\info{\\title The plan}{\\author Ann Lee}}{\\header Same on each page}"
              "\\pard\\s3 Holidays\\par\\pard Thirty days{\\footnote\\pard Not interns.\\par}.\\par"
              "{\\listtext\\pard\\'b7\\tab}\\ilvl0 ask\\par{\\listtext 2.\\tab}go\\par\\pard"
              "{\\b Pay}\\par It goes on.\\par"
              "{\\b Notes}\\par See {\\field{\\*\\fldinst HYPERLINK \"https://example.org/\"}"
              "{\\fldrslt the rules}}.{\\v hidden}{\\pict\\bin3 }}}\\par"
              "{\\*\\unknown{\\title X} left out}}",
              "<title>The plan</title>\n<meta name=\"author\" content=\"Ann Lee\">\n"
              "<p>Same on each page</p>\n"
              "<h2>Holidays</h2>\n<p>Thirty days[1].</p>\n<p>[1] Not interns.</p>\n"
              "<ul><li>ask</li>\n</ul>\n<ol start=\"2\"><li>go</li>\n</ol>\n"
              "<h6>Pay</h6>\n<p>It goes on.</p>\n<h6>Notes</h6>\n"
              "<p>See the rules (https://example.org/).</p>\n");
}

static void test_tables_have_merged_cells(void **state)
{
    (void)state;
#define DEFINED "\\trowd\\cellx100\\cellx200\\cellx300\\pard\\intbl "
    check_rtf("{\\rtf1 " DEFINED "Floor\\cell Room\\cell Key\\cell\\row"
              "\\trowd\\clvmgf\\cellx100\\cellx200\\cellx300 First\\cell Hall\\cell A1\\cell\\row"
              "\\trowd\\clvmrg\\cellx100\\cellx200\\cellx300 \\cell Kitchen\\cell B7\\cell\\row"
              "\\pard Behind it.\\par}",
              "<table><thead><tr><th>Floor<th>Room<th>Key</thead>\n<tr><td>First<td>Hall<td>A1\n"
              "<tr><td>First<td>Kitchen<td>B7\n</table>\n<p>Behind it.</p>\n");
}

static void test_damaged_text_ends_where_it_ends(void **state)
{
    (void)state;
    check_rtf("{\\rtf1 One\\par Two {{{\\b", "<p>One</p>\n<p>Two</p>\n");
    check_rtf("{\\rtf1 One}}}} \\'", "<p>One</p>\n");
}

static void test_formats_that_change_the_meaning_stay(void **state)
{
    (void)state;
    check_rtf("{\\rtf1{\\fonttbl{\\f0 Arial;}{\\f1\\fcharset2 Symbol;}}10{\\super 5} {\\f1 m}g"
              "{\\strike  or less}\\par {\\field{\\*\\fldinst FORMCHECKBOX {\\*\\formfield"
              "{\\fftype1\\ffres1}}}{\\fldrslt}} Yes}",
              "<p>10^5 μg [struck out: or less]</p>\n<p>☒ Yes</p>\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_letters_of_all_code_pages),
        cmocka_unit_test(test_an_unknown_code_page_is_named),
        cmocka_unit_test(test_structure_is_kept),
        cmocka_unit_test(test_tables_have_merged_cells),
        cmocka_unit_test(test_damaged_text_ends_where_it_ends),
        cmocka_unit_test(test_formats_that_change_the_meaning_stay),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
