/* The glyphs of a PDF file's page: the characters that a person sees, with their places.
 *
 * They come in the order in which they are drawn, except in lines with Arabic or Hebrew, which are
 * sorted from left to right. Vertical lines of Chinese and Japanese get the turn of text that runs
 * down the page.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_GLYPH_H
#define SHOAL_EXTRACT_PDF_PDF_GLYPH_H

#include "base/buf.h"
#include "extract/pdf/pdf_drawing.h"
#include "extract/pdf/pdf_tag.h"

#include <stdint.h>

/* Its place is in the frame of its turn. */
struct pdf_glyph {
    uint32_t unicode;
    uint32_t order; /* in which it is drawn */
    unsigned turn;
    float x0;
    float x1;
    float y; /* of the baseline */
    float size;
    uint32_t font; /* a hash of its name */
    struct pdf_tag tag;
    bool follows_blank;
    bool is_blank_guessed; /* That blank is not in the file: PDFium has inferred it. */
    bool begins_object;    /* it is the first of a text object */
    bool is_bold;
    bool is_picture; /* as the letters of old TeX files are; `size` is their height alone */
    bool is_struck;
};

struct pdf_glyphs {
    struct pdf_glyph *list;
    size_t len;
    struct buf askew;  /* text at any other angle, such as a watermark */
    size_t letters;    /* that are not hidden, readable or not */
    size_t unreadable; /* letters whose font does not tell which they are */
    size_t doubtful;   /* letters for which PDFium guesses that */
    size_t hidden;
};

/* *out ends with pdf_glyphs__release(), also after a failure. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_glyphs__read(FPDF_TEXTPAGE text,
                                                 const struct pdf_drawing *drawing,
                                                 const struct pdf_tags *tags,
                                                 struct pdf_glyphs *out);
void pdf_glyphs__release(struct pdf_glyphs *glyphs);

#endif
