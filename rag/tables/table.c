#include "rag/tables/table.h"

#include "base/hash_map.h"
#include "base/mem.h"
#include "base/scan.h"
#include "rag/tables/column_dates.h"
#include "rag/tables/column_numbers.h"
#include "rag/tables/unit_column.h"
#include "text/date.h"
#include "text/date_cell.h"

#include <ctype.h>
#include <locale.h>
#include <math.h>
#include <stdlib.h>
#include <time.h>

#define DATED_BYTES_MAX 120 /* of a text in which a date is looked for */
#define FIRST_NAMED (TABLE_LABEL + 1)

struct growing_column {
    struct typed_column column;
    struct buf values;        /* without the empty one */
    struct buf cells;         /* up to the last that is filled */
    struct hash_map places;   /* of the values */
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

/* Finds or adds the value. *number is its place plus 1. */
static enum shoal_err number_value(struct growing_column *g, struct table_value v,
                                   struct arena *arena, uint32_t *number)
{
    const uint64_t hash = hash64(v.text.data, v.size);
    for (struct hash_cursor c = hash_map_find(&g->places, hash); hash_map_next(&c);) {
        const struct table_value *o = (const struct table_value *)(void *)g->values.data +
                                      c.position;
        if (o->size == v.size && o->type == v.type &&
            memcmp(o->text.data, v.text.data, v.size) == 0) {
            *number = (uint32_t)c.position + 1;
            return SHOAL_OK;
        }
    }
    v.text.data = arena_strndup(arena, v.text.data, v.size - 1);
    TRY_ALLOC(v.text.data);
    TRY(hash_map_reserve(&g->places, 1));
    TRY(buf_append(&g->values, &v, sizeof(v)));
    hash_map_add(&g->places, hash, g->places.len);
    *number = (uint32_t)g->places.len;
    return SHOAL_OK;
}

static enum shoal_err add_cell(struct table_builder *b, struct growing_column *g,
                               const struct document_cell *cell, struct slice unit)
{
    const struct slice parts[] = { cell->text, cell->value, unit };
    b->value.len = 0;
    for (size_t i = 0; i < 3; i++) {
        (void)buf_append_slice(&b->value, parts[i]);
        (void)buf_append_char(&b->value, '\0');
    }
    struct table_value v = { .text = { b->value.data, cell->text.len },
                             .size = (uint32_t)b->value.len,
                             .unit = table_unit_id(unit),
                             .type = (uint8_t)cell->type };
    uint32_t number = 0;
    if (b->value.failed != SHOAL_OK || number_value(g, v, b->arena, &number) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    ((struct table_value *)(void *)g->values.data)[number - 1].is_guessed |= cell->is_guessed;
    for (size_t row = g->cells.len / sizeof(number); row <= b->table.rows_len; row++) {
        const uint32_t written = row == b->table.rows_len ? number : 0;
        (void)buf_append(&g->cells, &written, sizeof(written));
    }
    return g->cells.failed;
}

enum shoal_err table_value_set(struct table_value *v, struct slice exact, struct slice unit,
                               struct arena *arena)
{
    const size_t size = v->text.len + exact.len + unit.len + 3;
    char *all = arena_array(arena, size, 1);
    TRY_ALLOC(all);
    memcpy(all, v->text.data, v->text.len);
    memcpy(all + v->text.len + 1, exact.data, exact.len);
    memcpy(all + v->text.len + exact.len + 2, unit.data, unit.len);
    v->text.data = all;
    v->size = (uint32_t)size;
    v->unit = table_unit_id(unit);
    return SHOAL_OK;
}

static struct slice unit_of(const struct document_cell *cell, const struct document_column *column,
                            const struct block *table)
{
    /* Releases before 0.7 have not marked short years. Only sheets, which have names, show such a
     * year and know its century. */
    if (cell->type == CELL_DATE && table->name.len == 0 &&
        date_cell_has_short_year(cell->text, cell->value)) {
        return SLICE_LIT(DATE_CELL_SHORT_YEAR);
    }
    if (cell->unit.len > 0 || cell->type != CELL_NUMBER) {
        return cell->unit;
    }
    /* The scale of "$1.2M" may not be meant for a bare 500 below it. */
    const size_t currency = number_find_currency(column->unit).len;
    const bool has_scale = currency > 0 && currency < column->unit.len &&
                           memchr(column->unit.data, ' ', column->unit.len) != NULL &&
                           unit_read(column->unit).factor > 1;
    return has_scale ? cell->unit : column->unit;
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
            TRY(add_column(b, b->table.columns_len == c ? name : SLICE_LIT("")));
        }
        column_at(b, c)->column.type = d->columns[table->first + i].type; /* until cells vote */
        is_taken[c] = true;
        map[i] = c;
    }
    return SHOAL_OK;
}

