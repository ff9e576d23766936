/* Pictures of documents: PNG, JPEG, TIFF and what else Leptonica decodes. Each picture stands in
 * for a page of an empty PDF document, and is read like a scanned one (scan.h). A picture without
 * text is no document. */
#include "extract/ocr/picture.h"

#include "base/err_cause.h"
#include "extract/foreign.h"
#include "extract/kind.h"
#include "extract/ocr/cleanup.h"
#include "extract/ocr/scan.h"

#include <math.h>
#include <string.h>

#define PIXELS_MAX 110000000 /* Decoding needs up to eight bytes for each. */
#define PAGES_MAX 2000       /* Finding a page of a TIFF file takes longer with each one before. */
#define USUAL_DPI 96         /* of a picture that tells none */
#define PAGE_POINTS 842.0f   /* the long side of A4 */

struct picture_file {
    struct slice bytes;
    bool is_tiff;
    struct picture_crop crop;
};

static bool has_mark(struct slice bytes, size_t at, struct slice mark)
{
    return bytes.len >= at + mark.len && memcmp(bytes.data + at, mark.data, mark.len) == 0;
}

static bool is_tiff(struct slice bytes)
{
    return has_mark(bytes, 0, SLICE_LIT("II*\0")) || has_mark(bytes, 0, SLICE_LIT("MM\0*"));
}

bool kind__is_picture(struct slice bytes)
{
    return is_tiff(bytes) || has_mark(bytes, 0, SLICE_LIT("\x89PNG")) ||
           has_mark(bytes, 0, SLICE_LIT("\xFF\xD8\xFF")) ||
           has_mark(bytes, 0, SLICE_LIT("\0\0\0\x0CjP  ")) ||
           ((has_mark(bytes, 0, SLICE_LIT("GIF87a")) || has_mark(bytes, 0, SLICE_LIT("GIF89a"))) &&
            memchr(bytes.data, '\0', bytes.len) != NULL) ||
           (has_mark(bytes, 0, SLICE_LIT("RIFF")) && has_mark(bytes, 8, SLICE_LIT("WEBP"))) ||
           (has_mark(bytes, 0, SLICE_LIT("BM")) && has_mark(bytes, 6, SLICE_LIT("\0\0\0\0")));
}

/* --- decoding --------------------------------------------------------------------------------- */

struct picture_size {
    int width;
    int height;
    int bits;
};

/* False: the file has no such page. */
static bool read_size(const struct picture_file *f, uint32_t number, struct picture_size *out)
{
    const uint8_t *data = (const uint8_t *)f->bytes.data;
    int unused = 0;
    *out = (struct picture_size){ .width = 0 };
    const bool is_read =
        f->is_tiff
            ? tess.readHeaderMemTiff(data, f->bytes.len, (int)number - 1, &out->width, &out->height,
                                     &out->bits, &unused, &unused, &unused, &unused) == 0
            : number == 1 && tess.pixReadHeaderMem(data, f->bytes.len, &unused, &out->width,
                                                   &out->height, &out->bits, &unused, &unused) == 0;
    return is_read && out->width > 0 && out->height > 0;
}

/* Returns how much higher than wide a pixel is. That of a fax is often twice as high. */
static float pixel_shape(const PIX *pix)
{
    int x_dpi = 0;
    int y_dpi = 0;
    (void)tess.pixGetResolution(pix, &x_dpi, &y_dpi);
    const float shape = y_dpi > 0 ? (float)x_dpi / (float)y_dpi : 1;
    return shape > 1.5f && shape < 2.5f ? shape : 1;
}

/* Returns the pixels that are cut off one side, and leaves one at least. */
static int cut_off(double crop, double scale, int pixels)
{
    return (int)fmin(fmax(round(crop * scale), 0), pixels - 1);
}

static bool cut(PIX **pix, struct picture_crop c)
{
    const int width = tess.pixGetWidth(*pix);
    const int height = tess.pixGetHeight(*pix);
    int x_dpi = 0;
    int y_dpi = 0;
    (void)tess.pixGetResolution(*pix, &x_dpi, &y_dpi);
    const double x_scale = c.is_in_cm ? (x_dpi > 1 ? x_dpi : USUAL_DPI) / 2.54 : width;
    const double y_scale = c.is_in_cm ? (y_dpi > 1 ? y_dpi : USUAL_DPI) / 2.54 : height;
    const int x = cut_off(c.left, x_scale, width);
    const int y = cut_off(c.top, y_scale, height);
    BOX *box = tess.boxCreate(x, y, width - x - cut_off(c.right, x_scale, width - x),
                              height - y - cut_off(c.bottom, y_scale, height - y));
    const bool is_cut = cleanup__replace(pix, tess.pixClipRectangle(*pix, box, NULL));
    tess.boxDestroy(&box);
    return is_cut;
}

