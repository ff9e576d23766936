#include "extract/office/edge_table.h"

#include <stdlib.h>

#define TEXT_BYTES_MAX (256u << 20)

void edge_table__init(struct edge_table *t)
{
    buf_init(&t->text, TEXT_BYTES_MAX);
    buf_init(&t->cells, TEXT_BYTES_MAX);
}

void edge_table__release(struct edge_table *t)
{
    buf_release(&t->text);
    buf_release(&t->cells);
}

void edge_table__add(struct edge_table *t, struct edge_cell cell, struct slice text)
{
    cell.begin = t->text.len;
    cell.len = text.len;
    if (buf_append_slice(&t->text, text) == SHOAL_OK &&
        buf_append_char(&t->text, '\n') == SHOAL_OK) {
        buf_append(&t->cells, &cell, sizeof(cell));
    }
}

/* The newline behind each text makes `begin` tell the order in which the cells were added. */
static int compare_cells(const void *a, const void *b)
{
    const struct edge_cell *p = a;
    const struct edge_cell *q = b;
    return p->row != q->row     ? (p->row > q->row) - (p->row < q->row)
           : p->left != q->left ? (p->left > q->left) - (p->left < q->left)
                                : (p->begin > q->begin) - (p->begin < q->begin);
}

struct edge_row {
    const struct edge_cell *cells;
    size_t len;
};

static struct edge_row row_at(const struct edge_cell *cells, size_t len, size_t first)
{
    struct edge_row row = { cells + first, 1 };
    while (first + row.len < len && cells[first + row.len].row == cells[first].row) {
        row.len++;
    }
    return row;
}

static int64_t middle(const struct edge_cell *cell)
{
    return (cell->left + cell->right) / 2;
}

static void move_row(const struct edge_table *t, struct edge_row row, struct edge_row columns,
                     enum grid_cell gap, struct grid *grid)
{
    const struct slice none = slice_make(NULL, 0);
    size_t spare = columns.len > GRID_COLUMNS_MAX ? 0 : columns.len - row.len; /* columns */
    size_t column = 0;
    grid__row(grid);
    for (const struct edge_cell *cell = row.cells; cell < row.cells + row.len; cell++) {
        for (; spare > 0 && middle(&columns.cells[column]) < cell->left; spare--, column++) {
            grid__cell(grid, gap, none);
        }
        grid__cell(grid, cell->kind, buf_part(&t->text, cell->begin, cell->len));
        for (column++; spare > 0 && middle(&columns.cells[column]) < cell->right; column++) {
            grid__cell(grid, GRID_LEFT, none);
            spare--;
        }
    }
    for (; spare > 0; spare--) {
        grid__cell(grid, gap, none);
    }
}

enum shoal_err edge_table__move(struct edge_table *t, enum grid_cell gap, struct grid *grid)
{
    struct edge_cell *cells = (void *)t->cells.data;
    const size_t len = t->cells.len / sizeof(*cells);
    struct edge_row columns = { cells, 0 };
    if (len > 0) {
        qsort(cells, len, sizeof(*cells), compare_cells);
    }
    for (size_t i = 0; i < len;) {
        const struct edge_row row = row_at(cells, len, i);
        columns = row.len > columns.len ? row : columns;
        i += row.len;
    }
    for (size_t i = 0; i < len;) {
        const struct edge_row row = row_at(cells, len, i);
        move_row(t, row, columns, gap, grid);
        i += row.len;
    }
    const enum shoal_err rc = t->text.failed != SHOAL_OK ? t->text.failed : t->cells.failed;
    buf_reset(&t->text);
    buf_reset(&t->cells);
    return rc;
}
