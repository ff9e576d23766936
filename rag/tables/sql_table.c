#include "rag/tables/sql_table.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/scan.h"
#include "rag/tables/unit_column.h"
#include "text/decimal.h"

#include <math.h>
#include <stdlib.h>

/* These come first, since SQLite tells the use of only the first 63 columns apart. Each column of
 * the table then has its facets. */
enum { OF_TOTAL, OF_DOCUMENT, OF_SHEET, OF_PAGE, OF_LINE, OF_TEXT, ROW_COLUMNS };
enum { FACET_VALUE, FACET_TEXT, FACET_UNIT, FACET_FILLED, FACETS };

/* A plan is twice the number of the column that is looked up, from 1, and this bit. */
#define PLAN_TOTALS 1
/* An estimate of the memory that loading takes for each byte of a table's text. */
#define LOAD_FACTOR 4

struct sql_cursor {
    sqlite3_vtab_cursor base;
    const struct table *table;
    const uint32_t *chain; /* the next row for each; NULL: all are read */
    size_t row;
    bool has_totals;
};

/* Reads "9:30", "9:30:00" and "9.5" as milliseconds. Any other text is infinitely late. */
static double read_clock(struct slice text)
{
    double ms = 0;
    struct decimal part;
    for (unsigned unit = 3600000; text.len > 0; unit /= 60) {
        const struct slice digits = line_take(&text, ':');
        ms += decimal_parse(digits, &part) ? decimal_to_double(part) * unit : HUGE_VAL;
    }
    return round(ms);
}

static int compare_clocks(void *arg, int a_len, const void *a, int b_len, const void *b)
{
    const struct slice texts[] = { { a, (size_t)a_len }, { b, (size_t)b_len } };
    const double x = read_clock(texts[0]);
    const double y = read_clock(texts[1]);
    (void)arg;
    return isinf(x) && isinf(y) ? slice_compare(texts[0], texts[1]) : (x > y) - (x < y);
}

/* Chooses the form that loses least and does what the query needs, and returns the column's type.
 * With the affinity TEXT, SQLite compares a number with a string by the collation too. */
static const char *choose_form(struct sql_query *q, const char *name, const struct typed_column *c,
                               enum sql_form *out)
{
    *out = sql_full_form(c);
    if (!sql_is_numeric(c) && c->type != CELL_DATE) {
        return "TEXT";
    }
    const struct sql_uses uses = sql_query_uses(q, name);
    const bool is_clock = c->type == CELL_DURATION;
    const bool is_iso = c->type == CELL_DATE && (uses.as_text || uses.literal.len > 0);
    const bool may_spell = c->type == CELL_DATE ? uses.literal.len > 0
                                                : !is_clock && isinf(read_clock(uses.literal));
    bool is_spelled = false; /* The query looks for a cell as it is written. */
    for (size_t i = 1; i < c->values_len && may_spell; i++) {
        const struct table_value *v = &c->values[i];
        is_spelled |= slice_equal(v->text, uses.literal) && !slice_equal(v->text, table_exact(v));
    }
    if (uses.as_value || (uses.in_order && (!is_clock || c->unread > 0)) ||
        (is_iso && !is_spelled)) {
        const bool has_texts = c->type != CELL_DATE && (*out == FORM_WRITTEN || is_spelled);
        sql_query_mark_written(q, name, has_texts, is_spelled);
        *out = FORM_VALUES;
    } else if (is_spelled) {
        *out = FORM_WRITTEN;
    }
    if (is_clock && (*out == FORM_WRITTEN || uses.literal.len > 0)) {
        return "TEXT COLLATE clock";
    }
    return *out != FORM_WRITTEN && sql_is_numeric(c) ? "NUMERIC" : "TEXT";
}

static int declare(struct sql_tables *all, struct sql_table *s)
{
    const struct table *t = &s->loaded->table;
    struct buf text;
    buf_init(&text, SIZE_MAX / 2);
    (void)buf_append_str(&text,
                         "CREATE TABLE x(_total INT HIDDEN, _document TEXT HIDDEN, _sheet TEXT "
                         "HIDDEN, _page INT HIDDEN, _line INT HIDDEN, _text TEXT HIDDEN");
    for (size_t i = 0; i < t->columns_len; i++) {
        const struct typed_column *c = &t->columns[i];
        const char *absent = i == TABLE_GROUP ? "_group" : "_label";
        const char *name = s->names[i] != NULL ? s->names[i] : absent;
        const bool is_shown = name == s->names[i] || t->columns_len == TABLE_LABEL + 1;
        (void)buf_printf(
            &text, ", %s %s%s, %s__text TEXT HIDDEN, %s__unit TEXT HIDDEN, %s__filled %s HIDDEN",
            name, is_shown ? "" : "HIDDEN ", choose_form(&all->query, name, c, &s->forms[i]), name,
            name, name, sql_is_numeric(c) ? "NUMERIC" : "TEXT");
    }
    (void)buf_append_char(&text, ')');
    all->sandbox.is_trusted = true;
    const int rc = buf_cstr(&text) == NULL ? SQLITE_NOMEM
                                           : sqlite3_declare_vtab(all->sandbox.db, text.data);
    all->sandbox.is_trusted = false;
    buf_release(&text);
    return rc;
}

