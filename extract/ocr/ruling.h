/* Ruling: the straight lines of tables and forms in a scan. Tesseract reads them as "|" and
 * misreads the words that touch them, so they are taken out. Their places then tell the cells. Rows
 * of dots are taken out too, since Tesseract reads them as letters.
 *
 * Private to extract/ocr/. Threads: one. */
#ifndef SHOAL_EXTRACT_OCR_RULING_H
#define SHOAL_EXTRACT_OCR_RULING_H

#include "extract/ocr/cleanup.h"
#include "extract/ocr/ocr.h"

/* Erases the lines from the picture. *out lies in the arena, in pixels. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ruling__take(struct clean_picture *picture, struct arena *arena,
                                             struct ocr_rule **out, size_t *len_out);
/* Returns where a line lies after the picture was turned clockwise by quarters of a circle. */
struct ocr_rule ruling__turn(struct ocr_rule rule, const PIX *before, unsigned turn);

#endif
