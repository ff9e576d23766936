/* A page of a PDF file: its words in rows, and the tables that its rules and tags show.
 *
 * Private to extract/pdf. Threads: one. */
#ifndef SHOAL_EXTRACT_PDF_PDF_PAGE_H
#define SHOAL_EXTRACT_PDF_PDF_PAGE_H

#include "extract/markup.h"
#include "extract/pdf/pdf_layer.h"
#include "extract/pdf/pdf_row.h"

struct pdf_page {
    struct arena arena; /* all of the page lies in it */
    uint32_t number;    /* from 1 */
    struct pdf_rows turns[PDF_TURNS];
    struct pdf_rules rules[PDF_TURNS];
    unsigned turn;      /* that most of its text has */
    struct slice askew; /* text at any other angle */
    /* The rows of `turn` without headers and footers; all of them until pdf_margin__find(). */
    size_t body_begin;
    size_t body_end;
    struct pdf_box box;  /* that a viewer shows, in the frame of turn 0 */
    unsigned shown_turn; /* that a viewer shows upright */
    bool has_hidden_text;
    bool has_attachment;
    bool has_figure;     /* The words in one of its pictures are not read. */
    bool lacks_letters;  /* One of its fonts does not tell them. */
    bool is_readable;    /* false when its fonts do not tell which letters they draw */
    bool is_ocr;         /* OCR has read some of its words. */
    const char *warning; /* why text may be missing; may be NULL */
};

struct pdf_source {
    FPDF_DOCUMENT document;
    FPDF_FORMHANDLE form; /* NULL: it has none */
    size_t tag_children;  /* see pdf_tags__read() */
    struct pdf_layers layers;
};

struct scan; /* extract/ocr/scan.h */

/* *out ends with pdf_page__free(). SHOAL_EPARSE for a page that PDFium cannot read; SHOAL_ETOOBIG,
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_page__read(struct pdf_source *source, uint32_t number,
                                               struct scan *scan, struct pdf_page **out,
                                               struct errbuf *why);
void pdf_page__free(struct pdf_page *page);
/* Returns where a viewer shows a box of this turn. */
struct markup_box pdf_page__shown(const struct pdf_page *page, unsigned turn, struct pdf_box box);

#endif
