/* Scan: the pages of a PDF file whose text is a picture. Their words come from OCR, and are then
 * laid out like typed ones, with their columns, tables and headings.
 *
 * A page is a scan if it draws something but no letter, if its fonts do not tell their letters, or
 * if pictures cover much of it and it has few letters, as where a scanner has printed a line. Typed
 * words that can be read stay as they are, and are hidden from OCR. On any other page OCR reads
 * only the pictures that show text (pasted.h).
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_OCR_SCAN_H
#define SHOAL_EXTRACT_OCR_SCAN_H

#include "extract/markup.h"
#include "extract/ocr/ocr.h"
#include "extract/ocr/pasted.h"
#include "extract/pdf/pdf_page.h"
#include "extract/pdf/pdf_word.h"

/* The reader of PDF looks at some pages twice. So many are remembered. */
#define SCAN_KEPT_PAGES 32

/* The result of OCR, with places in points from the upper left corner of the upright page. */
struct scanned_page {
    uint32_t number;
    struct ocr_page read;
};

struct scan {
    /* Returns the gray picture that fills a page, which is then not rendered. It may be NULL. */
    enum shoal_err (*picture)(const void *arg, uint32_t number, PIX **out, struct errbuf *why);
    const void *picture_arg;

    struct ocr_document document;
    const struct buf *pasted; /* The boxes to read on the present page; NULL: all of it. */
    struct pasted_seen seen;
    float usual_size; /* of the font in the pages so far; 0: there was none */
    struct arena arena;
    struct scanned_page kept[SCAN_KEPT_PAGES];
    size_t kept_len;
    struct errbuf last_warning;
};

void scan__init(struct scan *scan, uint32_t pages);
void scan__release(struct scan *scan);
/* If the page is a scan or has a picture of text, adds the words of OCR to the typed ones (struct
 * pdf_word, of `letters` letters in all), and sets is_ocr, is_readable and the warning of the page.
 * `drawing` is changed. So is `pdfium`, which must not be read for its text afterwards.
 * SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err scan__read(struct scan *scan, FPDF_PAGE pdfium,
                                           struct pdf_page *page, struct pdf_drawing *drawing,
                                           size_t letters, struct buf *words, struct errbuf *why);

/* extract/pdf/pdf.c has these two for picture.c. They start PDFium, and write what a document says.
 * The errors are those of extract_file(). */
void pdf__start(void);
SHOAL_MUST_CHECK enum shoal_err pdf__open(struct slice bytes, FPDF_DOCUMENT *out,
                                          struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err pdf__convert(FPDF_DOCUMENT document, struct slice bytes,
                                             struct scan *scan, struct markup *out,
                                             struct errbuf *why);

#endif
