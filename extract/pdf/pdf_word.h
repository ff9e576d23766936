/* The words of a PDF file's page: letters that stand close together.
 *
 * PDFium tells each letter and its place. Text that runs up or down the page is turned upright;
 * what is askew, as a watermark is, is left out.
 *
 * Private to kind_pdf*.c. */
#ifndef SHOAL_EXTRACT_PDF_PDF_WORD_H
#define SHOAL_EXTRACT_PDF_PDF_WORD_H

#include "base/arena.h"
#include "base/err.h"
#include "extract/pdf/pdfium.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Parts of the font's size. */
#define PDF_WORD_GAP 0.3f  /* between two words, at least */
#define PDF_PIECE_GAP 1.0f /* more than a blank of justified text: another column, another cell */
#define PDF_SAME_LINE 0.5f /* raised and lowered letters stand this far from their line */

/* Boyer and Moore's majority vote: which width most letters have. An underscore or an arrow may
 * come from another font, also in code. */
struct pdf_vote {
    float value;
    size_t count; /* more for it than against it */
};

/* x grows to the right and y downwards, when the word is upright. */
struct pdf_word {
    size_t begin; /* in the text */
    size_t end;
    size_t letters;
    unsigned turn; /* quarters of a circle, against the clock */
    float x0;
    float x1;
    float y; /* of the line that the letters stand on */
    float size;
    struct pdf_vote advance; /* sizes from letter to letter */
    const char *link;        /* for the reader of the words; NULL */
    bool is_bold;
    bool is_picture; /* as the letters of old TeX files are; `size` is their height alone */
    bool is_raised;
    bool is_right_to_left;
};

struct pdf_words_of_page {
    char *text; /* the words one behind the other, a blank after each */
    struct pdf_word *words;
    size_t len;
    size_t letters;
    size_t unreadable; /* letters whose font does not tell which they are */
    size_t doubtful;   /* letters of which PDFium guesses that */
};

/* letters: as many as PDFium counts, above 0. All lies in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_word__read(FPDF_TEXTPAGE pdfium, int letters,
                                               struct arena *arena, struct pdf_words_of_page *out);
/* The blank between what ends at one place and begins at the next, in the direction of reading. */
float pdf_word__gap(bool is_right_to_left, float x0, float x1, float next_x0, float next_x1);
void pdf_word__vote(struct pdf_vote *vote, struct pdf_vote more);

#endif
