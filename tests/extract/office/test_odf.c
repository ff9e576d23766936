/* OpenDocument files: text, sheets and slides as their programs show them. */
#include "tests/extract/office/office_files.h"

#define URN "urn:oasis:names:tc:opendocument:xmlns:"
#define BEGIN                                                                                    \
    "<office:document-content xmlns:office='" URN "office:1.0' xmlns:text='" URN                 \
    "text:1.0' xmlns:table='" URN "table:1.0' xmlns:draw='" URN "drawing:1.0' xmlns:style='" URN \
    "style:1.0' xmlns:presentation='" URN "presentation:1.0'><office:automatic-styles>"
#define BODY "</office:automatic-styles><office:body>"
#define END "</office:body></office:document-content>"

static void check_odf(const char *type, const char *content, const char *expected)
{
    char name[100];
    snprintf(name, sizeof(name), "application/vnd.oasis.opendocument.%s", type);
    const struct zip_file files[] = { { "mimetype", name },
                                      { "content.xml", content },
                                      { NULL, NULL } };
    check_archive(type, files, expected);
}

static void test_text_is_read_as_shown(void **state)
{
    (void)state;
    static const char content[] = BEGIN
        "<style:style style:name='P1' style:parent-style-name='Preformatted_20_Text'/>"
        "<text:list-style style:name='L1'>"
        "<text:list-level-style-number text:level='1' style:num-format='1'/>"
        "<text:list-level-style-bullet text:level='2'/></text:list-style>" BODY
        "<office:text><text:tracked-changes><text:p>deleted</text:p></text:tracked-changes>"
        "<text:h text:outline-level='2'>Pay  and\n leave</text:h>"
        "<text:p>Paid<text:note><text:note-citation>1</text:note-citation>"
        "<text:note-body><text:p>Not in August.</text:p></text:note-body></text:note>"
        " on<text:s text:c='2'/>Friday.</text:p>"
        "<text:list text:style-name='L1'><text:list-item><text:p>call</text:p>"
        "<text:list><text:list-item><text:p>early</text:p></text:list-item></text:list>"
        "</text:list-item><text:list-item><text:p>rest</text:p></text:list-item></text:list>"
        "<text:p text:style-name='P1'>if x:</text:p>"
        "<text:p text:style-name='P1'><text:s text:c='2'/>rest()</text:p></office:text>" END;
    check_odf("text", content,
              "<h2>Pay and leave</h2>\n<p>Paid[1] on Friday.</p>\n<p>[1] Not in August.</p>\n"
              "<ol><li>call</li>\n<ul><li>early</li>\n</ul>\n<li>rest</li>\n</ol>\n"
              "<pre>\nif x:\n  rest()</pre>\n");
}

#define CELL(attributes, text) \
    "<table:table-cell " attributes "><text:p>" text "</text:p></table:table-cell>"
#define COVERED "<table:covered-table-cell/>"
#define ROW "<table:table-row>"
#define ROW_END "</table:table-row>"

static void test_tables_have_names_and_merged_cells(void **state)
{
    (void)state;
    static const char content[] = BEGIN BODY
        "<office:text><table:table><table:table-header-rows>" ROW CELL("", "Floor")
            CELL("table:number-columns-spanned='2'", "2024") COVERED ROW_END
        "</table:table-header-rows>" ROW CELL("", "") CELL("", "Q1") CELL("", "Q2")
            ROW_END ROW CELL("table:number-rows-spanned='2'", "First") CELL("", "a") CELL("", "b")
                ROW_END ROW COVERED CELL("", "c") CELL("", "d") ROW_END
        "</table:table></office:text>" END;
    check_odf("text", content,
              "<table><thead><tr><th>Floor<th>2024 Q1<th>2024 Q2</thead>\n"
              "<tr><td>First<td>a<td>b\n<tr><td>First<td>c<td>d\n</table>\n");
}

