/* The links of a PDF file's page that lead out of it: rectangles over its text.
 *
 * Private to kind_pdf*.c. */
#ifndef SHOAL_EXTRACT_PDF_PDF_LINK_H
#define SHOAL_EXTRACT_PDF_PDF_LINK_H

#include "base/arena.h"
#include "base/err.h"
#include "extract/pdf/pdf_word.h"
#include "extract/pdf/pdfium.h"

#include <stddef.h>

#define PDF_LINKS_MAX 2000 /* of a page; those beyond are left out */

struct pdf_link {
    FS_RECTF place;      /* on the page: upwards */
    const char *address; /* Links in a row with one address share this pointer. */
    bool is_last;        /* of such a row */
};

struct pdf_links {
    struct pdf_link *links;
    size_t len;
};

/* A link over several lines has an entry for each. *out lies in the arena. */
SHOAL_MUST_CHECK enum shoal_err pdf_links__read(FPDF_DOCUMENT document, FPDF_PAGE page,
                                                struct arena *arena, struct pdf_links *out);
/* Gives the last word under each link its address, unless the link's words say that address. If
 * they wrap within it, the word before each break gets LETTER_WORD_JOINER at its end, in the arena.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_links__place(const struct pdf_links *links,
                                                 struct pdf_word *words, size_t len,
                                                 struct arena *arena);

#endif
