/* The tables of sheets, CSV files and Word files have exact values, and nothing else in their rows.
 */
#include "tests/extract/office/office_files.h"
#include "tests/text/typed_tables.h"

#define EXCEL \
    "xmlns='http://schemas.openxmlformats.org/spreadsheetml/2006/main' xmlns:r='" RELATIONS "'"
#define URN "urn:oasis:names:tc:opendocument:xmlns:"

/* `typed` is a part of what typed_tables.h prints, and `shown` one of the text. */
static void check_file(const char *name, struct slice bytes, const char *typed, const char *shown)
{
    struct arena arena;
    struct document d;
    struct buf got;
    arena_init(&arena, 1u << 24);
    buf_init(&got, 1u << 20);
    convert_document(name, bytes, &arena, &d);
    print_typed(&d, &got);
    if (strstr(buf_cstr(&got), typed) == NULL ||
        memmem(d.text.data, d.text.len, shown, strlen(shown)) == NULL) {
        fail_msg("%s\n%.*s\nlacks\n%s\n%s", got.data, (int)d.text.len, d.text.data, typed, shown);
    }
    if (d.blocks->kind == BLOCK_HEADING) { /* A sheet names its table, and not the document. */
        assert_true(slice_is(d.blocks[1].name, "Sheet1"));
        assert_int_equal(d.title.len, 0);
    }
    buf_release(&got);
    arena_release(&arena);
}

static void check_zip(const char *name, const struct zip_file *files, const char *typed,
                      const char *shown)
{
    struct buf bytes;
    zip_write(&bytes, files, 0);
    check_file(name, buf_slice(&bytes), typed, shown);
    buf_release(&bytes);
}

static void test_excel_cells_keep_what_they_hold(void **state)
{
    (void)state;
    static const char *const cells[][4] = {
        { "m/d/yyyy", "45689", "|<2025-02-01>", ": 2/1/2025" },
        { "d-mmm", "45689.4375", "|<2025-02-01T10:30:00>", ": 1-Feb" },
        { "dddd", "45689", "|<2025-02-01>", ": Saturday" },
        { "[h]:mm", "1.53125", "|<36.75>", ": 36:45" },
        { "[h]:mm", "-0.0625", "|<-1.5>", ": -1:30" },
        { "#,##0.00;[Red]#,##0.00", "-200", "|<-200>", ": -200.00" },
        { "#,##0;(#,##0)", "-1200", "|<-1200>", ": (1,200)" },
        { "0%", "0.0725", "|<7.25 %>", ": 7%" },
        { "$0.00", "1.4E-2", "|<0.014 $>", ": $0.01" },
        { "$#,##0,\"k\"", "1234567", "|<1234567 $>", ": $1,235k" },
        { "General", "5E-5", "|<0.00005>", ": 5e-05" },
        { "000-0000", "5550123", "|555-0123", ": 555-0123" },
    };
    for (size_t i = 0; i < sizeof(cells) / sizeof(*cells); i++) {
        char styles[600];
        char sheet[600];
        snprintf(styles, sizeof(styles),
                 "<styleSheet " EXCEL "><numFmts><numFmt numFmtId='164' formatCode='%s'/></numFmts>"
                 "<cellXfs><xf numFmtId='164'/></cellXfs></styleSheet>",
                 cells[i][0]);
        snprintf(sheet, sizeof(sheet),
                 "<worksheet " EXCEL
                 "><sheetData><row><c t='str'><v>a</v></c><c t='str'><v>b</v></c></row>"
                 "<row><c t='str'><v>c</v></c><c><v>%s</v></c></row></sheetData></worksheet>",
                 cells[i][1]);
        const struct zip_file files[] = {
            { "_rels/.rels", LINKS(LINK("a", "officeDocument", "xl/workbook.xml")) },
            { "xl/_rels/workbook.xml.rels",
              LINKS(LINK("w", "worksheet", "sheet1.xml") LINK("s", "styles", "styles.xml")) },
            { "xl/workbook.xml",
              "<workbook " EXCEL "><sheets><sheet name='Sheet1' r:id='w'/></sheets></workbook>" },
            { "xl/styles.xml", styles },
            { "xl/sheet1.xml", sheet },
            { NULL, NULL },
        };
        check_zip("t.xlsx", files, cells[i][2], cells[i][3]);
    }
}

