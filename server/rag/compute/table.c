#include "server/rag/compute/table.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/scan.h"
#include "server/rag/compute/table_types.h"
#include "text/date.h"
#include "text/parts.h"

#include <assert.h>

#define CAPTION_BYTES_MAX 400
#define NAME_BYTES_MAX 400 /* of a column, with all rows of its head */
#define SAMPLE_LINES 32    /* that tell a column's name from a label with a colon */
#define OLD_HEAD_LINES 3

/* --- finding -------------------------------------------------------------------------------- */

bool table_is_in(struct slice text)
{
    return text.len > 0 && parts_is_row(text);
}

/* Returns the lines from `at` up to the next empty one. */
static struct slice block_at(struct slice text, size_t at)
{
    const struct slice rest = line_from(text, at);
    const char *gap = memmem(rest.data, rest.len, "\n\n", 2);
    return slice_make(rest.data, gap == NULL ? rest.len : (size_t)(gap - rest.data));
}

static struct slice next_block(struct slice text, struct slice block)
{
    size_t at = (size_t)(block.data - text.data) + block.len;
    while (at < text.len && text.data[at] == '\n') {
        at++;
    }
    return block_at(text, at);
}

/* Takes the first cell off a row. */
static struct slice take_cell(struct slice *rest)
{
    const bool is_empty = rest->len >= 2 && memcmp(rest->data, "| ", 2) == 0;
    const char *bar = is_empty ? NULL : memmem(rest->data, rest->len, " | ", 3);
    const size_t len = is_empty ? 0 : bar == NULL ? rest->len : (size_t)(bar - rest->data);
    const struct slice cell = slice_make(rest->data, len);
    *rest = line_from(*rest, len + (is_empty ? 2 : 3));
    return line_trim(cell);
}

/* Returns what stands before the cell's colon, which may be the name of its column. */
static struct slice name_of(struct slice cell)
{
    const char *colon = memmem(cell.data, cell.len < NAME_BYTES_MAX ? cell.len : NAME_BYTES_MAX,
                               ": ", 2);
    return slice_make(cell.data, colon == NULL ? 0 : (size_t)(colon - cell.data));
}

static struct slice value_of(struct slice cell)
{
    const struct slice name = name_of(cell);
    return name.len == 0 ? cell : line_from(cell, name.len + 2);
}

static bool has_text(struct slice text, struct slice part)
{
    return text.len > 0 && memmem(text.data, text.len, part.data, part.len) != NULL;
}

/* Returns whether the first row of the block has names, and only such that `rows` begin with. */
static bool has_same_names(struct slice rows, struct slice block)
{
    const struct slice sample = slice_make(rows.data, rows.len < 65536 ? rows.len : 65536);
    size_t names = 0;
    for (struct slice rest = slice_make(block.data, line_end(block, 0)); rest.len > 0;) {
        const struct slice name = name_of(take_cell(&rest));
        if (name.len > 0 && !has_text(sample, slice_make(name.data, name.len + 2))) {
            return false;
        }
        names += name.len > 0;
    }
    return names > 0;
}

bool table_find(struct slice text, size_t from, struct table_extent *out)
{
    if (from >= text.len) {
        return false;
    }
    struct slice block = block_at(text, from);
    while (!table_is_in(block)) {
        block = next_block(text, block);
        if (block.len == 0) {
            return false;
        }
    }
    const size_t before = (size_t)(block.data - text.data) - from;
    const size_t caption_len = before < CAPTION_BYTES_MAX ? before : CAPTION_BYTES_MAX;
    *out = (struct table_extent){ .caption = slice_make(block.data - caption_len, caption_len),
                                  .rows = block };
    while ((block = next_block(text, block)).len > 0) {
        if (table_is_in(block) && has_same_names(out->rows, block)) {
            out->rows = lines_between(out->rows, block);
        } else if (table_is_in(block) || !has_text(out->caption, block)) {
            break;
        }
    }
    return true;
}

/* --- cells ---------------------------------------------------------------------------------- */

struct table_reader {
    struct table *table;
    struct slice names[TABLE_COLUMNS_MAX];
    size_t names_len;
    size_t old_names;   /* years that were found in a row; they name the last cells of the others */
    struct slice group; /* that a row of its own has named */
    struct slice row[TABLE_COLUMNS_MAX];
};

static bool is_number(struct slice text)
{
    struct quantity n;
    return number_parse(text, DECIMAL_UNKNOWN, &n) || number_is_nil(text);
}

/* Returns the first column of this name that has no cell in the row yet, looking from `hint` on. */
static size_t find_column(const struct table_reader *r, struct slice name, size_t hint)
{
    const size_t named = r->names_len - (TABLE_LABEL + 1);
    for (size_t i = 0; i < named; i++) {
        const size_t c = TABLE_LABEL + 1 + (hint - (TABLE_LABEL + 1) + i) % named;
        if (r->row[c].len == 0 && slice_equal(r->names[c], name)) {
            return c;
        }
    }
    return TABLE_NONE;
}

