/* No reader loses a word: each one of a sample is in a block, the title or the metadata, or the
 * sample names the warning that accounts for it. Each kind has a sample, which is read on its own
 * and within an archive.
 *
 * In a sample "@" becomes a word that stands nowhere else, "~" a phrase of them, and "^" more than
 * a heading may have. "?" is a word among the file's properties, which count only for the outermost
 * file. */
#include "base/rand.h"
#include "base/scan.h"
#include "tests/extract/ocr/scanner.h"
#include "tests/extract/office/binary_files.h"
#include "tests/extract/office/office_files.h"
#include "tests/support/seed.h"

#include <libdeflate.h>

#define BYTES_MAX (64u << 20)
#define MEMBERS_MAX 8
#define WORD_LEN 7
#define WORDS_MAX 20000

struct sample {
    const char *name;
    const char *text;
    void (*wrap)(const char *text, struct buf *file); /* NULL: the text is the file */
    struct zip_file members[MEMBERS_MAX];             /* in the place of a text */
    const char *warning;                              /* accounts for the words of "^" */
};

static struct {
    struct rand_seeded random;
    struct {
        char text[16];
        const char *origin;
    } list[WORDS_MAX];
    size_t len;
} words;

static void put_word(const char *origin, struct buf *out)
{
    assert_true(words.len < WORDS_MAX);
    char *word = words.list[words.len].text;
    memcpy(word, "Zq.....", WORD_LEN + 1);
    for (size_t i = 2, n = words.len; i < WORD_LEN; i++, n /= 16) {
        word[i] = (char)('a' + n % 16);
    }
    words.list[words.len++].origin = origin;
    buf_append_str(out, word);
}

static const char *fill(const char *pattern, struct buf *out)
{
    buf_init(out, BYTES_MAX);
    for (const char *at = pattern; *at != '\0'; at++) {
        if (strchr("@~^?", *at) == NULL) {
            buf_append_char(out, *at);
            continue;
        }
        const uint64_t some = 15 + rand_below(&words.random.source, 60);
        put_word(at, out);
        for (uint64_t n = *at == '~'   ? some
                          : *at == '^' ? some + MARKUP_HEADING_BYTES_MAX / WORD_LEN
                                       : 0;
             n > 0; n--) {
            buf_append_char(out, ' ');
            put_word(at, out);
        }
    }
    return buf_cstr(out);
}

/* --- files that are no text ------------------------------------------------------------------- */

static void as_pdf(const char *content, struct buf *file)
{
    write_pdf(&(struct sheet){ .content = content }, 1, file);
}

/* OCR needs real words. */
static void as_picture(const char *text, struct buf *file)
{
    struct buf pixels;
    char content[256];
    snprintf(content, sizeof(content), "BT /F 12 Tf 20 220 Td (%s) Tj ET", text);
    scan_sheet(content, 0, &pixels);
    write_tiff(&pixels, 1, SHEET_PIXELS, file);
    buf_release(&pixels);
    for (size_t len = 0; *text != '\0'; text += len + (text[len] == ' ')) {
        len = strcspn(text, " ");
        snprintf(words.list[words.len].text, sizeof(words.list->text), "%.*s", (int)len, text);
        words.list[words.len++].origin = "@";
    }
}

static void as_gzip(const char *text, struct buf *file)
{
    struct libdeflate_compressor *packer = libdeflate_alloc_compressor(1);
    assert_int_equal(buf_reserve(file, strlen(text) + 1024), SHOAL_OK);
    file->len = libdeflate_gzip_compress(packer, text, strlen(text), file->data, file->cap);
    libdeflate_free_compressor(packer);
}

