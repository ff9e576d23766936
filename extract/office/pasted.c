#include "extract/office/pasted.h"

#include "base/err_cause.h"
#include "extract/kind.h"
#include "extract/ocr/ocr.h"

#include <stdlib.h>

#define AREA_CM2_MIN 20 /* about three lines across a page */
#define PICTURE_BYTES_MAX (128u << 20)

double pasted__length(const char *text)
{
    char *unit;
    const double length = strtod(text == NULL ? "" : text, &unit);
    return length * (*unit == 'c' ? 1 : *unit == 'm' ? 0.1 : *unit == 'i' ? 2.54 : 2.54 / 72);
}

double pasted__extent(const struct xml *xml)
{
    const char *x = xml__get(xml, "cx");
    const char *y = xml__get(xml, "cy");
    const double area = x == NULL || y == NULL ? 0 : strtod(x, NULL) * strtod(y, NULL);
    return area / (PASTED_EMU_PER_CM * PASTED_EMU_PER_CM);
}

/* "rect(1cm, 0cm, 2cm, 0cm)", clockwise from the top. It may be NULL. */
static struct picture_crop read_clip(const char *text)
{
    double sides[4] = { 0 };
    for (size_t i = 0; i < 4 && text != NULL && *text != '\0'; i++) {
        text += strcspn(text, "(, ");
        text += strspn(text, "(, ");
        sides[i] = pasted__length(text);
    }
    return (struct picture_crop){ sides[3], sides[0], sides[1], sides[2], .is_in_cm = true };
}

/* Later children of a frame only stand in for its first one. */
void pasted__open_odf(struct pasted_pictures *p, struct odf_styles *styles, const struct xml *xml,
                      const char *name)
{
    if (strcmp(name, "draw:image") == 0) {
        pasted__add(p, xml__get(xml, "xlink:href"), p->frame_cm2);
    }
    const char *width = strcmp(name, "draw:frame") == 0 ? xml__get(xml, "svg:width") : NULL;
    p->frame_cm2 = width == NULL
                       ? 0
                       : pasted__length(width) * pasted__length(xml__get(xml, "svg:height"));
    if (width != NULL) {
        const char *style = xml__get(xml, "draw:style-name");
        style = style == NULL ? xml__get(xml, "presentation:style-name") : style;
        p->crop = read_clip(odf_styles__find(styles, style).clip);
    }
}

/* "25%", VML's "16384f", or a number of which `whole` is all. */
static double read_share(const struct xml *xml, const char *name, double whole)
{
    const char *text = xml__get(xml, name);
    char *unit;
    const double number = strtod(text == NULL ? "" : text, &unit);
    return number / (*unit == '%' ? 100 : *unit == 'f' ? 65536 : whole);
}

void pasted__open_crop(struct pasted_pictures *p, const struct xml *xml, const char *name)
{
    if (strcmp(name, "a:blip") == 0 || strcmp(name, "a:srcRect") == 0) {
        p->crop = (struct picture_crop){ read_share(xml, "l", 1e5), read_share(xml, "t", 1e5),
                                         read_share(xml, "r", 1e5), read_share(xml, "b", 1e5),
                                         .is_in_cm = false };
    } else if (strcmp(name, "?:imagedata") == 0) {
        p->crop = (struct picture_crop){ read_share(xml, "cropleft", 1),
                                         read_share(xml, "croptop", 1),
                                         read_share(xml, "cropright", 1),
                                         read_share(xml, "cropbottom", 1), .is_in_cm = false };
    }
}

static bool is_same_crop(struct picture_crop a, struct picture_crop b)
{
    return a.left == b.left && a.top == b.top && a.right == b.right && a.bottom == b.bottom;
}

void pasted__add(struct pasted_pictures *p, const char *part, double area_cm2)
{
    if (part == NULL || area_cm2 < AREA_CM2_MIN) {
        return;
    }
    for (size_t i = 0; i < p->len; i++) {
        if (strcmp(p->parts[i], part) == 0 && is_same_crop(p->crops[i], p->crop)) {
            return;
        }
    }
    p->has_more = p->len == PASTED_MAX;
    if (!p->has_more) {
        p->crops[p->len] = p->crop;
        (void)slice_put(p->parts[p->len++], OFFICE_PART_MAX, 0, slice_from_str(part));
    }
}

static enum shoal_err write_picture(struct slice bytes, struct picture_crop crop,
                                    struct markup *out, struct errbuf *why)
{
    if (!kind__is_picture(bytes)) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "if it shows text, save it as PNG, which OCR reads");
    }
    const char *obstacle = ocr_obstacle();
    if (obstacle != NULL) {
        markup_warn(out, "its pictures are not read: %s", obstacle);
        return SHOAL_OK;
    }
    if (picture_crop__cuts(crop)) {
        markup_warn(out, "what is cropped off its pictures is left out");
    }
    markup_pasted_begin(out);
    const enum shoal_err rc = picture__convert(bytes, crop, out, why);
    markup_pasted_end(out);
    /* Nothing is lost of a photo. */
    return err_has_cause(why, ERR_CAUSE_NO_TEXT) ? SHOAL_OK : rc;
}

void pasted__write(struct pasted_pictures *p, struct zip *zip, struct markup *out)
{
    for (; p->written < p->len && markup_is_wanted(out); p->written++) {
        struct buf bytes;
        struct errbuf why = { .code = SHOAL_OK };
        buf_init(&bytes, PICTURE_BYTES_MAX);
        enum shoal_err rc = zip__read(zip, p->parts[p->written], &bytes, &why);
        if (rc == SHOAL_OK) {
            rc = write_picture(buf_slice(&bytes), p->crops[p->written], out, &why);
        }
        if (rc != SHOAL_OK) {
            markup_warn(out, "%s is not read: %s", p->parts[p->written], err_why(&why, rc));
        }
        buf_release(&bytes);
    }
    if (p->has_more) {
        markup_warn(out, "OCR reads only its first %d pictures: split the file", PASTED_MAX);
        p->has_more = false;
    }
}
