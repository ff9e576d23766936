/* The outline of a PDF file: the headings that viewers show beside the pages. It tells which short
 * line of a page is a heading, and of which level.
 *
 * Private to kind_pdf*.c. */
#ifndef SHOAL_EXTRACT_PDF_PDF_OUTLINE_H
#define SHOAL_EXTRACT_PDF_PDF_OUTLINE_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"
#include "extract/pdf/pdfium.h"

#include <stddef.h>
#include <stdint.h>

#define PDF_OUTLINE_MAX 20000 /* entries beyond are not looked at */
#define PDF_OUTLINE_LEVELS 6

struct pdf_outline_entry {
    uint32_t page;
    uint32_t order;     /* in the outline */
    unsigned level;     /* from 1 */
    struct slice title; /* its letters and digits alone, in lower case */
};

struct pdf_outline {
    struct pdf_outline_entry *entries; /* by page, and then by order */
    size_t len;
};

SHOAL_MUST_CHECK enum shoal_err pdf_outline__read(FPDF_DOCUMENT document, struct arena *arena,
                                                  struct pdf_outline *out);
/* The level of the heading on this page with this text; 0 when the outline has none such. */
unsigned pdf_outline__level(const struct pdf_outline *outline, uint32_t page, struct slice text);
/* The same for headings that come in the order of reading, so that equal titles on a page get their
 * own levels. *next is the index behind the entry that was found last, and begins as 0. */
unsigned pdf_outline__next_level(const struct pdf_outline *outline, uint32_t page,
                                 struct slice text, size_t *next);

#endif
