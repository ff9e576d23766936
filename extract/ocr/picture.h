/* Pictures that a document shows only in part. Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_OCR_PICTURE_H
#define SHOAL_EXTRACT_OCR_PICTURE_H

#include "extract/markup.h"

/* What is cut off each side, in parts of the width or height. All zeros is the whole picture. */
struct picture_crop {
    double left;
    double top;
    double right;
    double bottom;
    bool is_in_cm; /* instead, at the picture's own resolution */
};

static inline bool picture_crop__cuts(struct picture_crop c)
{
    return c.left > 0 || c.top > 0 || c.right > 0 || c.bottom > 0;
}

/* As kind__picture(), for the part that is left. */
SHOAL_MUST_CHECK enum shoal_err picture__convert(struct slice bytes, struct picture_crop crop,
                                                 struct markup *out, struct errbuf *why);

#endif
