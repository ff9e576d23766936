/* Sheet layout: where the tables of a spreadsheet begin and end, and which rows name their columns.
 *
 * A sheet has no marks for that. The evidence is what people see: words above numbers, bold type,
 * merged cells, and rows or columns left blank. Each decision looks at most SHEET_LOOKAHEAD rows
 * past the row that it is about.
 *
 * Private to sheet.c. Pure. */
#ifndef SHOAL_EXTRACT_OFFICE_SHEET_LAYOUT_H
#define SHOAL_EXTRACT_OFFICE_SHEET_LAYOUT_H

#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SHEET_COLUMNS_MAX 16384 /* as many as Excel has */
#define SHEET_LOOKAHEAD 16

enum sheet_content {
    SHEET_EMPTY,
    SHEET_WORDS,
    SHEET_PLACEHOLDER, /* "n/a" or "-" in place of a value */
    SHEET_VALUE,
    SHEET_PERIOD, /* a year or a date, which may name a column too */
};

struct sheet_cell {
    struct slice text;
    bool is_number;
    bool is_bold;
    bool is_merged;             /* with its left neighbour, whose text it has */
    enum sheet_content content; /* set by sheet.c */
};

struct sheet_row {
    const struct sheet_cell *cells;
    size_t len;
    uint32_t number; /* from 1 */
    uint32_t blanks; /* empty rows before it */
};

/* Rows that follow each other, and the columns from `left` up to but without `right`. */
struct sheet_area {
    const struct sheet_row *rows;
    size_t len;
    size_t left;
    size_t right;
};

/* The cells of a row in an area. A cell that is merged with its left neighbour is not filled. */
struct sheet_extent {
    size_t first;
    size_t end;
    size_t filled;
};

struct sheet_table {
    size_t heads; /* rows that name the columns; 0: none do */
    size_t first; /* column */
    size_t end;
    bool has_values;
    bool has_bold_rows;
    uint8_t columns[SHEET_COLUMNS_MAX]; /* of enum sheet_content, before `end` */
};

enum sheet_content sheet_layout__content(const struct sheet_cell *cell);
/* Returns an empty cell beyond the row's end. */
const struct sheet_cell *sheet_layout__cell(const struct sheet_row *row, size_t column);
struct sheet_extent sheet_layout__extent(struct sheet_area area, size_t row);

/* Returns an empty column with a table on each of its sides, or 0. No row of the area has a blank
 * one before it but the first. */
size_t sheet_layout__split(struct sheet_area area);
/* Looks at the table that begins with the area's first row. False: that is a title or a remark. */
bool sheet_layout__begin(struct sheet_area area, struct sheet_table *out);
/* Returns the first row from `row` on that is not the table's, or area.len. */
size_t sheet_layout__end(struct sheet_area area, size_t row, const struct sheet_table *table);

#endif
