/* Files within a PDF file. They hold the data of an invoice, or the parts of a portfolio.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_ATTACHMENT_H
#define SHOAL_EXTRACT_PDF_PDF_ATTACHMENT_H

#include "extract/markup.h"
#include "extract/pdf/pdfium.h"

#include <stdbool.h>

/* Writes the files that are attached to the whole document, and warns of those that cannot be read.
 * Returns whether one was read. */
bool pdf_attachment__write(FPDF_DOCUMENT document, struct markup *out);
/* Is a file pinned to the page? */
bool pdf_attachment__is_on(FPDF_PAGE page);

#endif
