/* Pictures within office files are read by OCR or warned of, and title lines are titles. */
#include "tests/extract/ocr/scanner.h"
#include "tests/extract/office/office_files.h"

#define OOXML "http://schemas.openxmlformats.org/"
#define ODF "urn:oasis:names:tc:opendocument:xmlns:"
#define XML(content)                                                                           \
    "<x xmlns:w='" OOXML "wordprocessingml/2006/main' xmlns:a='" OOXML "drawingml/2006/main' " \
    "xmlns:wp='" OOXML "drawingml/2006/wordprocessingDrawing' xmlns:p='" OOXML                 \
    "presentationml/2006/main' "                                                               \
    "xmlns:r='" RELATIONS "' xmlns:draw='" ODF "drawing:1.0' xmlns:svg='" ODF                  \
    "svg-compatible:1.0' "                                                                     \
    "xmlns:xlink='http://www.w3.org/1999/xlink'>" content "</x>"
#define SIZE "cx='3600000' cy='3600000'"
#define IN_WORD "<w:p><w:r><wp:extent " SIZE "/><a:blip r:embed='i'/></w:r></w:p>"
#define LINE(format, text) "<w:p><w:pPr>" format "</w:pPr><w:r><w:t>" text "</w:t></w:r></w:p>"
#define SECTION LINE("<w:outlineLvl w:val='0'/>", "Overview")

/* The second file of each is its picture. */
static const struct zip_file archives[][9] = {
    { { "_rels/.rels", LINKS(LINK("m", "officeDocument", "word/d.xml")) },
      { "a.tif", "" },
      { "word/_rels/d.xml.rels", LINKS(LINK("i", "image", "/a.tif")) },
      { "word/d.xml", XML(IN_WORD IN_WORD) } },
    { { "_rels/.rels", LINKS(LINK("m", "officeDocument", "ppt/p.xml")) },
      { "a.tif", "" },
      { "ppt/_rels/p.xml.rels", LINKS(LINK("s", "slide", "s.xml")) },
      { "ppt/p.xml", XML("<p:sldId r:id='s'/><p:sldId r:id='s'/>") },
      { "ppt/_rels/s.xml.rels", LINKS(LINK("i", "image", "/a.tif")) },
      { "ppt/s.xml", XML("<p:pic><a:blip r:embed='i'/><a:ext " SIZE "/></p:pic>") } },
    { { "mimetype", "application/vnd.oasis.opendocument.text" },
      { "a.tif", "" },
      { "content.xml", XML("<draw:frame svg:width='9cm' svg:height='9cm'><draw:image "
                           "xlink:href='a.tif'/></draw:frame>") } },
    { { "mimetype", "application/vnd.oasis.opendocument.spreadsheet" },
      { "a.tif", "" },
      { "content.xml", XML("<table xmlns='" ODF "table:1.0'><shapes>"
                           "<draw:frame svg:width='90mm' svg:height='3in'>"
                           "<draw:image xlink:href='a.tif'/></draw:frame></shapes></table>") } },
    { { "_rels/.rels", LINKS(LINK("m", "officeDocument", "xl/w.xml")) },
      { "a.tif", "" },
      { "xl/_rels/w.xml.rels", LINKS(LINK("s", "worksheet", "s.xml")) },
      { "xl/w.xml", XML("<sheet xmlns='" OOXML "spreadsheetml/2006/main' name='A' r:id='s'/>") },
      { "xl/_rels/s.xml.rels", LINKS(LINK("d", "drawing", "d.xml")) },
      { "xl/s.xml", XML("") },
      { "xl/_rels/d.xml.rels", LINKS(LINK("i", "image", "/a.tif") LINK("l", "image", "logo")) },
      { "xl/d.xml", XML("<wsDr xmlns='" OOXML "drawingml/2006/spreadsheetDrawing'>"
                        "<from/><pic><a:blip r:embed='l'/><a:ext cx='9' cy='9'/></pic>"
                        "<from/><pic><a:blip r:embed='i'/></pic></wsDr>") } },
};

static void check_archives(size_t times_read, const char *warnings)
{
    struct buf pixels;
    struct buf picture;
    scan_sheet("BT /F 12 Tf 15 TL 30 220 Td (The tenant pays a monthly rent for the flat,)' "
               "(and waters the garden in the summer.)' ET",
               0, &pixels);
    write_tiff(&pixels, 1, SHEET_PIXELS, &picture);
    for (size_t i = 0; i < sizeof(archives) / sizeof(archives[0]); i++) {
        struct buf zip;
        struct converted c;
        zip_write_bytes(&zip, archives[i], &picture, 0);
        assert_int_equal(convert(&c, NULL, NULL, buf_slice(&zip)), SHOAL_OK);
        assert_string_equal(c.warnings, warnings);
        assert_int_equal(count_words(&c, "monthly rent"), times_read);
        buf_release(&c.text);
        buf_release(&zip);
    }
    buf_release(&picture);
    buf_release(&pixels);
}

static void test_pictures_are_read_once_or_warned_of(void **state)
{
    (void)state;
    check_archives(0, "its pictures are not read: OCR is turned off\n");
    ocr_setup(&(struct ocr_setup){ .setting = "eng" });
    assert_int_equal(ocr_load(NULL), SHOAL_OK);
    check_archives(1, "");
    ocr_unload();
}

static void check_title(const char *xml, const char *title)
{
    const struct zip_file files[] = {
        archives[0][0],
        { "word/_rels/d.xml.rels", LINKS(LINK("s", "styles", "s.xml")) },
        { "word/s.xml", XML("<w:style w:styleId='T'><w:name w:val='Title'/></w:style>") },
        { "word/d.xml", xml },
        { NULL, NULL },
    };
    struct buf zip;
    struct arena arena;
    struct document d;
    zip_write(&zip, files, 0);
    arena_init(&arena, 1u << 24);
    convert_document("a.docx", buf_slice(&zip), &arena, &d);
    assert_true(slice_is(d.title, title));
    arena_release(&arena);
    buf_release(&zip);
}

static void test_the_title_line_is_the_title(void **state)
{
    (void)state;
    check_title(XML(LINE("", "Draft") LINE("<w:pStyle w:val='T'/>", "Lease") SECTION), "Lease");
    check_title(XML(LINE("<w:jc w:val='center'/>", "Lease") SECTION), "Lease");
    check_title(XML(LINE("", "Dear all") SECTION), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pictures_are_read_once_or_warned_of),
        cmocka_unit_test(test_the_title_line_is_the_title),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
