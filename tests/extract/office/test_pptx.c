/* PowerPoint files: slides as pages under their titles, with notes, tables and charts. */
#include "tests/extract/office/office_files.h"

#define POWERPOINT                                                          \
    "xmlns:p='http://schemas.openxmlformats.org/presentationml/2006/main' " \
    "xmlns:a='http://schemas.openxmlformats.org/drawingml/2006/main' "      \
    "xmlns:c='http://schemas.openxmlformats.org/drawingml/2006/chart' "     \
    "xmlns:r='" RELATIONS "'"

/* The title is drawn last. */
static const char goals[] =
    "<p:sld " POWERPOINT
    "><p:cSld><p:spTree><p:sp><p:nvSpPr><p:nvPr><p:ph idx='1'/></p:nvPr></p:nvSpPr><p:txBody>"
    "<a:p><a:r><a:t>Grow</a:t></a:r></a:p>"
    "<a:p><a:pPr lvl='1'/><a:r><a:t>in Oslo</a:t></a:r></a:p>"
    "<a:p><a:pPr><a:buNone/></a:pPr><a:r><a:t>Why?</a:t></a:r></a:p>"
    "</p:txBody></p:sp>"
    "<p:sp><p:nvSpPr><p:nvPr><p:ph type='sldNum'/></p:nvPr></p:nvSpPr><p:txBody>"
    "<a:p><a:r><a:t>1</a:t></a:r></a:p>"
    "</p:txBody></p:sp>"
    "<p:sp><p:nvSpPr><p:nvPr><p:ph type='title'/></p:nvPr></p:nvSpPr><p:txBody>"
    "<a:p><a:r><a:t>Goals</a:t></a:r></a:p>"
    "</p:txBody></p:sp>"
    "</p:spTree></p:cSld></p:sld>";

static const char notes[] =
    "<p:notes " POWERPOINT
    "><p:sp><p:nvSpPr><p:nvPr><p:ph type='body' idx='1'/></p:nvPr></p:nvSpPr><p:txBody>"
    "<a:p><a:r><a:t>Be brief.</a:t></a:r></a:p>"
    "</p:txBody></p:sp>"
    "<p:sp><p:nvSpPr><p:nvPr><p:ph type='sldNum'/></p:nvPr></p:nvSpPr><p:txBody>"
    "<a:p><a:r><a:t>1</a:t></a:r></a:p>"
    "</p:txBody></p:sp>"
    "</p:notes>";

static const char hidden[] = "<p:sld show='0' " POWERPOINT
                             "><p:sp><p:nvSpPr><p:nvPr></p:nvPr></p:nvSpPr><p:txBody>"
                             "<a:p><a:r><a:t>Not to be shown</a:t></a:r></a:p>"
                             "</p:txBody></p:sp>"
                             "</p:sld>";

static const char table_and_chart[] =
    "<p:sld " POWERPOINT "><p:graphicFrame><a:tbl><a:tblPr "
    "firstRow='1'/><a:tr><a:tc><a:txBody><a:p><a:r><a:t>City</a:t></a:r></a:p>"
    "</a:txBody></a:tc>"
    "<a:tc><a:txBody><a:p><a:r><a:t>Staff</a:t></a:r></a:p>"
    "</a:txBody></a:tc>"
    "</a:tr>"
    "<a:tr><a:tc rowSpan='2'><a:txBody><a:p><a:r><a:t>Oslo</a:t></a:r></a:p>"
    "</a:txBody></a:tc>"
    "<a:tc><a:txBody><a:p><a:r><a:t>cooks</a:t></a:r></a:p>"
    "</a:txBody></a:tc>"
    "</a:tr>"
    "<a:tr><a:tc vMerge='1'><a:txBody><a:p><a:r><a:t></a:t></a:r></a:p>"
    "</a:txBody></a:tc>"
    "<a:tc><a:txBody><a:p><a:r><a:t>waiters</a:t></a:r></a:p>"
    "</a:txBody></a:tc>"
    "</a:tr>"
    "</a:tbl></p:graphicFrame><p:graphicFrame><c:chart r:id='c'/></p:graphicFrame></p:sld>";

static const char chart[] =
    "<c:chartSpace " POWERPOINT "><c:chart><c:title><a:t>Sales</a:t></c:title><c:plotArea>"
    "<c:ser><c:tx><c:pt idx='0'><c:v>North</c:v></c:pt></c:tx>"
    "<c:cat><c:pt idx='0'><c:v>Q1</c:v></c:pt><c:pt idx='1'><c:v>Q2</c:v></c:pt></c:cat>"
    "<c:val><c:pt idx='0'><c:v>0.45000000000000001</c:v></c:pt>"
    "<c:pt idx='1'><c:v>2</c:v></c:pt></c:val></c:ser>"
    "<c:ser><c:tx><c:pt idx='0'><c:v>South</c:v></c:pt></c:tx>"
    "<c:cat><c:pt idx='0'><c:v>Q1</c:v></c:pt><c:pt idx='1'><c:v>Q2</c:v></c:pt></c:cat>"
    "<c:val><c:formatCode>0%</c:formatCode><c:pt idx='1'><c:v>0.07</c:v></c:pt></c:val></c:ser>"
    "<c:valAx><c:title><a:t>EUR</a:t></c:title></c:valAx></c:plotArea></c:chart></c:chartSpace>";

