#include "extract/grid.h"

#include "base/scan.h"

#include <assert.h>
#include <stdbool.h>

#define TEXT_BYTES_MAX (256u << 20)

struct cell {
    size_t
        begin; /* in the text; of a cell that belongs to the one above, where that one's stands */
    size_t len;
    bool is_left;  /* GRID_LEFT */
    bool is_above; /* GRID_ABOVE */
};

void grid__init(struct grid *g)
{
    buf_init(&g->text, TEXT_BYTES_MAX);
    buf_init(&g->cells, TEXT_BYTES_MAX);
    buf_init(&g->rows, TEXT_BYTES_MAX);
}

void grid__release(struct grid *g)
{
    buf_release(&g->text);
    buf_release(&g->cells);
    buf_release(&g->rows);
}

static size_t rows_len(const struct grid *g)
{
    return g->rows.len / sizeof(struct grid_row);
}

static size_t first_cell(const struct grid *g, size_t row)
{
    const struct grid_row *rows = (const void *)g->rows.data;
    return row < rows_len(g) ? rows[row].first : g->cells.len / sizeof(struct cell);
}

static size_t row_len(const struct grid *g, size_t row)
{
    return first_cell(g, row + 1) - first_cell(g, row);
}

static struct cell *cell_at(const struct grid *g, size_t row, size_t column)
{
    struct cell *cells = (void *)g->cells.data;
    return column < row_len(g, row) ? &cells[first_cell(g, row) + column] : NULL;
}

static enum shoal_err failure(const struct grid *g)
{
    return g->text.failed != SHOAL_OK    ? g->text.failed
           : g->cells.failed != SHOAL_OK ? g->cells.failed
                                         : g->rows.failed;
}

void grid__row(struct grid *g)
{
    const struct grid_row row = { .first = g->cells.len / sizeof(struct cell) };
    buf_append(&g->rows, &row, sizeof(row));
}

void grid__cell(struct grid *g, enum grid_cell kind, struct slice text)
{
    if (rows_len(g) == 0) { /* a damaged file may have a cell in no row */
        grid__row(g);
    }
    size_t row = rows_len(g) - 1;
    if (failure(g) != SHOAL_OK || row_len(g, row) == GRID_COLUMNS_MAX) {
        return;
    }
    text = line_trim(text);
    struct cell cell = { .begin = g->text.len, .len = text.len, .is_left = kind == GRID_LEFT };
    const struct cell *above = row == 0 ? NULL : cell_at(g, row - 1, row_len(g, row));
    if (kind == GRID_ABOVE && above != NULL) {
        cell = *above;
        cell.is_above = true;
    } else if (buf_append_slice(&g->text, text) != SHOAL_OK) {
        return;
    }
    buf_append(&g->cells, &cell, sizeof(cell));
}

void grid__append(struct grid *g, size_t column, struct slice text)
{
    if (failure(g) != SHOAL_OK) {
        return;
    }
    assert(rows_len(g) > 0);
    size_t row = rows_len(g) - 1;
    while (row_len(g, row) <= column && failure(g) == SHOAL_OK && column < GRID_COLUMNS_MAX) {
        grid__cell(g, GRID_TEXT, slice_make(NULL, 0));
    }
    struct cell *cell = cell_at(g, row, column);
    text = line_trim(text);
    if (cell == NULL || text.len == 0) {
        return;
    }
    size_t begin = g->text.len;
    if (cell->len > 0) { /* its text is copied behind that of the others */
        if (buf_reserve(&g->text, cell->len + 1 + text.len) != SHOAL_OK) {
            return;
        }
        buf_append(&g->text, g->text.data + cell->begin, cell->len);
        buf_append_char(&g->text, ' ');
    }
    if (buf_append_slice(&g->text, text) == SHOAL_OK) {
        cell->begin = begin;
        cell->len = g->text.len - begin;
    }
}

/* --- writing ---------------------------------------------------------------------------------- */

static struct slice text_at(const struct grid *g, size_t row, size_t column)
{
    const struct cell *cell = cell_at(g, row, column);
    return cell->is_left ? slice_make(NULL, 0) : buf_part(&g->text, cell->begin, cell->len);
}

static void write_paragraphs(const struct grid *g, struct markup *out)
{
    for (size_t row = 0; row < rows_len(g); row++) {
        for (size_t i = 0; i < row_len(g, row); i++) {
            markup_paragraph(out, text_at(g, row, i));
        }
    }
}

static void write(const struct grid *g, struct markup *out, struct slice name, size_t header_rows)
{
    bool has_columns = false;
    for (size_t row = 0; row < rows_len(g); row++) {
        for (size_t i = 1; i < row_len(g, row); i++) {
            has_columns = has_columns || text_at(g, row, i).len > 0;
        }
    }
    if (!has_columns || rows_len(g) < 2) {
        write_paragraphs(g, out);
        return;
    }
    const size_t marked = header_rows == GRID_LOOK    ? 0
                          : header_rows < rows_len(g) ? header_rows
                                                      : 1;
    markup_table_open(out,
                      &(struct input_table){ .caption = name,
                                             .prior = header_rows == 0 ? HEAD_RARE : HEAD_COMMON });
    for (size_t row = 0; row < rows_len(g); row++) {
        struct input_cell cells[GRID_COLUMNS_MAX];
        for (size_t i = 0; i < row_len(g, row); i++) {
            cells[i] = (struct input_cell){ .text = text_at(g, row, i),
                                            .is_merged = cell_at(g, row, i)->is_left,
                                            .is_carried = cell_at(g, row, i)->is_above };
        }
        markup_table_row(
            out,
            &(struct input_row){ .cells = cells, .len = row_len(g, row), .is_head = row < marked });
    }
    markup_table_end(out);
}

enum shoal_err grid__write(struct grid *g, struct markup *out, struct slice name,
                           size_t header_rows)
{
    const enum shoal_err rc = failure(g);
    if (rc == SHOAL_OK) {
        write(g, out, name, header_rows);
    }
    buf_reset(&g->text);
    buf_reset(&g->cells);
    buf_reset(&g->rows);
    return rc;
}
