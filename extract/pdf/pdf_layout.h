/* The layout of a PDF file's page: in which order its rows are read.
 *
 * Columns are read one after the other, and what stands in a column is laid out in the same way
 * again. That only orders the blocks (pdf_block.h), and never cuts one. Headers, footers, footnotes
 * and turned text are asides: they do not break a paragraph that goes on on the next page, but are
 * written before it.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_LAYOUT_H
#define SHOAL_EXTRACT_PDF_PDF_LAYOUT_H

#include "extract/pdf/pdf_contents.h"
#include "extract/pdf/pdf_margin.h"
#include "extract/pdf/table/writer.h"

struct pdf_layout {
    struct pdf_flow *flow;
    struct pdf_page *page;      /* the present one */
    const struct pdf_row *rows; /* of its body or of an aside, whichever is being read */
    size_t rows_len;
    bool is_in_block;
    bool has_whole_lines; /* in the present column */
    struct buf parts;     /* struct pdf_part: what has been read, and is still to be written */
    struct pdf_table_writer tables;
    struct pdf_margin_texts margins;
    struct pdf_contents contents;
};

void pdf_layout__init(struct pdf_layout *layout, struct pdf_flow *flow);
void pdf_layout__release(struct pdf_layout *layout);
/* Hands the page's text to the flow, and its tables to the flow's markup. SHOAL_ENOMEM,
 * SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err pdf_layout__read(struct pdf_layout *layout, struct pdf_page *page);
/* Writes all that is under way: after the last page, or before other text. */
void pdf_layout__end(struct pdf_layout *layout);

#endif
