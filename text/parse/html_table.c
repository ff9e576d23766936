/* A table is data when some row has two cells that say something and no cell holds what cannot be
 * one line (another table, preformatted text, a heading). Anything else is layout, a frame around
 * text (DocBook's notes and warnings are such): its cells are walked as blocks, and a heading cell
 * names the block behind it.
 *
 * The rows of data go to table_writer.h. */
#include "text/parse/html.h"

#include "text/clean.h"
#include "text/parse/table_writer.h"

#include <stdlib.h>

typedef void (*row_visit)(struct html_walk *w, const GumboNode *row, void *arg);

static bool is_cell(const GumboNode *node)
{
    return (html__is(node, GUMBO_TAG_TD) || html__is(node, GUMBO_TAG_TH)) &&
           !html__is_left_out(node);
}

static void each_row(struct html_walk *w, const GumboNode *table, row_visit visit, void *arg)
{
    for (unsigned i = 0; i < html__children(table); i++) {
        const GumboNode *child = html__child(table, i);
        if (child->type != GUMBO_NODE_ELEMENT || html__is_left_out(child)) {
            continue;
        }
        switch (child->v.element.tag) {
        case GUMBO_TAG_TR: visit(w, child, arg); break;
        case GUMBO_TAG_TBODY: /* fall through */
        case GUMBO_TAG_THEAD: /* fall through */
        case GUMBO_TAG_TFOOT: each_row(w, child, visit, arg); break;
        default: break;
        }
    }
}

/* --- data or layout ------------------------------------------------------------------------- */

struct table_shape {
    bool has_columns;
    bool is_complex;
};

static bool has_text(const GumboNode *node)
{
    if (node->type == GUMBO_NODE_TEXT || node->type == GUMBO_NODE_CDATA) {
        return clean_says_something(slice_from_str(node->v.text.text));
    }
    for (unsigned i = 0; i < html__children(node); i++) {
        if (has_text(html__child(node, i))) {
            return true;
        }
    }
    return false;
}

static bool has_blocks(const GumboNode *node)
{
    for (unsigned i = 0; i < html__children(node); i++) {
        const GumboNode *child = html__child(node, i);
        if (child->type != GUMBO_NODE_ELEMENT) {
            continue;
        }
        GumboTag tag = child->v.element.tag;
        if (tag == GUMBO_TAG_TABLE || tag == GUMBO_TAG_PRE ||
            (tag >= GUMBO_TAG_H1 && tag <= GUMBO_TAG_H6) || has_blocks(child)) {
            return true;
        }
    }
    return false;
}

static void look_at_row(struct html_walk *w, const GumboNode *row, void *arg)
{
    (void)w;
    struct table_shape *shape = arg;
    unsigned cells = 0;
    for (unsigned i = 0; i < html__children(row) && !shape->is_complex; i++) {
        const GumboNode *cell = html__child(row, i);
        if (is_cell(cell)) {
            cells += has_text(cell);
            shape->is_complex = has_blocks(cell);
        }
    }
    shape->has_columns = shape->has_columns || cells > 1;
}

/* --- data ----------------------------------------------------------------------------------- */

struct html_rows {
    struct table_writer *table;
    struct buf texts, cells; /* of the row under way */
};

static uint16_t more_of(const GumboNode *cell, const char *name)
{
    const long span = strtol(html__attribute(cell, name), NULL, 10);
    return span < 1 ? 0 : span < UINT16_MAX ? (uint16_t)(span - 1) : UINT16_MAX;
}

/* Does all the node's text stand in bold? */
static bool is_bold(const GumboNode *node)
{
    for (unsigned i = 0; i < html__children(node); i++) {
        const GumboNode *child = html__child(node, i);
        bool bold = html__is(child, GUMBO_TAG_B) || html__is(child, GUMBO_TAG_STRONG);
        if (has_text(child) && !bold && (child->type != GUMBO_NODE_ELEMENT || !is_bold(child))) {
            return false;
        }
    }
    return true;
}

