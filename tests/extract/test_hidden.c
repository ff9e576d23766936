/* Every reader skips what a viewer does not show and says so, and keeps struck words apart. */
#include "base/scope.h"
#include "tests/extract/ocr/scanner.h"
#include "tests/extract/office/office_files.h"
#include "text/styled.h"

#define OOXML "http://schemas.openxmlformats.org/"
#define ODF "urn:oasis:names:tc:opendocument:xmlns:"
#define XML(content)                                                                           \
    "<x xmlns:w='" OOXML "wordprocessingml/2006/main' xmlns:a='" OOXML "drawingml/2006/main' " \
    "xmlns:wp='" OOXML "drawingml/2006/wordprocessingDrawing' xmlns:r='" RELATIONS "' "        \
    "xmlns:p='" OOXML "presentationml/2006/main' xmlns:v='urn:schemas-microsoft-com:vml' "     \
    "xmlns:d='" OOXML "drawingml/2006/spreadsheetDrawing' xmlns:s='" OOXML                     \
    "spreadsheetml/2006/main' "                                                                \
    "xmlns:dgm='" OOXML "drawingml/2006/diagram' xmlns:table='" ODF "table:1.0' "              \
    "xmlns:draw='" ODF "drawing:1.0' xmlns:svg='" ODF "svg-compatible:1.0' xmlns:text='" ODF   \
    "text:1.0' "                                                                               \
    "xmlns:style='" ODF "style:1.0' xmlns:fo='" ODF "xsl-fo-compatible:1.0' "                  \
    "xmlns:xlink='http://www.w3.org/1999/xlink'>" content "</x>"

/* The second file of each is its picture. */
#define PICTURE     \
    {               \
        "a.tif", "" \
    }
#define TO_PICTURE LINK("i", "image", "/a.tif")
#define DOCX(body, ...)                                                                       \
    {                                                                                         \
        { "_rels/.rels", LINKS(LINK("m", "officeDocument", "word/d.xml")) }, PICTURE,         \
            { "word/_rels/d.xml.rels", LINKS(TO_PICTURE LINK("g", "diagramData", "g.xml")) }, \
            { "word/d.xml", XML(body) }, __VA_ARGS__                                          \
    }
#define PPTX(slide)                                                                  \
    {                                                                                \
        { "_rels/.rels", LINKS(LINK("m", "officeDocument", "ppt/p.xml")) }, PICTURE, \
            { "ppt/_rels/p.xml.rels", LINKS(LINK("s", "slide", "s.xml")) },          \
            { "ppt/p.xml", XML("<p:sldId r:id='s'/>") },                             \
            { "ppt/_rels/s.xml.rels", LINKS(TO_PICTURE) },                           \
        {                                                                            \
            "ppt/s.xml", XML(slide)                                                  \
        }                                                                            \
    }
#define XLSX(drawing)                                                                     \
    {                                                                                     \
        { "_rels/.rels", LINKS(LINK("m", "officeDocument", "xl/w.xml")) }, PICTURE,       \
            { "xl/_rels/w.xml.rels", LINKS(LINK("s", "worksheet", "s.xml")) },            \
            { "xl/w.xml", XML("<s:sheet name='A' r:id='s'/>") }, { "xl/s.xml", XML("") }, \
            { "xl/_rels/s.xml.rels", LINKS(LINK("d", "drawing", "d.xml")) },              \
            { "xl/_rels/d.xml.rels", LINKS(TO_PICTURE) },                                 \
        {                                                                                 \
            "xl/d.xml", XML(drawing)                                                      \
        }                                                                                 \
    }
#define OPEN(kind, content)                                                                \
    {                                                                                      \
        { "mimetype", "application/vnd.oasis.opendocument." kind }, PICTURE,               \
            { "styles.xml", XML("<draw:layer draw:name='off' draw:display='none'/>"        \
                                "<style:style style:name='old'><style:text-properties "    \
                                "style:text-line-through-style='solid'/></style:style>"    \
                                "<style:style style:name='gone'><style:text-properties "   \
                                "text:display='none'/></style:style>"                      \
                                "<style:style style:name='cut'><style:graphic-properties " \
                                "fo:clip='rect(0cm, 0cm, 4in, 0cm)'/></style:style>") },   \
        {                                                                                  \
            "content.xml", XML(content)                                                    \
        }                                                                                  \
    }

