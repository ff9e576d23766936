/* Word files: what a reader of the printed page sees, and nothing that was deleted or hidden. */
#include "tests/extract/office/office_files.h"

#define WORD                                                                  \
    "xmlns:w='http://schemas.openxmlformats.org/wordprocessingml/2006/main' " \
    "xmlns:r='" RELATIONS "' "                                                \
    "xmlns:mc='http://schemas.openxmlformats.org/markup-compatibility/2006' " \
    "xmlns:m='http://schemas.openxmlformats.org/officeDocument/2006/math'"

#define MAIN                                                                   \
    {                                                                          \
        "_rels/.rels", LINKS(LINK("a", "officeDocument", "word/document.xml")) \
    }
#define END        \
    {              \
        NULL, NULL \
    }

static void check_body(const char *body, const char *expected)
{
    const struct zip_file files[] = { MAIN, { "word/document.xml", body }, END };
    check_archive("test.docx", files, expected);
}

static void test_styles_and_lists_are_told(void **state)
{
    (void)state;
    static const struct zip_file files[] = {
        MAIN,
        { "word/_rels/document.xml.rels",
          LINKS(LINK("s", "styles", "styles.xml") LINK("n", "numbering", "numbering.xml")) },
        { "word/styles.xml",
          "<w:styles " WORD "><w:style w:styleId='berschrift1'><w:name w:val='heading 1'/><w:pPr>"
          "<w:numPr><w:numId w:val='1'/></w:numPr></w:pPr></w:style>"
          "<w:style w:styleId='Mine'><w:basedOn w:val='berschrift2'/></w:style>"
          "<w:style w:styleId='berschrift2'><w:name w:val='heading 2'/><w:pPr><w:numPr>"
          "<w:ilvl w:val='1'/><w:numId w:val='1'/></w:numPr></w:pPr></w:style>"
          "<w:style w:styleId='Code'><w:name w:val='HTML Preformatted'/></w:style>"
          "<w:style w:styleId='V1'><w:name w:val='toc 1'/></w:style></w:styles>" },
        { "word/numbering.xml",
          "<w:numbering " WORD "><w:abstractNum w:abstractNumId='7'>"
          "<w:lvl w:ilvl='0'><w:start w:val='1'/><w:numFmt w:val='decimal'/><w:lvlText w:val='%1'/>"
          "</w:lvl><w:lvl w:ilvl='1'><w:start w:val='1'/><w:numFmt w:val='decimal'/>"
          "<w:lvlText w:val='%1.%2'/></w:lvl></w:abstractNum>"
          "<w:abstractNum w:abstractNumId='8'><w:lvl w:ilvl='0'><w:start w:val='1'/>"
          "<w:numFmt w:val='lowerLetter'/><w:lvlText w:val='%1)'/></w:lvl><w:lvl w:ilvl='1'>"
          "<w:numFmt w:val='bullet'/><w:lvlText w:val='o'/></w:lvl></w:abstractNum>"
          "<w:num w:numId='1'><w:abstractNumId w:val='7'/></w:num>"
          "<w:num w:numId='2'><w:abstractNumId w:val='8'/></w:num></w:numbering>" },
        { "word/document.xml",
          "<w:document " WORD "><w:body>"
          "<w:p><w:pPr><w:pStyle w:val='V1'/></w:pPr><w:r><w:t>Pay 3</w:t></w:r></w:p>"
          "<w:p><w:pPr><w:pStyle w:val='V1'/></w:pPr><w:r><w:t>No entry.</w:t></w:r></w:p>"
          "<w:p><w:pPr><w:pStyle w:val='berschrift1'/></w:pPr><w:r><w:t>Pay</w:t></w:r></w:p>"
          "<w:p><w:pPr><w:pStyle w:val='Mine'/></w:pPr><w:r><w:t>Extra</w:t></w:r></w:p>"
          "<w:p><w:pPr><w:pStyle w:val='Mine'/></w:pPr><w:r><w:t>Travel</w:t></w:r></w:p>"
          "<w:p><w:pPr><w:pStyle w:val='berschrift1'/></w:pPr><w:r><w:t>Leave</w:t></w:r></w:p>"
          "<w:p><w:pPr><w:pStyle w:val='Mine'/></w:pPr><w:r><w:t>Sick</w:t></w:r></w:p>"
          "<w:p><w:pPr><w:numPr><w:ilvl w:val='0'/><w:numId "
          "w:val='2'/></w:numPr></w:pPr><w:r><w:t>call</w:t></w:r></w:p>"
          "<w:p><w:pPr><w:numPr><w:ilvl w:val='1'/><w:numId "
          "w:val='2'/></w:numPr></w:pPr><w:r><w:t>early</w:t></w:r></w:p>"
          "<w:p><w:pPr><w:numPr><w:ilvl w:val='0'/><w:numId "
          "w:val='2'/></w:numPr></w:pPr><w:r><w:t>rest</w:t></w:r></w:p>"
          "<w:p><w:pPr><w:pStyle w:val='Code'/></w:pPr><w:r><w:t>if x:</w:t></w:r></w:p>"
          "<w:p><w:pPr><w:pStyle w:val='Code'/></w:pPr><w:r><w:t>  rest()</w:t></w:r></w:p>"
          "</w:body></w:document>" },
        END
    };
    check_archive("test.docx", files,
                  "<p>No entry.</p>\n"
                  "<h1>1 Pay</h1>\n<h2>1.1 Extra</h2>\n<h2>1.2 Travel</h2>\n<h1>2 Leave</h1>\n"
                  "<h2>2.1 Sick</h2>\n<ul><li>a) call</li>\n<ul><li>early</li>\n</ul>\n"
                  "<li>b) rest</li>\n</ul>\n<pre>\nif x:\n  rest()</pre>\n");
}