static int64_t text_bytes(const struct table_series *series)
{
    int64_t bytes = 0;
    for (size_t i = 0; i < series->len; i++) {
        for (const struct stored_piece *s = series->tables[i].pieces; s != NULL; s = s->next) {
            bytes += (uint32_t)(s->piece.end - s->piece.begin);
        }
    }
    return bytes;
}

static enum shoal_err load(struct sql_tables *all, const char *name, struct sql_table *s)
{
    for (size_t i = 0; i < all->list.tables_len && s->series.len == 0; i++) {
        struct stored_table *t = &all->list.tables[i];
        if (i < all->list.len && strcmp(all->list.series[i].name, name) == 0) {
            s->series = all->list.series[i];
        } else if (strcmp(t->name, name) == 0 ||
                   (t->path_name != NULL && strcmp(t->path_name, name) == 0)) {
            s->series = (struct table_series){
                .name = strcmp(t->name, name) == 0 ? t->name : t->path_name, .tables = t, .len = 1
            };
        }
    }
    if (!sql_sandbox_await_memory(&all->sandbox, LOAD_FACTOR * text_bytes(&s->series))) {
        return sql_sandbox_error(&all->sandbox, SQLITE_NOMEM, all->why);
    }
    /* Loading is bounded by the request's deadline, and not by the query's. */
    const uint64_t start_ns = clock_mono_ns(all->sandbox.clock);
    const enum shoal_err rc = table_load(all->scope, &s->series, &s->loaded, all->why);
    all->sandbox.start_ns += clock_mono_ns(all->sandbox.clock) - start_ns;
    if (rc != SHOAL_OK) {
        return rc;
    }
    s->fills_down = all->fills_down;
    s->next = all->used;
    all->used = s;
    all->sandbox.table_bytes += (int64_t)s->loaded->arena.used;
    return all->sandbox.table_bytes >> 20 >= SQL_TABLES_MIB_MAX
               ? err_set(all->why, SHOAL_ETOOBIG, "the query's tables need more than %d MiB",
                         SQL_TABLES_MIB_MAX)
               : sql_name_columns(&s->loaded->table, all->scope->ctx->arena, s->names);
}

static int connect_table(sqlite3 *db, void *arg, int len, const char *const *names,
                         sqlite3_vtab **out, char **error)
{
    struct sql_tables *all = arg;
    struct sql_table *s = arena_array(all->scope->ctx->arena, 1, sizeof(*s));
    (void)db;
    (void)len;
    (void)error;
    if (s == NULL || all->failed != SHOAL_OK) {
        return SQLITE_NOMEM;
    }
    all->failed = load(all, names[0], s);
    *out = &s->base;
    return all->failed == SHOAL_OK ? declare(all, s) : SQLITE_ERROR;
}

static int disconnect_table(sqlite3_vtab *base)
{
    for (size_t c = 0; c < TABLE_COLUMNS_MAX; c++) {
        sqlite3_free(((struct sql_table *)base)->indexes[c]);
    }
    return SQLITE_OK;
}

/* --- finding rows ----------------------------------------------------------------------------- */

/* SQLite makes no index for a virtual table, so a join would compare all pairs of rows. */
static int plan(sqlite3_vtab *base, sqlite3_index_info *info)
{
    const struct table *t = &((struct sql_table *)base)->loaded->table;
    size_t values = 1;
    int best = -1;
    for (int i = 0; i < info->nConstraint; i++) {
        const struct sqlite3_index_constraint *c = &info->aConstraint[i];
        const int at = c->iColumn - ROW_COLUMNS;
        if (c->usable && c->op == SQLITE_INDEX_CONSTRAINT_EQ && at >= 0 &&
            at % FACETS == FACET_VALUE && t->columns[at / FACETS].values_len > values &&
            sqlite3_stricmp(sqlite3_vtab_collation(info, i), "BINARY") == 0) {
            values = t->columns[at / FACETS].values_len;
            info->idxNum = 2 * (at / FACETS + 1);
            best = i;
        }
    }
    if (best >= 0) {
        info->aConstraintUsage[best].argvIndex = 1;
    }
    info->idxNum |= (info->colUsed >> OF_TOTAL & 1) != 0 ? PLAN_TOTALS : 0;
    info->estimatedRows = (sqlite3_int64)(t->rows_len / values) + 1;
    info->estimatedCost = (double)info->estimatedRows;
    return SQLITE_OK;
}

