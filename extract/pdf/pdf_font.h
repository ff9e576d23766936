/* The fonts of a PDF file: how large its text is, how far apart its lines stand, and which larger
 * sizes its headings have. Found on some pages, since a file has no other word for "heading".
 *
 * Private to kind_pdf*.c. */
#ifndef SHOAL_EXTRACT_PDF_PDF_FONT_H
#define SHOAL_EXTRACT_PDF_PDF_FONT_H

#include "extract/pdf/pdf_page.h"

#include <stddef.h>
#include <stdint.h>

#define PDF_FONT_LEVELS 5
#define PDF_FONT_SIZES 400   /* quarters of a point */
#define PDF_FONT_PITCHES 100 /* twentieths of a size */

struct pdf_fonts {
    float size;                      /* of the text */
    float pitch;                     /* from line to line, in sizes */
    float headings[PDF_FONT_LEVELS]; /* larger sizes, the largest first */
    size_t headings_len;
    /* What was counted. */
    uint64_t letters[PDF_FONT_SIZES];
    uint64_t pitches[PDF_FONT_PITCHES];
};

/* Begins zeroed. Counts a page. */
void pdf_fonts__add(struct pdf_fonts *fonts, const struct pdf_page *page);
/* After the last page: fills in the rest. */
void pdf_fonts__finish(struct pdf_fonts *fonts);
/* Returns the size of the page's text. An appendix or a scan may be set larger than the rest. */
float pdf_fonts__page_size(const struct pdf_fonts *fonts, const struct pdf_page *page);
/* Of a heading in this size, from 1; 0 for text that is not larger than the rest. */
unsigned pdf_fonts__level(const struct pdf_fonts *fonts, float size);

#endif