static void take_cell(struct html_walk *w, struct html_rows *rows, const GumboNode *node)
{
    const size_t begin = rows->texts.len;
    struct input_cell cell = { .more_columns = more_of(node, "colspan"),
                               .more_rows = more_of(node, "rowspan"),
                               .is_heading = html__is(node, GUMBO_TAG_TH),
                               .is_bold = has_text(node) && is_bold(node) };
    w->names += cell.is_heading;
    (cell.is_heading ? html__flat : html__cell)(w, node, &rows->texts);
    w->names -= cell.is_heading;
    cell.text.len = rows->texts.len - begin; /* The texts may still move. */
    buf_append(&rows->cells, &cell, sizeof(cell));
}

static void put_data_row(struct html_walk *w, const GumboNode *node, void *arg)
{
    struct html_rows *rows = arg;
    html__place(w, node);
    struct input_row row = { .is_head = html__is(node->parent, GUMBO_TAG_THEAD),
                             .place = w->place };
    rows->texts.len = rows->cells.len = 0;
    for (unsigned i = 0; i < html__children(node); i++) {
        if (is_cell(html__child(node, i))) {
            take_cell(w, rows, html__child(node, i));
        }
    }
    struct input_cell *cells = (void *)rows->cells.data;
    row.cells = cells;
    row.len = rows->cells.len / sizeof(*cells);
    for (size_t i = 0, at = 0; i < row.len; at += cells[i++].text.len) {
        cells[i].text = buf_part(&rows->texts, at, cells[i].text.len);
    }
    table_writer_row(rows->table, &row);
}

static void put_data(struct html_walk *w, const GumboNode *table)
{
    struct html_rows rows;
    buf_init(&rows.texts, w->raw.max);
    buf_init(&rows.cells, DOCUMENT_COLUMNS_MAX * sizeof(struct input_cell));
    for (unsigned i = 0; i < html__children(table); i++) {
        if (html__is(html__child(table, i), GUMBO_TAG_CAPTION)) {
            html__flat(w, html__child(table, i), &rows.texts);
            buf_append_char(&rows.texts, ' ');
        }
    }
    rows.table = table_writer_open(
        w->writer, &(struct input_table){ .caption = buf_slice(&rows.texts) }, NULL);
    each_row(w, table, put_data_row, &rows);
    table_writer_close(rows.table);
    html__keep_error(w, &rows.texts);
    html__keep_error(w, &rows.cells);
    buf_release(&rows.texts);
    buf_release(&rows.cells);
}

/* --- layout --------------------------------------------------------------------------------- */

static void put_layout_row(struct html_walk *w, const GumboNode *row, void *arg)
{
    (void)arg;
    for (unsigned i = 0; i < html__children(row); i++) {
        const GumboNode *cell = html__child(row, i);
        if (html__is(cell, GUMBO_TAG_TH) && is_cell(cell) && !has_blocks(cell)) {
            html__flush(w);
            if (w->label.len > 0) {
                buf_append_char(&w->label, ' ');
            }
            html__flat(w, cell, &w->label);
        } else if (is_cell(cell)) {
            html__walk(w, cell);
        }
    }
}

static void put_layout(struct html_walk *w, const GumboNode *table)
{
    block_writer_break(w->writer);
    each_row(w, table, put_layout_row, NULL);
    if (w->label.len > 0) { /* named nothing */
        buf_append_slice(&w->raw, buf_slice(&w->label));
        w->label.len = 0;
    }
    html__flush(w);
    block_writer_break(w->writer);
}

/* --- all ------------------------------------------------------------------------------------ */

static void put_caption(struct html_walk *w, const GumboNode *table)
{
    for (unsigned i = 0; i < html__children(table); i++) {
        if (html__is(html__child(table, i), GUMBO_TAG_CAPTION)) {
            html__walk(w, html__child(table, i));
            html__flush(w);
        }
    }
}

void html__table(struct html_walk *w, const GumboNode *table)
{
    struct table_shape shape = { .has_columns = false };
    html__flush(w);
    if (w->flat > 0) {
        html__walk_children(w, table);
        html__flush(w);
        return;
    }
    each_row(w, table, look_at_row, &shape);
    if (!shape.has_columns || shape.is_complex) {
        put_caption(w, table);
        put_layout(w, table);
        return;
    }
    put_data(w, table);
}