/* Each line of the text is a cell of a sheet with two columns, or a property of a mail. */
static void as_binary(enum binary_format format, const char *text, struct buf *file)
{
    static const size_t of_mail[] = { 0, 5, 6, 7 };
    struct buf s[BINARY_STREAMS];
    for (size_t i = 0; i < BINARY_STREAMS; i++) {
        buf_init(&s[i], COMPOUND_SHORT_MAX);
    }
    if (format == BINARY_XLSB) {
        pack(&s[0], "bbbiiiwiw", 0x9C, 1, 28, 0, 2, 1, "w", 5, "Stock");
    } else if (format == BINARY_XLS) {
        pack(&s[0], "hhhhhhihbbshhhhhh", 0x809, 4, 0x600, 5, 0x85, 13, 29, 0, 5, 0, "Stock", 0x0A,
             0, 0x809, 4, 0x600, 0x10);
    } else if (format == BINARY_DOC) {
        pack(&s[2], "hhziis", 0xA5DC, 101, 20, 32, 32 + (int)strlen(text), text);
    } else {
        pack(&s[3], "z", 32);
        pack(&s[4], "s", "Soup.");
    }
    for (struct text_lines l = lines_of(slice_from_str(text)); lines_next(&l);) {
        char line[1024];
        const int len = snprintf(line, sizeof(line), "%.*s", (int)l.line.len, l.line.data);
        const int n = (int)l.number - 1;
        if (format == BINARY_XLSB && n % 2 == 0) {
            pack(&s[3], "bbiz", 0, 12, n / 2, 8);
        }
        if (format == BINARY_XLSB) {
            pack(&s[3], "bbbiiiw", 6, 0x80 | (12 + 2 * len) % 128, (12 + 2 * len) / 128, n % 2, 0,
                 len, line);
        } else if (format == BINARY_XLS) {
            pack(&s[0], "hhhhhhbs", 0x204, 9 + len, n / 2, n % 2, 0, len, 0, line);
        } else if (format == BINARY_MSG) {
            pack(&s[of_mail[n]], "w", line);
        }
    }
    if (format == BINARY_XLS) {
        pack(&s[0], "hh", 0x0A, 0);
    }
    binary_write(file, format, s);
    for (size_t i = 0; i < BINARY_STREAMS; i++) {
        buf_release(&s[i]);
    }
}

static void as_xlsb(const char *text, struct buf *file)
{
    as_binary(BINARY_XLSB, text, file);
}

static void as_xls(const char *text, struct buf *file)
{
    as_binary(BINARY_XLS, text, file);
}

static void as_doc(const char *text, struct buf *file)
{
    as_binary(BINARY_DOC, text, file);
}

static void as_msg(const char *text, struct buf *file)
{
    as_binary(BINARY_MSG, text, file);
}

/* A deck has one slide with one text box. */
static void as_ppt(const char *text, struct buf *file)
{
    static const int nested[] = { 1006, 1036, 0xF002, 0xF003, 0xF004, 0xF00D };
    const int len = (int)strlen(text);
    struct buf s[BINARY_STREAMS];
    for (size_t i = 0; i < BINARY_STREAMS; i++) {
        buf_init(&s[i], COMPOUND_SHORT_MAX);
    }
    pack(&s[1], "hhihhihhiiz", 0, 1000, 36, 0, 4080, 28, 0, 1011, 20, 2, 16);
    const int slide = (int)s[1].len;
    for (int i = 0; i < 6; i++) {
        pack(&s[1], "hhi", 0, nested[i], 8 * (5 - i + (i < 4)) + 20 + len);
        if (nested[i] == 0xF003) { /* The first shape is the group itself. */
            pack(&s[1], "hhi", 0, 0xF004, 0);
        }
    }
    pack(&s[1], "hhiihhis", 0, 3999, 4, 4, 0, 4008, len, text);
    const int directory = (int)s[1].len;
    pack(&s[1], "hhiiii", 0, 6002, 12, 2 << 20 | 1, 0, slide);
    pack(&s[0], "zi", 16, (int)s[1].len);
    pack(&s[1], "hhiziii", 0, 4085, 20, 8, 0, directory, 1);
    binary_write(file, BINARY_PPT, s);
    for (size_t i = 0; i < BINARY_STREAMS; i++) {
        buf_release(&s[i]);
    }
}

