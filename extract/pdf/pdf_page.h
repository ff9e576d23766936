/* A page of a PDF file: its words, put together to rows.
 *
 * A PDF file draws letters at places, in any order. Words that stand side by side are put together
 * here. Text that runs up or down the page stands below the rest.
 *
 * Private to kind_pdf*.c. Threads: one. */
#ifndef SHOAL_EXTRACT_PDF_PDF_PAGE_H
#define SHOAL_EXTRACT_PDF_PDF_PAGE_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"
#include "extract/pdf/pdfium.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Words on one line with no wide gap between them. x grows to the right, y downwards, in points. */
struct pdf_piece {
    struct slice text;
    float x0;
    float x1;
    float y;       /* of the line that the letters stand on */
    float size;    /* of the font */
    float advance; /* from letter to letter when all are equally wide, as in code; else 0 */
    bool is_bold;
    bool is_right_to_left;
};

struct pdf_row {
    struct pdf_piece *pieces; /* from left to right */
    size_t len;
    float y;
};

struct pdf_page {
    struct arena arena;   /* all of the page lies in it */
    uint32_t number;      /* from 1 */
    struct pdf_row *rows; /* from top to bottom */
    size_t rows_len;
    /* The rows without headers and footers; all of them until pdf_margin__find(). */
    size_t body_begin;
    size_t body_end;
    size_t letters;
    bool is_readable;    /* false when its fonts do not tell which letters they draw */
    bool is_ocr;         /* OCR has read some of its words. */
    const char *warning; /* why text may be missing; may be NULL */
};

struct scan; /* extract/ocr/scan.h */

/* *out ends with pdf_page__free(). SHOAL_EPARSE for a page that PDFium cannot read; SHOAL_ETOOBIG,
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_page__read(FPDF_DOCUMENT document, uint32_t number,
                                               struct scan *scan, struct pdf_page **out,
                                               struct errbuf *why);
void pdf_page__free(struct pdf_page *page);

#endif
