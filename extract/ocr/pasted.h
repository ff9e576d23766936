/* Pasted pictures: whether one on a typed page shows text. OCR needs a second for a page, and most
 * pictures are logos and photographs. So this looks at a small copy first, without Tesseract: text
 * is bands of rows with many sharp edges, on an even ground.
 *
 * Private to extract/ocr/. Threads: one. */
#ifndef SHOAL_EXTRACT_OCR_PASTED_H
#define SHOAL_EXTRACT_OCR_PASTED_H

#include "extract/pdf/pdf_page.h"

enum pasted_kind {
    PASTED_OTHER,
    PASTED_FIGURE, /* It has some words, as a chart has. */
    PASTED_TEXT,
};

#define PASTED_SEEN 256

/* Hashes of pictures, and the page of each. A letterhead counts only there. It begins zeroed. */
struct pasted_seen {
    uint64_t hashes[PASTED_SEEN];
    uint32_t pages[PASTED_SEEN];
};

/* Returns a box of turn 0 in pixels from the corner of the page as it is shown. */
struct pdf_box pasted__pixels(const struct pdf_page *page, struct pdf_box box, float scale);
/* `words` has the page's struct pdf_word. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pasted__classify(FPDF_PAGE pdfium, const struct pdf_page *page,
                                                 const struct buf *words, struct pdf_box picture,
                                                 struct pasted_seen *seen, enum pasted_kind *out);

#endif