/* --- samples ---------------------------------------------------------------------------------- */

/* clang-format off */
#define HTML "<h1>@</h1><h2>^</h2><p>@<br>@ <b>@</b> <del>@</del><ol><li>@<ul><li>~</ul></ol>" \
    "<dl><dt>^<dd>@<dt>@<dd><pre>@</pre><dt>@<dd><dl><dt>@<dd>@</dl></dl><pre>@\n @</pre>" \
    "<table><caption>^</caption><tr><th colspan=2>~<th>@<tr><th>^<th>@<th>@" \
    "<tr><td colspan=3>~<tr><td rowspan=2>~<td>@<tr><td>@<td><td>@<tr><td colspan=3>@</table>" \
    "<table><tr><th>@<td><dl><dt>@<dd><h3>@</h3></dl></table>" \
    "<figure><img alt='@ @'><figcaption>@</figcaption></figure><details><summary>@</summary>@"
#define MARKDOWN "# @\n\n## ^\n\n@ *@* `@` [@](a.md) [[a|@]] [[@]] ![@ @](a.png) <kbd>@</kbd>\n\n" \
    "- [ ] @\n  1. ~\n\n> [!tip] @\n> @\n\n```c\n@\n```\n\n| ^ | @ | @ |\n|-|-|-|\n| @ | ~ |\n\n" \
    "<details><summary>@</summary>\n\n@\n\n</details>\n\n| @ |\n|-|\n| @ | @ |\n"
#define OOXML "http://schemas.openxmlformats.org/"
#define MAIN(part) { "_rels/.rels", LINKS(LINK("a", "officeDocument", part)) }
#define W " xmlns:w='" OOXML "wordprocessingml/2006/main'>"
#define W_P(style, text) "<w:p><w:pPr>" style "</w:pPr><w:r><w:t>" text "</w:t></w:r></w:p>"
#define W_ROW(a, b) "<w:tr><w:tc>" W_P("", a) "</w:tc><w:tc>" W_P("", b) "</w:tc></w:tr>"
#define P " xmlns:p='" OOXML "presentationml/2006/main' xmlns:a='" OOXML "drawingml/2006/main'" \
    " xmlns:r='" RELATIONS "'"
#define A_P(text) "<a:p><a:r><a:t>" text "</a:t></a:r></a:p>"
#define SHAPE(type, text) "<p:sp><p:nvSpPr><p:nvPr><p:ph type='" type "'/></p:nvPr></p:nvSpPr>" \
    "<p:txBody>" A_P(text) "</p:txBody></p:sp>"
#define A_CELL(text) "<a:tc><a:txBody>" A_P(text) "</a:txBody></a:tc>"
#define X " xmlns='" OOXML "spreadsheetml/2006/main' xmlns:r='" RELATIONS "'>"
#define X_CELL(text) "<c t='inlineStr'><is><t>" text "</t></is></c>"
#define X_ROW(cells) "<row>" cells "</row>"
#define URN "urn:oasis:names:tc:opendocument:xmlns:"
#define ODF(type, body) { { "mimetype", "application/vnd.oasis.opendocument." type }, \
    { "content.xml", "<o:document-content xmlns:o='" URN "office:1.0' xmlns='" URN "text:1.0' " \
      "xmlns:d='" URN "drawing:1.0' xmlns:s='" URN "presentation:1.0' " \
      "xmlns:t='" URN "table:1.0'><o:body><o:" type ">" body "</o:" type "></o:body>" \
      "</o:document-content>" } }
#define O_BOX(class, body) \
    "<d:frame s:class='" class "'><d:text-box>" body "</d:text-box></d:frame>"
#define O_ROW(a, b) "<t:table-row><t:table-cell><p>" a "</p></t:table-cell>" \
    "<t:table-cell><p>" b "</p></t:table-cell></t:table-row>"
