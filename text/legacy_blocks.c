/* The text is read a run at a time, which is the lines up to an empty one. A row is a line in which
 * empty cells are left out:
 *
 *     Abroad | Rent of premises | 2026: 418 | 2025: 395
 *     (group)  (label)            (named cells)
 *
 * The first releases took only the first row of a head for names. If the next one has years, they
 * become the names here, for the rows that have all their cells. */
#include "text/legacy_blocks.h"

#include "base/buf.h"
#include "base/scan.h"
#include "text/block_look.h"
#include "text/code_block.h"
#include "text/date.h"
#include "text/number.h"
#include "text/table_types.h"

#include <stdlib.h>

#define COLUMNS_MAX 512       /* Further cells stay mere text, and their table is guessed. */
#define DEPTH_MAX 16          /* of lists; deeper items become siblings */
#define CAPTION_BYTES_MAX 400 /* before a table */
#define NAME_BYTES_MAX 400    /* of a column, with all rows of its head */
#define SAMPLE_LINES 32       /* that tell a column's name from a label with a colon */
#define YEARS_LINES 3         /* among which a head of years is looked for */

struct legacy_table {
    uint32_t block; /* BLOCK_NONE: none is open */
    struct slice caption, first_run, group;
    struct slice names[COLUMNS_MAX]; /* The first column has the labels. */
    uint32_t filled_by[COLUMNS_MAX]; /* the last row that has a cell there */
    uint32_t len;
    const char *years; /* the line that has the names, if the rows lack them */
};

struct legacy_reader {
    struct slice text;
    struct buf blocks, columns, cells;
    struct block spare; /* takes the writes once `blocks` has failed */
    uint32_t items[DEPTH_MAX];
    size_t indents[DEPTH_MAX];
    size_t depth;
    struct legacy_table table;
};

static uint32_t count_blocks(const struct legacy_reader *r)
{
    return (uint32_t)(r->blocks.len / sizeof(struct block));
}

static struct block *block_at(struct legacy_reader *r, uint32_t i)
{
    r->spare = (struct block){ .parent = BLOCK_NONE };
    return i < count_blocks(r) ? (struct block *)(void *)r->blocks.data + i : &r->spare;
}

static void extend(struct legacy_reader *r, uint32_t block, struct slice text)
{
    for (; block != BLOCK_NONE; block = block_at(r, block)->parent) {
        block_at(r, block)->end = (uint32_t)(text.data + text.len - r->text.data);
    }
}

static uint32_t add(struct legacy_reader *r, uint32_t parent, struct slice text, struct block b)
{
    const uint32_t index = count_blocks(r);
    b.parent = parent;
    b.begin = (uint32_t)(text.data - r->text.data);
    b.body += b.begin;
    (void)buf_append(&r->blocks, &b, sizeof(b));
    extend(r, index, text);
    return index;
}

static struct slice head_of(struct slice text, size_t max)
{
    return slice_make(text.data, text.len < max ? text.len : max);
}

static bool has(struct slice text, struct slice part)
{
    return text.len > 0 && memmem(text.data, text.len, part.data, part.len) != NULL;
}

/* --- cells ---------------------------------------------------------------------------------- */

static bool is_row(struct slice line)
{
    return has(line, SLICE_LIT(" | "));
}

static bool is_number(struct slice text)
{
    struct quantity n;
    return number_parse(text, DECIMAL_UNKNOWN, &n) || number_is_nil(text);
}

/* Takes the first cell off a row. The text before its colon is its label. */
static struct document_cell take_cell(struct slice *rest)
{
    const bool is_empty = line_begins(*rest, "| ");
    const char *bar = is_empty ? rest->data : memmem(rest->data, rest->len, " | ", 3);
    const size_t len = bar == NULL ? rest->len : (size_t)(bar - rest->data);
    const struct slice cell = line_trim(head_of(*rest, len));
    const char *colon = memmem(cell.data, head_of(cell, NAME_BYTES_MAX).len, ": ", 2);
    const size_t name = colon == NULL ? 0 : (size_t)(colon - cell.data);
    *rest = line_from(*rest, len + (is_empty ? 2 : 3));
    return (struct document_cell){ .label = head_of(cell, name),
                                   .text = name == 0 ? cell : line_from(cell, name + 2) };
}