static void test_opendocument_cells_keep_what_they_hold(void **state)
{
    (void)state;
    static const char *const cells[][3] = {
        { "'date' o:date-value='2025-02-01'>02/01/25", "|<2025-02-01>", "02/01/25" },
        { "'time' o:time-value='PT36H45M00S'>36:45", "|<36.75>", "36:45" },
        { "'percentage' o:value='0.0725'>7 %", "|<7.25 %>", "7 %" },
        { "'currency' o:value='-1200.4'>1.200 €", "|<-1200.4 €>", ": -1.200 €" },
        { "'boolean' o:boolean-value='true'>WAHR", "|<1>", "WAHR" },
    };
    for (size_t i = 0; i < sizeof(cells) / sizeof(*cells); i++) {
        char content[900];
        snprintf(content, sizeof(content),
                 "<o:document-content xmlns:o='" URN "office:1.0' xmlns:t='" URN "table:1.0'>"
                 "<t:table t:name='Sheet1'><t:table-row><t:table-cell>a</t:table-cell>"
                 "<t:table-cell>b</t:table-cell></t:table-row><t:table-row>"
                 "<t:table-cell>c</t:table-cell><t:table-cell o:value-type=%s</t:table-cell>"
                 "</t:table-row></t:table></o:document-content>",
                 cells[i][0]);
        const struct zip_file files[] = {
            { "mimetype", "application/vnd.oasis.opendocument.spreadsheet" },
            { "content.xml", content },
            { NULL, NULL },
        };
        check_zip("t.ods", files, cells[i][1], cells[i][2]);
    }
}

static void test_what_stands_around_a_table_is_no_row(void **state)
{
    (void)state;
    static const char *const files[][2] = {
        /* The preamble of a bank. */
        { "Statement\nAccount:;12 "
          "34\nFrom:;01.02.25\nBalance:;9,50\n\nDay;Payee;Text;Kind;Amount\n22.02.25;Mill;Flour;"
          "Card;75,00-\n23.02.25;Quay;Fee;Card;1.200,00\n",
          "Balance: 9,50\n{dp t t t "
          "n}\n#Day|Payee|Text|Kind|Amount\n<2025-02-22 yy>|Mill|Flour|Card|<-75>" },
        /* The filters of a pivot table. */
        { "Kind,Laptop\nSite,(All)\n,\nTeam,Count\nSales,40\nLegal,4\n",
          "Kind | Laptop\nSite | (All)\n{t n}\n#Team|Count" },
        /* A legend, and a column of notes. */
        { "a,b,,\np,1,,red is late\nq,5,,\nr,3,,\n", "p|<1>\nq|<5>\nr|<3>\nred is late" },
        { "a,b,,Note\np,1,,\nq,5,,late\nr,3,,\n", "q|<5>||late" },
        /* Records without their last separators. */
        { "a,b,c,d\np,q,r,1\n,,s\nt,u,v,5\n,,w\n,,x\n", "#a|b|c|d\np|q|r|<1>" },
        /* An empty line behind each record. */
        { "a,b\n\np,q\n\nr,s\n\n", "#a|b\np|q\nr|s" },
        /* A record that has only its first cell names no group. */
        { "a,b\np,1\nq,\nr,5\n", "p|<1>\nq\nr|<5>" },
    };
    for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++) {
        check_file("t.csv", slice_from_str(files[i][0]), files[i][1], "");
    }
}

#define P(text) "<p><r><t>" text "</t></r></p>"
#define TR(a, b) "<tr><tc>" P(a) "</tc><tc>" P(b) "</tc></tr>"

static void test_a_table_in_a_frame_stays_a_table(void **state)
{
    (void)state;
    static const char document[] =
        "<document xmlns='http://schemas.openxmlformats.org/wordprocessingml/2006/main'><body>"
        "<tbl><tblGrid><gridCol/></tblGrid><tr><tc>" P("Before") "<tbl>" TR("Item", "Fee")
            TR("Tea", "4") "</tbl>" P("Behind") "</tc></tr></tbl></body></document>";
    const struct zip_file files[] = {
        { "_rels/.rels", LINKS(LINK("a", "officeDocument", "word/document.xml")) },
        { "word/document.xml", document },
        { NULL, NULL },
    };
    check_zip("t.docx", files, "Before\n{t n}\n#Item|Fee\nTea|<4>\nBehind", "Item: Tea | Fee: 4");
}

#define ROW(attributes, name, cell) \
    "<row" attributes "><c t='str'><v>" name "</v></c><c>" cell "</c></row>"
#define ROWS(more)                                                                             \
    "<worksheet " EXCEL "><sheetData>" ROW("", "a", "<v>b</v>") ROW("", "p", "<v>90</v>") more \
        "</sheetData>"