#define O_ROWS O_ROW("@", "") O_ROW("~", "^") O_ROW("@", "1") O_ROW("~", "2") O_ROW("@", "")
#define AT(size, x, y, text) "BT /F " #size " Tf " #x " " #y " Td (" text ") Tj ET\n"

static const struct sample samples[] = {
    { "a.tif", "The tenant pays monthly rent and waters our garden", .wrap = as_picture },
    { "a.odt", .members = ODF("text", "<h>^</h><p>@<note><note-body><p>@</p></note-body></note></p>"
        "<list><list-item><p>~</p></list-item></list><t:table>" O_ROWS "</t:table>") },
    { "a.ods", .members = ODF("spreadsheet", "<t:table t:name='@'>"
        "<t:shapes>" O_BOX("", "<p>@<s/>@</p><p>~</p>") "</t:shapes>" O_ROWS "</t:table>") },
    { "a.odp", .members = ODF("presentation", "<d:page>" O_BOX("title", "<p>^</p><p>@</p>")
        O_BOX("outline", "<list><list-item><p>~</p><p>@</p></list-item></list>")
        "<d:custom-shape><p>@</p></d:custom-shape><d:frame><t:table>" O_ROWS "</t:table></d:frame>"
        O_BOX("footer", "<p>@</p>") "<s:notes>" O_BOX("notes", "<p>~</p>") "</s:notes></d:page>") },
    { "a.ppt", "@\r~\v@\t@\r@", .wrap = as_ppt },
    { "a.pptx", .members = { MAIN("ppt/p.xml"), { "ppt/p.xml", "<p:sldId" P " r:id='s'/>" },
        { "ppt/_rels/p.xml.rels", LINKS(LINK("s", "slide", "s.xml")) },
        { "ppt/_rels/s.xml.rels", LINKS(LINK("n", "notesSlide", "n.xml")) },
        { "ppt/n.xml", "<p:notes" P ">" SHAPE("body", "~") "</p:notes>" },
        { "ppt/s.xml", "<p:sld" P ">" SHAPE("title", "^") SHAPE("subTitle", "@") SHAPE("body", "~")
          "<p:graphicFrame><a:tbl><a:tblPr firstRow='1'/><a:tr>" A_CELL("^") A_CELL("@") "</a:tr>"
          "<a:tr>" A_CELL("@") A_CELL("") "</a:tr></a:tbl></p:graphicFrame></p:sld>" } } },
    { "a.xlsb", "~\n@\n@\n~\n@\n", .wrap = as_xlsb },
    { "a.xls", "~\n@\n@\n~\n@\n", .wrap = as_xls },
    { "a.doc", "@\r~\r@\a@\a\a@\r", .wrap = as_doc },
    { "a.msg", "~\n@.txt\n@\n~\n", .wrap = as_msg },
    { "a.xlsx", .members = { MAIN("xl/workbook.xml"),
        { "xl/_rels/workbook.xml.rels", LINKS(LINK("w", "worksheet", "a.xml")) },
        { "xl/workbook.xml",
          "<workbook" X "<sheets><sheet name='@' r:id='w'/></sheets></workbook>" },
        { "xl/a.xml", "<worksheet" X "<sheetData>" X_ROW(X_CELL("~"))
          X_ROW(X_CELL("~") X_CELL("^") X_CELL("@")) X_ROW(X_CELL("@"))
          X_ROW(X_CELL("@") "<c><v>1</v></c><c/><c/>" X_CELL("~"))
          X_ROW(X_CELL("~") "<c><v>2</v></c>") X_ROW(X_CELL("@")) "</sheetData></worksheet>" } } },
    { "a.docx", .members = { MAIN("word/document.xml"),
        { "word/_rels/document.xml.rels",
          LINKS(LINK("h", "header", "h.xml") LINK("f", "footnotes", "f.xml")) },
        { "word/h.xml", "<w:hdr" W W_P("", "@ @") "</w:hdr>" },
        { "word/f.xml",
          "<w:footnotes" W "<w:footnote w:id='2'>" W_P("", "~") "</w:footnote></w:footnotes>" },
        { "word/document.xml", "<w:document" W "<w:body>" W_P("<w:outlineLvl w:val='0'/>", "^")
          "<w:p><w:r><w:t>@</w:t><w:footnoteReference w:id='2'/></w:r></w:p>"
          "<w:tbl>" W_ROW("~", "^") W_ROW("@", "1") W_ROW("@", "") "</w:tbl>"
          "<w:tbl><w:tr><w:tc>" W_P("", "@") "<w:tbl>" W_ROW("@", "@") W_ROW("@", "~") "</w:tbl>"
          W_P("", "@") "</w:tc></w:tr></w:tbl></w:body></w:document>" } } },
    { "a.epub", .members = { { "mimetype", "application/epub+zip" },
        { "META-INF/container.xml", "<container xmlns='" URN "container'><rootfiles>"
          "<rootfile full-path='a.opf'/></rootfiles></container>" },
        { "a.opf", "<package xmlns='http://www.idpf.org/2007/opf'><metadata xmlns:dc="
          "'http://purl.org/dc/elements/1.1/'><dc:title>@ @</dc:title><dc:creator>?</dc:creator>"
          "</metadata><manifest><item id='a' href='a.xhtml'/></manifest><spine>"
          "<itemref idref='a'/></spine></package>" },
        { "a.xhtml", "<html><body>" HTML "</body></html>" } } },
    { "a.zip", .members = { { "a.md", "@" }, { "b.pdf", "%PDF-1.5 ^" }, { "c.txt", "@" } },
      .warning = "b.pdf is not read" },
    { "a.pdf", AT(12, 20, 260, "@ @") AT(5, 20, 240, "@ @ @ @ @ @ @ @ @") AT(5, 20, 234, "@ @.")
        AT(5, 20, 220, "1. @") AT(5, 20, 213, "2. @") AT(5, 20, 200, "@: @") AT(5, 180, 200, "@: @")
        "20 190 m 270 190 l 20 164 m 270 164 l 20 130 m 270 130 l S\n"
        AT(5, 20, 182, "@ @ @ @ @") AT(5, 180, 182, "@") AT(5, 230, 182, "@")
        AT(5, 20, 176, "@ @ @ @ @") AT(5, 20, 170, "@ @ @ @ @")
        AT(5, 20, 155, "@") AT(5, 180, 155, "1") AT(5, 230, 155, "2") AT(5, 20, 145, "@")
        AT(5, 20, 135, "@") AT(5, 180, 135, "3") AT(5, 230, 135, "@") AT(4, 20, 8, "@ @"),
      .wrap = as_pdf },
    { "a.rtf", .text = "{\\rtf1{\\info{\\title @}{\\author ?}}\\pard\\outlinelevel0 ^\\par"
        "\\pard @{\\footnote @}\\par\\trowd\\trhdr\\cellx1\\cellx2\\intbl ^\\cell @\\cell\\row"
        "\\trowd\\cellx1\\cellx2\\intbl @\\cell ~\\cell\\row\\pard @\\par}" },
    { "a.md.gz", MARKDOWN, .wrap = as_gzip },
    { "a.eml", .text = "From: @\nTo: @\nCc: @\nSubject: ~\nMIME-Version: 1.0\n"
        "Content-Type: multipart/mixed; boundary=b\n\n--b\n\n@\n\n> @\n\n~\n"
        "--b\nContent-Type: text/html\n\n" HTML "\n"
        "--b\nContent-Disposition: attachment; filename=@.md\n\n" MARKDOWN "\n--b--\n" },
    { "a.html", .text = "<title>~</title><meta name=author content=?>" HTML },
    { "a.md", .text = "---\ntitle: ~\nauthor: ?\n---\n" MARKDOWN },
    { "a.rst",
      .text = "@\n=======\n\n:@: @\n\n@ ``@``\n\n- ~\n\n@\n  @\n\n.. note:: @\n\n::\n\n  @\n\n"
        ".. list-table:: ~\n  :header-rows: 1\n\n  * - ^\n    - @\n  * - @\n    - ~\n" },
    { "a.adoc", .text = "= ~\n\n== ^\n\n@ *@*\n\n* ~\n\n@:: @\n\nNOTE: @\n\n----\n@\n----\n\n"
        ".@\n|===\n|^ |@\n\n|@ |~\n|===\n" },
    { "a.man", .text = ".TH @ 1\n.SH ~\n@\n.SS \"^\"\n.B @\n.TP\n@\n~\n.nf\n@\n.fi\n"
        ".TS\nl l.\n~\t@\n@\t@\n.TE\n" },
    { "a.enex", .text = "<en-export><note><title>@</title><content>&lt;div>~</content>"
      "<tag>@</tag></note></en-export>" },
    { "a.ass", .text = "Dialogue: 0,0:00:01.00,0:00:02.00,A,@,0,0,0,,@,\\N~\n" },
    { "properties.md", .text = "---\n@: ^\n@: [@, '@']\n@:\n- @: @\n  @: |\n    ~\n@\n---\n@" },
    { "slips.md", .text = "---\ntitle: @\ntitle: @\n@ #1 @\n---\n@ <xmp>*@* `@`</xmp>\n" },
    { "b.ass",
      .text = "Dialogue: 0,0:01,0:02,A,@,0,0,0,,Yes\nDialogue: 0,0:03,0:04,A,@,0,0,0,,Yes" },
    { "a.vtt",
      .text = "WEBVTT\n\n00:01.000 --> 00:02.000\n<v @>@\n@\n\n09:01.000 --> 09:02.000\n~\n" },
    { "a.tex", .text = "\\title{~}\\author{?}\n\\begin{document}\n\\section{^}\n@\\footnote{@}\n"
        "\\begin{itemize}\\item[@] ~\\end{itemize}\n\\begin{verbatim}\n@\n\\end{verbatim}\n"
        "\\begin{table}\\caption{~}\\begin{tabular}{ll}^ & @\\\\\\hline @ & ~\\end{tabular}"
        "\\end{table}\n\\end{document}\n" },
    { "b.tex", .text = "\\title{^}\n\\begin{document}\n@\n", .warning = "its title is cut" },
    { "a.svg", .text = "<svg xmlns='http://www.w3.org/2000/svg'><title>@</title><desc>~</desc>"
        "<text>@ <tspan>^</tspan></text></svg>" },
    { "a.csv", .text = "@,,\n~,^,@\n@,1,\n\"@\n@\",2,\n@,,\n~,3,,@\n" },
    { "a.ipynb", .text = "{\"cells\":[{\"cell_type\":\"markdown\",\"source\":\"# ~\\n@\"},"
        "{\"cell_type\":\"code\",\"source\":[\"@\"],\"outputs\":[{\"text\":\"@\\n^ ^ ^ ^\"}]}]}",
      .warning = "outputs of cells are cut" },
    { "a.json", .text = "{\"@\":\"~\",\"~\":{\"^\":[\"@\",{\"@\":1}]},"
        "\"@\":[{\"a\":\"@\",\"b\":1},{\"a\":\"~\",\"b\":2},{\"a\":\"@\",\"b\":3,\"@\":4}]}" },
    { "a.toml", .text = "# @\n@ = \"@\"\n[~] # @\n@ = \"^\"\n[@]\n" },
    { "a.yaml", .text = "# @\n@: @\n~: # @\n  - @\n  - @: ^\n---\n@:\n" },
    { "a.py", .text = "# ~\nclass @:\n    def @(@):\n        return '^'\n\n@ = 1\n" },
    { "a.txt", .text = "@\n=======\n\n~\n@\n\n- @\n  @\n\n    @\n\n@\t@\n@\t@\n\n^\n" },
};
/* clang-format on */

