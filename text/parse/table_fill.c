#include "text/parse/table_fill.h"

#include <string.h>

#define RECENT_NAMES 16

struct column_runs {
    size_t rows, names;
    size_t followed; /* names with a gap below them */
    size_t summed;   /* gaps with a total below them */
    size_t restarts; /* names beside which the same cell stands as beside the first */
    bool is_broken;  /* A name comes twice, or a gap has no name above it. */
};

static const struct document_cell *cell_in(const struct typed_row *row, uint32_t column)
{
    for (size_t i = 0; i < row->len && row->cells[i].column <= column; i++) {
        if (row->cells[i].column == column) {
            return &row->cells[i];
        }
    }
    return NULL;
}

static struct column_runs count_runs(const struct row_batch *b, uint32_t column)
{
    struct column_runs runs = { .rows = 0 };
    struct slice recent[RECENT_NAMES];
    size_t seen = 0; /* names within the outer group */
    size_t gaps = 0;
    const struct document_cell *first = NULL;
    for (const struct typed_row *row = b->rows; row < b->rows + b->len; row++) {
        if (row->kind != ROW_DATA) {
            runs.summed += row->kind == ROW_TOTAL && gaps > 0;
            seen = row->kind == ROW_GROUP ? 0 : seen;
            continue;
        }
        const struct document_cell *cell = cell_in(row, column);
        seen = row->cells->column < column ? 0 : seen;
        runs.rows++;
        if (cell == NULL) {
            runs.is_broken |= seen == 0;
            runs.followed += gaps++ == 0;
            continue;
        }
        for (size_t i = 0; i < seen && i < RECENT_NAMES; i++) {
            runs.is_broken |= slice_equal(recent[i], cell->text);
        }
        runs.is_broken |= cell->text.len > TABLE_REPEAT_BYTES_MAX;
        recent[seen++ % RECENT_NAMES] = cell->text;
        const struct document_cell *beside = cell_in(row, column + 1);
        first = runs.names++ == 0 ? beside : first;
        runs.restarts += first != NULL && beside != NULL && slice_equal(first->text, beside->text);
        gaps = 0;
    }
    return runs;
}

static void find_columns(struct table_fill *f, const struct row_batch *b)
{
    size_t len = 0;
    for (uint32_t c = 0; c < b->columns_len && c < 2 * FILL_COLUMNS_MAX; c++) {
        const struct document_column *column = &b->columns[c];
        const struct column_runs runs = count_runs(b, c);
        const size_t gaps = runs.rows - runs.names;
        if (runs.names == 0) {
            continue;
        }
        if (column->type != CELL_TEXT &&
            (column->role == COLUMN_AMOUNT || column->role == COLUMN_RATE)) {
            return;
        }
        if (runs.is_broken || len == FILL_COLUMNS_MAX || 4 * gaps < runs.rows ||
            (runs.followed < 2 && 2 * gaps < runs.rows)) {
            f->len = 10 * gaps <= runs.rows ? len : 0;
            return;
        }
        const bool is_outline = column->role == COLUMN_PERIOD || runs.restarts == runs.names;
        f->list[len].column = c;
        f->list[len++].is_guessed = runs.summed < 2 &&
                                    (!is_outline || runs.followed < 2 || 2 * gaps < runs.rows);
    }
}

static struct slice copy_to(char *room, struct slice text)
{
    return text.len == 0 ? text : slice_make(memcpy(room, text.data, text.len), text.len);
}

static void remember(struct filled_column *to, const struct document_cell *cell)
{
    to->cell = (struct document_cell){ .column = to->column };
    if (cell != NULL && cell->text.len <= TABLE_REPEAT_BYTES_MAX &&
        cell->value.len <= TABLE_REPEAT_BYTES_MAX) {
        to->cell.type = cell->type;
        to->cell.text = copy_to(to->room[0], cell->text);
        to->cell.value = copy_to(to->room[1], cell->value);
        to->cell.is_guessed = cell->is_guessed || to->is_guessed;
    }
}

/* Puts the first `len` groups before the row's cells. */
static bool prepend(const struct table_fill *f, size_t len, struct typed_row *row,
                    struct arena *arena)
{
    struct document_cell *cells = arena_array(arena, len + row->len, sizeof(*cells));
    if (cells == NULL) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        cells[i] = f->list[i].cell;
        cells[i].text.data = arena_strndup(arena, f->list[i].room[0], cells[i].text.len);
        cells[i].value.data = arena_strndup(arena, f->list[i].room[1], cells[i].value.len);
        if (cells[i].text.data == NULL || cells[i].value.data == NULL) {
            return false;
        }
    }
    memcpy(cells + len, row->cells, row->len * sizeof(*cells));
    row->cells = cells;
    row->len += len;
    return true;
}

enum shoal_err table_fill__down(struct table_fill *f, const struct row_batch *b,
                                struct arena *arena)
{
    if (!f->is_decided) {
        find_columns(f, b);
        f->is_decided = true;
    }
    for (struct typed_row *row = b->rows; f->len > 0 && row < b->rows + b->len; row++) {
        size_t len = 0;
        while (len < f->len && f->list[len].column < row->cells->column &&
               f->list[len].cell.text.len > 0) {
            len++;
        }
        for (size_t i = len; i < f->len; i++) {
            remember(&f->list[i], row->kind == ROW_DATA ? cell_in(row, f->list[i].column) : NULL);
        }
        if (row->kind == ROW_DATA && len > 0 && !prepend(f, len, row, arena)) {
            return SHOAL_ENOMEM;
        }
    }
    return SHOAL_OK;
}