static void test_what_is_guessed_or_left_out_is_marked(void **state)
{
    (void)state;
    static const char *const sheets[][2] = {
        { ROWS(ROW("", "q", "")) "<mergeCell ref='B2:B3'/></worksheet>", "p|<90>\nq|?90" },
        { ROWS(ROW(" hidden='1'", "q", "<v>5</v>")) "</worksheet>", "\n?{t n}" },
        { ROWS("<row hidden='1'/>") "</worksheet>", "\n{t n}" },
        { ROWS(ROW("", "q", "<f>5</f>") ROW("", "r", "<v>7</v>")
                   ROW("", "Total", "<f>6</f>")) "</worksheet>",
          "\n{t n}\n#a|b\np|<90>\nq|#FORMULA?\nr|<7>\n=Total" },
    };
    for (size_t i = 0; i < sizeof(sheets) / sizeof(*sheets); i++) {
        const struct zip_file files[] = {
            { "_rels/.rels", LINKS(LINK("a", "officeDocument", "xl/workbook.xml")) },
            { "xl/_rels/workbook.xml.rels", LINKS(LINK("w", "worksheet", "a.xml")) },
            { "xl/workbook.xml", "<workbook " EXCEL "><sheet name='Sheet1' r:id='w'/></workbook>" },
            { "xl/a.xml", sheets[i][0] },
            { NULL, NULL },
        };
        check_zip("t.xlsx", files, sheets[i][1], "");
    }
    const struct zip_file word[] = {
        { "_rels/.rels", LINKS(LINK("a", "officeDocument", "word/document.xml")) },
        { "word/document.xml",
          "<document "
          "xmlns='http://schemas.openxmlformats.org/wordprocessingml/2006/main'><body><tbl>" TR("a",
                                                                                                "b")
              TR("p", "90") "<tr><tc>" P(
                  "q") "</tc><tc><tcPr><vMerge/></tcPr></tc></tr></tbl></body></document>" },
        { NULL, NULL },
    };
    check_zip("t.docx", word, "p|<90>\nq|?90", "a: q | b: 90");
    const struct zip_file open[] = {
        { "mimetype", "application/vnd.oasis.opendocument.spreadsheet" },
        { "content.xml",
          "<table xmlns='" URN "table:1.0' xmlns:t='" URN "table:1.0' t:name='Sheet1'>"
          "<table-row><table-cell>p</table-cell>"
          "<table-cell t:number-rows-spanned='2'>90</table-cell></table-row>"
          "<table-row><table-cell>q</table-cell><covered-table-cell/></table-row>"
          "<table-row><table-cell>r</table-cell><table-cell t:formula='5'/></table-row></table>" },
        { NULL, NULL },
    };
    check_zip("t.ods", open, "p|<90>\nq|?90\nr|#FORMULA?", "");
    check_file("t.csv", SLICE_LIT("a,b,c\np,x,100\nq,y,1,250\nr,z,310\n"), "?{t t n n}", "");
    check_file("t.csv", SLICE_LIT("Fees\n\na,b\np,100,\nq,250,\n"), "\n{t n}", "");
}

#define S(at, text) "<c r='" at "' t='str'><v>" text "</v></c>"
#define N(at, number) "<c r='" at "'><v>" number "</v></c>"

/* The tables touch each other and a remark, and the first has numbers as its names. */
static void test_declared_tables_come_before_guesses(void **state)
{
    (void)state;
    const struct zip_file files[] = {
        { "_rels/.rels", LINKS(LINK("a", "officeDocument", "xl/workbook.xml")) },
        { "xl/_rels/workbook.xml.rels", LINKS(LINK("w", "worksheet", "a.xml")) },
        { "xl/workbook.xml", "<workbook " EXCEL "><sheet name='Sheet1' r:id='w'/></workbook>" },
        { "xl/_rels/a.xml.rels",
          LINKS(LINK("p", "table", "p.xml") LINK("q", "pivotTable", "q.xml")) },
        { "xl/p.xml", "<table " EXCEL " displayName='Sizes' ref='A1:B5' totalsRowCount='1'/>" },
        { "xl/q.xml", "<pivotTableDefinition " EXCEL " name='Teams'>"
                      "<location ref='C1:D3' firstDataRow='1'/></pivotTableDefinition>" },
        { "xl/a.xml",
          "<worksheet " EXCEL "><sheetData>"
          "<row>" S("A1", "Shoe") S("B1", "38") S("C1", "Team")
              S("D1", "Staff") "</row>"
                               "<row>" S("A2", "Tern") N("B2", "4") S("C2", "Red")
                                   N("D2",
                                     "40") "</row>"
                                           "<row>" S("A3", "Pike:") S("C3", "Blue")
                                               N("D3",
                                                 "7") "</row>"
                                                      "<row>" S("A4", "Swan") N("B4", "9") S(
                                                          "C4",
                                                          "Checked") "</row>"
                                                                     "<row>" S("A5", "Most") N(
                                                                         "B5",
                                                                         "9") "</row></sheetData></"
                                                                              "worksheet>" },
        { NULL, NULL },
    };
    struct buf bytes;
    struct buf got;
    struct arena arena;
    struct document d;
    zip_write(&bytes, files, 0);
    arena_init(&arena, 1u << 24);
    buf_init(&got, 1u << 20);
    convert_document("t.xlsx", buf_slice(&bytes), &arena, &d);
    print_typed(&d, &got);
    assert_string_equal(buf_cstr(&got),
                        "Sheet1\nSizes\n{t n}\n#Shoe|38\nTern|<4>\nPike:\nSwan|<9>\n=Most|<9>\n"
                        "Teams\n{t n}\n#Team|Staff\nRed|<40>\nBlue|<7>\nChecked");
    buf_release(&got);
    buf_release(&bytes);
    arena_release(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_excel_cells_keep_what_they_hold),
        cmocka_unit_test(test_opendocument_cells_keep_what_they_hold),
        cmocka_unit_test(test_what_stands_around_a_table_is_no_row),
        cmocka_unit_test(test_a_table_in_a_frame_stays_a_table),
        cmocka_unit_test(test_what_is_guessed_or_left_out_is_marked),
        cmocka_unit_test(test_declared_tables_come_before_guesses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