#define PRICE "It costs 60 euros. [struck out: 80]"
#define SHEET ".old{text-decoration:line-through}.gone{display:none}"
#define HTML "<p>It costs <span class='old'>80</span> 60 euros.</p><p class='gone'>secret</p>"
#define DRAWN                                                                                 \
    "<a:p><a:r><a:t>It costs </a:t></a:r><a:r><a:rPr strike='sngStrike'/><a:t>80</a:t></a:r>" \
    "<a:r><a:t> 60 euros.</a:t></a:r></a:p>"
#define DRAWN_SECRET "<a:p><a:r><a:t>secret</a:t></a:r></a:p>"
#define WORD_PRICE "<w:p><w:r><dgm:relIds r:dm='g'/></w:r></w:p>"
#define WORD_SECRET "<w:txbxContent><w:p><w:r><w:t>secret</w:t></w:r></w:p></w:txbxContent>"
#define IN_WORD(run)                                 \
    DOCX("<w:p><w:r>" run "</w:r></w:p>" WORD_PRICE, \
         { "word/g.xml", XML("<dgm:pt>" DRAWN "</dgm:pt>") })
#define OPEN_PRICE \
    "<text:p>It costs <text:span text:style-name='old'>80</text:span> 60 euros.</text:p>"

static const struct zip_file archives[][9] = {
    IN_WORD("<w:rPr><w:vanish/></w:rPr><w:t>secret</w:t>"),
    IN_WORD("<w:rPr><w:vanish/></w:rPr><w:drawing>" WORD_SECRET "</w:drawing>"),
    IN_WORD("<wp:anchor><wp:docPr hidden='1'/><a:graphic>" WORD_SECRET "</a:graphic></wp:anchor>"),
    IN_WORD("<v:shape style='width:9pt;visibility:hidden'>" WORD_SECRET "</v:shape>"),
    PPTX("<p:sp><p:cNvPr hidden='1'/><p:txBody>" DRAWN_SECRET
         "</p:txBody></p:sp><p:sp><p:txBody>" DRAWN "</p:txBody></p:sp>"),
    XLSX("<d:grpSp><d:nvGrpSpPr><d:cNvPr hidden='1'/></d:nvGrpSpPr><d:sp>" DRAWN_SECRET
         "</d:sp></d:grpSp><d:sp>" DRAWN "</d:sp>"),
    OPEN("text", "<text:p text:style-name='gone'>secret</text:p>" OPEN_PRICE),
    OPEN("text",
         "<text:p>secret<text:hidden-paragraph text:is-hidden='true'/>secret</text:p>" OPEN_PRICE),
    OPEN("presentation",
         "<draw:page><draw:frame draw:layer='off'><text:p>secret</text:p></draw:frame>"
         "<draw:frame draw:layer='on'>" OPEN_PRICE "</draw:frame></draw:page>"),
    OPEN("spreadsheet",
         "<table:table><draw:frame draw:display='none'><text:p>secret</text:p></draw:frame>"
         "<draw:frame>" OPEN_PRICE "</draw:frame></table:table>"),
    { { "mimetype", "application/epub+zip" },
      { "META-INF/container.xml", "<rootfile xmlns='" ODF "container' full-path='b.opf'/>" },
      { "b.opf", "<package xmlns='http://www.idpf.org/2007/opf'><item id='a' "
                 "href='text/a.xhtml'/><itemref idref='a'/></package>" },
      { "the look.css", "\xEF\xBB\xBF.book .old{text-decoration:line-through}" },
      { "text/a.xhtml",
        "<html><head><link href='../the%20look.css' rel='stylesheet'/><style>/*<![CDATA[*/"
        ".gone{display:none}/*]]>*/</style></head><body class='book'>" HTML "</body></html>" } },
};

static const struct {
    const char *name;
    const char *bytes;
    bool hides;
} texts[] = {
    { "a.eml",
      "From: a@example.org\nSubject: Offer\nContent-Type: multipart/alternative; boundary=b\n\n"
      "--b\n\nIt costs 80 60 euros. secret\n--b\nContent-Type: text/html\n\n"
      "<style>" SHEET "</style>" HTML "\n--b--\n",
      true },
    { "a.svg",
      "<svg><style><![CDATA[" SHEET
      "]]></style><g class='gone'><path d='M0 0'/><text>secret</text></g>"
      "<defs><text>secret</text></defs><text opacity='0'>secret</text><g "
      "visibility='hidden'><text>secret</text></g>"
      "<text>It costs<tspan text-decoration='line-through'>80</tspan>60 euros&#46;</text></svg>",
      true },
    { "a.rtf", "{\\rtf1 It costs {\\strike 80} 60 euros.{\\v secret}\\par}", true },
    { "a.tex", "\\begin{document}It costs \\sout{\\textbf{80}} 60 euros.\\end{document}", false },
    { "b.adoc",
      "It costs [line-through]#80#\xC2\xA0"
      "60 euros.",
      false },
    { "a.adoc", "It costs [.line-through]#80# 60 euros.", false },
};

