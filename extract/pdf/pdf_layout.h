/* The layout of a PDF file's page: in which order its rows are read, and which are a table.
 *
 * Columns of text have a blank stripe between them that many rows leave free, and lines on both
 * sides that fill them. In a table, too, the cells stand in columns, but they rarely fill them, and
 * it is read row by row. What stands in a column is laid out in the same way again.
 *
 * Private to kind_pdf*.c. */
#ifndef SHOAL_EXTRACT_PDF_PDF_LAYOUT_H
#define SHOAL_EXTRACT_PDF_PDF_LAYOUT_H

#include "extract/grid.h"
#include "extract/pdf/pdf_flow.h"
#include "extract/pdf/pdf_page.h"

#define PDF_TABLE_COLUMNS_MAX 32

/* From left to right. */
struct pdf_stripe {
    float x0;
    float x1;
};

/* The columns of a table. */
struct pdf_table {
    struct pdf_stripe columns[PDF_TABLE_COLUMNS_MAX];
    size_t len;
};

struct pdf_layout {
    struct pdf_flow *flow;
    struct arena *arena; /* of the present page */
    uint32_t page;
    /* The last table is kept until something else comes: it may go on on the next page. */
    struct grid grid;
    struct pdf_table table;
    uint32_t table_page; /* on which its last row stands; 0: there is none */
    struct buf names;    /* its first row, which may stand on each page again */
    bool has_names;
};

void pdf_layout__init(struct pdf_layout *layout, struct pdf_flow *flow);
void pdf_layout__release(struct pdf_layout *layout);
/* Hands the page's body to the flow, and its tables to the flow's markup. SHOAL_ENOMEM,
 * SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err pdf_layout__read(struct pdf_layout *layout, struct pdf_page *page);
/* After the last page. */
SHOAL_MUST_CHECK enum shoal_err pdf_layout__end(struct pdf_layout *layout);

#endif
