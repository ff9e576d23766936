#include "server/rag/tables/table.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/scan.h"
#include "text/date.h"
#include "text/table_block.h"

#include <locale.h>
#include <math.h>
#include <stdlib.h>

#define DATED_BYTES_MAX 120 /* of a text in which a date is looked for */
#define FIRST_NAMED (TABLE_LABEL + 1)

struct growing_column {
    struct typed_column column;
    struct buf values; /* without the empty one */
    struct buf cells;  /* up to the last that is filled */
    uint32_t *slots;   /* a hash table of the values */
    size_t slots_len;
    size_t votes[CELL_TYPES]; /* its cells, by the type that their own block gives the column */
};

static struct growing_column *column_at(const struct table_builder *b, size_t c)
{
    return (struct growing_column *)(void *)b->columns.data + c;
}

static bool keep(struct arena *arena, struct slice *text)
{
    text->data = text->len == 0 ? "" : arena_strndup(arena, text->data, text->len);
    return text->data != NULL;
}

/* --- values ----------------------------------------------------------------------------------- */

static uint32_t *find_slot(const struct growing_column *g, const struct table_value *v)
{
    const struct table_value *values = (const void *)g->values.data;
    const uint64_t seed = hash64_seeded(v->exact.data, v->exact.len, v->unit);
    for (size_t at = hash64_seeded(v->text.data, v->text.len, seed);; at++) {
        uint32_t *slot = &g->slots[at & (g->slots_len - 1)];
        const struct table_value *o = *slot == 0 ? v : &values[*slot - 1];
        if (slice_equal(o->text, v->text) && slice_equal(o->exact, v->exact) &&
            o->unit == v->unit && o->type == v->type) {
            return slot;
        }
    }
}

static bool make_room(struct growing_column *g)
{
    const struct table_value *values = (const void *)g->values.data;
    const size_t len = g->values.len / sizeof(*values);
    if (2 * len < g->slots_len) {
        return true;
    }
    mem_free(g->slots);
    g->slots_len = len == 0 ? 16 : 2 * g->slots_len;
    g->slots = mem_calloc(g->slots_len, sizeof(*g->slots));
    for (uint32_t i = 0; g->slots != NULL && i < len; i++) {
        *find_slot(g, &values[i]) = i + 1;
    }
    return g->slots != NULL;
}

