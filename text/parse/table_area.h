/* Table area: what the rows and columns of a grid hold, as evidence for where a table's head and
 * its end are. Pure. Threads: any. */
#ifndef SHOAL_TEXT_PARSE_TABLE_AREA_H
#define SHOAL_TEXT_PARSE_TABLE_AREA_H

#include "text/parse/table_input.h"

enum cell_content {
    CONTENT_EMPTY,
    CONTENT_WORDS,
    CONTENT_PLACEHOLDER, /* "n/a" or "-" in place of a value */
    CONTENT_VALUE,
    CONTENT_PERIOD, /* a value that may name a column too: a year, a date, "15-24", "5 years" */
    CONTENTS
};

/* Rows that follow each other, and the columns from `left` up to but without `right`. A row has a
 * cell for each column, with its `content`; a merged one has the text of the cell on its left. */
struct table_area {
    const struct input_row *rows;
    size_t len;
    size_t left;
    size_t right;
};

/* The cells of a row in an area. A merged cell is not counted as filled. */
struct row_summary {
    size_t first, end;
    size_t filled, merged;
    size_t longest; /* bytes */
    size_t contents[CONTENTS];
    bool is_bold;
};

/* What the columns hold in the first rows of data. */
struct column_sample {
    size_t first, end;
    size_t numeric_rows;
    bool has_values;
    bool has_bold_rows;
    uint8_t contents[DOCUMENT_COLUMNS_MAX]; /* from `first` to `end` */
};

/* How the cells of a row differ from the columns that they stand in. */
struct contrast {
    size_t words;   /* above numbers */
    size_t periods; /* above values */
    size_t alike;   /* numbers or placeholders among numbers */
    size_t others;  /* cells in columns of words, the table's first aside */
    size_t strays;  /* cells in columns that were empty */
};

enum cell_content table_area_content(const struct input_cell *cell);
/* Returns an empty cell beyond the row's end. */
const struct input_cell *table_area_cell(const struct input_row *row, size_t column);
/* A row beyond the area is empty. */
struct row_summary table_area_row(struct table_area area, size_t row);
/* Returns the first row from `row` on that has several cells, or area.len if none comes soon. */
size_t table_area_next_wide(struct table_area area, size_t row);
/* Samples the rows from the first one with a value on, or else from `body` on. */
void table_area_sample(struct table_area area, size_t body, struct column_sample *t);
struct contrast table_area_contrast(struct table_area area, size_t row,
                                    const struct column_sample *t);

#endif
