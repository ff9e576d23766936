/* A table is data when some row has two cells that say something and no cell holds what cannot be
 * one line (another table, preformatted text, a heading). Anything else is layout, a frame around
 * text (DocBook's notes and warnings are such): its cells are walked as blocks, and a heading cell
 * names the block behind it.
 *
 * Data becomes lines. A row below column names carries them ("App: Mail | Size: 17 MB"), so that it
 * makes sense wherever it is cut out; without names the cells stand between bars. A cell that
 * stands for several rows is repeated in each. A row of one cell across all columns is about the
 * rows below it ("Fruits"): they begin with it, and above the column names it is a caption. In a
 * table of numbers, a row that has only its first cell names such a group too. Rows of the head
 * that the source does not mark are found by table_head.h. */
#include "text/parse/html.h"

#include "base/mem.h"
#include "text/clean.h"
#include "text/number.h"
#include "text/parse/table_head.h"
#include "text/utf8.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define COLUMNS_MAX 1000     /* more cells of a row have no names */
#define ROWS_MAX 65534       /* that one cell stands for */
#define NAME_BYTES_MAX 100   /* of a column; a longer one is cut */
#define REPEAT_BYTES_MAX 200 /* a longer cell is not repeated */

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

/* --- the grid ------------------------------------------------------------------------------- */

/* Texts are stretches of grid.texts, which only grows. */
struct stretch {
    size_t begin;
    size_t len;
};

struct grid_column {
    struct stretch name;
    struct stretch cell; /* of the row under way */
    unsigned rows;       /* below this one that the cell stands for, too */
    bool is_first;       /* column of the cell */
};

struct html_grid {
    struct buf texts;
    struct buf line;      /* scratch */
    struct stretch about; /* what a row of one cell said about those below */
    size_t len;           /* of the row under way */
    size_t width;         /* the longest row so far */
    size_t rows;          /* put since the names came */
    bool has_names;
    bool is_about_put;
    bool follows_gap;    /* The row before was empty. */
    size_t groups;       /* that rows have named so far */
    size_t group_totals; /* rows that have summed up one of them */
    size_t visited;      /* rows of the source */
    struct table_head head;
    struct table_sample sample;
    struct stretch sampled[TABLE_SAMPLE_ROWS][TABLE_SAMPLE_COLUMNS];
    struct grid_column columns[COLUMNS_MAX];
};

static struct slice text_of(const struct html_grid *g, struct stretch s)
{
    return s.len == 0 ? slice_make(NULL, 0) : slice_make(g->texts.data + s.begin, s.len);
}

static unsigned span_of(const GumboNode *cell, const char *name, unsigned max)
{
    const GumboAttribute *a = gumbo_get_attribute(&cell->v.element.attributes, name);
    unsigned long span = a == NULL ? 1 : strtoul(a->value, NULL, 10);
    return span < 1 ? 1 : span < max ? (unsigned)span : max;
}

/* Passes the columns that cells of earlier rows still fill. */
static void pass_filled(struct html_grid *g)
{
    while (g->len < g->width && g->columns[g->len].rows > 0) {
        g->columns[g->len++].rows--;
    }
}

static void take_cell(struct html_walk *w, struct html_grid *g, const GumboNode *cell)
{
    struct stretch text = { .begin = g->texts.len };
    if (html__is(cell, GUMBO_TAG_TH)) {
        w->names++;
        html__flat(w, cell, &g->texts);
        w->names--;
    } else {
        html__cell(w, cell, &g->texts);
    }
    text.len = g->texts.len - text.begin;
    text.len = clean_says_something(text_of(g, text)) ? text.len : 0;
    unsigned columns = span_of(cell, "colspan", COLUMNS_MAX);
    unsigned rows = span_of(cell, "rowspan", ROWS_MAX);
    for (unsigned i = 0; i < columns && g->len < COLUMNS_MAX; i++) {
        struct grid_column *column = &g->columns[g->len++];
        column->cell = text;
        column->rows = text.len <= REPEAT_BYTES_MAX ? rows - 1 : 0;
        column->is_first = i == 0;
    }
}

/* Fills the columns' cells with those of the row. */
static void take_row(struct html_walk *w, struct html_grid *g, const GumboNode *row)
{
    g->len = 0;
    for (unsigned i = 0; i < html__children(row); i++) {
        if (is_cell(html__child(row, i))) {
            pass_filled(g);
            take_cell(w, g, html__child(row, i));
        }
    }
    pass_filled(g);
    g->width = g->len > g->width ? g->len : g->width;
    assert(g->width <= COLUMNS_MAX);
}

