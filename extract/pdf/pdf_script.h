/* Scripts that a PDF file draws otherwise than they are written: Arabic and Hebrew from left to
 * right, Chinese and Japanese in vertical lines or with radicals for characters.
 *
 * Private to extract/pdf. Pure. */
#ifndef SHOAL_EXTRACT_PDF_PDF_SCRIPT_H
#define SHOAL_EXTRACT_PDF_PDF_SCRIPT_H

#include "extract/pdf/pdf_glyph.h"

/* Returns the character that a radical looks like. Any other character is returned as it is. */
uint32_t pdf_script__ideograph(uint32_t letter);
/* Gives upright glyphs that stand one below the other the turn of text that runs downwards. */
void pdf_script__turn_vertical(struct pdf_glyph *glyphs, size_t len);
/* Sorts each line that has Arabic or Hebrew from left to right. PDFium's own order is neither
 * that of the page nor that of the text, once a line has Latin words or ligatures. */
void pdf_script__sort_right_to_left(struct pdf_glyph *glyphs, size_t len);
/* Puts the glyphs of one word from the order of the page into that of the text. Returns false, and
 * changes nothing, for a word without Arabic or Hebrew. */
bool pdf_script__reverse_word(struct pdf_glyph *glyphs, size_t len);

#endif