static uint64_t hash_number(double x)
{
    return x == 0 ? 0 : hash64(&x, sizeof(x));
}

static double number_of(const struct table_value *v)
{
    return v->type == CELL_BOOLEAN ? (double)slice_is(table_exact(v), "1") : v->number;
}

/* A cell that was filled down is empty here, unless the statement fills down. */
static const struct table_value *own_cell(const struct sql_table *s, size_t column, size_t row)
{
    const struct typed_column *c = &s->loaded->table.columns[column];
    return &c->values[table_is_blank(c, row) && !s->fills_down ? 0 : c->cells[row]];
}

/* Returns the first row of each bucket, and behind those the next row for each row. */
static uint32_t *build_index(const struct sql_table *s, size_t column)
{
    const struct table *t = &s->loaded->table;
    const enum sql_form form = s->forms[column];
    const struct typed_column *c = &t->columns[column];
    uint32_t *index = sqlite3_malloc64(2 * t->rows_len * sizeof(*index));
    if (index == NULL) {
        return NULL;
    }
    memset(index, 0xFF, t->rows_len * sizeof(*index));
    for (size_t row = t->rows_len; row-- > 0;) {
        const struct table_value *v = own_cell(s, column, row);
        const struct slice text = sql_text(form, v);
        const uint64_t hash = sql_is_numeric(c) && !sql_is_written(form, v)
                                  ? hash_number(number_of(v))
                                  : hash64(text.data, text.len);
        index[t->rows_len + row] = index[hash % t->rows_len];
        index[hash % t->rows_len] = (uint32_t)row;
    }
    return index;
}

static int is_at_end(sqlite3_vtab_cursor *base)
{
    const struct sql_cursor *c = (struct sql_cursor *)base;
    return c->row >= c->table->rows_len;
}

static bool is_hidden(struct sql_cursor *c)
{
    return !is_at_end(&c->base) && !c->has_totals && c->table->is_total[c->row];
}

static int next_row(sqlite3_vtab_cursor *base)
{
    struct sql_cursor *c = (struct sql_cursor *)base;
    do {
        c->row = c->chain != NULL ? c->chain[c->row] : c->row + 1;
    } while (is_hidden(c));
    return SQLITE_OK;
}

/* SQLite tests each row itself, so the index may give too many. */
static int first_row(sqlite3_vtab_cursor *base, int chosen, const char *unused, int len,
                     sqlite3_value **args)
{
    struct sql_table *s = (struct sql_table *)base->pVtab;
    struct sql_cursor *c = (struct sql_cursor *)base;
    const struct table *t = &s->loaded->table;
    (void)unused;
    *c = (struct sql_cursor){ .base = *base, .table = t, .has_totals = chosen & PLAN_TOTALS };
    s->hides_totals |= !c->has_totals;
    if (len > 0) {
        const size_t column = (size_t)chosen / 2 - 1;
        const bool is_numeric = sql_is_numeric(&t->columns[column]) &&
                                s->forms[column] != FORM_WRITTEN &&
                                sqlite3_value_numeric_type(args[0]) != SQLITE_TEXT;
        s->is_read[column] = true;
        if (sqlite3_value_type(args[0]) == SQLITE_NULL) {
            c->row = t->rows_len;
        } else if (is_numeric || sqlite3_value_type(args[0]) == SQLITE_TEXT) {
            const void *text = is_numeric ? "" : (const void *)sqlite3_value_text(args[0]);
            s->indexes[column] = s->indexes[column] != NULL ? s->indexes[column]
                                                            : build_index(s, column);
            if (s->indexes[column] == NULL || text == NULL) {
                return SQLITE_NOMEM;
            }
            const uint64_t hash = is_numeric ? hash_number(sqlite3_value_double(args[0]))
                                             : hash64(text, (size_t)sqlite3_value_bytes(args[0]));
            c->row = s->indexes[column][hash % t->rows_len];
            c->chain = s->indexes[column] + t->rows_len;
        }
    }
    return is_hidden(c) ? next_row(base) : SQLITE_OK;
}

static int open_cursor(sqlite3_vtab *base, sqlite3_vtab_cursor **out)
{
    (void)base;
    *out = sqlite3_malloc(sizeof(struct sql_cursor));
    return *out == NULL ? SQLITE_NOMEM : SQLITE_OK;
}

static int close_cursor(sqlite3_vtab_cursor *base)
{
    sqlite3_free(base);
    return SQLITE_OK;
}

/* --- values ----------------------------------------------------------------------------------- */