/* A label may have a colon too, as "Less: provisions" has. A name stands in most rows. */
static bool is_frequent(const struct table *t, struct slice name)
{
    const size_t lines = t->rows_len < SAMPLE_LINES ? t->rows_len : SAMPLE_LINES;
    size_t count = 0;
    for (size_t i = 0; i < lines; i++) {
        count += has_text(t->lines[i], slice_make(name.data, name.len + 2));
    }
    return 2 * count > lines;
}

static void put_label(struct table_reader *r, struct slice cell)
{
    r->row[TABLE_GROUP] = r->row[TABLE_LABEL].len > 0 ? r->row[TABLE_LABEL] : r->group;
    r->row[TABLE_LABEL] = cell;
}

/* Fills r->row, and adds the names that are new. Returns false if they are too many. */
static bool split_row(struct table_reader *r, struct slice line)
{
    size_t labels = 0;
    size_t hint = TABLE_LABEL + 1;
    bool is_leading = true;
    memset(r->row, 0, r->names_len * sizeof(*r->row));
    for (struct slice rest = line; rest.len > 0;) {
        const struct slice cell = take_cell(&rest);
        const struct slice name = name_of(cell);
        size_t c = find_column(r, name, hint);
        const bool is_named = name.len > 0 &&
                              (c != TABLE_NONE || !is_leading || rest.len == 0 ||
                               is_number(value_of(cell)) || is_frequent(r->table, name));
        if (is_leading && !is_named && (labels == 0 || (labels == 1 && !is_number(cell)))) {
            put_label(r, cell);
            labels++;
            continue;
        }
        is_leading = false;
        if (c == TABLE_NONE && r->names_len == TABLE_COLUMNS_MAX) {
            return false;
        }
        if (c == TABLE_NONE) {
            c = r->names_len++;
            r->names[c] = name;
        }
        r->row[c] = value_of(cell);
        hint = c + 1;
    }
    return true;
}

/* --- heads of earlier releases -------------------------------------------------------------- */

static size_t split_cells(struct slice line, struct slice cells[TABLE_COLUMNS_MAX])
{
    size_t len = 0;
    while (line.len > 0 && len < TABLE_COLUMNS_MAX) {
        cells[len++] = take_cell(&line);
    }
    return len;
}

static bool is_period(struct slice text)
{
    struct date d;
    return date_find(text, &d) && d.end - d.begin >= 4 && text.len <= 40 &&
           (!is_number(text) || text.len == 4);
}

/* Takes a line for the head if it has several periods and no other number, and the last row has a
 * number without a name. */
static bool take_old_head(struct table_reader *r, struct slice line, struct slice last_line)
{
    struct slice cells[TABLE_COLUMNS_MAX];
    size_t unnamed = 0;
    size_t periods = 0;
    size_t len = split_cells(last_line, cells);
    for (size_t i = 1; i < len; i++) {
        unnamed += is_number(cells[i]);
    }
    len = unnamed > 0 ? split_cells(line, cells) : 0;
    for (size_t i = 0; i < len; i++) {
        periods += is_period(value_of(cells[i]));
        if (!is_period(value_of(cells[i])) && is_number(value_of(cells[i]))) {
            return false;
        }
    }
    if (periods < 2 || len + TABLE_LABEL + 1 > TABLE_COLUMNS_MAX) {
        return false;
    }
    for (size_t i = !is_period(value_of(cells[0])); i < len; i++) {
        r->names[r->names_len++] = value_of(cells[i]);
        r->old_names++;
    }
    return true;
}

static void split_old_row(struct table_reader *r, struct slice line)
{
    struct slice cells[TABLE_COLUMNS_MAX];
    const size_t len = split_cells(line, cells);
    memset(r->row, 0, r->names_len * sizeof(*r->row));
    if (len > 0 && !is_number(value_of(cells[0]))) {
        put_label(r, name_of(cells[0]).len > 0 && is_frequent(r->table, name_of(cells[0]))
                         ? value_of(cells[0])
                         : cells[0]);
    }
    if (len == r->old_names + (r->row[TABLE_LABEL].len > 0)) {
        for (size_t i = 0; i < r->old_names; i++) {
            r->row[TABLE_LABEL + 1 + i] = value_of(cells[len - r->old_names + i]);
        }
    }
}

/* --- the whole ------------------------------------------------------------------------------ */

static enum shoal_err list_lines(const struct table_extent *extent, struct arena *arena,
                                 struct table *t)
{
    size_t len = 0;
    for (struct text_lines l = lines_of(extent->rows); lines_next(&l);) {
        len++;
    }
    t->lines = arena_array(arena, len, sizeof(*t->lines));
    t->is_total = arena_array(arena, len, sizeof(*t->is_total));
    if (t->lines == NULL || t->is_total == NULL) {
        return SHOAL_ENOMEM;
    }
    for (struct text_lines l = lines_of(extent->rows); lines_next(&l);) {
        if (l.line.len > 0 && (parts_is_row(l.line) || !has_text(extent->caption, l.line))) {
            t->lines[t->rows_len++] = l.line;
        }
    }
    return SHOAL_OK;
}

