/* Grid: a table that is gathered cell by cell and then written.
 *
 * A cell that is merged downwards says its text again in each row.
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_GRID_H
#define SHOAL_EXTRACT_GRID_H

#include "base/buf.h"
#include "base/slice.h"
#include "extract/markup.h"

#include <stddef.h>
#include <stdint.h>

#define GRID_COLUMNS_MAX 1024 /* cells beyond are left out */

enum grid_cell {
    GRID_TEXT,
    GRID_LEFT,  /* belongs to the cell on its left */
    GRID_ABOVE, /* belongs to the cell above */
};

struct grid_row {
    size_t first; /* number of its first cell */
};

struct grid {
    struct buf text;
    struct buf cells; /* of struct cell */
    struct buf rows;  /* of struct grid_row */
};

/* Allocates nothing. */
void grid__init(struct grid *g);
void grid__release(struct grid *g);
/* Begins the next row. The first cell wants one. */
void grid__row(struct grid *g);
void grid__cell(struct grid *g, enum grid_cell kind, struct slice text);
/* Appends to the cell of this column in the last row, behind a blank; adds cells up to it. */
void grid__append(struct grid *g, size_t column, struct slice text);

#define GRID_LOOK SIZE_MAX /* The source marks no head, but there may be one. */

/* Writes it and empties the grid. A table of one column or row is written as paragraphs.
 * SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err grid__write(struct grid *g, struct markup *out, struct slice name,
                                            size_t header_rows);

#endif
