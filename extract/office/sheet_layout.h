/* Sheet layout: where the tables of a spreadsheet begin and end.
 *
 * A sheet has no marks for that. The evidence is what people see: words above numbers, bold type,
 * merged cells, and rows or columns left blank. Each decision looks at most SHEET_LOOKAHEAD rows
 * past the row that it is about.
 *
 * Private to sheet.c. Pure. */
#ifndef SHOAL_EXTRACT_OFFICE_SHEET_LAYOUT_H
#define SHOAL_EXTRACT_OFFICE_SHEET_LAYOUT_H

#include "text/parse/table_head.h"

#define SHEET_COLUMNS_MAX DOCUMENT_COLUMNS_MAX /* as many as Excel has */
#define SHEET_LOOKAHEAD TABLE_SAMPLE_ROWS

/* Returns an empty column with a table on each of its sides, or 0. No row of the area has a blank
 * one before it but the first. */
size_t sheet_layout__split(struct table_area area, enum head_prior prior);
/* Looks at the table that begins with the area's first row. False: that is a title or a remark. */
bool sheet_layout__begin(struct table_area area, enum head_prior prior, struct table_head *out);
/* Returns the first row from `row` on that is not the table's, or area.len. */
size_t sheet_layout__end(struct table_area area, size_t row, const struct column_sample *table);

#endif