/* Returns a column of this name that has no cell in the row yet, looking behind `last`, or 0. */
static uint32_t find_column(const struct legacy_table *t, struct slice name, uint32_t last,
                            uint32_t row)
{
    for (uint32_t i = 0; i + 1 < t->len; i++) {
        const uint32_t c = 1 + (last + i) % (t->len - 1);
        if (t->filled_by[c] != row && slice_equal(t->names[c], name)) {
            return c;
        }
    }
    return 0;
}

/* A label may have a colon too, as "Less: provisions" has. A name stands in most rows. */
static bool is_frequent(const struct legacy_table *t, struct slice name)
{
    struct text_lines l = lines_of(head_of(t->first_run, (size_t)SAMPLE_LINES * NAME_BYTES_MAX));
    uint32_t count = 0;
    while (name.len > 0 && l.number < SAMPLE_LINES && lines_next(&l)) {
        count += has(l.line, slice_make(name.data, name.len + 2));
    }
    return 2 * count > l.number;
}

static int compare_columns(const void *a, const void *b)
{
    return (int)((const struct document_cell *)a)->column -
           (int)((const struct document_cell *)b)->column;
}

/* Sets the row's cells, of which the first is its label, and adds the columns that are new. */
static void split_row(struct legacy_reader *r, struct slice rest, struct block *row,
                      struct document_cell *cells)
{
    struct legacy_table *t = &r->table;
    for (size_t i = 0; rest.len > 0; i++) {
        struct document_cell c = take_cell(&rest);
        c.column = find_column(t, c.label, cells[row->len - 1].column, count_blocks(r));
        const bool may_label = i == 0 ||
                               (i == 1 && row->len == 1 && rest.len > 0 && !is_number(c.text));
        if (may_label && (c.label.len == 0 || (c.column == 0 && rest.len > 0 &&
                                               !is_number(c.text) && !is_frequent(t, c.label)))) {
            row->name = cells[0].text.len > 0 ? cells[0].text : t->group;
            cells[0].text = lines_between(c.label, c.text);
        } else if (c.column > 0 || t->len < COLUMNS_MAX) {
            c.column = c.column > 0 ? c.column : t->len++;
            t->names[c.column] = c.label;
            t->filled_by[c.column] = count_blocks(r);
            cells[row->len++] = c;
        } else {
            block_at(r, t->block)->is_guessed = true;
            break;
        }
    }
    qsort(cells, row->len, sizeof(*cells), compare_columns);
}

/* Under a head of years only its place tells a cell's column. */
static void split_by_place(const struct legacy_table *t, struct slice rest, struct block *row,
                           struct document_cell *cells)
{
    for (size_t i = 0; rest.len > 0 && row->len < COLUMNS_MAX; i++) {
        const struct document_cell c = take_cell(&rest);
        if (i == 0 && !is_number(c.text)) {
            row->name = t->group;
            cells[0].text = is_frequent(t, c.label) ? c.text : lines_between(c.label, c.text);
        } else {
            cells[row->len] = (struct document_cell){ .column = row->len, .text = c.text };
            row->len++;
        }
    }
    row->is_guessed = row->len != t->len;
    row->len = row->is_guessed ? 1 : row->len;
}

/* --- tables --------------------------------------------------------------------------------- */

static void add_row(struct legacy_reader *r, struct slice line)
{
    struct legacy_table *t = &r->table;
    struct document_cell cells[COLUMNS_MAX];
    struct block row = { .kind = BLOCK_ROW,
                         .first = (uint32_t)(r->cells.len / sizeof(*cells)),
                         .len = 1 };
    struct slice rest = line;
    cells[0] = (struct document_cell){ .column = 0 };
    if (t->years != NULL && line.data <= t->years) {
        row.number = ROW_HEAD;
    } else if (!is_row(line) && take_cell(&rest).label.len == 0) {
        row.number = ROW_GROUP;
        cells[0].text = t->group = line_strip(line, ":");
    } else if (t->years != NULL) {
        split_by_place(t, line, &row, cells);
    } else {
        split_row(r, line, &row, cells);
    }
    if (row.number == ROW_DATA &&
        (row.name.data != t->group.data || number_names_total(cells[0].text))) {
        t->group = (struct slice){ NULL, 0 };
    }
    for (uint32_t i = 0; i < row.len; i++) {
        (void)buf_append(&r->cells, &cells[i], cells[i].text.len > 0 ? sizeof(*cells) : 0);
    }
    row.len = (uint32_t)(r->cells.len / sizeof(*cells)) - row.first;
    (void)add(r, t->block, line, row);
}