/* clang-format off */
#define LEVEL(n, format, text, more) \
    "<w:lvl w:ilvl='" #n "'><w:numFmt w:val='" format "'/>" more "<w:lvlText w:val='" text "'/>" \
    "</w:lvl>"
#define START(n, value) \
    "<w:lvlOverride w:ilvl='" #n "'><w:startOverride w:val='" #value "'/></w:lvlOverride>"
#define LIST(id, more) "<w:num w:numId='" #id "'><w:abstractNumId w:val='0'/>" more "</w:num>"
#define ITEM_WITH(list, level, text, more) \
    "<w:p><w:pPr><w:numPr><w:ilvl w:val='" #level "'/><w:numId w:val='" #list "'/></w:numPr>" more \
    "</w:pPr><w:r><w:t>" text "</w:t></w:r></w:p>"
#define ITEM(list, level, text) ITEM_WITH(list, level, text, "")

static void test_numbers_are_counted_as_word_does(void **state)
{
    (void)state;
    static const struct zip_file files[] = {
        MAIN,
        { "word/_rels/document.xml.rels", LINKS(LINK("n", "numbering", "numbering.xml")) },
        { "word/numbering.xml",
          "<w:numbering " WORD "><w:abstractNum w:abstractNumId='0'>"
          LEVEL(0, "upperRoman", "(%1)", "") LEVEL(1, "decimalZero", "(%1.%2)", "<w:isLgl/>")
          LEVEL(2, "lowerLetter", "(%3)", "<w:lvlRestart w:val='1'/>") "</w:abstractNum>"
          LIST(1, "") LIST(2, START(0, 4) START(1, 7))
          LIST(3, "<w:lvlOverride w:ilvl='0'>" LEVEL(0, "upperLetter", "Annex %1", "")
                  "</w:lvlOverride>") "</w:numbering>" },
        { "word/document.xml",
          "<w:document " WORD "><w:body>"
          ITEM(1, 0, "one") ITEM(2, 1, "set") ITEM(1, 2, "first") ITEM(1, 1, "next")
          ITEM(1, 2, "second") ITEM_WITH(1, 0, "", "<w:rPr><w:del/></w:rPr>") ITEM(1, 0, "five")
          ITEM(1, 2, "anew") ITEM(3, 0, "") ITEM(1, 0, "seven") "</w:body></w:document>" },
        END
    };
    check_archive("test.docx", files,
                  "<ul><li>(I) one</li>\n<ul><li>(4.07) set</li>\n<ul><li>(a) first</li>\n</ul>\n"
                  "<li>(4.08) next</li>\n<ul><li>(b) second</li>\n</ul>\n</ul>\n"
                  "<li>(V) five</li>\n<ul><ul><li>(a) anew</li>\n</ul>\n</ul>\n</ul>\n"
                  "<p>Annex F</p>\n<ul><li>(VII) seven</li>\n</ul>\n");
}

