#include "extract/markup/rst_rows.h"

#include "base/scan.h"
#include "extract/markup/rst_cell.h"

#define CELL_BYTES_MAX (1u << 20)

void rst_rows__init(struct rst_rows *t, struct paragraph *p, size_t columns)
{
    *t = (struct rst_rows){ .len = columns, .joint = "\n", .paragraph = p };
    buf_init(&t->joined, CELL_BYTES_MAX);
    for (size_t i = 0; i < RST_COLUMNS_MAX; i++) {
        buf_init(&t->cells[i], CELL_BYTES_MAX);
        buf_init(&t->shown[i], 2 * CELL_BYTES_MAX);
    }
}

void rst_rows__add(struct rst_rows *t, size_t column, size_t indent, struct slice line)
{
    column = column < RST_COLUMNS_MAX ? column : RST_COLUMNS_MAX - 1;
    struct buf *cell = &t->cells[column];
    if (cell->len == 0 && line_is_blank(line)) {
        return;
    }
    t->len = column < t->len ? t->len : column + 1;
    for (size_t i = 0; i < indent; i++) {
        buf_append_char(cell, ' ');
    }
    buf_append_slice(cell, line);
    buf_append_char(cell, '\n');
}

/* The result lives until the next call. */
static struct slice join(struct rst_rows *t, size_t column, const char *joint)
{
    buf_reset(&t->joined);
    rst_cell__join(buf_slice(&t->cells[column]), joint, &t->joined);
    return buf_slice(&t->joined);
}

void rst_rows__write(struct rst_rows *t, bool are_names)
{
    struct slice cells[RST_COLUMNS_MAX];
    struct markup *out = t->paragraph->out;
    size_t filled = 0;
    size_t bold = 0;
    for (size_t i = 0; i < t->len; i++) {
        const struct slice cell = join(t, i, t->joint);
        bold += line_begins(cell, "**") && line_begins(line_from(cell, cell.len - 2), "**");
        t->shown[i].len = 0;
        t->paragraph->clean(cell, &t->shown[i], t->paragraph->clean_arg);
        cells[i] = buf_slice(&t->shown[i]);
        if (t->cells[i].failed != SHOAL_OK) {
            markup_warn(out, "a very long cell of a table is cut");
        }
        buf_reset(&t->cells[i]);
        filled += cells[i].len > 0;
    }
    if (filled == 0) {
        return;
    }
    markup_line(out, t->line);
    t->line = 0;
    if (!t->has_begun) {
        are_names = are_names || (bold == filled && filled > 1);
        markup_table_begin(out, paragraph__shown(t->paragraph, t->caption), cells,
                           are_names ? t->len : 0);
        t->has_begun = true;
        if (are_names) {
            return;
        }
    }
    markup_row(out, cells, t->len);
}

void rst_rows__finish(struct rst_rows *t)
{
    if (t->has_begun) {
        markup_table_end(t->paragraph->out);
    } else {
        markup_paragraph(t->paragraph->out, paragraph__shown(t->paragraph, t->caption));
    }
    buf_release(&t->joined);
    for (size_t i = 0; i < RST_COLUMNS_MAX; i++) {
        buf_release(&t->cells[i]);
        buf_release(&t->shown[i]);
    }
}