/* Is the text the same cell as that of the column before? */
static bool is_same_cell(const struct html_grid *g, size_t i)
{
    return i > 0 && !g->columns[i].is_first &&
           g->columns[i].cell.begin == g->columns[i - 1].cell.begin;
}

/* Is the row one cell across all columns? */
static bool is_about_others(const struct html_grid *g)
{
    return g->len < 2 || (g->columns[0].cell.len > 0 && is_same_cell(g, 1) &&
                          g->columns[g->len - 1].cell.begin == g->columns[0].cell.begin);
}

/* Cells of the row that say something, each counted once. */
static size_t count_cells(const struct html_grid *g)
{
    size_t cells = 0;
    for (size_t i = 0; i < g->len; i++) {
        cells += g->columns[i].cell.len > 0 && !is_same_cell(g, i);
    }
    return cells;
}

/* --- column names --------------------------------------------------------------------------- */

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

/* A row of heading cells, a row of <thead>, or a first row that is all bold. */
static bool is_names(const struct html_grid *g, const GumboNode *row)
{
    bool all_headings = true;
    bool all_bold = g->rows == 0 && !g->has_names && count_cells(g) > 1;
    if (is_about_others(g)) {
        return false;
    }
    if (html__is(row->parent, GUMBO_TAG_THEAD)) {
        return true;
    }
    for (unsigned i = 0; i < html__children(row); i++) {
        const GumboNode *cell = html__child(row, i);
        if (is_cell(cell) && has_text(cell)) {
            all_headings = all_headings && html__is(cell, GUMBO_TAG_TH);
            all_bold = all_bold && is_bold(cell);
        }
    }
    return all_headings || all_bold;
}

static struct stretch without_colon(const struct html_grid *g, struct stretch cell)
{
    while (cell.len > 0 && (g->texts.data[cell.begin + cell.len - 1] == ':' ||
                            g->texts.data[cell.begin + cell.len - 1] == ' ')) {
        cell.len--;
    }
    return cell;
}

static struct stretch name_from(const struct html_grid *g, struct stretch cell)
{
    cell.len = utf8_cut(text_of(g, cell), NAME_BYTES_MAX);
    return without_colon(g, cell);
}

/* Two rows of names make one: "Size" over "Full" is "Size Full". */
static void take_names(struct html_grid *g)
{
    bool adds = g->has_names && g->rows == 0;
    for (size_t i = 0; i < g->width; i++) {
        struct grid_column *column = &g->columns[i];
        struct stretch name = i < g->len ? name_from(g, column->cell) : (struct stretch){ 0 };
        if (!adds || column->name.len == 0) {
            column->name = name;
        } else if (name.len > 0 && !slice_equal(text_of(g, name), text_of(g, column->name))) {
            struct stretch both = { .begin = g->texts.len };
            buf_reserve(&g->texts, column->name.len + name.len + 1);
            buf_append_slice(&g->texts, text_of(g, column->name));
            buf_append_char(&g->texts, ' ');
            buf_append_slice(&g->texts, text_of(g, name));
            both.len = g->texts.len - both.begin;
            column->name = both;
        }
    }
    g->has_names = true;
    g->rows = 0;
}

/* --- rows ----------------------------------------------------------------------------------- */

static void put_line(struct html_walk *w, struct html_grid *g)
{
    block_writer_place(w->writer, 0, w->place);
    block_writer_row(w->writer, &(struct written_row){ .text = buf_slice(&g->line) });
    g->line.len = 0;
}

static void put_as_caption(struct html_walk *w, struct html_grid *g)
{
    block_writer_paragraph(
        w->writer, &(struct written_paragraph){ .text = buf_slice(&g->line), .place = w->place });
    g->line.len = 0;
}

static void put_bar(struct buf *line)
{
    buf_append_str(line, line->len == 0 ? "" : " | ");
}