#define SET(format, text) "<w:p><w:r><w:rPr>" format "</w:rPr><w:t>" text "</w:t></w:r></w:p>"
#define WORDS "The harbour is open all year, and its office answers every day."
#define ENTRY(text) \
    "<w:p><w:pPr><w:pStyle w:val='V2'/></w:pPr><w:r><w:t>" text "</w:t>" \
    "<w:tab/><w:t>2</w:t></w:r></w:p>"

static void test_headings_without_styles_are_judged_together(void **state)
{
    (void)state;
    static const struct zip_file files[] = {
        MAIN,
        { "word/_rels/document.xml.rels", LINKS(LINK("s", "styles", "styles.xml")) },
        { "word/styles.xml", "<w:styles " WORD "><w:style w:styleId='V2'><w:name w:val='toc 2'/>"
                             "</w:style></w:styles>" },
        { "word/document.xml",
          "<w:document " WORD "><w:body>" ENTRY("Mooring") SET("", "Mooring") SET("", WORDS)
          SET("<w:u w:val='single'/>", "Fees") SET("<w:u w:val='none'/>", "None") SET("", WORDS)
          SET("<w:u w:val='single'/>", "Fuel") SET("", WORDS)
          SET("<w:b/>", "Ann Lee") SET("<w:b/>", "Press Office") "</w:body></w:document>" },
        END
    };
    check_archive("test.docx", files,
                  "<h2>Mooring</h2>\n<p>" WORDS "</p>\n<h6>Fees</h6>\n<p>None</p>\n<p>" WORDS
                  "</p>\n<h6>Fuel</h6>\n<p>" WORDS "</p>\n<p>Ann Lee</p>\n<p>Press Office</p>\n");
}
/* clang-format on */

static void test_only_what_stands_there_is_read(void **state)
{
    (void)state;
    check_body(
        "<w:document " WORD "><w:body>"
        "<w:p><w:r><w:t>It costs </w:t></w:r>"
        "<w:del><w:r><w:delText>90</w:delText></w:r></w:del>"
        "<w:ins><w:r><w:t>95</w:t></w:r></w:ins><w:r><w:t> euros.</w:t></w:r>"
        "<w:r><w:rPr><w:vanish/></w:rPr><w:t>secret</w:t></w:r></w:p>"
        "<w:p><w:r><mc:AlternateContent><mc:Choice><w:p><w:r><w:t>In a box.</w:t></w:r></w:p>"
        "</mc:Choice><mc:Fallback><w:p><w:r><w:t>In a box.</w:t></w:r></w:p>"
        "</mc:Fallback></mc:AlternateContent></w:r><w:r><w:t>Around the box.</w:t></w:r></w:p>"
        "<w:p><m:oMath><m:f><m:num><m:r><m:t>a</m:t></m:r></m:num>"
        "<m:den><m:r><m:t>b</m:t></m:r></m:den></m:f></m:oMath>"
        "<w:r><w:t> is a ratio.</w:t></w:r></w:p>"
        "</w:body></w:document>",
        "<p>It costs 95 euros.</p>\n<p>In a box.</p>\n<p>Around the box.</p>\n"
        "<p>(a)/(b) is a ratio.</p>\n");
}

static void test_notes_and_links_stand_with_their_text(void **state)
{
    (void)state;
    static const struct zip_file files[] = {
        MAIN,
        { "word/_rels/document.xml.rels",
          LINKS(LINK("f", "footnotes", "footnotes.xml")
                    LINK_OUTSIDE("h", "https://example.org/form")) },
        { "word/footnotes.xml",
          "<w:footnotes " WORD
          "><w:footnote w:id='2'><w:p><w:r><w:t>Not on Sundays.</w:t></w:r></w:p>"
          "</w:footnote></w:footnotes>" },
        { "word/document.xml",
          "<w:document " WORD "><w:body>"
          "<w:p><w:r><w:t>We are open</w:t></w:r><w:r><w:footnoteReference "
          "w:id='2'/></w:r><w:r><w:t>. Use </w:t></w:r><w:hyperlink r:id='h'><w:r><w:t>the "
          "form</w:t></w:r></w:hyperlink><w:r><w:t>.</w:t></w:r></w:p>"
          "<w:p><w:r><w:t>Next.</w:t></w:r></w:p>"
          "</w:body></w:document>" },
        END
    };
    check_archive("test.docx", files,
                  "<p>We are open[1]. Use the form (https://example.org/form).</p>\n"
                  "<p>[1] Not on Sundays.</p>\n<p>Next.</p>\n");
}

