/* Excel files: rows with the names of their columns, and numbers as people see them. */
#include "extract/office/xlsx_format.h"
#include "tests/extract/office/office_files.h"

#define EXCEL \
    "xmlns='http://schemas.openxmlformats.org/spreadsheetml/2006/main' xmlns:r='" RELATIONS "'"

static void test_formats_show_numbers_as_people_see_them(void **state)
{
    (void)state;
    static const struct {
        const char *format;
        double value;
        const char *expected;
    } rows[] = {
        { "General", 0.1 + 0.2, "0.3" },
        { "General", 1e21, "1e+21" },
        { "0.00", 3, "3.00" },
        { "0.0#", 2.5, "2.5" },
        { "#,##0", 1234567, "1,234,567" },
        { "#,##0.00", -1234.5, "-1,234.50" },
        { "#,##0,\"k\"", 1234567, "1,235k" },
        { "0%", 0.256, "26%" },
        { "0.0", 0.25, "0.3" },
        { "0.00E+00", 12345, "1.23E+04" },
        { "000-00", 12345, "123-45" },
        { "00000", 42, "00042" },
        { "[$€-407] #,##0.00", 5, "€ 5.00" },
        { "#,##0;[Red](#,##0)", -1500, "(1,500)" },
        { "0.0;-0.0;\"none\"", 0, "none" },
        { "0;;", -1, "" },
        { "_-* #,##0.00_-;-* #,##0.00_-;_-* \"-\"??_-", 0, "-" },
        { "yyyy-mm-dd", 45322, "2024-01-31" },
        { "d. mmmm yyyy", 45322, "31. January 2024" },
        { "ddd, d/m/yy", 45351, "Thu, 29/2/24" },
        { "yyyy-mm-dd", 1, "1900-01-01" },
        { "h:mm AM/PM", 0.5625, "1:30 PM" },
        { "hh:mm:ss", 0.999999, "00:00:00" },
        { "[h]:mm", 1.5, "36:00" },
        { "mm:ss", 0.0125, "18:00" },
        { "yyyy-mm-dd", -5, "-5" },
        { "# ?/?", 0.5, "0.5" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct buf out;
        buf_init(&out, 1000);
        xlsx_format__write(rows[i].format, rows[i].value, false, &out);
        if (strcmp(buf_cstr(&out), rows[i].expected) != 0) {
            fail_msg("%s shows %g as %s, not %s", rows[i].format, rows[i].value, buf_cstr(&out),
                     rows[i].expected);
        }
        buf_release(&out);
    }
}

static void check_sheet(const char *sheet, const char *expected)
{
    const struct zip_file files[] = {
        { "_rels/.rels", LINKS(LINK("a", "officeDocument", "xl/workbook.xml")) },
        { "xl/_rels/workbook.xml.rels", LINKS(LINK("w", "worksheet", "worksheets/sheet1.xml")
                                                  LINK("t", "sharedStrings", "sharedStrings.xml")
                                                      LINK("s", "styles", "styles.xml")) },
        { "xl/workbook.xml", "<workbook " EXCEL "><sheets><sheet name='Prices' r:id='w'/>"
                             "<sheet name='Notes' state='hidden' r:id='w'/></sheets></workbook>" },
        { "xl/sharedStrings.xml",
          "<sst " EXCEL "><si><t>Tree</t></si><si><r><t>Pri</t></r><r><t>ce</t></r></si></sst>" },
        { "xl/styles.xml",
          "<styleSheet " EXCEL
          "><numFmts><numFmt numFmtId='164' formatCode='0.00 &quot;EUR&quot;'/>"
          "</numFmts><fonts><font/><font><b/></font></fonts><cellXfs><xf numFmtId='0'/>"
          "<xf numFmtId='164'/><xf numFmtId='14'/></cellXfs></styleSheet>" },
        { "xl/worksheets/sheet1.xml", sheet },
        { NULL, NULL }
    };
    check_archive("test.xlsx", files, expected);
}

static void test_sheet_has_titles_and_tables(void **state)
{
    (void)state;
    check_sheet("<worksheet " EXCEL "><sheetData>"
                "<row r='1'><c r='A1' t='inlineStr'><is><t>Our trees</t></is></c></row>"
                "<row r='3'><c r='A3' t='s'><v>0</v></c><c r='B3' t='s'><v>1</v></c><c r='C3' "
                "t='inlineStr'><is><t>Since</t></is></c></row>"
                "<row r='4'><c r='A4' t='inlineStr'><is><t>Larch</t></is></c><c r='B4' "
                "s='1'><v>12.5</v></c><c r='C4' s='2'><v>45322</v></c></row>"
                "<row r='6'><c r='A6' t='inlineStr'><is><t>Pine</t></is></c><c r='B6' "
                "s='1'><v>9</v></c></row>"
                "</sheetData>"
                "</worksheet>",
                "<h1>Prices</h1>\n<p data-line=\"1\">Our trees</p>\n"
                "<table data-line=\"3\"><thead><tr><th>Tree<th>Price<th>Since</thead>\n"
                "<tr data-line=\"4\"><td>Larch<td>12.50 EUR<td>2024-01-31\n"
                "<tr data-line=\"6\"><td>Pine<td>9.00 EUR<td>\n</table>\n");
}

static void test_merged_cells_and_links_are_filled_in(void **state)
{
    (void)state;
    check_sheet("<worksheet " EXCEL "><sheetData>"
                "<row r='1'><c r='A1' t='inlineStr'><is><t>Site</t></is></c><c r='B1' "
                "t='inlineStr'><is><t>2024</t></is></c></row>"
                "<row r='2'><c r='B2' t='inlineStr'><is><t>Q1</t></is></c><c r='C2' "
                "t='inlineStr'><is><t>Q2</t></is></c></row>"
                "<row r='3'><c r='A3' t='inlineStr'><is><t>North</t></is></c><c r='B3' "
                "s='0'><v>1</v></c><c r='C3' s='0'><v>2</v></c></row>"
                "<row r='4'><c r='B4' s='0'><v>3</v></c><c r='C4' s='0'><v>4</v></c></row>"
                "</sheetData>"
                "<mergeCells><mergeCell ref='A1:A2'/><mergeCell ref='B1:C1'/><mergeCell "
                "ref='A3:A4'/></mergeCells></worksheet>",
                "<h1>Prices</h1>\n"
                "<table data-line=\"1\"><thead><tr><th>Site<th>2024 Q1<th>2024 Q2</thead>\n"
                "<tr data-line=\"3\"><td>North<td>1<td>2\n"
                "<tr data-line=\"4\"><td>North<td>3<td>4\n</table>\n");
}

static void test_pairs_have_no_column_names(void **state)
{
    (void)state;
    check_sheet("<worksheet " EXCEL "><sheetData>"
                "<row r='1'><c r='A1' t='inlineStr'><is><t>Name</t></is></c><c r='B1' "
                "t='inlineStr'><is><t>Ann</t></is></c></row>"
                "<row r='2'><c r='A2' t='inlineStr'><is><t>City</t></is></c><c r='B2' "
                "t='inlineStr'><is><t>Rome</t></is></c></row>"
                "</sheetData>"
                "</worksheet>",
                "<h1>Prices</h1>\n<table data-line=\"1\">\n<tr><td>Name<td>Ann\n"
                "<tr data-line=\"2\"><td>City<td>Rome\n</table>\n");
}

static void test_runs_escapes_and_hidden_columns(void **state)
{
    (void)state;
    check_sheet("<worksheet " EXCEL "><cols><col min='2' max='2' hidden='1'/>"
                "<col min='3' max='3' hidden='1' outlineLevel='1'/></cols><sheetData><row>"
                "<c t='inlineStr'><is><t>Main_x0020_Street_x000D_</t></is></c><c><v>99</v></c>"
                "<c t='inlineStr'><is><r><rPr><strike/></rPr><t>5</t></r><r><rPr/><t>7 m</t></r>"
                "<r><rPr><vertAlign val='superscript'/></rPr><t>2</t></r></is></c></row>"
                "</sheetData><oddFooter>&amp;L&amp;12Acme&amp;RPage &amp;P</oddFooter>"
                "</worksheet>",
                "<h1>Prices</h1>\n<p data-line=\"1\">Main Street | 7 m^2 [struck out: 5]</p>\n"
                "<p data-line=\"0\">Acme</p>\n");
}

static void check_warnings(const char *visibility, const char *cells, const char *warnings)
{
    char book[512];
    char sheet[512];
    snprintf(book, sizeof(book),
             "<workbook " EXCEL "><sheet name='A' state='%s' r:id='w'/></workbook>", visibility);
    snprintf(sheet, sizeof(sheet),
             "<worksheet " EXCEL "><sheetData><row>%s</row></sheetData></worksheet>", cells);
    const struct zip_file files[] = {
        { "_rels/.rels", LINKS(LINK("a", "officeDocument", "xl/workbook.xml")) },
        { "xl/_rels/workbook.xml.rels", LINKS(LINK("w", "worksheet", "a.xml")) },
        { "xl/workbook.xml", book },
        { "xl/a.xml", sheet },
        { NULL, NULL }
    };
    check_archive_warns(files, warnings);
}

static void test_hidden_sheets_and_formulas_without_a_result_warn(void **state)
{
    (void)state;
    static const char formulas[] = "formulas without a stored result are left out: open and save "
                                   "the file in a spreadsheet program\n";
    check_warnings("visible", "<c><f>1+1</f><v>2</v></c><c/><c t='str'><f>T(1)</f><v/></c>", "");
    check_warnings("visible", "<c><f>1+1</f><v/></c>", formulas);
    check_warnings("visible", "<c t='str'><f>T(1)</f></c>", formulas);
    check_warnings("hidden", "<c><v>2</v></c>",
                   "hidden sheets are left out: unhide them to have them read\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_formats_show_numbers_as_people_see_them),
        cmocka_unit_test(test_sheet_has_titles_and_tables),
        cmocka_unit_test(test_merged_cells_and_links_are_filled_in),
        cmocka_unit_test(test_pairs_have_no_column_names),
        cmocka_unit_test(test_runs_escapes_and_hidden_columns),
        cmocka_unit_test(test_hidden_sheets_and_formulas_without_a_result_warn),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