static void test_slides_are_pages_in_order(void **state)
{
    (void)state;
    static const char main_links[] = LINKS(LINK("a", "officeDocument", "ppt/presentation.xml"));
    static const char slide_links[] = LINKS(LINK("r1", "slide", "slides/slide2.xml") LINK(
        "r2", "slide", "slides/slide1.xml") LINK("r3", "slide", "slides/slide3.xml"));
    static const char presentation[] = "<p:presentation " POWERPOINT
                                       "><p:sldIdLst><p:sldId r:id='r1'/><p:sldId r:id='r3'/>"
                                       "<p:sldId r:id='r2'/></p:sldIdLst></p:presentation>";
    static const struct zip_file files[] = {
        { "_rels/.rels", main_links },
        { "ppt/_rels/presentation.xml.rels", slide_links },
        { "ppt/presentation.xml", presentation },
        { "ppt/slides/slide2.xml", goals },
        { "ppt/slides/_rels/slide2.xml.rels", LINKS(LINK("n", "notesSlide", "../notes/n1.xml")) },
        { "ppt/notes/n1.xml", notes },
        { "ppt/slides/slide3.xml", hidden },
        { "ppt/slides/slide1.xml", table_and_chart },
        { "ppt/slides/_rels/slide1.xml.rels", LINKS(LINK("c", "chart", "../charts/c1.xml")) },
        { "ppt/charts/c1.xml", chart },
        { NULL, NULL }
    };
    check_archive("test.pptx", files,
                  "<h1 data-page=\"1\">Goals</h1>\n<ul><li>Grow</li>\n<ul><li>in Oslo</li>\n</ul>\n"
                  "</ul>\n<p>Why?</p>\n<p>Be brief.</p>\n"
                  "<h1 data-page=\"3\">Slide 3</h1>\n"
                  "<table><thead><tr><th>City<th>Staff</thead>\n<tr><td>Oslo<td>cooks\n"
                  "<tr><td>Oslo<td>waiters\n</table>\n"
                  "<table><caption>Sales</caption><thead><tr><th><th>North<th>South</thead>\n"
                  "<tr><td>Q1<td>0.45<td>\n<tr><td>Q2<td>2<td>7%\n</table>\n");
}

#define BOX(x, y, width, text)                                             \
    "<p:sp><a:off x='" #x "' y='" #y "'/><a:ext cx='" #width "' cy='10'/>" \
    "<p:txBody><a:p><a:r><a:t>" text "</a:t></a:r></a:p></p:txBody></p:sp>"

static void check_slide(const char *shapes, const char *expected)
{
    char slide[4096];
    snprintf(slide, sizeof(slide), "<p:sld " POWERPOINT ">%s</p:sld>", shapes);
    const struct zip_file files[] = {
        { "_rels/.rels", LINKS(LINK("a", "officeDocument", "ppt/p.xml")) },
        { "ppt/_rels/p.xml.rels", LINKS(LINK("s", "slide", "s.xml")) },
        { "ppt/_rels/s.xml.rels", LINKS(LINK("l", "slideLayout", "l.xml")) },
        { "ppt/p.xml", "<p:sldId " POWERPOINT " r:id='s'/>" },
        { "ppt/l.xml", "<p:sp " POWERPOINT "><p:ph idx='7'/><a:off x='0' y='50'/>"
                       "<a:ext cx='90' cy='10'/></p:sp>" },
        { "ppt/s.xml", slide },
        { NULL, NULL }
    };
    char all[256];
    snprintf(all, sizeof(all), "<h1 data-page=\"1\">Slide 1</h1>\n%s", expected);
    check_archive("test.pptx", files, all);
}

static void test_shapes_are_read_as_they_stand(void **state)
{
    (void)state;
    check_slide(BOX(0, 60, 200, "f") BOX(0, 20, 90, "b") BOX(100, 20, 90, "d") BOX(100, 40, 90, "e")
                    BOX(0, 40, 90, "c") BOX(0, 0, 200, "a"),
                "<p>a</p>\n<p>b</p>\n<p>c</p>\n<p>d</p>\n<p>e</p>\n<p>f</p>\n");
    /* Narrow labels stay with their texts. */
    check_slide(BOX(0, 0, 20, "a") BOX(0, 20, 20, "c") BOX(30, 0, 90, "b") BOX(30, 20, 90, "d"),
                "<p>a</p>\n<p>b</p>\n<p>c</p>\n<p>d</p>\n");
    /* A group moves its shapes, and a placeholder stands where its layout has it. */
    check_slide("<p:grpSp><p:grpSpPr><a:off x='0' y='100'/></p:grpSpPr>" BOX(
                    0, 0, 90,
                    "c") "</p:grpSp><p:sp><p:ph type='subTitle' "
                         "idx='7'/><p:txBody><a:p><a:r><a:t>b</a:t></a:r>"
                         "<a:r><a:rPr baseline='30000'/><a:t>2</a:t></a:r></a:p></p:txBody></p:sp>"
                         "<p:sp><p:cNvPr hidden='1'/><p:txBody><a:p><a:r><a:t>x</a:t></a:r></a:p>"
                         "</p:txBody></p:sp>" BOX(0, 20, 90, "a"),
                "<p>a</p>\n<p>b^2</p>\n<p>c</p>\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_slides_are_pages_in_order),
        cmocka_unit_test(test_shapes_are_read_as_they_stand),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