static bool names_group(struct slice line)
{
    return !parts_is_row(line) && name_of(line).len == 0;
}

/* Splits the rows into `grid`, which has the cells column by column, or only learns the names if
 * that is NULL. */
static enum shoal_err split_rows(struct table_reader *r, struct slice *grid, size_t *rows_len)
{
    struct table *t = r->table;
    *rows_len = 0;
    r->group = (struct slice){ NULL, 0 };
    for (size_t i = 0; i < t->rows_len; i++) {
        const struct slice line = t->lines[i];
        if (names_group(line)) {
            r->group = line_strip(line, ":");
            continue;
        }
        if (r->old_names > 0) {
            split_old_row(r, line);
        } else if (!split_row(r, line)) {
            return SHOAL_ETOOBIG;
        }
        if (r->row[TABLE_GROUP].data != r->group.data || number_names_total(r->row[TABLE_LABEL])) {
            r->group = (struct slice){ NULL, 0 };
        }
        for (size_t c = 0; grid != NULL && c < t->columns_len; c++) {
            grid[c * t->rows_len + *rows_len] = r->row[c];
        }
        ++*rows_len;
    }
    return SHOAL_OK;
}

/* Keeps each value of the column once. `texts` is reused for them, and `slots` is a hash table. */
static enum shoal_err encode(struct slice *texts, size_t len, uint32_t *slots, size_t mask,
                             struct arena *arena, struct typed_column *out)
{
    size_t distinct = 0;
    out->cells = arena_array(arena, len, sizeof(*out->cells));
    if (out->cells == NULL) {
        return SHOAL_ENOMEM;
    }
    memset(slots, 0, (mask + 1) * sizeof(*slots));
    for (size_t row = 0; row < len; row++) {
        const struct slice text = texts[row];
        if (text.len == 0) {
            continue;
        }
        size_t at = hash64(text.data, text.len) & mask;
        while (slots[at] != 0 && !slice_equal(texts[slots[at] - 1], text)) {
            at = (at + 1) & mask;
        }
        if (slots[at] == 0) {
            texts[distinct++] = text;
            slots[at] = (uint32_t)distinct;
        }
        out->cells[row] = slots[at];
        out->filled++;
    }
    out->values_len = distinct + 1;
    out->values = arena_array(arena, out->values_len, sizeof(*out->values));
    for (size_t i = 0; out->values != NULL && i < distinct; i++) {
        out->values[i + 1].text = texts[i];
    }
    return out->values == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err read_columns(struct table_reader *r, struct arena *arena)
{
    struct table *t = r->table;
    size_t rows_len = 0;
    size_t slots_len = 16;
    while (slots_len < 2 * t->rows_len) {
        slots_len *= 2;
    }
    t->columns_len = r->names_len;
    t->columns = arena_array(arena, t->columns_len, sizeof(*t->columns));
    struct slice *grid = mem_calloc(t->columns_len * t->rows_len + 1, sizeof(*grid));
    uint32_t *slots = mem_calloc(slots_len, sizeof(*slots));
    enum shoal_err rc = t->columns == NULL || grid == NULL || slots == NULL
                            ? SHOAL_ENOMEM
                            : split_rows(r, grid, &rows_len);
    for (size_t c = 0; c < t->columns_len && rc == SHOAL_OK; c++) {
        t->columns[c].name = r->names[c];
        rc = encode(grid + c * t->rows_len, rows_len, slots, slots_len - 1, arena, &t->columns[c]);
    }
    mem_free(grid);
    mem_free(slots);
    return rc;
}

enum shoal_err table_read(const struct table_extent *extent, struct arena *arena, struct table *out)
{
    struct table_reader r = { .table = out, .names_len = TABLE_LABEL + 1 };
    size_t rows_len = 0;
    *out = (struct table){ .caption = extent->caption, .key = TABLE_NONE };
    enum shoal_err rc = list_lines(extent, arena, out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < OLD_HEAD_LINES && i + 1 < out->rows_len && r.old_names == 0; i++) {
        if (take_old_head(&r, out->lines[i], out->lines[out->rows_len - 1])) {
            out->lines += i + 1;
            out->rows_len -= i + 1;
        }
    }
    rc = split_rows(&r, NULL, &rows_len);
    if (rc != SHOAL_OK || out->rows_len * (r.names_len - TABLE_LABEL - 1) > TABLE_CELLS_MAX) {
        return SHOAL_ETOOBIG;
    }
    rc = read_columns(&r, arena);
    if (rc != SHOAL_OK) {
        return rc;
    }
    size_t kept = 0;
    for (size_t i = 0; i < out->rows_len; i++) {
        if (!names_group(out->lines[i])) {
            out->lines[kept++] = out->lines[i];
        }
    }
    assert(kept == rows_len);
    out->rows_len = kept;
    table__infer_types(out);
    return SHOAL_OK;
}
