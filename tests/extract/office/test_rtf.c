/* RTF, and the older files of Office that are refused. */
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

static void test_structure_is_kept(void **state)
{
    (void)state;
    check_rtf("{\\rtf1{\\stylesheet{\\s0 Normal;}{\\s3 heading 2;}}"
              "{\\info{\\title The plan}{\\author Ann Lee}}{\\header Same on each page}"
              "\\pard\\s3 Holidays\\par\\pard Thirty days{\\footnote\\pard Not interns.\\par}.\\par"
              "{\\listtext\\pard\\'b7\\tab}\\ilvl0 ask\\par{\\listtext 2.\\tab}go\\par\\pard"
              "{\\b Notes}\\par See {\\field{\\*\\fldinst HYPERLINK \"https://example.org/\"}"
              "{\\fldrslt the rules}}.{\\v hidden}{\\pict\\bin3 }}}\\par"
              "{\\*\\unknown{\\title X} left out}}",
              "<title>The plan</title>\n<meta name=\"author\" content=\"Ann Lee\">\n"
              "<h2>Holidays</h2>\n<p>Thirty days[1].</p>\n<p>[1] Not interns.</p>\n"
              "<ul><li>ask</li>\n</ul>\n<ol start=\"2\"><li>go</li>\n</ol>\n<h6>Notes</h6>\n"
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

static void test_old_office_is_refused_with_advice(void **state)
{
    (void)state;
    static const struct {
        const char *stream;
        enum shoal_err rc;
        const char *why;
    } rows[] = {
        { "WordDocument", SHOAL_EPARSE, "(.doc): save it as .docx" },
        { "Workbook", SHOAL_EPARSE, "(.xls): save it as .xlsx" },
        { "PowerPoint Document", SHOAL_EPARSE, "(.ppt): save it as .pptx" },
        { "EncryptedPackage", SHOAL_EDENIED, "needs a password" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char bytes[1024] = "\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1";
        struct converted c;
        for (size_t k = 0; k < strlen(rows[i].stream); k++) {
            bytes[512 + 2 * k] = rows[i].stream[k];
        }
        assert_int_equal(convert(&c, "x.doc", NULL, slice_make(bytes, sizeof(bytes))), rows[i].rc);
        assert_non_null(strstr(c.why.text, rows[i].why));
        buf_release(&c.text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_letters_of_all_code_pages),
        cmocka_unit_test(test_structure_is_kept),
        cmocka_unit_test(test_tables_have_merged_cells),
        cmocka_unit_test(test_damaged_text_ends_where_it_ends),
        cmocka_unit_test(test_old_office_is_refused_with_advice),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
