/* PDFium draws the page, and libdeflate packs its rows. https://www.w3.org/TR/png/ has the few
 * fields around them. */
#include "extract/pdf/pdf_render.h"

#include "base/mem.h"
#include "extract/extract.h"
#include "extract/ocr/scan.h"

#include <inttypes.h>
#include <libdeflate.h>
#include <math.h>
#include <string.h>

#define PIXEL_BYTES 4 /* blue, green, red and an unused one */
#define PNG_CHANNELS 3
#define PNG_TRUECOLOUR 2
#define PNG_FILTER_UP 2
#define PNG_LEVEL 3

struct page_picture {
    uint32_t width, height;
    uint8_t *pixels;
};

/* --- PNG -------------------------------------------------------------------------------------- */

static void put_be32(uint8_t *out, uint32_t n)
{
    const uint8_t bytes[] = { (uint8_t)(n >> 24), (uint8_t)(n >> 16), (uint8_t)(n >> 8),
                              (uint8_t)n };
    memcpy(out, bytes, sizeof(bytes));
}

static void put_chunk(struct buf *png, const char type[4], const void *data, size_t len)
{
    uint8_t number[4];
    put_be32(number, (uint32_t)len);
    (void)buf_append(png, number, sizeof(number));
    (void)buf_append(png, type, 4);
    (void)buf_append(png, data, len);
    put_be32(number, libdeflate_crc32(libdeflate_crc32(0, type, 4), data, len));
    (void)buf_append(png, number, sizeof(number));
}

/* Each row is stored as its difference from the one above. */
static void filter_rows(const struct page_picture *p, uint8_t *out)
{
    const size_t stride = (size_t)p->width * PIXEL_BYTES;
    for (size_t y = 0; y < p->height; y++) {
        *out++ = PNG_FILTER_UP;
        for (size_t at = y * stride; at < (y + 1) * stride; at += PIXEL_BYTES) {
            for (size_t blue_last = PNG_CHANNELS; blue_last-- > 0;) {
                const size_t i = at + blue_last;
                *out++ = (uint8_t)(p->pixels[i] - (y > 0 ? p->pixels[i - stride] : 0));
            }
        }
    }
}

static enum shoal_err put_png(const struct page_picture *p, struct buf *png)
{
    const size_t len = p->height * (1 + (size_t)p->width * PNG_CHANNELS);
    const size_t room = libdeflate_zlib_compress_bound(NULL, len);
    struct libdeflate_compressor *packer = libdeflate_alloc_compressor(PNG_LEVEL);
    uint8_t *rows = mem_alloc(len + room);
    enum shoal_err rc = SHOAL_ENOMEM;
    if (packer != NULL && rows != NULL) {
        uint8_t head[13] = { [8] = 8, [9] = PNG_TRUECOLOUR }; /* 8 bits a channel */
        put_be32(head, p->width);
        put_be32(head + 4, p->height);
        filter_rows(p, rows);
        const size_t packed = libdeflate_zlib_compress(packer, rows, len, rows + len, room);
        (void)buf_append_str(png, "\x89PNG\r\n\x1a\n");
        put_chunk(png, "IHDR", head, sizeof(head));
        put_chunk(png, "IDAT", rows + len, packed);
        put_chunk(png, "IEND", "", 0);
        rc = png->failed;
    }
    mem_free(rows);
    libdeflate_free_compressor(packer);
    return rc;
}

/* --- the page --------------------------------------------------------------------------------- */

static uint32_t pixels_of(float side, float longer_side)
{
    return (uint32_t)fminf(fmaxf(roundf(EXTRACT_PAGE_PIXELS * side / longer_side), 1),
                           EXTRACT_PAGE_PIXELS);
}

static enum shoal_err render(FPDF_PAGE page, struct buf *png)
{
    const float width = FPDF_GetPageWidthF(page);
    const float height = FPDF_GetPageHeightF(page);
    struct page_picture p = { .width = pixels_of(width, fmaxf(width, height)),
                              .height = pixels_of(height, fmaxf(width, height)) };
    const size_t stride = (size_t)p.width * PIXEL_BYTES;
    p.pixels = mem_alloc(stride * p.height);
    FPDF_BITMAP bitmap = p.pixels == NULL
                             ? NULL
                             : FPDFBitmap_CreateEx((int)p.width, (int)p.height, FPDFBitmap_BGRx,
                                                   p.pixels, (int)stride);
    enum shoal_err rc = SHOAL_ENOMEM;
    if (bitmap != NULL) {
        memset(p.pixels, 0xFF, stride * p.height);
        FPDF_RenderPageBitmap(bitmap, page, 0, 0, (int)p.width, (int)p.height, 0, FPDF_ANNOT);
        FPDFBitmap_Destroy(bitmap);
        rc = put_png(&p, png);
    }
    mem_free(p.pixels);
    return rc;
}

static enum shoal_err render_number(FPDF_DOCUMENT document, uint32_t number, struct buf *png,
                                    struct errbuf *why)
{
    const int pages = FPDF_GetPageCount(document);
    if (number < 1 || (int64_t)number > pages) {
        return err_set(why, SHOAL_ENOTFOUND, "there is no page %" PRIu32 "; the last is %d", number,
                       pages);
    }
    FPDF_PAGE page = FPDF_LoadPage(document, (int)number - 1);
    if (page == NULL) {
        return err_set(why, SHOAL_EPARSE, "page %" PRIu32 " is damaged", number);
    }
    const enum shoal_err rc = render(page, png);
    FPDF_ClosePage(page);
    return rc;
}

enum shoal_err pdf_render__page(struct slice bytes, uint32_t number, struct buf *png,
                                struct errbuf *why)
{
    FPDF_DOCUMENT document = NULL;
    TRY(pdf__open(bytes, &document, why));
    const enum shoal_err rc = render_number(document, number, png, why);
    FPDF_CloseDocument(document);
    return rc;
}
