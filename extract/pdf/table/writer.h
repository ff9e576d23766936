/* Writes the tables of a PDF file. The last one stays open until something else is written, since
 * it may go on on the next page, with or without its head.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_TABLE_WRITER_H
#define SHOAL_EXTRACT_PDF_TABLE_WRITER_H

#include "extract/pdf/pdf_flow.h"
#include "extract/pdf/table/table.h"

/* The texts of one row. */
struct table_cells {
    struct buf text;
    struct slice list[PDF_TABLE_COLUMNS_MAX];
};

struct pdf_table_writer {
    struct markup *out;
    bool is_open;
    /* The last table. */
    uint32_t page; /* of its last row; 0: there is none, or text has followed it */
    size_t columns;
    struct pdf_span spans[PDF_TABLE_COLUMNS_MAX];
    bool has_names;
    bool is_guessed; /* They may as well be data. */
    struct table_cells names;
    struct table_cells row;
};

void pdf_table_writer__init(struct pdf_table_writer *w, struct markup *out);
void pdf_table_writer__release(struct pdf_table_writer *w);
/* The table stands on the flow's present page and in its turn. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err pdf_table_writer__write(struct pdf_table_writer *w,
                                                        struct pdf_flow *flow,
                                                        const struct pdf_table *table);
/* Before a footnote or a footer: the table may still go on, and is then begun with its names. */
void pdf_table_writer__pause(struct pdf_table_writer *w);
/* Before other text, and at the end. */
void pdf_table_writer__end(struct pdf_table_writer *w);

#endif
