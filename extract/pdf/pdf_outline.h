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
    unsigned level;     /* from 1 */
    struct slice title; /* its letters and digits alone, in lower case */
};

struct pdf_outline {
    struct pdf_outline_entry *entries; /* by page */
    size_t len;
};

SHOAL_MUST_CHECK enum shoal_err pdf_outline__read(FPDF_DOCUMENT document, struct arena *arena,
                                                  struct pdf_outline *out);
/* The level of the heading on this page with this text; 0 when the outline has none such. */
unsigned pdf_outline__level(const struct pdf_outline *outline, uint32_t page, struct slice text);

#endif
