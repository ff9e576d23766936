/* Struck words. A PDF file has no style for them: it draws a line through the text, or lays an
 * annotation over it.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_STRIKE_H
#define SHOAL_EXTRACT_PDF_PDF_STRIKE_H

#include "extract/pdf/pdf_glyph.h"
#include "extract/pdf/pdf_rule.h"

/* Adds the lines that annotations strike out with. */
void pdf_strike__add_annotations(FPDF_PAGE page, struct pdf_drawing *drawing);
/* Finds the rules that only underline or strike text of this turn, and the glyphs that they strike.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_strike__find(struct pdf_glyphs *glyphs, unsigned turn,
                                                 struct pdf_rules *rules);

#endif