static void test_merged_cells_are_filled(void **state)
{
    (void)state;
    check_body("<w:document " WORD "><w:body>"
               "<w:tbl><w:tr><w:tc><w:tcPr></w:tcPr><w:p><w:r><w:t>Floor</w:t></w:r></w:p>"
               "</w:tc>"
               "<w:tc><w:tcPr></w:tcPr><w:p><w:r><w:t>Room</w:t></w:r></w:p>"
               "</w:tc>"
               "<w:tc><w:tcPr></w:tcPr><w:p><w:r><w:t>Key</w:t></w:r></w:p>"
               "</w:tc>"
               "</w:tr>"
               "<w:tr><w:tc><w:tcPr><w:vMerge "
               "w:val='restart'/></w:tcPr><w:p><w:r><w:t>First</w:t></w:r></w:p>"
               "</w:tc>"
               "<w:tc><w:tcPr></w:tcPr><w:p><w:r><w:t>Hall</w:t></w:r></w:p>"
               "</w:tc>"
               "<w:tc><w:tcPr></w:tcPr><w:p><w:r><w:t>A1</w:t></w:r></w:p>"
               "</w:tc>"
               "</w:tr>"
               "<w:tr><w:tc><w:tcPr><w:vMerge/></w:tcPr><w:p><w:r><w:t></w:t></w:r></w:p>"
               "</w:tc>"
               "<w:tc><w:tcPr></w:tcPr><w:p><w:r><w:t>Kitchen</w:t></w:r></w:p>"
               "</w:tc>"
               "<w:tc><w:tcPr></w:tcPr><w:p><w:r><w:t>B7</w:t></w:r></w:p>"
               "</w:tc>"
               "</w:tr>"
               "</w:tbl></w:body></w:document>",
               "<table><thead><tr><th>Floor<th>Room<th>Key</thead>\n<tr><td>First<td>Hall<td>A1\n"
               "<tr><td>First<td>Kitchen<td>B7\n</table>\n");
}

static void test_elements_astray_lose_no_text(void **state)
{
    (void)state;
    check_body("<w:document " WORD "><w:body><w:p><w:r><w:t>Long before</w:t></w:r>"
               "<w:hyperlink><w:r><w:t>a</w:t></w:r></w:hyperlink></w:p>"
               "<w:p><w:r><w:hyperlink/><w:t>b.</w:t></w:r></w:p>"
               "<w:tbl><w:tc><w:p><w:r><w:t>in no row</w:t></w:r></w:p></w:tc></w:tbl>"
               "</w:body></w:document>",
               "<p>Long beforea</p>\n<p>b.</p>\n<p>in no row</p>\n");
}

/* As many marks as there are pages but the first: then they tell the page. */
static void test_pages_are_known_if_all_are_marked(void **state)
{
    (void)state;
#define PAGES(n)                                                                      \
    {                                                                                 \
        "docProps/app.xml", "<Properties xmlns='x'><Pages>" n "</Pages></Properties>" \
    }
    static const char body[] = "<w:document " WORD "><w:body>"
                               "<w:p><w:r><w:t>One.</w:t></w:r></w:p>"
                               "<w:p><w:r><w:lastRenderedPageBreak/><w:t>Two.</w:t></w:r></w:p>"
                               "</w:body></w:document>";
    const struct zip_file all[] = { MAIN, PAGES("2"), { "word/document.xml", body }, END };
    const struct zip_file some[] = { MAIN, PAGES("5"), { "word/document.xml", body }, END };
    check_archive("test.docx", all, "<p data-page=\"1\">One.</p>\n<p data-page=\"2\">Two.</p>\n");
    check_archive("test.docx", some, "<p>One.</p>\n<p>Two.</p>\n");
}

