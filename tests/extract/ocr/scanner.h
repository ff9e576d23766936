/* Makes scans for tests: PDFium draws a small page, and its pixels become a TIFF or a PDF file. */
#ifndef SHOAL_TESTS_EXTRACT_OCR_SCANNER_H
#define SHOAL_TESTS_EXTRACT_OCR_SCANNER_H

#include "base/bytes.h"
#include "extract/ocr/scan.h"
#include "tests/extract/convert.h"

#define SCANNER_BYTES_MAX (16u << 20)
#define SHEET_POINTS 288
#define SHEET_PIXELS 800 /* on each side, which are 200 dpi */
#define SHEET_BYTES (SHEET_PIXELS * SHEET_PIXELS)

/* A page shows its picture, if it has one, and then what `content` draws. /F is Times, /S Symbol.
 */
struct sheet {
    const char *content;
    const struct buf *picture;
    int rotation;
    bool is_pasted; /* The picture fills a third of the page. */
};

/* The file has no table of its parts, which PDFium bears. */
static inline void write_pdf(const struct sheet *sheets, unsigned len, struct buf *out)
{
    buf_init(out, SCANNER_BYTES_MAX);
    buf_printf(out,
               "%%PDF-1.4\n1 0 obj <</Type/Catalog/Pages 2 0 R>> endobj\n"
               "2 0 obj <</Type/Pages/Count %u/Kids[",
               len);
    for (unsigned i = 1; i <= len; i++) {
        buf_printf(out, "%u0 0 R ", i);
    }
    buf_append_str(out, "]>> endobj\n");
    for (unsigned i = 1; i <= len; i++) {
        const struct sheet *s = &sheets[i - 1];
        const char *show = s->picture == NULL ? ""
                           : s->is_pasted     ? "q 170 0 0 170 20 20 cm /I Do Q "
                                              : "q 288 0 0 288 0 0 cm /I Do Q ";
        buf_printf(out,
                   "%u0 0 obj <</Type/Page/Parent 2 0 R/MediaBox[0 0 %d %d]/Rotate %d"
                   "/Contents %u1 0 R/Resources<</XObject<</I %u2 0 R>>/Font<<"
                   "/F<</Type/Font/Subtype/Type1/BaseFont/Times-Roman/Encoding/WinAnsiEncoding>>"
                   "/S<</Type/Font/Subtype/Type1/BaseFont/Symbol>>>>>>>> endobj\n"
                   "%u1 0 obj <</Length %zu>> stream\n%s%s\nendstream endobj\n",
                   i, SHEET_POINTS, SHEET_POINTS, s->rotation, i, i, i,
                   strlen(show) + strlen(s->content), show, s->content);
        if (s->picture != NULL) {
            buf_printf(out,
                       "%u2 0 obj <</Subtype/Image/Width %d/Height %d/ColorSpace/DeviceGray"
                       "/BitsPerComponent 8/Length %d>> stream\n",
                       i, SHEET_PIXELS, SHEET_PIXELS, SHEET_BYTES);
            buf_append_slice(out, buf_slice(s->picture));
            buf_append_str(out, "\nendstream endobj\n");
        }
    }
    assert_int_equal(buf_append_str(out, "trailer <</Root 1 0 R>>\n%%EOF\n"), SHOAL_OK);
}

/* Gives the gray pixels of the sheet, turned clockwise by quarters of a circle. */
static inline void scan_sheet(const char *content, int turn, struct buf *out)
{
    struct buf file;
    write_pdf(&(struct sheet){ .content = content }, 1, &file);
    buf_init(out, SCANNER_BYTES_MAX);
    assert_int_equal(buf_reserve(out, SHEET_BYTES), SHOAL_OK);
    out->len = SHEET_BYTES;
    memset(out->data, 0xFF, out->len);
    pdf__start();
    FPDF_DOCUMENT document = FPDF_LoadMemDocument64(file.data, file.len, NULL);
    FPDF_PAGE page = FPDF_LoadPage(document, 0);
    assert_non_null(page);
    FPDF_BITMAP bitmap = FPDFBitmap_CreateEx(SHEET_PIXELS, SHEET_PIXELS, FPDFBitmap_Gray, out->data,
                                             SHEET_PIXELS);
    FPDF_RenderPageBitmap(bitmap, page, 0, 0, SHEET_PIXELS, SHEET_PIXELS, turn, 0);
    FPDFBitmap_Destroy(bitmap);
    FPDF_ClosePage(page);
    FPDF_CloseDocument(document);
    buf_release(&file);
}

static inline void put_number(struct buf *out, uint32_t number, size_t bytes)
{
    uint8_t room[4];
    bytes_put_le32(room, number);
    buf_append(out, room, bytes);
}

/* Each page claims to have `side` pixels on each side. */
static inline void write_tiff(const struct buf *pages, size_t len, uint32_t side, struct buf *out)
{
    buf_init(out, SCANNER_BYTES_MAX);
    buf_append(out, "II*", 4);
    for (size_t i = 0; i < len; i++) {
        const uint32_t pixels = (uint32_t)out->len + 4;
        const uint32_t tags[][2] = { { 256, side }, { 257, side },       { 258, 8 },
                                     { 259, 1 },    { 262, 1 },          { 273, pixels },
                                     { 278, side }, { 279, side * side } };
        put_number(out, pixels + SHEET_BYTES, 4);
        buf_append_slice(out, buf_slice(&pages[i]));
        put_number(out, sizeof(tags) / sizeof(tags[0]), 2);
        for (size_t k = 0; k < sizeof(tags) / sizeof(tags[0]); k++) {
            put_number(out, tags[k][0], 2);
            put_number(out, 4, 2); /* the type: 32 bits */
            put_number(out, 1, 4);
            put_number(out, tags[k][1], 4);
        }
    }
    put_number(out, 0, 4);
    assert_int_equal(out->failed, SHOAL_OK);
}

#endif
