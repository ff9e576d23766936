/* Makes a PDF file of one page from its operators, and checks what it becomes. */
#ifndef SHOAL_TESTS_EXTRACT_PDF_DRAWN_PAGE_H
#define SHOAL_TESTS_EXTRACT_PDF_DRAWN_PAGE_H

#include "tests/extract/convert.h"

/* The page has 600 x 800 points, from its lower left corner. F is Helvetica, B its bold form, M is
 * Courier, and X is the font of object 5. A is that object as a form. */
#define TEXT_IN(font, size, x, y, text) \
    "BT /" #font " " #size " Tf " #x " " #y " Td " text " Tj ET\n"
#define T(x, y, text) TEXT_IN(F, 10, x, y, "(" text ")")
#define BOLD(x, y, text) TEXT_IN(B, 10, x, y, "(" text ")")
#define ACROSS(y, x0, x1) #x0 " " #y " m " #x1 " " #y " l S\n"
#define DOWN(x, y0, y1) #x " " #y0 " m " #x " " #y1 " l S\n"

/* All but the content may be NULL. */
struct drawn_page {
    const char *content;
    const char *page;    /* more entries of the page */
    const char *catalog; /* more entries of the catalog */
    const char *objects; /* from number 5 on */
};

static inline const char *or_nothing(const char *text)
{
    return text == NULL ? "" : text;
}

/* The file has no table of its parts, which PDFium bears. */
static inline void write_drawn_page(struct drawn_page p, struct buf *file)
{
    buf_init(file, 1u << 26);
    buf_printf(file,
               "%%PDF-1.5\n1 0 obj <</Type/Catalog/Pages 2 0 R %s>> endobj\n"
               "2 0 obj <</Type/Pages/Count 1/Kids[3 0 R]>> endobj\n"
               "3 0 obj <</Type/Page/Parent 2 0 R/MediaBox[0 0 600 800]/Contents 4 0 R %s"
               "/Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>"
               "/B<</Type/Font/Subtype/Type1/BaseFont/Helvetica-Bold>>"
               "/M<</Type/Font/Subtype/Type1/BaseFont/Courier>>/X 5 0 R>>"
               "/XObject<</A 5 0 R>>>>>> endobj\n"
               "4 0 obj <</Length %zu>> stream\n%s\nendstream endobj\n%s\n"
               "trailer <</Root 1 0 R>>\n%%%%EOF\n",
               or_nothing(p.catalog), or_nothing(p.page), strlen(p.content), p.content,
               or_nothing(p.objects));
}

/* It ends with buf_release(&c->text). */
static inline void convert_page(struct converted *c, struct drawn_page p)
{
    struct buf file;
    write_drawn_page(p, &file);
    if (convert(c, "test.pdf", NULL, buf_slice(&file)) != SHOAL_OK) {
        fail_msg("%s", c->why.text);
    }
    buf_release(&file);
}

/* `expected` is without the number of the page. */
static inline void check_page(struct drawn_page page, const char *expected, const char *warnings)
{
    static const char number[] = " data-page=\"1\"";
    struct converted c;
    convert_page(&c, page);
    const char *got = without_mark(&c.text);
    char *at = strstr(c.text.data, number);
    assert_non_null(at);
    memmove(at, at + strlen(number), strlen(at + strlen(number)) + 1);
    assert_string_equal(got, expected);
    assert_string_equal(c.warnings, warnings);
    buf_release(&c.text);
}

static inline void check_content(const char *content, const char *expected)
{
    check_page((struct drawn_page){ .content = content }, expected, "");
}

#endif
