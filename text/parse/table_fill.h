/* Table fill: a group that is named only in its first row is given to the rows below.
 *
 *     Bridge | Survey   | 11
 *            | Drawings | 22      belongs to Bridge
 *     School | Meeting  | 40
 *
 * Such a column stands at the left of one that names each row, and has no name twice. A column that
 * merely lacks some cells repeats its values, or has few gaps. But it need not, so the cells are
 * guessed unless the groups have subtotals, are periods, or all begin with the same item.
 *
 * Private to table_writer.c. Threads: one. */
#ifndef SHOAL_TEXT_PARSE_TABLE_FILL_H
#define SHOAL_TEXT_PARSE_TABLE_FILL_H

#include "text/table_totals.h"

#define FILL_COLUMNS_MAX 4
#define TABLE_REPEAT_BYTES_MAX 200 /* A longer cell is not repeated in other rows. */

/* It begins zeroed. The first batch decides which columns have groups. */
struct table_fill {
    bool is_decided;
    size_t len;
    struct filled_column {
        uint32_t column;
        bool is_guessed;
        struct document_cell cell; /* of the group under way; its slices lie in `room` */
        char room[2][TABLE_REPEAT_BYTES_MAX];
    } list[FILL_COLUMNS_MAX];
};

/* Adds cells to typed rows. They lie in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err table_fill__down(struct table_fill *f, const struct row_batch *b,
                                                 struct arena *arena);

#endif