static void test_bad_files_are_refused_by_name(void **state)
{
    (void)state;
    static const struct zip_file good[] = { MAIN,
                                            { "word/document.xml", "<w:document " WORD "><w:body>"
                                                                   "</w:body></w:document>" },
                                            END };
    static const struct zip_file cut[] = { MAIN, { "word/document.xml", "<a><b>" }, END };
    static const struct zip_file empty[] = { MAIN, { "word/other.xml", "<a/>" }, END };
    static const struct zip_file bomb[] = {
        MAIN,
        { "word/document.xml", "<!DOCTYPE a [<!ENTITY b 'bbbbbbbb'><!ENTITY c '&b;&b;&b;'>]>"
                               "<a>&c;</a>" },
        END
    };
    check_archive_refused(good, 1, SHOAL_EDENIED, "needs a password");
    check_archive_refused(cut, 0, SHOAL_EPARSE, "word/document.xml: damaged in line 1");
    check_archive_refused(empty, 0, SHOAL_EPARSE, "its main part is missing");
    check_archive_refused(bomb, 0, SHOAL_EPARSE, "it declares entities of its own");
}

static void test_formats_that_change_the_meaning_stay(void **state)
{
    (void)state;
    check_body("<w:document " WORD "><w:body><w:p><w:r><w:t>10</w:t></w:r><w:r><w:rPr>"
               "<w:vertAlign w:val='superscript'/></w:rPr><w:t>5</w:t></w:r><w:r><w:t>"
               " in 50 </w:t></w:r><w:r><w:sym w:font='Symbol' w:char='F06D'/></w:r><w:r><w:t>"
               "g</w:t></w:r><w:r><w:rPr><w:strike/><w:dstrike w:val='0'/></w:rPr><w:t>"
               " at most</w:t></w:r></w:p><w:p><w:r><w:rPr><w:rFonts w:ascii='Wingdings'/>"
               "</w:rPr><w:t>þ</w:t></w:r><w:r><w:checkBox><w:default w:val='1'/></w:checkBox>"
               "</w:r><w:r><w:checkBox><w:default w:val='1'/><w:checked w:val='0'/></w:checkBox>"
               "</w:r><w:r><w:ddList><w:result w:val='1'/><w:listEntry w:val='Fish'/>"
               "<w:listEntry w:val='Rice'/></w:ddList></w:r></w:p></w:body></w:document>",
               "<p>10^5 in 50 μg [struck out: at most]</p>\n<p>☑☒☐Rice</p>\n");
}

static void test_cells_stand_under_their_names(void **state)
{
    (void)state;
    check_body("<w:document " WORD
               "><w:body><w:tbl><w:tr><w:tblHeader/><w:tc><w:p><w:r><w:t>Item</w:t></w:r></w:p>"
               "</w:tc><w:tc><w:p><w:r><w:t>Net</w:t></w:r></w:p></w:tc><w:tc><w:p><w:r><w:t>"
               "Gross</w:t></w:r></w:p></w:tc></w:tr><w:tr><w:gridBefore w:val='1'/><w:tc><w:p>"
               "<w:r><w:t>(EUR)</w:t></w:r></w:p></w:tc><w:tc><w:p><w:r><w:t>(EUR)</w:t></w:r>"
               "</w:p></w:tc></w:tr><w:tr><w:tblHeader w:val='0'/><w:tc><w:p><w:r><w:t>Tea</w:t>"
               "</w:r></w:p></w:tc><w:tc><w:p><w:r><w:t>20</w:t></w:r></w:p></w:tc><w:tc><w:p>"
               "<w:r><w:t>24</w:t></w:r></w:p></w:tc></w:tr></w:tbl></w:body></w:document>",
               "<table><thead><tr><th>Item<th>Net (EUR)<th>Gross (EUR)</thead>\n"
               "<tr><td>Tea<td>20<td>24\n</table>\n");
}

