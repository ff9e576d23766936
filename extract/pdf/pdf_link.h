/* The links of a PDF file's page that lead out of it: rectangles over its text.
 *
 * Private to kind_pdf*.c. */
#ifndef SHOAL_EXTRACT_PDF_PDF_LINK_H
#define SHOAL_EXTRACT_PDF_PDF_LINK_H

#include "base/arena.h"
#include "base/err.h"
#include "extract/pdf/pdfium.h"

#include <stddef.h>

#define PDF_LINKS_MAX 2000 /* of a page; those beyond are left out */

struct pdf_link {
    FS_RECTF place; /* on the page: upwards */
    const char *address;
};

struct pdf_links {
    struct pdf_link *links;
    size_t len;
};

/* Of a link over several lines only the last is given. *out lies in the arena. */
SHOAL_MUST_CHECK enum shoal_err pdf_links__read(FPDF_DOCUMENT document, FPDF_PAGE page,
                                                struct arena *arena, struct pdf_links *out);
/* The address of the link that covers this place; NULL: none does. */
const char *pdf_links__at(const struct pdf_links *links, float x, float y);

#endif
