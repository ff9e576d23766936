/* Cleanup: makes of a scan or a photo the picture that Tesseract reads best: dark letters of a
 * usual size on even, white paper, in level lines. It also finds out, in a small part of the time
 * that Tesseract would need, whether there is text at all.
 *
 * Private to extract/ocr/. Threads: one. */
#ifndef SHOAL_EXTRACT_OCR_CLEANUP_H
#define SHOAL_EXTRACT_OCR_CLEANUP_H

#include "base/err.h"
#include "extract/ocr/tesseract.h"

#define CLEANUP_PAPER 200 /* of 255 */

struct clean_picture {
    PIX *gray;     /* the caller destroys it; NULL: the picture has no text */
    float scale;   /* its pixels for each one of the original */
    unsigned turn; /* 1 if it was turned clockwise by a quarter; it may still be upside down */
    int height;    /* the median of its letters, in pixels */
    int dpi;       /* at which its letters would have a usual size */
};

/* `gray` has 8 bits, and stays the caller's. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err cleanup__run(PIX *gray, struct clean_picture *out);

/* Destroys *pix and puts `next` in its place. False: `next` is NULL. */
bool cleanup__replace(PIX **pix, PIX *next);

#endif
