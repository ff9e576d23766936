/* Edge table: a table whose cells know their left and right edges but not their columns, as in .doc
 * and .ppt files.
 *
 * The row with the most cells gives the columns. A cell of a shorter row covers those whose middles
 * lie between its edges. Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_EDGE_TABLE_H
#define SHOAL_EXTRACT_OFFICE_EDGE_TABLE_H

#include "base/buf.h"
#include "extract/grid.h"

#include <stdint.h>

struct edge_cell {
    size_t begin; /* in the text */
    size_t len;
    int64_t row; /* any number that is the same for the cells of a row, and grows */
    int64_t left;
    int64_t right;
    enum grid_cell kind;
};

struct edge_table {
    struct buf text;
    struct buf cells; /* of struct edge_cell; a reader may change them */
};

/* Allocates nothing. */
void edge_table__init(struct edge_table *t);
void edge_table__release(struct edge_table *t);
/* In any order. `begin` and `len` of the cell are set here. */
void edge_table__add(struct edge_table *t, struct edge_cell cell, struct slice text);
/* Moves the cells into the grid. `gap` is the kind for columns that no cell of a row covers.
 * SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err edge_table__move(struct edge_table *t, enum grid_cell gap,
                                                 struct grid *grid);

#endif
