/* What people filled in on a PDF file's page: the values of form fields, and text that they typed
 * over it. These are annotations, which lie beside the page's own text. A form that was printed to
 * a file has its check boxes as drawings.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_FORM_H
#define SHOAL_EXTRACT_PDF_PDF_FORM_H

#include "base/arena.h"
#include "base/buf.h"
#include "extract/pdf/pdf_drawing.h"

/* Appends a struct pdf_word of this turn for each value, at the place of its field. A box is "☒" or
 * "☐". `form` is NULL for a file without a form. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err pdf_form__read(FPDF_FORMHANDLE form, FPDF_PAGE page, unsigned turn,
                                               struct arena *arena, struct buf *words);
/* Appends "☒" or "☐" for each small square, if one of them is ticked. Squares alone are as likely
 * bullets or the legend of a chart. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err pdf_form__read_drawn(const struct pdf_drawing *drawing,
                                                     unsigned turn, struct buf *words);

#endif