/* Takes a line for the head if it has several periods and no other number. */
static void take_years(struct legacy_table *t, struct slice line)
{
    uint32_t len = 1;
    size_t periods = 0;
    for (struct slice rest = line; rest.len > 0 && len < COLUMNS_MAX;) {
        const bool is_first = rest.len == line.len;
        const struct slice text = take_cell(&rest).text;
        struct date d;
        if (text.len <= 40 && date_find(text, &d) && d.end - d.begin >= 4 &&
            (!is_number(text) || text.len == 4)) {
            periods++;
        } else if (is_number(text)) {
            return;
        }
        t->names[len] = text;
        len += !is_first || periods > 0;
    }
    t->len = periods > 1 ? len : 1;
    t->years = periods > 1 ? line.data : NULL;
}

static void open_table(struct legacy_reader *r, struct slice rows)
{
    struct legacy_table *t = &r->table;
    const size_t before = (size_t)(rows.data - r->text.data);
    const size_t caption = before < CAPTION_BYTES_MAX ? before : CAPTION_BYTES_MAX;
    *t = (struct legacy_table){ .caption = slice_make(rows.data - caption, caption),
                                .first_run = rows,
                                .len = 1 };
    t->block = add(r, BLOCK_NONE, rows, (struct block){ .kind = BLOCK_TABLE });
    r->depth = 0;
    const char *newline = memrchr(rows.data, '\n', rows.len);
    const struct slice above = head_of(rows, newline == NULL ? 0 : (size_t)(newline - rows.data));
    struct slice last = line_from(rows, above.len + 1);
    bool lacks_names = false;
    for ((void)take_cell(&last); last.len > 0 && !lacks_names;) {
        const struct document_cell c = take_cell(&last);
        lacks_names = c.label.len == 0 && is_number(c.text);
    }
    for (struct text_lines l = lines_of(above);
         lacks_names && t->years == NULL && l.number < YEARS_LINES && lines_next(&l);) {
        take_years(t, l.line);
    }
}

/* Labels that repeat before a named text are groups. Without labels their column is left out. */
static void close_table(struct legacy_reader *r)
{
    struct legacy_table *t = &r->table;
    struct document_cell *cells = (void *)r->cells.data;
    struct slice label = { NULL, 0 };
    bool repeats = false;
    bool may_group = true;
    for (uint32_t i = t->block; i < count_blocks(r); i++) {
        const struct block *row = block_at(r, i);
        if (row->len > 0 && row->number == ROW_DATA && cells[row->first].column == 0) {
            const struct document_cell *c = &cells[row->first];
            may_group = may_group && row->name.len == 0;
            repeats |= slice_equal(label, c->text) && row->len > 1 && c[1].label.len > 0 &&
                       !is_number(c[1].text);
            label = c->text;
        }
    }
    const uint32_t skipped = t->len > 1 && (label.len == 0 || (repeats && may_group));
    for (uint32_t i = t->block; skipped > 0 && i < count_blocks(r); i++) {
        struct block *row = block_at(r, i);
        if (row->len > 0 && row->number == ROW_DATA && cells[row->first].column == 0) {
            row->name = cells[row->first++].text;
            row->len--;
        }
        for (uint32_t k = 0; row->number == ROW_DATA && k < row->len; k++) {
            cells[row->first + k].column--;
        }
    }
    block_at(r, t->block)->first = (uint32_t)(r->columns.len / sizeof(struct document_column));
    block_at(r, t->block)->len = t->len - skipped;
    for (uint32_t c = skipped; c < t->len; c++) {
        const struct document_column column = { .name = t->names[c] };
        (void)buf_append(&r->columns, &column, sizeof(column));
    }
    t->block = BLOCK_NONE;
    t->len = 0;
}

