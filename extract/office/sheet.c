#include "extract/office/sheet.h"

#include "base/scan.h"

#include <assert.h>

#define TEXT_BYTES_MAX (256u << 20)
#define HELD_ROWS_MAX 4096
#define HELD_BYTES_MAX (4u << 20)
#define SIDES_MAX 16 /* tables side by side */

static struct sheet_area rows_from(struct sheet_area area, size_t row)
{
    assert(row <= area.len);
    return (struct sheet_area){ area.rows + row, area.len - row, area.left, area.right };
}

/* --- writing ---------------------------------------------------------------------------------- */

static bool is_sound(struct sheet *s)
{
    if (s->failed == SHOAL_OK) {
        s->failed = s->text.failed != SHOAL_OK ? s->text.failed : s->slices.failed;
    }
    return s->failed == SHOAL_OK;
}

/* A row that is in no table: a title or a remark. */
static void write_alone(struct sheet *s, struct sheet_area area)
{
    s->text.len = 0;
    for (size_t i = area.left; i < area.right && i < area.rows->len; i++) {
        const struct sheet_cell *cell = &area.rows->cells[i];
        if (cell->content != SHEET_EMPTY && !cell->is_merged) {
            buf_append_str(&s->text, s->text.len == 0                       ? ""
                                     : s->text.data[s->text.len - 1] == ':' ? " "
                                                                            : " | ");
            buf_append_slice(&s->text, line_trim(cell->text));
        }
    }
    markup_line(s->out, area.rows->number);
    markup_paragraph(s->out, buf_slice(&s->text));
}

/* A merged cell says its text once in a row. */
static void write_row(struct sheet *s, struct sheet_area area, size_t row)
{
    const size_t end = sheet_layout__extent(area, row).end;
    s->slices.len = 0;
    for (size_t i = s->left; i < end; i++) {
        const struct sheet_cell *cell = &area.rows[row].cells[i];
        const struct slice text = cell->is_merged ? slice_make(NULL, 0) : cell->text;
        buf_append(&s->slices, &text, sizeof(text));
    }
    if (is_sound(s) && s->slices.len > 0) {
        markup_line(s->out, area.rows[row].number);
        markup_row(s->out, (const void *)s->slices.data, s->slices.len / sizeof(struct slice));
    }
}

/* A name above other names holds for the empty cells on its right too, merged or not, as long as
 * the row below has names and the row above has no new one. */
static struct slice name_at(const struct sheet *s, struct sheet_area area, size_t row,
                            size_t column)
{
    const struct sheet_row *names = &area.rows[row];
    size_t i = column;
    while (row + 1 < s->table.heads && i > s->table.first + 1 && i + SIDES_MAX > column &&
           sheet_layout__cell(names, i)->content == SHEET_EMPTY &&
           sheet_layout__cell(names + 1, i)->content != SHEET_EMPTY &&
           sheet_layout__cell(names + 1, i - 1)->content != SHEET_EMPTY &&
           !sheet_layout__cell(names, i - 1)->is_merged &&
           (row == 0 || sheet_layout__cell(names - 1, i)->content == SHEET_EMPTY ||
            sheet_layout__cell(names - 1, i)->is_merged)) {
        i--;
    }
    return line_trim(sheet_layout__cell(names, i)->text);
}

/* "2024" above "Q1" and "Q2" gives "2024 Q1" and "2024 Q2". */
static void begin_table(struct sheet *s, struct sheet_area area)
{
    s->text.len = 0;
    s->slices.len = 0;
    for (size_t i = s->left; s->table.heads > 0 && i < s->table.end; i++) {
        const size_t begin = s->text.len;
        struct slice above = slice_make(NULL, 0);
        for (size_t row = 0; row < s->table.heads; row++) {
            const struct slice name = name_at(s, area, row, i);
            if (name.len > 0 && !slice_equal(name, above)) {
                buf_append_str(&s->text, s->text.len > begin ? " " : "");
                buf_append_slice(&s->text, name);
                above = name;
            }
        }
        const struct slice name = { .len = s->text.len - begin }; /* the text may still move */
        buf_append(&s->slices, &name, sizeof(name));
    }
    struct slice *names = (void *)s->slices.data;
    const size_t len = is_sound(s) ? s->slices.len / sizeof(*names) : 0;
    for (size_t i = 0, at = 0; i < len; at += names[i++].len) {
        names[i] = buf_part(&s->text, at, names[i].len);
    }
    markup_line(s->out, area.rows->number);
    markup_table_begin(s->out, slice_make(NULL, 0), names, len);
    s->in_table = true;
}

