/* Headers and footers of a PDF file's pages: rows at the edge that stand at the same place on a
 * page nearby, equal but for numbers that count the pages. Two pages before and behind are enough
 * to see those that differ between left and right pages.
 *
 * Private to kind_pdf*.c. */
#ifndef SHOAL_EXTRACT_PDF_PDF_MARGIN_H
#define SHOAL_EXTRACT_PDF_PDF_MARGIN_H

#include "extract/pdf/pdf_page.h"

#include <stddef.h>

#define PDF_MARGIN_PAGES 2

/* Sets body_begin and body_end of pages[at]. The others are those near it; NULL for one that could
 * not be read. */
void pdf_margin__find(struct pdf_page *const *pages, size_t len, size_t at);

#endif
