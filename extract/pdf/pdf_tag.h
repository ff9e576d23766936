/* The tags of a PDF file's page, as far as they give its order, its headings and its tables.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_TAG_H
#define SHOAL_EXTRACT_PDF_PDF_TAG_H

#include "base/buf.h"
#include "base/err.h"
#include "extract/pdf/pdfium.h"

#include <stdbool.h>
#include <stdint.h>

/* Each number counts through the page from 1. It is 0 where the tags say nothing. */
struct pdf_tag {
    uint32_t order;
    uint32_t heading;
    uint32_t level; /* of the heading */
    uint32_t table;
    uint32_t row;
    uint32_t cell;
    bool is_head;
};

struct pdf_tags {
    struct buf contents; /* marked contents with their tags, sorted by their ids */
};

/* PDFium goes through all children of an element for each page that has one of them, which takes
 * quadratic time in a long file. After so many, the tags of further pages are not read. */
#define PDF_TAG_CHILDREN_MAX 5000000

/* `children` counts them through the file. *out ends with pdf_tags__release(), also after a
 * failure. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err pdf_tags__read(FPDF_PAGE page, size_t *children,
                                               struct pdf_tags *out);
void pdf_tags__release(struct pdf_tags *tags);
struct pdf_tag pdf_tags__of(const struct pdf_tags *tags, FPDF_PAGEOBJECT text);

#endif