/* --- tables in a sheet ------------------------------------------------------------------------ */

/* Writes the table that is open or begins here, as far as it stands before the row `stop`. Rows
 * from there on are only looked at. Returns the rows that are written. */
static size_t write_table(struct sheet *s, struct sheet_area area, size_t stop)
{
    const size_t first = s->in_table ? 0 : s->table.heads;
    const size_t end = sheet_layout__end(area, s->in_table ? 0 : first + 1, &s->table);
    const bool is_whole = end < stop || stop == area.len;
    if (!s->in_table) {
        s->left = is_whole ? area.right : area.left;
        for (size_t row = 0; row < end && is_whole; row++) {
            const size_t column = sheet_layout__extent(area, row).first;
            s->left = column < s->left ? column : s->left;
        }
        begin_table(s, area);
    }
    size_t row = first;
    for (; row < end && row < stop; row++) {
        write_row(s, area, row);
    }
    if (is_whole) {
        markup_table_end(s->out);
        s->in_table = false;
    }
    return row;
}

static size_t write_area(struct sheet *s, struct sheet_area area, size_t stop, unsigned sides);

static bool write_sides(struct sheet *s, struct sheet_area band, unsigned sides)
{
    const size_t column = sides < SIDES_MAX ? sheet_layout__split(band) : 0;
    if (column == 0) {
        return false;
    }
    (void)write_area(s, (struct sheet_area){ band.rows, band.len, band.left, column }, band.len,
                     SIDES_MAX);
    (void)write_area(s, (struct sheet_area){ band.rows, band.len, column, band.right }, band.len,
                     sides + 1);
    return true;
}

static size_t write_area(struct sheet *s, struct sheet_area area, size_t stop, unsigned sides)
{
    size_t row = 0;
    size_t band_end = 0; /* of the rows without a blank one between them that were looked at */
    while (row < stop && is_sound(s)) {
        const struct sheet_area rest = rows_from(area, row);
        const size_t filled = sheet_layout__extent(rest, 0).filled;
        if (!s->in_table && row >= band_end && filled > 1) {
            for (band_end = row + 1; band_end < area.len && area.rows[band_end].blanks == 0;) {
                band_end++;
            }
            const struct sheet_area band = { rest.rows, band_end - row, area.left, area.right };
            if (band_end <= stop && write_sides(s, band, sides)) {
                row = band_end;
                continue;
            }
        }
        if (s->in_table || (filled > 0 && sheet_layout__begin(rest, &s->table))) {
            row += write_table(s, rest, stop - row);
        } else {
            write_alone(s, rest);
            row++;
        }
    }
    return row;
}

/* --- holding rows back ------------------------------------------------------------------------ */

/* `is_hidden` has a flag for each column, or is NULL. */
static void hold(struct sheet *s, struct sheet_row row, const bool *is_hidden)
{
    struct sheet_cell *cells = arena_array(&s->cells, row.len, sizeof(*cells));
    size_t len = 0;
    for (size_t i = 0; cells != NULL && i < row.len; i++) {
        struct sheet_cell cell = row.cells[i];
        if (is_hidden != NULL && is_hidden[i]) {
            continue;
        }
        cell.is_merged = cell.is_merged && len > 0 && slice_equal(cells[len - 1].text, cell.text);
        if (cell.is_merged) {
            cell.text = cells[len - 1].text;
        } else if (cell.text.len > 0) {
            cell.text.data = arena_strndup(&s->cells, cell.text.data, cell.text.len);
            s->held_bytes += cell.text.len;
        }
        if (cell.text.len > 0 && cell.text.data == NULL) {
            cells = NULL;
            break;
        }
        cell.content = sheet_layout__content(&cell);
        cells[len++] = cell;
    }
    row.cells = cells;
    row.len = len;
    s->held_bytes += len * sizeof(*cells);
    if (cells == NULL || buf_append(&s->rows, &row, sizeof(row)) != SHOAL_OK) {
        s->failed = SHOAL_ENOMEM;
    }
}