/* Takes the next run off the text. It is empty at the end. */
static struct slice take_run(struct text_lines *l)
{
    struct slice run = SLICE_LIT("");
    while (lines_next(l) && (run.len == 0 || !line_is_blank(l->line))) {
        if (!line_is_blank(l->line)) {
            run = lines_between(run.len > 0 ? run : l->line, line_trim(l->line));
        }
    }
    return run;
}

/* A table goes on behind an empty line or its own caption, as on a new page, if the next row has
 * only names of its columns. */
static bool goes_on(const struct legacy_table *t, struct slice run, struct text_lines later)
{
    for (size_t len = 0;
         len < CAPTION_BYTES_MAX && run.len > 0 && !is_row(run) && has(t->caption, run);
         run = take_run(&later)) {
        len += run.len;
    }
    size_t names = 0;
    for (struct slice rest = head_of(run, line_end(run, 0)); rest.len > 0;) {
        const struct slice name = take_cell(&rest).label;
        if (name.len > 0 && find_column(t, name, 0, BLOCK_NONE) == 0 && !is_frequent(t, name)) {
            return false;
        }
        names += name.len > 0;
    }
    return names > 0 && is_row(run);
}

static void add_rows(struct legacy_reader *r, struct slice run)
{
    for (struct text_lines l = lines_of(run); lines_next(&l);) {
        if (is_row(l.line) || !has(r->table.caption, l.line)) {
            add_row(r, l.line);
        } else {
            (void)add(r, r->table.block, l.line, (struct block){ .kind = BLOCK_CAPTION });
        }
    }
}

/* The item "- size: int | None" is no row. A first row may have one cell, or name a group. */
static bool begins_table(struct slice line, struct slice next)
{
    uint32_t number = 0;
    if (block_marker(line, &number) > 0 && !line_begins(line, "- | ")) {
        return is_row(line) && is_row(next) && (number > 0 || block_marker(next, &number) == 0);
    }
    return is_row(line) ||
           (is_row(next) && block_marker(next, &number) == 0 && !line_ends_with_any(line, ".:"));
}

/* Rows with names or numbers are no code, whatever signs their cells have. */
static bool has_sure_rows(struct slice run)
{
    struct slice second = line_from(run, line_end(run, 0) + 1);
    second = head_of(second, line_end(second, 0));
    (void)take_cell(&second);
    const struct document_cell c = take_cell(&second);
    return is_row(head_of(run, line_end(run, 0))) && (c.label.len > 0 || is_number(c.text));
}

/* --- lists and paragraphs ------------------------------------------------------------------- */

/* Ends the items that a block with this indent does not lie in, and returns its parent. */
static uint32_t enter(struct legacy_reader *r, size_t indent)
{
    while (r->depth > 0 && r->indents[r->depth - 1] >= indent) {
        r->depth--;
    }
    return r->depth == 0 ? BLOCK_NONE : r->items[r->depth - 1];
}

static uint32_t add_item(struct legacy_reader *r, struct slice line, struct block item)
{
    const size_t depth = r->depth;
    const bool is_too_deep = depth == DEPTH_MAX && line_indent(line) > r->indents[depth - 1];
    const size_t indent = is_too_deep ? r->indents[depth - 1] : line_indent(line);
    const uint32_t parent = enter(r, indent);
    const uint32_t list = r->depth < depth
                              ? block_at(r, r->items[r->depth])->parent
                              : add(r, parent, line, (struct block){ .kind = BLOCK_LIST });
    item.is_numbered = item.number > 0;
    r->indents[r->depth] = indent;
    r->items[r->depth] = add(r, list, line, item);
    return r->items[r->depth++];
}

