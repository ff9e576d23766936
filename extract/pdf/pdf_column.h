/* Columns of text on a PDF file's page: rows with a blank stripe, the gutter, between two parts
 * that are read one after the other.
 *
 * A table has such stripes too. But prose runs on from line to line, its lines need not stand at
 * the height of those beside them, and a file mostly draws one column before the next.
 *
 * Private to extract/pdf. Pure. */
#ifndef SHOAL_EXTRACT_PDF_PDF_COLUMN_H
#define SHOAL_EXTRACT_PDF_PDF_COLUMN_H

#include "extract/pdf/pdf_row.h"

struct pdf_columns {
    size_t begin; /* rows */
    size_t end;
    float gutter; /* its x */
    bool is_right_to_left;
    bool has_subheadings; /* under each of which the columns begin anew */
    bool has_whole_lines; /* They are lists whose lines do not wrap. */
};

/* Finds the longest run of rows that stand in columns. Returns false if there is none. */
bool pdf_columns__find(const struct pdf_row *rows, size_t len, const struct pdf_rules *rules,
                       struct pdf_columns *out);
/* Returns where the block of columns ends that begins with the row `at`: at the next subheading, or
 * at c->end. */
size_t pdf_columns__block_end(const struct pdf_columns *c, const struct pdf_row *rows, size_t at);

#endif