static void test_other_parts_are_read_once_or_warned_of(void **state)
{
    (void)state;
    static const struct zip_file files[] = {
        MAIN,
        { "word/_rels/document.xml.rels",
          LINKS(LINK("a", "header", "h.xml") LINK("b", "header", "h.xml")
                    LINK("c", "aFChunk", "c.txt") LINK("o", "oleObject", "o.bin")
                        LINK("s", "styles", "s.xml")) },
        { "word/h.xml",
          "<w:hdr " WORD
          "><w:p><w:r><w:t>QM-7301</w:t></w:r></w:p><w:p><w:r><w:t>Page 2 of 9</w:t></w:r>"
          "</w:p></w:hdr>" },
        { "word/c.txt", "Inserted." },
        { "word/s.xml",
          "<w:styles " WORD
          "><w:style w:styleId='Secret'><w:rPr><w:vanish/></w:rPr></w:style></w:styles>" },
        { "word/document.xml",
          "<w:document " WORD
          "><w:body><w:p><w:r><w:rPr><w:rStyle w:val='Secret'/></w:rPr><w:t>hidden</w:t>"
          "</w:r></w:p><w:altChunk r:id='c'/></w:body></w:document>" },
        END
    };
    struct buf bytes;
    struct converted c;
    zip_write(&bytes, files, 0);
    assert_int_equal(convert(&c, "a.docx", NULL, buf_slice(&bytes)), SHOAL_OK);
    assert_string_equal(without_mark(&c.text), "<p>QM-7301</p>\n<p>Inserted.</p>\n");
    assert_non_null(strstr(c.warnings, "1 embedded object is not read"));
    buf_release(&c.text);
    buf_release(&bytes);
}

#define DRAWINGML "http://schemas.openxmlformats.org/drawingml/2006/"
#define DRAWING(size, content) \
    "<w:r><w:drawing><wp:inline><wp:extent " size "/>" content "</wp:inline></w:drawing></w:r>"
#define SCAN_SIZE "cx='5760000' cy='7920000'"
#define LOGO_SIZE "cx='1800000' cy='720000'"

static void test_large_pictures_warn(void **state)
{
    (void)state;
    static const struct zip_file files[] = {
        MAIN,
        { "word/document.xml",
          "<w:document " WORD " xmlns:a='" DRAWINGML "main' xmlns:wp='" DRAWINGML
          "wordprocessingDrawing'><w:body><w:p>" DRAWING(SCAN_SIZE, "")
              DRAWING(LOGO_SIZE, "<a:blip r:embed='l'/>")
                  DRAWING(SCAN_SIZE, "<a:blip r:embed='s'/>") "</w:p></w:body></w:document>" },
        { "word/_rels/document.xml.rels",
          LINKS(LINK("l", "image", "logo.emf") LINK("s", "image", "scan.emf")) },
        { "word/scan.emf", "EMF" },
        END
    };
    check_archive_warns(
        files, "word/scan.emf is not read: if it shows text, save it as PNG, which OCR reads\n");
}

static void test_a_cut_file_is_refused_with_a_remedy(void **state)
{
    (void)state;
    static const struct zip_file files[] = { MAIN, { "word/document.xml", "<a/>" }, END };
    struct buf bytes;
    struct converted c;
    zip_write(&bytes, files, 0);
    assert_int_equal(convert(&c, "a.docx", NULL, buf_part(&bytes, 0, bytes.len / 2)), SHOAL_EPARSE);
    assert_non_null(strstr(c.why.text, "damaged or incomplete: get a new copy"));
    buf_release(&c.text);
    buf_release(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_styles_and_lists_are_told),
        cmocka_unit_test(test_numbers_are_counted_as_word_does),
        cmocka_unit_test(test_headings_without_styles_are_judged_together),
        cmocka_unit_test(test_only_what_stands_there_is_read),
        cmocka_unit_test(test_notes_and_links_stand_with_their_text),
        cmocka_unit_test(test_merged_cells_are_filled),
        cmocka_unit_test(test_elements_astray_lose_no_text),
        cmocka_unit_test(test_pages_are_known_if_all_are_marked),
        cmocka_unit_test(test_bad_files_are_refused_by_name),
        cmocka_unit_test(test_formats_that_change_the_meaning_stay),
        cmocka_unit_test(test_cells_stand_under_their_names),
        cmocka_unit_test(test_other_parts_are_read_once_or_warned_of),
        cmocka_unit_test(test_large_pictures_warn),
        cmocka_unit_test(test_a_cut_file_is_refused_with_a_remedy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
