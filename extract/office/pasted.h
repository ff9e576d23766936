/* Pasted pictures: those within an office file, which may be scans or screenshots. OCR reads each
 * one once, and what it cannot be given is named in a warning.
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_PASTED_H
#define SHOAL_EXTRACT_OFFICE_PASTED_H

#include "extract/ocr/picture.h"
#include "extract/office/odf_style.h"
#include "extract/office/office.h"
#include "extract/xml.h"

#define PASTED_MAX 50 /* in one file; each takes about a second */
#define PASTED_EMU_PER_CM 360000.0

/* All zeros is an empty list. */
struct pasted_pictures {
    char parts[PASTED_MAX][OFFICE_PART_MAX];
    struct picture_crop crops[PASTED_MAX];
    size_t len;
    size_t written;
    bool has_more;
    double frame_cm2;         /* of the drawing under way */
    struct picture_crop crop; /* of the picture under way */
};

/* Returns the centimetres of a length such as "2in", which may be NULL. */
double pasted__length(const char *text);
/* Returns the square centimetres of an element with the attributes cx and cy, or 0. */
double pasted__extent(const struct xml *xml);
/* Takes each element of OpenDocument that opens, and notes the pictures. */
void pasted__open_odf(struct pasted_pictures *p, struct odf_styles *styles, const struct xml *xml,
                      const char *name);
/* Takes each element of Office Open XML that opens, and notes how the picture is cropped. */
void pasted__open_crop(struct pasted_pictures *p, const struct xml *xml, const char *name);
/* Notes the picture under way, unless it is shown as small as a logo. `part` may be NULL. */
void pasted__add(struct pasted_pictures *p, const char *part, double area_cm2);
/* Writes the text of those that were noted since the last call. `zip` must not be reading. */
void pasted__write(struct pasted_pictures *p, struct zip *zip, struct markup *out);

#endif