static void put_named_row(struct html_walk *w, struct html_grid *g)
{
    if (g->about.len > 0) {
        buf_append_slice(&g->line, text_of(g, g->about));
        g->is_about_put = true;
    }
    for (size_t i = 0; i < g->len; i++) {
        const struct grid_column *column = &g->columns[i];
        bool repeats = is_same_cell(g, i) &&
                       (column->cell.len > REPEAT_BYTES_MAX || column->name.len == 0 ||
                        slice_equal(text_of(g, column->name), text_of(g, column[-1].name)));
        if (column->cell.len == 0 || repeats) {
            continue;
        }
        put_bar(&g->line);
        if (column->name.len > 0) {
            buf_append_slice(&g->line, text_of(g, column->name));
            buf_append_str(&g->line, ": ");
        }
        buf_append_slice(&g->line, text_of(g, column->cell));
    }
    put_line(w, g);
}

static void put_bare_row(struct html_walk *w, struct html_grid *g)
{
    size_t filled = 0;
    for (size_t i = 0; i < g->len; i++) {
        if (is_same_cell(g, i)) {
            continue;
        }
        if (i > 0) {
            bool blank = g->line.len > 0 && g->line.data[g->line.len - 1] == ' ';
            buf_append_str(&g->line, blank ? "| " : " | ");
        }
        buf_append_slice(&g->line, text_of(g, g->columns[i].cell));
        filled = g->columns[i].cell.len > 0 ? g->line.len : filled;
    }
    g->line.len = filled;
    put_line(w, g);
}

/* What was to be said about rows that did not come. */
static void put_about(struct html_walk *w, struct html_grid *g)
{
    if (g->about.len > 0 && !g->is_about_put) {
        buf_append_slice(&g->line, text_of(g, g->about));
        put_line(w, g);
    }
    g->about.len = 0;
    g->is_about_put = false;
}

/* Names below which there is no row are a row. */
static void put_unused_names(struct html_walk *w, struct html_grid *g)
{
    if (!g->has_names || g->rows > 0) {
        return;
    }
    for (size_t i = 0; i < g->width; i++) {
        if (g->columns[i].name.len > 0) {
            put_bar(&g->line);
            buf_append_slice(&g->line, text_of(g, g->columns[i].name));
        }
    }
    put_line(w, g);
}

/* Takes a row of a head that table_head.h has found. */
static void put_head_row(struct html_walk *w, struct html_grid *g, size_t row)
{
    struct stretch cells[TABLE_SAMPLE_COLUMNS] = { { 0 } };
    const bool is_title = is_about_others(g) || (count_cells(g) == 1 && g->columns[0].cell.len > 0);
    const bool is_caption = is_title || g->head.row[row].is_caption;
    assert(g->len <= g->sample.width && g->sample.width <= TABLE_SAMPLE_COLUMNS);
    for (size_t i = 0; i < g->len; i++) {
        cells[i] = g->columns[i].cell;
        if (is_caption && g->line.len == 0 && (i > 0 || is_title)) {
            buf_append_slice(&g->line, text_of(g, cells[i]));
        }
    }
    if (is_caption) {
        put_as_caption(w, g);
    }
    if (!is_title) {
        g->len = g->width = g->sample.width;
        for (size_t i = 1; i < g->len; i++) {
            g->columns[i].cell = is_caption ? (struct stretch){ 0 }
                                            : cells[g->head.row[row].source[i]];
        }
        take_names(g);
    }
}

/* A record may lack its numbers too, so something else must show that the row names a group. */
static bool names_group(const struct html_grid *g, const GumboNode *row)
{
    const struct slice label = text_of(g, g->columns[0].cell);
    if (!g->head.has_numbers || label.len == 0 || count_cells(g) > 1) {
        return false;
    }
    return g->columns[0].name.len == 0 || g->head.has_periods || g->rows == 0 || g->groups > 0 ||
           g->follows_gap || label.data[label.len - 1] == ':' || is_bold(row);
}

/* A total ends its group. If the groups before had none, it is the total of them all. */
static void put_grouped_row(struct html_walk *w, struct html_grid *g)
{
    const struct slice label = text_of(g, g->columns[0].cell);
    const bool is_total = g->is_about_put && g->head.has_numbers &&
                          (label.len == 0 || number_names_total(label));
    if (is_total && g->groups > 1 && g->group_totals == 0) {
        put_about(w, g);
    }
    put_named_row(w, g);
    g->rows++;
    if (is_total) {
        g->group_totals += g->about.len > 0;
        put_about(w, g);
    }
}

