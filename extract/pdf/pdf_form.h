/* What people filled in on a PDF file's page: the values of form fields, and text that they typed
 * over it. These are annotations, which lie beside the page's own text.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_FORM_H
#define SHOAL_EXTRACT_PDF_PDF_FORM_H

#include "base/arena.h"
#include "base/buf.h"
#include "extract/pdf/pdfium.h"

/* Appends a struct pdf_word of this turn for each value, at the place of its field. A box is "☒" or
 * "☐". `form` is NULL for a file without a form. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err pdf_form__read(FPDF_FORMHANDLE form, FPDF_PAGE page, unsigned turn,
                                               struct arena *arena, struct buf *words);

#endif