static void add_lines(struct legacy_reader *r, struct slice run, enum block_look look)
{
    for (struct text_lines l = lines_of(run); lines_next(&l);) {
        if (begins_table(l.line, lines_peek(&l))) {
            open_table(r, lines_between(l.line, run));
            add_rows(r, r->table.first_run);
            return;
        }
        struct block item = { .kind = BLOCK_ITEM };
        struct block text = { .body = (uint32_t)line_indent(l.line) };
        item.body = (uint32_t)block_marker(l.line, &item.number);
        if (item.body > 0) {
            text.body = item.body;
            (void)add(r, add_item(r, l.line, item), l.line, text);
        } else if (l.number > 1) {
            extend(r, count_blocks(r) - 1, l.line);
        } else {
            text.look = look;
            (void)add(r, enter(r, text.body), l.line, text);
        }
    }
}

/* Code was stored without the indent of its item, so it lies in one if the list goes on. */
static void add_code(struct legacy_reader *r, struct slice run, struct slice next)
{
    uint32_t number = 0;
    const bool is_within = block_marker(next, &number) > 0 || line_indent(next) > 0;
    if (block_at(r, count_blocks(r) - 1)->kind == BLOCK_CODE) {
        extend(r, count_blocks(r) - 1, run);
    } else {
        (void)add(r, enter(r, is_within ? SIZE_MAX : line_indent(run)), run,
                  (struct block){ .kind = BLOCK_CODE });
    }
}

static void read_runs(struct legacy_reader *r)
{
    struct look_scan scan = { .follows_code = false };
    struct text_lines lines = lines_of(r->text);
    struct slice run = take_run(&lines);
    /* A passage that begins within code has its introduction right above that. */
    const struct slice first = head_of(run, line_end(run, 0));
    const struct slice code = line_from(run, first.len + 1);
    if (line_ends_with_any(first, ".:") && code_block_likeness(first) == CODE_UNLIKELY &&
        code_block_likeness(code) == CODE_CERTAIN && !is_row(first)) {
        add_lines(r, first, LOOK_PROSE);
        run = code;
    }
    for (struct slice next; run.len > 0; run = next) {
        const bool is_continued = r->table.len > 0 && goes_on(&r->table, run, lines);
        next = take_run(&lines);
        if (is_continued) {
            add_rows(r, run);
            continue;
        }
        close_table(r);
        const enum block_look look = block_look_next(&scan, run, next);
        if (look == LOOK_CODE && !has_sure_rows(run)) {
            add_code(r, run, next);
        } else if (look == LOOK_LABEL && next.len > 0 && line_indent(run) == 0 && !is_row(run)) {
            const struct block heading = { BLOCK_HEADING, .number = DOCUMENT_LEVELS, .look = look };
            (void)add(r, enter(r, 0), run, heading);
        } else {
            add_lines(r, run, look == LOOK_LABEL ? look : LOOK_PROSE);
        }
    }
    close_table(r);
}

/* Moves an array into the arena. Returns NULL when out of memory. */
static void *keep(struct buf *array, size_t size, struct arena *arena, uint32_t *len)
{
    void *kept = array->failed == SHOAL_OK ? arena_alloc(arena, array->len) : NULL;
    if (kept != NULL && array->len > 0) {
        memcpy(kept, array->data, array->len);
    }
    *len = (uint32_t)(array->len / size);
    buf_release(array);
    return kept;
}

enum shoal_err legacy_blocks(struct slice text, struct arena *arena, struct document *out)
{
    struct legacy_reader r = { .text = text, .table.block = BLOCK_NONE };
    *out = (struct document){ .text = text };
    if (text.len >= UINT32_MAX / 4) {
        return SHOAL_ETOOBIG;
    }
    buf_init(&r.blocks, arena->max);
    buf_init(&r.columns, arena->max);
    buf_init(&r.cells, arena->max);
    read_runs(&r);
    out->blocks = keep(&r.blocks, sizeof(*out->blocks), arena, &out->blocks_len);
    out->columns = keep(&r.columns, sizeof(*out->columns), arena, &out->columns_len);
    out->cells = keep(&r.cells, sizeof(*out->cells), arena, &out->cells_len);
    if (out->blocks == NULL || out->columns == NULL || out->cells == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = SHOAL_OK;
    for (uint32_t i = 0; i < out->blocks_len && rc == SHOAL_OK; i++) {
        rc = out->blocks[i].kind == BLOCK_TABLE ? table_types_infer(out, i, arena) : SHOAL_OK;
    }
    return rc;
}
