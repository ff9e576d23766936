#include "extract/grid.h"

#include "base/scan.h"

#include <assert.h>
#include <stdbool.h>

#define TEXT_BYTES_MAX (256u << 20)
#define HEADER_ROWS_MAX 4
#define NAME_BYTES_MAX 100 /* longer than the name of a column is */

struct cell {
    size_t
        begin; /* in the text; of a cell that belongs to the one above, where that one's stands */
    size_t len;
    bool is_left; /* GRID_LEFT */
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

/* --- what stands in a cell -------------------------------------------------------------------- */

/* A cell that was merged with its left neighbour says the same in a header, and nothing elsewhere:
 * once in a row is enough. */
static struct slice text_at(const struct grid *g, size_t row, size_t column, bool is_header)
{
    const struct cell *cell = cell_at(g, row, column);
    while (cell != NULL && cell->is_left && is_header && column > 0) {
        cell = cell_at(g, row, --column);
    }
    return cell == NULL || cell->is_left ? slice_make(NULL, 0)
                                         : buf_part(&g->text, cell->begin, cell->len);
}

static bool is_number(struct slice text)
{
    size_t digits = 0;
    size_t letters = 0;
    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = (unsigned char)text.data[i];
        digits += c >= '0' && c <= '9';
        letters += (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
    }
    return digits > letters;
}

/* "2024" is a number, and a good name of a column. */
static bool is_year(struct slice text)
{
    return text.len == 4 && (memcmp(text.data, "19", 2) == 0 || memcmp(text.data, "20", 2) == 0) &&
           is_number(text);
}

/* Names of columns: words, short, all there but perhaps that of the first. With two columns the
 * first row names them only if numbers follow in the second: else it is as likely a list of pairs.
 */
static bool looks_like_header(const struct grid *g, size_t first, size_t columns)
{
    for (size_t i = 0; i < columns; i++) {
        struct slice text = text_at(g, first, i, true);
        if ((text.len == 0 && i > 0) || text.len > NAME_BYTES_MAX ||
            (is_number(text) && !is_year(text))) {
            return false;
        }
    }
    size_t numbers = 0;
    size_t rows = rows_len(g) - first - 1;
    for (size_t row = first + 1; row < rows_len(g); row++) {
        numbers += is_number(text_at(g, row, columns - 1, false));
    }
    return columns > 2 || 2 * numbers >= rows;
}

static size_t count_merged(const struct grid *g, size_t row)
{
    size_t merged = 0;
    for (size_t i = 0; i < row_len(g, row); i++) {
        merged += cell_at(g, row, i)->is_left;
    }
    return merged;
}

/* Quarters under merged years go on with the names, and so do units: "(kg)" above numbers. */
static bool has_more_names(const struct grid *g, size_t row, size_t columns)
{
    size_t parts = 0;
    size_t units = 0;
    for (size_t i = 1; i < columns; i++) {
        const struct slice text = text_at(g, row, i, false);
        const struct cell *above = cell_at(g, row - 1, i);
        if (is_number(text) && !is_year(text)) {
            return false;
        }
        parts += text.len > 0 && above != NULL && above->is_left;
        units += text.len > 0 && !is_number(text) && is_number(text_at(g, row + 1, i, false));
    }
    const struct slice label = text_at(g, row, 0, false);
    return parts > 0 ||
           (units > 0 && (label.len == 0 || slice_equal(label, text_at(g, row - 1, 0, false))));
}

/* --- writing ---------------------------------------------------------------------------------- */

static void write_paragraphs(const struct grid *g, struct markup *out)
{
    for (size_t row = 0; row < rows_len(g); row++) {
        for (size_t i = 0; i < row_len(g, row); i++) {
            markup_paragraph(out, text_at(g, row, i, false));
        }
    }
}

/* "2024" above "Q1" and "Q2" gives "2024 Q1" and "2024 Q2". */
static enum shoal_err begin_table(const struct grid *g, struct markup *out, struct slice name,
                                  size_t first, size_t header_rows, size_t columns)
{
    struct buf text;
    struct slice names[GRID_COLUMNS_MAX];
    size_t ends[GRID_COLUMNS_MAX];
    assert(columns <= GRID_COLUMNS_MAX);
    buf_init(&text, TEXT_BYTES_MAX);
    for (size_t i = 0; i < columns; i++) {
        size_t begin = text.len;
        struct slice last = slice_make(NULL, 0);
        for (size_t row = first; row < first + header_rows; row++) {
            struct slice more = text_at(g, row, i, true);
            if (more.len == 0 || slice_equal(more, last)) {
                continue;
            }
            if (text.len > begin) {
                buf_append_char(&text, ' ');
            }
            buf_append_slice(&text, more);
            last = more;
        }
        ends[i] = text.len;
    }
    enum shoal_err rc = text.failed;
    for (size_t i = 0; i < columns && rc == SHOAL_OK; i++) {
        size_t begin = i == 0 ? 0 : ends[i - 1];
        names[i] = buf_part(&text, begin, ends[i] - begin);
    }
    if (rc != SHOAL_OK) {
        goto done;
    }
    markup_table_begin(out, name, names, header_rows == 0 ? 0 : columns);
done:
    buf_release(&text);
    return rc;
}

static void write_row(const struct grid *g, struct markup *out, size_t row)
{
    struct slice cells[GRID_COLUMNS_MAX];
    size_t len = 0;
    for (size_t i = 0; i < row_len(g, row); i++) {
        cells[i] = text_at(g, row, i, false);
        len = cells[i].len > 0 ? i + 1 : len;
    }
    if (len > 0) {
        markup_row(out, cells, len);
    }
}

static enum shoal_err write(const struct grid *g, struct markup *out, struct slice name,
                            size_t header_rows)
{
    size_t columns = 0;
    for (size_t row = 0; row < rows_len(g); row++) {
        for (size_t i = columns; i < row_len(g, row); i++) {
            columns = text_at(g, row, i, true).len > 0 ? i + 1 : columns;
        }
    }
    if (columns < 2 || rows_len(g) < 2) {
        write_paragraphs(g, out);
        return SHOAL_OK;
    }
    /* One cell over all columns is the table's title. */
    size_t first = rows_len(g) > 2 && count_merged(g, 0) + 1 == columns;
    name = first == 1 ? text_at(g, 0, 0, false) : name;
    const bool may_grow = header_rows == GRID_LOOK || header_rows == 1;
    if (header_rows == GRID_LOOK) {
        header_rows = looks_like_header(g, first, columns);
    }
    while (may_grow && header_rows > 0 && header_rows < HEADER_ROWS_MAX &&
           rows_len(g) > first + header_rows + 1 &&
           has_more_names(g, first + header_rows, columns)) {
        header_rows++;
    }
    header_rows = header_rows < rows_len(g) - first ? header_rows : 1;
    enum shoal_err rc = begin_table(g, out, name, first, header_rows, columns);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t row = first + header_rows; row < rows_len(g); row++) {
        write_row(g, out, row);
    }
    markup_table_end(out);
    return SHOAL_OK;
}

enum shoal_err grid__write(struct grid *g, struct markup *out, struct slice name,
                           size_t header_rows)
{
    enum shoal_err rc = failure(g);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = write(g, out, name, header_rows);
done:
    buf_reset(&g->text);
    buf_reset(&g->cells);
    buf_reset(&g->rows);
    return rc;
}
