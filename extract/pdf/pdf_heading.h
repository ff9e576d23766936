/* Declared headings: the words of a page that bookmarks, tags or a printed table of contents name.
 * Each heading becomes a block of its own (pdf_block.h), also if its line goes on with other text.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_HEADING_H
#define SHOAL_EXTRACT_PDF_PDF_HEADING_H

#include "extract/pdf/pdf_flow.h"

/* Sets `heading` of the pieces in these rows of the flow's page. A row whose piece is cut gets new
 * pieces from the arena. The entries of `contents` that are found are used up. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_headings__mark(const struct pdf_flow *flow,
                                                   struct pdf_outline *contents,
                                                   struct pdf_row *rows, size_t len,
                                                   struct arena *arena);

#endif