/* --- reading ---------------------------------------------------------------------------------- */

static void write_sample(const struct sample *s, struct buf *file)
{
    struct buf texts[MEMBERS_MAX] = { { .data = NULL } };
    struct zip_file members[MEMBERS_MAX] = { { NULL, NULL } };
    words.len = 0;
    buf_init(file, BYTES_MAX);
    for (size_t i = 0; s->members[i].text != NULL; i++) {
        members[i] = (struct zip_file){ s->members[i].name, fill(s->members[i].text, &texts[i]) };
    }
    if (s->text == NULL) {
        zip_write(file, members, 0);
    } else if (s->wrap != NULL) {
        s->wrap(fill(s->text, &texts[0]), file);
    } else {
        (void)fill(s->text, file);
    }
    for (size_t i = 0; i < MEMBERS_MAX; i++) {
        buf_release(&texts[i]);
    }
}

static bool has(struct slice text, const char *word)
{
    return text.len > 0 && memmem(text.data, text.len, word, strlen(word)) != NULL;
}

static bool is_in_block(const struct document *d, const char *word)
{
    const char *at = memmem(d->text.data, d->text.len, word, strlen(word));
    return at != NULL && document_block_at(d, (size_t)(at - d->text.data)) != BLOCK_NONE;
}

static bool warns(const char *name, struct slice bytes, const char *warning)
{
    struct converted c;
    assert_int_equal(convert(&c, name, NULL, bytes), SHOAL_OK);
    buf_release(&c.text);
    return strstr(c.warnings, warning) != NULL;
}