static void give_text(sqlite3_context *ctx, struct slice text)
{
    if (text.len > 0) {
        sqlite3_result_text(ctx, text.data, (int)text.len, SQLITE_STATIC);
    }
}

static void give_value(sqlite3_context *ctx, const struct typed_column *c, enum sql_form form,
                       const struct table_value *v)
{
    const struct slice text = sql_text(form, v);
    if (text.len == 0 || !sql_is_numeric(c) || sql_is_written(form, v)) {
        give_text(ctx, text);
    } else if (c->has_only_integers) {
        sqlite3_result_int64(ctx, strtoll(text.data, NULL, 10));
    } else {
        sqlite3_result_double(ctx, number_of(v));
    }
}

/* Zero is the same in any unit. */
static void note_unit(struct read_units *u, const struct table *t, size_t row, size_t column)
{
    const struct table_value *v = table_cell(t, row, column);
    const uint32_t unit = unit_column_written_id(t, row, column);
    if (unit != 0 && v->number != 0 && v->type == t->columns[column].type &&
        (u->len == 0 || (u->len == 1 && unit != unit_column_written_id(t, u->rows[0], column)))) {
        u->rows[u->len++] = row;
    }
}

static int give_column(sqlite3_vtab_cursor *base, sqlite3_context *ctx, int at)
{
    struct sql_table *s = (struct sql_table *)base->pVtab;
    const struct table *t = &s->loaded->table;
    const size_t row = ((struct sql_cursor *)base)->row;
    if (at >= ROW_COLUMNS) {
        const size_t column = (size_t)(at - ROW_COLUMNS) / FACETS;
        const int facet = (at - ROW_COLUMNS) % FACETS;
        const struct table_value *v = facet == FACET_FILLED ? table_cell(t, row, column)
                                                            : own_cell(s, column, row);
        s->is_read[column] |= facet == FACET_VALUE;
        if (facet == FACET_VALUE || facet == FACET_FILLED) {
            give_value(ctx, &t->columns[column], s->forms[column], v);
            if (s->units[column].mixing != NULL) {
                note_unit(&s->units[column], t, row, column);
            }
        } else {
            give_text(ctx, facet == FACET_TEXT ? v->text : unit_column_written(t, row, column));
        }
        return SQLITE_OK;
    }
    if (at == OF_TEXT) {
        struct buf line;
        buf_init(&line, INT32_MAX);
        table_put_line(t, row, &line);
        sqlite3_result_text(ctx, line.data, (int)line.len, mem_free);
        return line.failed == SHOAL_OK ? SQLITE_OK : SQLITE_NOMEM;
    }
    const struct row_source *source = &t->sources[row];
    const struct stored_table *from = &s->series.tables[s->loaded->chunks[source->chunk].table];
    const struct slice texts[ROW_COLUMNS] = {
        [OF_DOCUMENT] = from->document, [OF_SHEET] = from->whole.title
    };
    const uint32_t numbers[ROW_COLUMNS] = {
        [OF_TOTAL] = t->is_total[row], [OF_PAGE] = source->page, [OF_LINE] = source->line
    };
    give_text(ctx, texts[at]);
    if (at == OF_TOTAL || numbers[at] > 0) {
        sqlite3_result_int64(ctx, numbers[at]);
    }
    return SQLITE_OK;
}

static int give_rowid(sqlite3_vtab_cursor *base, sqlite3_int64 *out)
{
    *out = (sqlite3_int64)((struct sql_cursor *)base)->row + 1;
    return SQLITE_OK;
}

/* A module without xCreate is a table of its own name. */
int sql_tables_offer(struct sql_tables *all)
{
    static const sqlite3_module module = { .xConnect = connect_table,
                                           .xDisconnect = disconnect_table,
                                           .xBestIndex = plan,
                                           .xOpen = open_cursor,
                                           .xClose = close_cursor,
                                           .xFilter = first_row,
                                           .xNext = next_row,
                                           .xEof = is_at_end,
                                           .xColumn = give_column,
                                           .xRowid = give_rowid };
    const struct table_list *list = &all->list;
    int rc = sqlite3_create_collation(all->sandbox.db, "clock", SQLITE_UTF8, NULL, compare_clocks);
    for (size_t i = 0; i < list->len + list->tables_len && rc == SQLITE_OK; i++) {
        const char *name = i < list->len ? list->series[i].name : list->tables[i - list->len].name;
        rc = sqlite3_create_module(all->sandbox.db, name, &module, all);
    }
    for (size_t i = 0; i < list->tables_len && rc == SQLITE_OK; i++) {
        const char *name = list->tables[i].path_name;
        rc = name == NULL ? rc : sqlite3_create_module(all->sandbox.db, name, &module, all);
    }
    return rc;
}