#define SIZE "cx='3600000' cy='3600000'"
#define BLIP "<a:blip r:embed='i'/><a:srcRect b='50000'/>"

static const struct zip_file cropped[][9] = {
    DOCX("<w:p><w:r><wp:extent " SIZE "/>" BLIP "</w:r></w:p>"),
    DOCX("<w:p><w:r><v:shape style='width:9cm;height:9cm'><v:imagedata r:id='i' "
         "cropbottom='32768f'/></v:shape></w:r></w:p>"),
    PPTX("<p:pic>" BLIP "<a:ext " SIZE "/></p:pic>"),
    XLSX("<d:from/><d:pic>" BLIP "</d:pic>"),
    OPEN("text", "<draw:frame draw:style-name='cut' svg:width='9cm' svg:height='9cm'><draw:image "
                 "xlink:href='a.tif'/></draw:frame>"),
};

static void check(const char *name, struct slice bytes, const char *shown, const char *warning)
{
    struct converted c;
    assert_int_equal(convert(&c, name, NULL, bytes), SHOAL_OK);
    if (count_words(&c, shown) != 1 || count_words(&c, "secret") > 0 ||
        (warning == NULL ? c.warnings[0] != '\0' : strstr(c.warnings, warning) == NULL)) {
        fail_msg("%s gives %.500s and warns: %s", name, buf_cstr(&c.text), c.warnings);
    }
    buf_release(&c.text);
}

static void test_each_reader_skips_and_strikes(void **)
{
    for (size_t i = 0; i < sizeof(archives) / sizeof(archives[0]); i++) {
        char name[32];
        SCOPED(buf_release) struct buf zip = {};
        zip_write(&zip, archives[i], 0);
        (void)snprintf(name, sizeof(name), "archive %zu", i);
        check(name, buf_slice(&zip), PRICE, STYLED_HIDDEN_WARNING);
    }
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        check(texts[i].name, slice_from_str(texts[i].bytes), PRICE,
              texts[i].hides ? STYLED_HIDDEN_WARNING : NULL);
    }
}

static void test_styles_hold_in_every_part_of_a_long_page(void **)
{
    SCOPED(buf_release) struct buf mail = buf_make(4 * EXTRACT_PART_BYTES);
    buf_append_str(&mail, "From: a@example.org\nSubject: Offer\nContent-Type: text/html\n\n"
                          "<p class=gone>secret</p><style>" SHEET "</style>");
    while (mail.len < EXTRACT_PART_BYTES + 100'000) {
        buf_printf(&mail, "<p title='%01000d'>Filler</p>\n", 0);
    }
    buf_append_str(&mail, HTML);
    check("a.eml", buf_slice(&mail), PRICE, STYLED_HIDDEN_WARNING);
}

static void test_what_is_cropped_off_a_picture_is_not_read(void **)
{
    SCOPED(buf_release) struct buf pixels = {};
    SCOPED(buf_release) struct buf picture = {};
    scan_sheet("BT /F 12 Tf 15 TL 30 250 Td (The tenant pays a monthly rent for the flat,)' "
               "(and waters the garden in the summer.)' 0 -140 Td "
               "(The secret number of the safe is in the drawer.)' ET",
               0, &pixels);
    write_tiff(&pixels, 1, SHEET_PIXELS, &picture);
    ocr_setup(&(struct ocr_setup){ .setting = "eng" });
    assert_int_equal(ocr_load(NULL), SHOAL_OK);
    for (size_t i = 0; i < sizeof(cropped) / sizeof(cropped[0]); i++) {
        SCOPED(buf_release) struct buf zip = {};
        zip_write_bytes(&zip, cropped[i], &picture, 0);
        check("a", buf_slice(&zip), "monthly rent", "what is cropped off its pictures is left out");
    }
    ocr_unload();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_reader_skips_and_strikes),
        cmocka_unit_test(test_styles_hold_in_every_part_of_a_long_page),
        cmocka_unit_test(test_what_is_cropped_off_a_picture_is_not_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