static size_t count_lost(const struct sample *s, struct slice bytes, bool is_inner)
{
    const char *name = is_inner ? "outer.zip" : s->name;
    const bool is_warned = s->warning != NULL && warns(name, bytes, s->warning);
    const char *told = NULL;
    struct arena arena;
    struct document d;
    size_t lost = 0;
    arena_init(&arena, BYTES_MAX);
    convert_document(name, bytes, &arena, &d);
    for (size_t i = 0; i < words.len; i++) {
        const char *word = words.list[i].text;
        const char *origin = words.list[i].origin;
        if (origin != told && !(is_inner && *origin == '?') && !(is_warned && *origin == '^') &&
            !is_in_block(&d, word) && !has(d.title, word) && !has(d.metadata, word)) {
            print_error("%s%s loses a word at: %.40s\n", s->name, is_inner ? " in an archive" : "",
                        origin);
            told = origin;
            lost++;
        }
    }
    arena_release(&arena);
    return lost;
}

static void test_no_word_is_lost(void **state)
{
    (void)state;
    size_t lost = 0;
    rand_seeded_init(&words.random, test_seed());
    ocr_setup(&(struct ocr_setup){ .setting = "eng" });
    assert_int_equal(ocr_load(NULL), SHOAL_OK);
    for (size_t i = 0; i < sizeof(samples) / sizeof(samples[0]); i++) {
        const struct zip_file members[] = { { samples[i].name, "" }, { NULL, NULL } };
        struct buf file;
        struct buf archive;
        write_sample(&samples[i], &file);
        assert_true(words.len > 1);
        zip_write_bytes(&archive, members, &file, 0);
        lost += count_lost(&samples[i], buf_slice(&file), false);
        lost += count_lost(&samples[i], buf_slice(&archive), true);
        buf_release(&file);
        buf_release(&archive);
    }
    ocr_unload();
    assert_int_equal(lost, 0);
}

static void test_each_kind_has_a_sample(void **state)
{
    (void)state;
    for (size_t k = 0; k < kinds_len; k++) {
        bool has_one = false;
        for (size_t i = 0; i < sizeof(samples) / sizeof(samples[0]); i++) {
            has_one |= line_is_one_of(slice_from_str(strrchr(samples[i].name, '.')),
                                      kinds[k].endings);
        }
        if (!has_one) {
            fail_msg("no sample is of the kind %s", kinds[k].name);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_word_is_lost),
        cmocka_unit_test(test_each_kind_has_a_sample),
    };
    return cmocka_run_group_tests_name("every word", tests, NULL, NULL);
}
