/* Layers (optional content) of a PDF file. PDFium does not tell which are switched off, but it
 * obeys them when it renders. So this renders what may lie in a layer, and looks for paint.
 *
 * Private to extract/pdf. Threads: one. */
#ifndef SHOAL_EXTRACT_PDF_PDF_LAYER_H
#define SHOAL_EXTRACT_PDF_PDF_LAYER_H

#include "base/err.h"
#include "base/slice.h"
#include "extract/pdf/pdfium.h"

struct pdf_layers {
    struct slice file; /* its bytes, until they have been searched; may be empty */
    bool has_forms;    /* A form may lie in a layer. */
};

/* Makes the objects in layers that are off inactive. *has_text tells whether text was among them.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_layers__apply(struct pdf_layers *layers, FPDF_PAGE page,
                                                  bool *has_text);

#endif