static struct sheet_area held_rows(const struct sheet *s)
{
    return (struct sheet_area){ (const void *)s->rows.data, s->rows.len / sizeof(struct sheet_row),
                                0, SHEET_COLUMNS_MAX };
}

/* Writes all but the rows that decisions look ahead to, and moves these to a new arena. */
static void make_room(struct sheet *s)
{
    const struct sheet_area area = held_rows(s);
    struct arena old = s->cells;
    size_t row = write_area(s, area, area.len - SHEET_LOOKAHEAD, 0);
    arena_init(&s->cells, TEXT_BYTES_MAX);
    s->rows.len = 0;
    s->held_bytes = 0;
    for (; row < area.len && s->failed == SHOAL_OK; row++) {
        hold(s, area.rows[row], NULL);
    }
    arena_release(&old);
}

void sheet__warn_hidden(struct markup *out)
{
    markup_warn(out, "hidden sheets are left out: unhide them to have them read");
}

void sheet__begin(struct sheet *s, struct markup *out, struct slice name)
{
    memset(s, 0, sizeof(*s));
    s->out = out;
    arena_init(&s->cells, TEXT_BYTES_MAX);
    buf_init(&s->rows, HELD_ROWS_MAX * sizeof(struct sheet_row));
    buf_init(&s->text, TEXT_BYTES_MAX);
    buf_init(&s->slices, SHEET_COLUMNS_MAX * sizeof(struct slice));
    markup_line(out, 0);
    markup_heading(out, 1, name);
}

void sheet__hide_columns(struct sheet *s, size_t first, size_t last)
{
    for (size_t i = first; i <= last && i < SHEET_COLUMNS_MAX; i++) {
        s->is_hidden[i] = true;
    }
}

void sheet__row(struct sheet *s, uint32_t number, bool is_hidden, const struct sheet_cell *cells,
                size_t len)
{
    assert(len <= SHEET_COLUMNS_MAX);
    struct sheet_row row = { .cells = cells,
                             .number = number,
                             .blanks = number > s->last ? number - s->last - 1 : 0 };
    for (size_t i = 0; i < len; i++) {
        if (!line_is_blank(cells[i].text)) {
            const bool is_shown = !is_hidden && !s->is_hidden[i];
            s->has_hidden_text = s->has_hidden_text || (!is_shown && !cells[i].is_merged);
            row.len = is_shown ? i + 1 : row.len;
        }
    }
    s->last += is_hidden;
    if (row.len == 0 || s->failed != SHOAL_OK) {
        return;
    }
    s->last = number;
    hold(s, row, s->is_hidden);
    const size_t held = held_rows(s).len;
    if (held == HELD_ROWS_MAX || (held > 2 * SHEET_LOOKAHEAD && s->held_bytes > HELD_BYTES_MAX)) {
        make_room(s);
    }
}

enum shoal_err sheet__end(struct sheet *s)
{
    (void)write_area(s, held_rows(s), held_rows(s).len, 0);
    if (s->in_table) {
        markup_table_end(s->out);
    }
    if (s->has_hidden_text) {
        markup_warn(s->out, "hidden rows or columns are left out: unhide them to have them read");
    }
    markup_line(s->out, 0);
    const enum shoal_err rc = is_sound(s) ? SHOAL_OK : s->failed;
    arena_release(&s->cells);
    buf_release(&s->rows);
    buf_release(&s->text);
    buf_release(&s->slices);
    return rc;
}
