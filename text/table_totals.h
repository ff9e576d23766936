/* Table totals: which rows sum up others.
 *
 * There are two kinds of evidence. One is arithmetic: the row's amounts are the sums of the rows
 * right above or below it. The other is its shape: it lacks cells that records have, is bold, or
 * is called a total. A row with both is a total, and one with either may be marked as guessed.
 * Closing rows with an average or a maximum are totals too. Arithmetic also shows which columns
 * are running balances, and these become rates.
 *
 * Private to the room. Threads: one for each struct table_totals. */
#ifndef SHOAL_TEXT_TABLE_TOTALS_H
#define SHOAL_TEXT_TABLE_TOTALS_H

#include "text/document.h"

#define TOTALS_COLUMNS 12 /* So many columns of amounts are added. */
/* The text of a cell whose value the file does not store. It looks like an error of Excel. */
#define TABLE_NO_RESULT "#FORMULA?"

struct typed_row {
    struct document_cell *cells;
    bool *is_carried; /* for each cell: it is the rest of the one above. May be NULL. */
    size_t len;
    struct slice group;
    enum table_row_kind kind;
    bool is_bold;
    bool is_guessed;
};

/* Rows that follow each other in a table. */
struct row_batch {
    struct document_column *columns;
    size_t columns_len;
    struct typed_row *rows;
    size_t len;
    bool is_last;
};

struct row_sum {
    double amounts[TOTALS_COLUMNS];
    size_t rows;
};

/* What is known from earlier batches. It begins zeroed. */
struct table_totals {
    uint32_t columns[TOTALS_COLUMNS];
    size_t columns_len;
    struct row_sum all, section; /* of the data so far, and since the last row of another kind */
};

/* Cells and columns have their types. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err table_totals__find(struct table_totals *t,
                                                   const struct row_batch *b);

#endif
