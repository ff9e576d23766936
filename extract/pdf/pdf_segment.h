/* Segments: rows that look like one table may be several blocks. On an invoice the addresses, the
 * labelled values, the items and the totals all have gaps in their lines, and often share rules.
 * So such rows are cut across and down, as in Nagy and Seth's X-Y cut, before cells are sought.
 *
 * Only places, colons, digits and the order of drawing decide, so no language is known here.
 *
 * Private to extract/pdf. Pure. */
#ifndef SHOAL_EXTRACT_PDF_PDF_SEGMENT_H
#define SHOAL_EXTRACT_PDF_PDF_SEGMENT_H

#include "extract/pdf/pdf_column.h"

bool pdf_segment__has_digit(struct slice text);
/* Returns the bytes of "Due date:" at the beginning of a text, or 0 if it has no label. */
size_t pdf_segment__label(struct slice text);
/* Tells whether the row is some words, and apart from them an amount. */
bool pdf_segment__is_sum(const struct pdf_row *row);
/* Tells whether the first row names the columns of items that follow. */
bool pdf_segment__names_items(const struct pdf_row *rows, size_t len);
/* Returns the row with which the second block begins, or len. */
size_t pdf_segment__end(const struct pdf_row *rows, size_t len, const struct pdf_rules *rules);
/* Tells whether the rows [c->begin, c->end) are blocks side by side. Then it sets the gutter, and
 * takes in the rows above and below that belong to these blocks. */
bool pdf_segment__find_sides(const struct pdf_row *rows, size_t len, struct pdf_columns *c);

#endif