static enum shoal_err add_cell(struct table_builder *b, struct growing_column *g,
                               const struct document_cell *cell, struct slice unit)
{
    struct table_value v = { .text = cell->text,
                             .exact = cell->value,
                             .unit_name = unit,
                             .unit = unit.len == 0 ? 0 : (uint32_t)hash64(unit.data, unit.len) | 1,
                             .type = cell->type };
    if (!make_room(g)) {
        return SHOAL_ENOMEM;
    }
    uint32_t *slot = find_slot(g, &v);
    if (*slot == 0) {
        if (!keep(b->arena, &v.text) || !keep(b->arena, &v.exact) ||
            !keep(b->arena, &v.unit_name) || buf_append(&g->values, &v, sizeof(v)) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
        *slot = (uint32_t)(g->values.len / sizeof(v));
    }
    ((struct table_value *)(void *)g->values.data)[*slot - 1].is_guessed |= cell->is_guessed;
    for (size_t row = g->cells.len / sizeof(*slot); row <= b->table.rows_len; row++) {
        (void)buf_append(&g->cells, row == b->table.rows_len ? slot : &(uint32_t){ 0 },
                         sizeof(*slot));
    }
    return g->cells.failed;
}

/* --- blocks ----------------------------------------------------------------------------------- */

static enum shoal_err add_column(struct table_builder *b, struct slice name)
{
    struct growing_column g = { .column.name = name };
    buf_init(&g.values, SIZE_MAX / 2);
    buf_init(&g.cells, SIZE_MAX / 2);
    const enum shoal_err rc = keep(b->arena, &g.column.name)
                                  ? buf_append(&b->columns, &g, sizeof(g))
                                  : SHOAL_ENOMEM;
    b->table.columns_len = b->columns.len / sizeof(g);
    return rc;
}

/* Finds the table's column for each of the block's: by its name, and without one by its place. A
 * passage has few cells of a table that is too wide, and can do with their columns. */
static enum shoal_err map_columns(struct table_builder *b, const struct document *d, uint32_t block,
                                  size_t *map)
{
    const struct block *table = &d->blocks[block];
    const bool is_wide = table->len > TABLE_COLUMNS_MAX - FIRST_NAMED && b->is_passage;
    for (uint32_t i = block + 1, end = document_skip(d, block); is_wide && i < end; i++) {
        for (uint32_t k = 0; table_takes_row(&d->blocks[i]) && k < d->blocks[i].len; k++) {
            map[d->cells[d->blocks[i].first + k].column] = TABLE_NONE;
        }
    }
    bool is_taken[TABLE_COLUMNS_MAX] = { false };
    if (b->table.rows_len == 0) {
        b->table.has_label = table->len > 0 && d->columns[table->first].name.len == 0;
    }
    for (size_t i = 0; i < table->len; i++) {
        if (is_wide && map[i] != TABLE_NONE) {
            continue;
        }
        const struct slice name = d->columns[table->first + i].name;
        size_t c = name.len > 0 ? FIRST_NAMED : FIRST_NAMED + i - b->table.has_label;
        while (
            c < b->table.columns_len &&
            (is_taken[c] || (name.len > 0 && !slice_equal(column_at(b, c)->column.name, name)))) {
            c++;
        }
        while (b->table.columns_len <= c) {
            const enum shoal_err rc = add_column(b,
                                                 b->table.columns_len == c ? name : SLICE_LIT(""));
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
        column_at(b, c)->column.type = d->columns[table->first + i].type; /* until cells vote */
        is_taken[c] = true;
        map[i] = c;
    }
    return SHOAL_OK;
}

static enum shoal_err add_row(struct table_builder *b, const struct document *d,
                              const struct block *row, const size_t *map)
{
    struct table_row r = { .line = line_from(block_text(d, row), row->body - row->begin),
                           .source = { .offset = row->body,
                                       .page = row->page,
                                       .line = row->line,
                                       .is_guessed = row->is_guessed },
                           .is_total = row->number == ROW_TOTAL };
    const struct document_cell group = { .text = row->name };
    b->text_len += r.line.len;
    if (b->text_len > TABLE_TEXT_MAX ||
        (b->table.rows_len + 1) * (b->table.columns_len - FIRST_NAMED) > TABLE_CELLS_MAX) {
        return SHOAL_ETOOBIG;
    }
    if (!keep(b->arena, &r.line) || buf_append(&b->rows, &r, sizeof(r)) != SHOAL_OK ||
        (group.text.len > 0 &&
         add_cell(b, column_at(b, TABLE_GROUP), &group, group.unit) != SHOAL_OK)) {
        return SHOAL_ENOMEM;
    }
    for (uint32_t i = 0; i < row->len; i++) {
        const struct document_cell *cell = &d->cells[row->first + i];
        const struct document_column *from =
            &d->columns[d->blocks[row->parent].first + cell->column];
        struct growing_column *g = column_at(b, map[cell->column]);
        const bool has_own_unit = cell->unit.len > 0 || cell->type != CELL_NUMBER;
        g->votes[from->type] += cell->type != CELL_NIL;
        g->column.role = from->role != COLUMN_AMOUNT ? from->role : g->column.role;
        if (add_cell(b, g, cell, has_own_unit ? cell->unit : from->unit) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
    }
    b->table.is_ocr |= row->is_ocr;
    b->table.rows_len++;
    return SHOAL_OK;
}

void table_builder_init(struct table_builder *b, struct arena *arena)
{
    *b = (struct table_builder){ .arena = arena, .table.key = TABLE_NONE };
    buf_init(&b->rows, SIZE_MAX / 2);
    buf_init(&b->columns, TABLE_COLUMNS_MAX * sizeof(struct growing_column));
    (void)add_column(b, SLICE_LIT(""));
    (void)add_column(b, SLICE_LIT(""));
}

void table_builder_release(struct table_builder *b)
{
    for (size_t c = 0; c < b->table.columns_len; c++) {
        buf_release(&column_at(b, c)->values);
        buf_release(&column_at(b, c)->cells);
        mem_free(column_at(b, c)->slots);
    }
    buf_release(&b->columns);
    buf_release(&b->rows);
}

enum shoal_err table_builder_add(struct table_builder *b, const struct document *d, uint32_t block)
{
    const uint32_t end = document_skip(d, block);
    if (b->table.rows_len == 0) {
        b->table.caption = table_caption(d, block);
        if (b->columns.failed != SHOAL_OK || !keep(b->arena, &b->table.caption)) {
            return SHOAL_ENOMEM;
        }
    }
    b->table.has_other_captions |= !slice_equal(b->table.caption, table_caption(d, block));
    b->table.is_guessed |= d->blocks[block].is_guessed;
    size_t *map = mem_calloc(d->blocks[block].len + 1, sizeof(*map));
    enum shoal_err rc = map == NULL ? SHOAL_ENOMEM : map_columns(b, d, block, map);
    for (uint32_t i = block + 1; i < end && rc == SHOAL_OK; i++) {
        rc = table_takes_row(&d->blocks[i]) ? add_row(b, d, &d->blocks[i], map) : SHOAL_OK;
    }
    mem_free(map);
    return rc;
}

/* --- the whole -------------------------------------------------------------------------------- */

/* Gives the values their numbers and dates, and the column its kind and unit. */
static void type_values(struct typed_column *c, bool is_label, locale_t plain)
{
    bool are_years = is_label || (c->type == CELL_NUMBER && c->role == COLUMN_PERIOD);
    for (struct table_value *v = c->values; v < c->values + c->values_len; v++) {
        const bool is_number = v->type == CELL_NUMBER || v->type == CELL_DURATION;
        v->number = is_number ? strtod_l(v->exact.data, NULL, plain) : (double)NAN;
        are_years = are_years && (!is_number || (v->exact.len == 4 && v->number >= 1000));
        c->unit = c->unit.len > 0 ? c->unit : v->unit_name;
        c->has_mixed_units |= v->unit != 0 && !slice_equal(c->unit, v->unit_name);
    }
    c->has_only_integers = true;
    c->unit.len = c->has_mixed_units ? 0 : c->unit.len;
    if (!is_label && (c->type == CELL_DATE || are_years)) {
        c->kind = COLUMN_DATE;
    } else if (!is_label && c->role != COLUMN_IDENTIFIER &&
               (c->type == CELL_NUMBER || c->type == CELL_DURATION)) {
        c->kind = COLUMN_NUMBER;
    }
    for (struct table_value *v = c->values + 1; v < c->values + c->values_len; v++) {
        struct date d;
        v->is_unread = v->type != c->type && v->type != CELL_NIL && c->type != CELL_TEXT &&
                       c->role != COLUMN_IDENTIFIER;
        c->has_only_integers &= v->is_unread || v->type == CELL_NIL ||
                                (v->type == c->type && v->exact.len <= 18 &&
                                 line_has_only(v->exact, "-0123456789"));
        c->has_only_integers &= c->role != COLUMN_IDENTIFIER || !line_begins(v->text, "+");
        if (c->kind == COLUMN_NUMBER) {
            continue;
        }
        if (v->type == CELL_DATE) {
            v->date = table_date_key(v->exact);
        } else if (v->type == CELL_NUMBER && are_years) {
            v->date = (uint32_t)v->number * 10000;
        } else if (v->type == CELL_TEXT && v->text.len <= DATED_BYTES_MAX &&
                   date_find(v->text, &d)) {
            v->date = date_key(&d);
        }
        c->has_dates |= v->date != 0;
    }
}

static bool finish_column(const struct table_builder *b, size_t index, struct table *t)
{
    struct growing_column *g = column_at(b, index);
    struct typed_column *c = &t->columns[index];
    *c = g->column;
    c->values_len = 1 + g->values.len / sizeof(*c->values);
    c->values = arena_array(b->arena, c->values_len, sizeof(*c->values));
    c->cells = arena_array(b->arena, t->rows_len, sizeof(*c->cells));
    if (c->values == NULL || c->cells == NULL) {
        return false;
    }
    if (g->values.len > 0) {
        memcpy(c->values + 1, g->values.data, g->values.len);
        memcpy(c->cells, g->cells.data, g->cells.len);
        buf_release(&g->values);
    }
    c->type = c->type == CELL_NIL ? CELL_NUMBER : c->type;
    for (enum cell_type type = CELL_TEXT; type < CELL_NIL; type++) {
        c->type = g->votes[type] > g->votes[c->type] ? type : c->type;
    }
    locale_t plain = newlocale(LC_ALL_MASK, "C", NULL); /* A host program may have set another. */
    if (plain == NULL) {
        return false;
    }
    type_values(c, index <= TABLE_LABEL, plain);
    freelocale(plain);
    for (size_t row = 0; row < t->rows_len; row++) {
        const struct table_value *v = table_cell(t, row, index);
        c->filled += c->cells[row] > 0;
        c->unread += !t->is_total[row] && v->is_unread;
        c->guessed += !t->is_total[row] && v->is_guessed && !v->is_unread;
    }
    return true;
}

enum shoal_err table_builder_finish(struct table_builder *b, struct table *out)
{
    const struct table_row *rows = (const void *)b->rows.data;
    *out = b->table;
    out->lines = arena_array(b->arena, out->rows_len, sizeof(*out->lines));
    out->is_total = arena_array(b->arena, out->rows_len, sizeof(*out->is_total));
    out->sources = arena_array(b->arena, out->rows_len, sizeof(*out->sources));
    out->columns = arena_array(b->arena, out->columns_len, sizeof(*out->columns));
    if (out->lines == NULL || out->is_total == NULL || out->sources == NULL ||
        out->columns == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < out->rows_len; i++) {
        out->lines[i] = rows[i].line;
        out->is_total[i] = rows[i].is_total;
        out->sources[i] = rows[i].source;
    }
    for (size_t c = 0; c < out->columns_len; c++) {
        if (!finish_column(b, c, out)) {
            return SHOAL_ENOMEM;
        }
    }
    return b->columns.failed;
}

enum shoal_err table_read(const struct document *d, uint32_t block, struct arena *arena,
                          struct table *out)
{
    struct table_builder b;
    table_builder_init(&b, arena);
    b.is_passage = true;
    enum shoal_err rc = table_builder_add(&b, d, block);
    if (rc == SHOAL_OK) {
        rc = table_builder_finish(&b, out);
    }
    table_builder_release(&b);
    return rc;
}
