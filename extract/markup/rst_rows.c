#include "extract/markup/rst_rows.h"

#include "extract/markup/rst_cell.h"

#define CELL_BYTES_MAX (1u << 20)
#define REPEATED_BYTES_MAX 200 /* A longer caption, name or heading is written only once. */

void rst_rows__init(struct rst_rows *t, struct rst_writer writer, size_t columns)
{
    *t = (struct rst_rows){ .len = columns, .joint = "\n", .writer = writer };
    buf_init(&t->joined, CELL_BYTES_MAX);
    for (size_t i = 0; i < RST_COLUMNS_MAX; i++) {
        buf_init(&t->columns[i].name, CELL_BYTES_MAX);
        buf_init(&t->columns[i].cell, CELL_BYTES_MAX);
        buf_init(&t->columns[i].shown, 2 * CELL_BYTES_MAX);
    }
}

void rst_rows__add(struct rst_rows *t, size_t column, size_t indent, struct slice line,
                   uint32_t number)
{
    column = column < RST_COLUMNS_MAX ? column : RST_COLUMNS_MAX - 1;
    t->len = column < t->len ? t->len : column + 1;
    struct rst_column *c = &t->columns[column];
    if (c->cell.len == 0 && line_is_blank(line)) {
        return;
    }
    c->line = c->cell.len == 0 ? number : c->line;
    for (size_t i = 0; i < indent; i++) {
        buf_append_char(&c->cell, ' ');
    }
    buf_append_slice(&c->cell, line);
    buf_append_char(&c->cell, '\n');
}

/* The result lives until the next call. */
static struct slice join(struct rst_rows *t, const struct rst_column *c, const char *joint)
{
    buf_reset(&t->joined);
    rst_cell__join(buf_slice(&c->cell), joint, &t->joined);
    return buf_slice(&t->joined);
}

/* The result lives until the next call with this column. */
static struct slice show(const struct rst_rows *t, struct rst_column *c, struct slice text)
{
    c->shown.len = 0;
    t->writer.paragraph->clean(text, &c->shown, t->writer.paragraph->clean_arg);
    return buf_slice(&c->shown);
}

static void open_table(struct rst_rows *t)
{
    struct paragraph *p = t->writer.paragraph;
    struct slice names[RST_COLUMNS_MAX];
    for (size_t i = 0; i < t->names_len; i++) {
        struct rst_column *c = &t->columns[i];
        names[i] = show(t, c, buf_slice(&c->name));
        c->name.len = c->name.len > REPEATED_BYTES_MAX ? 0 : c->name.len;
    }
    markup_table_begin(p->out, paragraph__shown(p, t->caption), names, t->names_len);
    t->is_open = true;
}

/* Without a table in the output, the caption becomes a paragraph. */
static void close_table(struct rst_rows *t)
{
    struct paragraph *p = t->writer.paragraph;
    if (t->is_open) {
        markup_table_end(p->out);
    } else if (!t->has_begun) {
        markup_paragraph(p->out, paragraph__shown(p, t->caption));
    }
    t->is_open = false;
}

static void put_names(struct rst_rows *t)
{
    t->names_len = t->len;
    for (size_t i = 0; i < t->len; i++) {
        rst_cell__join(buf_slice(&t->columns[i].cell), " ", &t->columns[i].name);
    }
    open_table(t);
}

static void put_row(struct rst_rows *t)
{
    struct slice cells[RST_COLUMNS_MAX];
    if (!t->is_open) {
        open_table(t);
    }
    for (size_t i = 0; i < t->len; i++) {
        cells[i] = show(t, &t->columns[i], join(t, &t->columns[i], t->joint));
    }
    markup_row(t->writer.paragraph->out, cells, t->len);
}

static void add_colon(struct paragraph *p)
{
    if (p->text.len > 0 && !line_ends_with_any(buf_slice(&p->text), ":")) {
        buf_append_char(&p->text, ':');
    }
}

