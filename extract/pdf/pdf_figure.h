/* Figures: the plots and diagrams of a PDF file's page. Their labels stand in rows and columns by
 * chance, so they would pass for tables and headings, or for lines of the text beside them.
 *
 * The drawing shows a figure, since it has what no table has: a numbered axis, slanted or curved
 * strokes, or arrows. Its labels become one paragraph, in the order in which they are drawn.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_FIGURE_H
#define SHOAL_EXTRACT_PDF_PDF_FIGURE_H

#include "extract/pdf/pdf_page.h"

/* Puts one piece in place of the labels of each figure. That piece stands for a table of one cell.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_figures__take(struct pdf_page *page,
                                                  const struct pdf_drawing *drawing);

#endif
