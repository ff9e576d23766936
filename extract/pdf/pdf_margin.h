/* Headers and footers of a PDF file's pages: rows at the edge that stand at the same place on a
 * page nearby, equal but for numbers that count the pages. Two pages before and behind are enough
 * to see those that differ between left and right pages.
 *
 * What only looks like a header may be the name of a manual or the number of an invoice. So each
 * text of a margin is kept once, and only the numbers of pages are dropped. A text whose number
 * varies from page to page, as a total does, is kept on each.
 *
 * Private to kind_pdf*.c. */
#ifndef SHOAL_EXTRACT_PDF_PDF_MARGIN_H
#define SHOAL_EXTRACT_PDF_PDF_MARGIN_H

#include "extract/pdf/pdf_page.h"

#include <stddef.h>

#define PDF_MARGIN_PAGES 2
#define PDF_MARGIN_ROWS_MAX 4 /* of a header */
#define PDF_MARGIN_TEXTS 1024 /* that are remembered; one that is forgotten is kept again */

/* Hashes of the texts that were kept, and the last page of each. It begins zeroed. */
struct pdf_margin_texts {
    uint64_t hashes[PDF_MARGIN_TEXTS];
    uint32_t pages[PDF_MARGIN_TEXTS];
};

/* Sets body_begin and body_end of pages[at]. The others are those near it; NULL for one that could
 * not be read. A row that is much larger than `text_size` is a heading, and stays in the body. */
void pdf_margin__find(struct pdf_page *const *pages, size_t len, size_t at, float text_size);
/* Returns the row without a first or last piece that is the number of the page. It may be empty. */
struct pdf_row pdf_margin__without_number(const struct pdf_row *row, uint32_t page);
/* Returns whether the row says something that no row before has said, and remembers it. */
bool pdf_margin__is_new(struct pdf_margin_texts *texts, const struct pdf_row *row, uint32_t page);
/* Takes the numbers of the lines out of the rows, if the page has them as transcripts and bills do.
 * *len becomes the number of rows that are left. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_margin__drop_line_numbers(struct pdf_row *rows, size_t *len,
                                                              struct arena *arena);

#endif