void table_put_line(const struct table *t, size_t row, struct buf *out)
{
    const size_t begin = out->len;
    if (t->lines[row].data != NULL) {
        (void)buf_append_slice(out, t->lines[row]);
        return;
    }
    for (const struct typed_column *c = t->columns; c < t->columns + t->columns_len; c++) {
        if (c->cells[row] > 0 && !table_is_blank(c, row)) {
            (void)buf_append_str(out, out->len > begin ? " | " : "");
            (void)buf_append_slice(out, c->name);
            (void)buf_append_str(out, c->name.len > 0 ? ": " : "");
            (void)buf_append_slice(out, c->values[c->cells[row]].text);
        }
    }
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
    const struct block *table = &d->blocks[row->parent];
    r.source.is_first = !table->is_repeated && !table->is_cut_before && !table_takes_row(row - 1) &&
                        row->name.len == 0;
    /* Most of a line is the names of columns, so it is kept only if it has more than its cells. */
    size_t spelled = group.text.len;
    if (group.text.len > 0 &&
        add_cell(b, column_at(b, TABLE_GROUP), &group, group.unit) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (uint32_t i = 0; i < row->len; i++) {
        const struct document_cell *cell = &d->cells[row->first + i];
        const struct document_column *from = &d->columns[table->first + cell->column];
        if (!text_holds(d->text, cell->text)) {
            continue; /* It was filled down from a row above. */
        }
        struct growing_column *g = column_at(b, map[cell->column]);
        spelled += (spelled > 0 ? strlen(" | ") : 0) + cell->text.len + g->column.name.len +
                   (g->column.name.len > 0 ? strlen(": ") : 0);
        b->text_len += cell->text.len;
        g->votes[from->type] += cell->type != CELL_NIL;
        g->column.role = from->role != COLUMN_AMOUNT ? from->role : g->column.role;
        if (add_cell(b, g, cell, unit_of(cell, from, table)) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
    }
    r.line.data = spelled == r.line.len ? NULL : r.line.data;
    if ((r.line.data != NULL && !keep(b->arena, &r.line)) ||
        buf_append(&b->rows, &r, sizeof(r)) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    b->table.is_ocr |= row->is_ocr;
    b->table.rows_len++;
    return table_is_too_large(b->table.rows_len, b->table.columns_len - FIRST_NAMED, b->text_len)
               ? SHOAL_ETOOBIG
               : SHOAL_OK;
}

void table_builder_init(struct table_builder *b, const struct clock *clock, struct arena *arena)
{
    const time_t now = (time_t)(clock_wall_ns(clock) / NS_PER_S);
    struct tm today = {};
    (void)gmtime_r(&now, &today);
    *b = (struct table_builder){ .arena = arena,
                                 .table.key = TABLE_NONE,
                                 .present_year = 1900 + (unsigned)today.tm_year };
    buf_init(&b->rows, SIZE_MAX / 2);
    buf_init(&b->value, INT32_MAX);
    buf_init(&b->columns, TABLE_COLUMNS_MAX * sizeof(struct growing_column));
    (void)add_column(b, SLICE_LIT(""));
    (void)add_column(b, SLICE_LIT(""));
}

void table_builder_release(struct table_builder *b)
{
    for (size_t c = 0; c < b->table.columns_len; c++) {
        buf_release(&column_at(b, c)->values);
        buf_release(&column_at(b, c)->cells);
        hash_map_release(&column_at(b, c)->places);
    }
    buf_release(&b->columns);
    buf_release(&b->rows);
    buf_release(&b->value);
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
    b->table.is_unconfirmed |= block_is_unconfirmed(d, &d->blocks[block]);
    if (b->table.mismatch.len == 0 && table_mismatch(&d->blocks[block]).len > 0) {
        b->table.mismatch = table_mismatch(&d->blocks[block]);
        if (!keep(b->arena, &b->table.mismatch)) {
            return SHOAL_ENOMEM;
        }
    }
    SCOPED(mem_free) size_t *map = mem_calloc(d->blocks[block].len + 1, sizeof(*map));
    TRY_ALLOC(map);
    TRY(map_columns(b, d, block, map));
    for (uint32_t i = block + 1; i < end; i++) {
        TRY(table_takes_row(&d->blocks[i]) ? add_row(b, d, &d->blocks[i], map) : SHOAL_OK);
    }
    return SHOAL_OK;
}

/* --- the whole -------------------------------------------------------------------------------- */

/* A column that names each group only in its first row has many gaps, a name above each, and no
 * name twice in one group of the columns before it. `met` is zeroed, and gets that group for each
 * value. */
static bool names_groups(const struct table *t, size_t column, size_t *met)
{
    const uint32_t *cells = t->columns[column].cells;
    const uint32_t *groups = t->columns[TABLE_GROUP].cells;
    size_t rows = 0;
    size_t gaps = 0;
    size_t followed = 0; /* names with a gap below them */
    for (size_t row = 0, outer = 0; row < t->rows_len; row++) {
        bool begins = row == 0 || groups[row] != groups[row - 1];
        for (size_t c = TABLE_LABEL; c < column; c++) {
            begins |= t->columns[c].cells[row] > 0;
        }
        outer += begins || t->sources[row].is_first;
        if (t->is_total[row]) {
            continue;
        }
        if (cells[row] == 0 ? begins : met[cells[row]] == outer) {
            return false;
        }
        met[cells[row]] = outer;
        rows++;
        gaps += cells[row] == 0;
        followed += cells[row] == 0 && cells[row - 1] > 0;
    }
    return 4 * gaps >= rows && (followed > 1 || 2 * gaps >= rows);
}

/* Fills the leading columns that name groups, if the next one names each row. Columns that merely
 * lack some cells may look the same, so this is always a guess. */
static enum shoal_err fill_down(struct table *t, struct arena *arena)
{
    struct typed_column *end = t->columns + TABLE_LABEL;
    for (bool is_group = true; is_group; end += is_group) {
        if (end == t->columns + t->columns_len || end->kind == COLUMN_NUMBER) {
            return SHOAL_OK;
        }
        size_t *met = mem_calloc(end->values_len, sizeof(*met));
        if (met == NULL) {
            return SHOAL_ENOMEM;
        }
        is_group = end->filled == 0 || names_groups(t, (size_t)(end - t->columns), met);
        mem_free(met);
    }
    size_t unnamed = 0;
    for (size_t row = 0; row < t->rows_len; row++) {
        unnamed += end->cells[row] == 0 && !t->is_total[row];
    }
    for (struct typed_column *c = t->columns + TABLE_LABEL; c < end && 10 * unnamed <= t->rows_len;
         c++) {
        if (c->filled > 0 &&
            (c->is_blank = arena_array(arena, t->rows_len, sizeof(bool))) == NULL) {
            return SHOAL_ENOMEM;
        }
        for (size_t row = 1; row < t->rows_len; row++) {
            const uint32_t above = t->is_total[row - 1] ? 0 : c->cells[row - 1];
            if (c->cells[row] == 0 && above > 0 && !t->is_total[row]) {
                c->cells[row] = above;
                c->is_blank[row] = c->values[above].is_filled = true;
                c->filled++;
            }
        }
    }
    return SHOAL_OK;
}

/* Finds the column's unit, and whether its cells survive as values. */
static void weigh_units(struct typed_column *c)
{
    struct table_value *end = c->values + c->values_len;
    size_t numbers = 0;
    size_t priced = 0;
    size_t lettered = 0;
    bool has_word = false;  /* behind a number, as in "5 kg" */
    bool has_scale = false; /* or what may be one, as in "3M" and "$1.2 bn" */
    for (const struct table_value *v = c->values + 1; v < end; v++) {
        const struct slice unit = table_unit(v);
        numbers += v->type == CELL_NUMBER;
        if (unit.len == 0) {
            continue;
        }
        c->unit = c->unit.len > 0 ? c->unit : unit;
        c->has_mixed_units |= !slice_equal(c->unit, unit);
        const size_t currency = number_find_currency(unit).len;
        const bool is_word = currency < unit.len &&
                             isalpha((unsigned char)v->text.data[v->text.len - 1]);
        priced += currency > 0 && number_has_currency(v->text);
        lettered += is_word && unit.len == 1 &&
                    line_has_only(slice_make(v->text.data, v->text.len - 1), "0123456789");
        has_word |= is_word;
        has_scale |= is_word && (currency > 0 || unit.len == 1);
    }
    for (struct table_value *v = c->values + 1; has_word && v < end; v++) {
        const bool is_bare = v->unit == 0 && v->type == CELL_NUMBER &&
                             !slice_is(table_exact(v), "0");
        v->unit = is_bare ? TABLE_NO_UNIT : v->unit;
        c->has_mixed_units |= is_bare;
    }
    c->unit.len = c->has_mixed_units ? 0 : c->unit.len;
    if (c->type == CELL_NUMBER && c->has_mixed_units && 2 * lettered > numbers) {
        c->type = CELL_TEXT; /* They are codes, as the flats 1A and 2B are. */
    }
    c->is_lossy = c->type == CELL_NUMBER &&
                  (has_scale || c->is_converted ||
                   (c->has_mixed_units && (has_word || priced == numbers)));
}

/* Gives the values their numbers and dates, and the column its kind. */
static void type_values(struct typed_column *c, bool is_label, locale_t plain)
{
    bool are_years = is_label || (c->type == CELL_NUMBER && c->role == COLUMN_PERIOD);
    bool may_be_times = c->type == CELL_DURATION;
    for (struct table_value *v = c->values; v < c->values + c->values_len; v++) {
        const bool is_number = v->type == CELL_NUMBER || v->type == CELL_DURATION;
        v->number = is_number ? strtod_l(table_exact(v).data, NULL, plain) : (double)NAN;
        are_years = are_years && (!is_number || (table_exact(v).len == 4 && v->number >= 1000));
        may_be_times &= v->type != CELL_DURATION || (v->number >= 0 && v->number <= 24);
        c->is_lossy |= c->type == CELL_DATE && v->type == CELL_DATE && v->is_guessed;
    }
    c->is_lossy |= may_be_times;
    c->has_only_integers = true;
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
                                (v->type == c->type && table_exact(v).len <= 18 &&
                                 line_has_only(table_exact(v), "-0123456789"));
        c->has_only_integers &= c->role != COLUMN_IDENTIFIER || !line_begins(v->text, "+");
        if (c->kind == COLUMN_NUMBER) {
            continue;
        }
        if (v->type == CELL_DATE) {
            v->date = table_date_key(table_exact(v));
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
        buf_release(&g->cells);
    }
    c->type = c->type == CELL_NIL ? CELL_NUMBER : c->type;
    for (enum cell_type type = CELL_TEXT; type < CELL_NIL; type++) {
        c->type = g->votes[type] > g->votes[c->type] ? type : c->type;
    }
    if (column_numbers_convert(c, t->caption, b->arena) != SHOAL_OK ||
        column_dates_set_centuries(c, b->present_year, b->arena) != SHOAL_OK) {
        return false;
    }
    locale_t plain = newlocale(LC_ALL_MASK, "C", NULL); /* A host program may have set another. */
    if (plain == NULL) {
        return false;
    }
    weigh_units(c);
    type_values(c, index <= TABLE_LABEL, plain);
    freelocale(plain);
    for (size_t row = 0; row < t->rows_len; row++) {
        const struct table_value *v = table_cell(t, row, index);
        c->filled += c->cells[row] > 0;
        c->unread += !t->is_total[row] && v->is_unread;
        c->guessed += !t->is_total[row] && v->is_guessed && !v->is_unread;
    }
    return column_dates_apply_zones(c, b->arena) == SHOAL_OK;
}

enum shoal_err table_builder_finish(struct table_builder *b, struct table *out)
{
    const struct table_row *rows = (const void *)b->rows.data;
    *out = b->table;
    for (size_t c = 0; c < out->columns_len; c++) {
        hash_map_release(&column_at(b, c)->places);
    }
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
    buf_release(&b->rows);
    for (size_t c = 0; c < out->columns_len; c++) {
        if (!finish_column(b, c, out)) {
            return SHOAL_ENOMEM;
        }
    }
    TRY(unit_column_find(out, b->arena));
    return b->columns.failed != SHOAL_OK ? b->columns.failed : fill_down(out, b->arena);
}

enum shoal_err table_read(const struct document *d, uint32_t block, const struct clock *clock,
                          struct arena *arena, struct table *out)
{
    struct table_builder b;
    table_builder_init(&b, clock, arena);
    b.is_passage = true;
    enum shoal_err rc = table_builder_add(&b, d, block);
    if (rc == SHOAL_OK) {
        rc = table_builder_finish(&b, out);
    }
    table_builder_release(&b);
    return rc;
}

bool table_has_dates(const struct table *t)
{
    bool has = false;
    for (size_t i = 0; i < t->columns_len; i++) {
        has |= t->columns[i].kind == COLUMN_DATE;
    }
    return has;
}