static void put_cells_as_blocks(struct rst_rows *t)
{
    struct paragraph *p = t->writer.paragraph;
    for (size_t i = 0; i < t->len; i++) {
        const struct rst_column *c = &t->columns[i];
        if (c->cell.len == 0) {
            continue;
        }
        const bool has_blocks = rst_cell__has_blocks(buf_slice(&c->cell));
        if (p->text.len > 0 && (c->name.len > 0 || !has_blocks)) {
            paragraph__add(p, SLICE_LIT("|"), c->line);
        }
        if (c->name.len > 0) {
            paragraph__add(p, buf_slice(&c->name), c->line);
            add_colon(p);
        }
        if (has_blocks) {
            add_colon(p);
            const struct text_lines cell = { .rest = buf_slice(&c->cell), .number = c->line - 1 };
            t->writer.put_blocks(t->writer.arg, cell);
        } else {
            paragraph__add(p, join(t, c, " "), c->line);
        }
    }
    paragraph__end(p);
}

/* Takes off the "(https://...)" behind a link that ends the text. */
static struct slice without_address(struct slice text)
{
    const char *blank = text.len == 0 ? NULL : memrchr(text.data, ' ', text.len);
    const size_t len = blank == NULL ? text.len : (size_t)(blank - text.data);
    const struct slice last = line_from(text, len);
    const bool is_address = line_begins(last, " (") &&
                            memmem(last.data, last.len, "://", 3) != NULL;
    return is_address ? slice_make(text.data, len) : text;
}

void rst_rows__resume_heading(struct rst_writer writer, struct rst_heading outer)
{
    struct paragraph *p = writer.paragraph;
    *writer.heading = outer;
    markup_heading_resume(p->out, outer.level, paragraph__shown(p, outer.text));
}

/* A heading ends only where the one above it is written again, so a row without such a one gets
 * none. */
static void put_row_as_blocks(struct rst_rows *t)
{
    struct paragraph *p = t->writer.paragraph;
    const struct rst_heading outer = *t->writer.heading;
    const struct slice first = line_trim(buf_slice(&t->columns[0].cell));
    const bool may_resume = outer.level > 0 && outer.level < RST_LEVELS &&
                            outer.text.len <= REPEATED_BYTES_MAX;
    close_table(t);
    if (!may_resume || first.len == 0 || first.len > REPEATED_BYTES_MAX ||
        rst_cell__has_blocks(first)) {
        put_cells_as_blocks(t);
        return;
    }
    *t->writer.heading = (struct rst_heading){ first, RST_LEVELS };
    markup_heading(p->out, RST_LEVELS,
                   without_address(paragraph__shown(p, join(t, &t->columns[0], " "))));
    put_cells_as_blocks(t);
    rst_rows__resume_heading(t->writer, outer);
}

void rst_rows__write(struct rst_rows *t, bool are_names)
{
    struct markup *out = t->writer.paragraph->out;
    size_t filled = 0;
    size_t bold = 0;
    bool has_blocks = false;
    for (size_t i = 0; i < t->len; i++) {
        const struct slice cell = line_trim(buf_slice(&t->columns[i].cell));
        filled += cell.len > 0;
        bold += line_begins(cell, "**") && line_begins(line_from(cell, cell.len - 2), "**");
        has_blocks = has_blocks || rst_cell__has_blocks(cell);
        if (t->columns[i].cell.failed != SHOAL_OK) {
            markup_warn(out, "a very long cell of a table is cut");
        }
    }
    if (filled > 0) {
        markup_line(out, t->line);
        if (!t->has_begun && (are_names || (bold == filled && filled > 1))) {
            put_names(t);
        } else if (has_blocks) {
            put_row_as_blocks(t);
        } else {
            put_row(t);
        }
        t->line = 0;
        t->has_begun = true;
        t->caption.len = t->caption.len > REPEATED_BYTES_MAX ? 0 : t->caption.len;
    }
    for (size_t i = 0; i < t->len; i++) {
        buf_reset(&t->columns[i].cell);
    }
}

void rst_rows__finish(struct rst_rows *t)
{
    close_table(t);
    buf_release(&t->joined);
    for (size_t i = 0; i < RST_COLUMNS_MAX; i++) {
        buf_release(&t->columns[i].name);
        buf_release(&t->columns[i].cell);
        buf_release(&t->columns[i].shown);
    }
}
