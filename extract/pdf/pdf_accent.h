/* Accents that a PDF file draws beside their letter, as TeX does with its own fonts: "J´erˆome".
 *
 * Private to kind_pdf*.c. Pure. */
#ifndef SHOAL_EXTRACT_PDF_PDF_ACCENT_H
#define SHOAL_EXTRACT_PDF_PDF_ACCENT_H

#include <stdint.h>

/* One letter for both; 0 when there is none such. */
uint32_t pdf_accent__join(uint32_t accent, uint32_t letter);

#endif