static enum shoal_err decode(const void *arg, uint32_t number, PIX **out, struct errbuf *why)
{
    const struct picture_file *f = arg;
    const uint8_t *data = (const uint8_t *)f->bytes.data;
    *out = f->is_tiff ? tess.pixReadMemTiff(data, f->bytes.len, (int)number - 1)
                      : tess.pixReadMem(data, f->bytes.len);
    if (*out == NULL) {
        return err_set(why, SHOAL_EPARSE, "it cannot be decoded");
    }
    const float shape = pixel_shape(*out);
    const bool is_gray = (!picture_crop__cuts(f->crop) || cut(out, f->crop)) &&
                         cleanup__replace(out, tess.pixRemoveAlpha(*out)) &&
                         cleanup__replace(out, tess.pixConvertTo8(*out, 0));
    return is_gray &&
                   (shape == 1 || cleanup__replace(out, tess.pixScaleGeneral(*out, 1, shape, 0, 0)))
               ? SHOAL_OK
               : SHOAL_ENOMEM;
}

/* --- pages ------------------------------------------------------------------------------------ */

static enum shoal_err add_page(const struct picture_file *f, uint32_t number,
                               struct picture_size size, FPDF_DOCUMENT document, struct errbuf *why)
{
    if (number > PAGES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "it has over %d pages: split it, or save it as PDF",
                       PAGES_MAX);
    }
    if ((int64_t)size.width * size.height > PIXELS_MAX) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "this is a picture of %d x %d pixels, and OCR reads up to %d million",
                       size.width, size.height, PIXELS_MAX / 1000000);
    }
    if (picture_crop__cuts(f->crop)) {
        PIX *shown = NULL;
        const enum shoal_err rc = decode(f, number, &shown, why);
        if (rc == SHOAL_OK) {
            size = (struct picture_size){ .width = tess.pixGetWidth(shown),
                                          .height = tess.pixGetHeight(shown) };
        }
        tess.pixDestroy(&shown);
        TRY(rc);
    }
    PIX *fax = f->is_tiff && size.bits == 1 ? tess.pixReadMemTiff((const uint8_t *)f->bytes.data,
                                                                  f->bytes.len, (int)number - 1)
                                            : NULL;
    const float height = (float)size.height * (fax == NULL ? 1 : pixel_shape(fax));
    const float points = PAGE_POINTS / fmaxf((float)size.width, height);
    tess.pixDestroy(&fax);
    FPDF_PAGE page = FPDFPage_New(document, (int)number - 1, (float)size.width * points,
                                  height * points);
    if (page == NULL) {
        return SHOAL_ENOMEM;
    }
    FPDF_ClosePage(page);
    return SHOAL_OK;
}

static enum shoal_err convert(const struct picture_file *f, FPDF_DOCUMENT document,
                              struct markup *out, struct errbuf *why)
{
    struct picture_size size;
    struct scan scan;
    uint32_t pages = 0;
    while (read_size(f, pages + 1, &size)) {
        TRY(add_page(f, ++pages, size, document, why));
    }
    if (pages == 0) {
        return err_set(why, SHOAL_EPARSE, "it cannot be decoded");
    }
    scan__init(&scan, pages);
    scan.picture = decode;
    scan.picture_arg = f;
    enum shoal_err rc = pdf__convert(document, SLICE_LIT(""), &scan, out, why);
    if (rc == SHOAL_EPARSE) {
        rc = err_pass(why, &scan.last_warning);
    }
    scan__release(&scan);
    return rc;
}

enum shoal_err kind__picture(struct slice bytes, struct markup *out, struct errbuf *why)
{
    return picture__convert(bytes, (struct picture_crop){ .is_in_cm = false }, out, why);
}

enum shoal_err picture__convert(struct slice bytes, struct picture_crop crop, struct markup *out,
                                struct errbuf *why)
{
    const struct picture_file f = { .bytes = bytes, .is_tiff = is_tiff(bytes), .crop = crop };
    const char *what = foreign_name(bytes) != NULL ? foreign_name(bytes) : "an image";
    const char *obstacle = ocr_obstacle();
    if (obstacle != NULL) {
        return err_set(why, SHOAL_EUNSUPPORTED, "this is %s, and %s", what, obstacle);
    }
    pdf__start();
    FPDF_DOCUMENT document = FPDF_CreateNewDocument();
    if (document == NULL) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = convert(&f, document, out, why);
    FPDF_CloseDocument(document);
    if (rc != SHOAL_EPARSE) {
        return rc;
    }
    const enum err_cause cause = why == NULL ? ERR_CAUSE_NONE : why->detail.cause;
    return err_because(
        why, cause, err_set(why, SHOAL_EUNSUPPORTED, "this is %s, and %s", what, err_why(why, rc)));
}
