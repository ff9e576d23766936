/* Files within a PDF file. They are not read, so each is named in a warning.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_ATTACHMENT_H
#define SHOAL_EXTRACT_PDF_PDF_ATTACHMENT_H

#include "extract/markup.h"
#include "extract/pdf/pdfium.h"

#include <stdbool.h>

/* Warns of the files that are attached to the whole document, as those of a portfolio are. */
void pdf_attachment__warn(FPDF_DOCUMENT document, struct markup *out);
/* Is a file pinned to the page? */
bool pdf_attachment__is_on(FPDF_PAGE page);

#endif