static void test_sheets_are_tables(void **state)
{
    (void)state;
    static const char content[] = BEGIN
        "<style:style style:name='off'><style:table-properties table:display='false'/>"
        "</style:style>" BODY
        "<office:spreadsheet><table:table table:name='Costs'>" ROW CELL("", "Item") CELL("", "Cost")
            ROW_END ROW CELL("table:number-rows-spanned='2'", "Pen")
                CELL("office:value-type='float'", "2.50 EUR")
                    ROW_END ROW COVERED CELL("office:value-type='float'", "3.00 EUR") ROW_END
        "<table:table-row table:number-rows-repeated='1048573'>"
        "<table:table-cell table:number-columns-repeated='16384'/></table:table-row>"
        "</table:table><table:table table:name='x' table:style-name='off'>" ROW CELL("", "hidden")
            ROW_END "</table:table></office:spreadsheet>" END;
    check_odf("spreadsheet", content,
              "<h1>Costs</h1>\n<table data-line=\"1\"><thead><tr><th>Item<th>Cost</thead>\n"
              "<tr data-line=\"2\"><td>Pen<td>2.50 EUR\n"
              "<tr data-line=\"3\"><td>Pen<td>3.00 EUR\n</table>\n");
    const struct zip_file files[] = { { "mimetype",
                                        "application/vnd.oasis.opendocument.spreadsheet" },
                                      { "content.xml", content },
                                      { NULL, NULL } };
    check_archive_warns(files, "hidden sheets are left out: unhide them to have them read\n");
}

#define A50 "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define A200 A50 A50 A50 A50

static void test_long_text_of_merged_cells(void **state)
{
    (void)state;
    static const char content[] = BEGIN BODY
        "<office:spreadsheet><table:table table:name='Costs'>" ROW CELL(
            "table:number-columns-spanned='2'", A200) COVERED CELL("", "b") ROW_END
        "</table:table></office:spreadsheet>" END;
    check_odf("spreadsheet", content, "<h1>Costs</h1>\n<p data-line=\"1\">" A200 " | b</p>\n");
}

#define FRAME(class, text)                                                                \
    "<draw:frame presentation:class='" class "'><draw:text-box><text:p>" text "</text:p>" \
                                             "</draw:text-box></draw:frame>"

static void test_slides_are_pages(void **state)
{
    (void)state;
    static const char content[] = BEGIN BODY "<office:presentation><draw:page>" FRAME(
        "subtitle", "By the board")
        FRAME("title", "Plan") "<presentation:notes>" FRAME(
            "notes",
            "Be brief.") "</presentation:notes></draw:page><draw:page>" FRAME("page-number", "2")
            FRAME("outline", "Grow") "</draw:page></office:presentation>" END;
    check_odf("presentation", content,
              "<h1 data-page=\"1\">Plan</h1>\n<p>By the board</p>\n<p>Be brief.</p>\n"
              "<h1 data-page=\"2\">Slide 2</h1>\n<p>Grow</p>\n");
}

static void test_formats_and_repeated_cells(void **state)
{
    (void)state;
    check_odf(
        "text",
        BEGIN "<style:style style:name='U'>"
              "<style:text-properties style:text-position='super 58%'/></style:style>"
              "<style:style style:name='S'>"
              "<style:text-properties style:text-line-through-style='solid'/></style:style>"
              "<style:style style:name='H'><style:text-properties text:display='none'/>"
              "</style:style><style:style style:name='C' style:parent-style-name='H'/>" BODY
              "<text:p>10<text:span text:style-name='U'>5</text:span>"
              "<text:span text:style-name='S'> or less</text:span>"
              "<text:span text:style-name='C'>hidden</text:span></text:p>"
              "<text:section text:display='none'><text:p>hidden</text:p></text:section>"
              "<table:table><table:table-row>"
              "<table:table-cell table:number-columns-repeated='2'><text:p>1</text:p>"
              "</table:table-cell></table:table-row><table:table-row><table:table-cell><text:p>"
              "2</text:p></table:table-cell></table:table-row></table:table>" END,
        "<p>10^5 [struck out: or less]</p>\n<table>\n<tr><td>1<td>1\n<tr><td>2<td>\n</table>\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_text_is_read_as_shown),
        cmocka_unit_test(test_tables_have_names_and_merged_cells),
        cmocka_unit_test(test_sheets_are_tables),
        cmocka_unit_test(test_long_text_of_merged_cells),
        cmocka_unit_test(test_slides_are_pages),
        cmocka_unit_test(test_formats_and_repeated_cells),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