static void put_data_row(struct html_walk *w, const GumboNode *row, void *arg)
{
    struct html_grid *g = arg;
    const size_t number = g->visited++;
    html__place(w, row);
    take_row(w, g, row);
    if (count_cells(g) == 0) {
        g->follows_gap = true;
        return;
    }
    if (number < g->head.rows) {
        put_head_row(w, g, number);
        return;
    }
    if (is_names(g, row)) {
        put_about(w, g);
        take_names(g);
        return;
    }
    if (g->follows_gap && g->is_about_put) {
        put_about(w, g);
    }
    bool is_about = g->width > 1 && (is_about_others(g) || (g->has_names && names_group(g, row)));
    g->follows_gap = false;
    if (is_about && g->has_names && g->columns[0].cell.len <= REPEAT_BYTES_MAX) {
        /* Rows above the first group count as a group too. */
        g->groups += g->groups == 0 && g->rows > 0 ? 2 : g->about.len == 0 || g->is_about_put;
        put_about(w, g);
        g->about = without_colon(g, g->columns[0].cell);
    } else if (g->has_names) {
        put_grouped_row(w, g);
    } else if (is_about && g->rows == 0) {
        buf_append_slice(&g->line, text_of(g, g->columns[0].cell));
        put_as_caption(w, g);
    } else {
        put_bare_row(w, g);
        g->rows++;
    }
}

static void sample_row(struct html_walk *w, const GumboNode *row, void *arg)
{
    struct html_grid *g = arg;
    const size_t number = g->sample.rows;
    if (number == TABLE_SAMPLE_ROWS) {
        return;
    }
    take_row(w, g, row);
    for (size_t i = 0; i < TABLE_SAMPLE_COLUMNS; i++) {
        const bool is_said = i < g->len && (i == 0 || !is_about_others(g));
        g->sampled[number][i] = is_said ? g->columns[i].cell : (struct stretch){ 0 };
    }
    g->sample.rows++;
    /* Titles and empty rows may stand above the rows that are marked. */
    if (!g->has_names && count_cells(g) > 0 && is_names(g, row)) {
        g->sample.marked = g->sample.rows;
    } else if (count_cells(g) > 1) {
        g->has_names = true;
    }
}

/* Reads the first rows ahead, and leaves the grid as it was. */
static void find_head(struct html_walk *w, const GumboNode *table, struct html_grid *g)
{
    g->sample.rows = g->sample.marked = 0;
    g->head = (struct table_head){ .rows = 0 };
    each_row(w, table, sample_row, g);
    g->sample.width = g->width;
    if (g->width > 1 && g->width <= TABLE_SAMPLE_COLUMNS && g->texts.failed == SHOAL_OK) {
        for (size_t r = 0; r < g->sample.rows; r++) {
            for (size_t i = 0; i < g->width; i++) {
                g->sample.cells[r][i] = text_of(g, g->sampled[r][i]);
            }
        }
        table_head__find(&g->sample, &g->head);
    }
    memset(g->columns, 0, g->width * sizeof(g->columns[0]));
    g->texts.len = g->len = g->width = 0;
    g->has_names = false;
}

static void put_data(struct html_walk *w, const GumboNode *table, struct html_grid *g)
{
    find_head(w, table, g);
    each_row(w, table, put_data_row, g);
    put_about(w, g);
    put_unused_names(w, g);
    html__keep_error(w, &g->texts);
    html__keep_error(w, &g->line);
}

/* The walk keeps one for all its tables. NULL: out of memory. */
static struct html_grid *empty_grid(struct html_walk *w)
{
    if (w->grid == NULL) {
        w->grid = mem_calloc(1, sizeof(*w->grid));
        if (w->grid == NULL) {
            w->failed = SHOAL_ENOMEM;
            return NULL;
        }
        buf_init(&w->grid->texts, w->raw.max);
        buf_init(&w->grid->line, w->raw.max);
    }
    struct html_grid *g = w->grid;
    memset(g->columns, 0, g->width * sizeof(g->columns[0]));
    g->texts.len = g->line.len = 0;
    g->about = (struct stretch){ 0 };
    g->len = g->width = g->rows = g->groups = g->group_totals = g->visited = 0;
    g->has_names = g->is_about_put = g->follows_gap = false;
    return g;
}

void html__grid_free(struct html_grid *grid)
{
    if (grid != NULL) {
        buf_release(&grid->texts);
        buf_release(&grid->line);
        mem_free(grid);
    }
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
    struct html_grid *grid = empty_grid(w);
    if (grid == NULL) {
        return;
    }
    block_writer_table(w->writer, SLICE_LIT(""));
    put_caption(w, table);
    put_data(w, table, grid);
    block_writer_close(w->writer);
}
