/* Sheet: the rows of a spreadsheet as tables with the names of their columns.
 *
 * A sheet is no table: it may have titles above one, several below each other, and rows left blank.
 * A table begins with the first row that has two cells; whether this names the columns is seen by
 * the row behind it. So one row is held back, and the rest written as it comes.
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_SHEET_H
#define SHOAL_EXTRACT_OFFICE_SHEET_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "extract/markup.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SHEET_COLUMNS_MAX 16384 /* as many as Excel has */

struct sheet_cell {
    struct slice text;
    bool is_number;
    bool is_bold;
    bool is_merged; /* with its left neighbour, whose text it has */
};

struct sheet {
    struct markup *out;
    /* The row held back; its texts lie in `text`. */
    struct buf text;
    struct buf cells;
    uint32_t held;  /* its number, from 1; 0: there is none */
    bool is_joined; /* of two rows of names */
    uint32_t last;  /* number of the last row that was not empty */
    bool in_table;
    bool has_numbers; /* the table that is written */
};

void sheet__begin(struct sheet *sheet, struct markup *out, struct slice name);
/* number: from 1, ascending. The cells stay the caller's. */
void sheet__row(struct sheet *sheet, uint32_t number, const struct sheet_cell *cells, size_t len);
/* Writes what is left, and releases. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err sheet__end(struct sheet *sheet);

#endif
