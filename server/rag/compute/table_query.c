/* The table is not copied into the database. SQL reads it through the functions value(), number(),
 * day(), unit() and is_total(), and only the selected cells are stored. */
#include "server/rag/compute/table_query.h"

#include "base/buf.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <sqlite3.h>

#define SQL_BYTES_MAX (64u << 10)

/* --- the table, as functions of a row and a column ------------------------------------------ */

static const struct table_value *cell_of(sqlite3_context *ctx, sqlite3_value **args,
                                         const struct typed_column **column)
{
    const struct table *t = sqlite3_user_data(ctx);
    const size_t row = (size_t)sqlite3_value_int64(args[0]);
    const size_t c = (size_t)sqlite3_value_int64(args[1]);
    assert(row < t->rows_len && c < t->columns_len);
    *column = &t->columns[c];
    return table_cell(t, row, c);
}

static void sql_value(sqlite3_context *ctx, int len, sqlite3_value **args)
{
    const struct typed_column *column = NULL;
    const struct table_value *v = cell_of(ctx, args, &column);
    (void)len;
    sqlite3_result_int64(ctx, v - column->values);
}

/* A date is ordered by its key. SQLite makes NULL of NaN. */
static void sql_number(sqlite3_context *ctx, int len, sqlite3_value **args)
{
    const struct table *t = sqlite3_user_data(ctx);
    const struct typed_column *column = NULL;
    const struct table_value *v = cell_of(ctx, args, &column);
    (void)len;
    if (column->kind == COLUMN_DATE) {
        sqlite3_result_double(ctx, v->date == 0 ? (double)NAN : v->date);
    } else {
        sqlite3_result_double(ctx, t->is_report && number_is_nil(v->text) ? 0 : v->number);
    }
}

static void sql_day(sqlite3_context *ctx, int len, sqlite3_value **args)
{
    const struct typed_column *column = NULL;
    const uint32_t date = cell_of(ctx, args, &column)->date;
    (void)len;
    if (date != 0) {
        sqlite3_result_int64(ctx, date);
    }
}

static void sql_unit(sqlite3_context *ctx, int len, sqlite3_value **args)
{
    const struct typed_column *column = NULL;
    const uint32_t unit = cell_of(ctx, args, &column)->unit;
    (void)len;
    if (unit != 0) {
        sqlite3_result_int64(ctx, unit);
    }
}

static void sql_is_total(sqlite3_context *ctx, int len, sqlite3_value **args)
{
    const struct table *t = sqlite3_user_data(ctx);
    (void)len;
    sqlite3_result_int(ctx, t->is_total[sqlite3_value_int64(args[0])]);
}

static int open_database(const struct table *t, sqlite3 **db)
{
    static const struct {
        const char *name;
        int args;
        void (*call)(sqlite3_context *, int, sqlite3_value **);
    } functions[] = {
        { "value", 2, sql_value }, { "number", 2, sql_number },     { "day", 2, sql_day },
        { "unit", 2, sql_unit },   { "is_total", 1, sql_is_total },
    };
    int rc = sqlite3_open_v2(":memory:", db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL);
    for (size_t i = 0; i < sizeof(functions) / sizeof(*functions) && rc == SQLITE_OK; i++) {
        rc = sqlite3_create_function(*db, functions[i].name, functions[i].args, SQLITE_UTF8,
                                     (void *)t, functions[i].call, NULL, NULL);
    }
    return rc != SQLITE_OK ? rc : sqlite3_exec(*db, "PRAGMA temp_store = MEMORY", NULL, NULL, NULL);
}

/* --- SQL ------------------------------------------------------------------------------------ */

static void print_call(struct buf *sql, const char *function, size_t column)
{
    if (column == TABLE_EACH_CELL) {
        (void)buf_printf(sql, "%s(r, c)", function);
    } else {
        (void)buf_printf(sql, "%s(r, %zu)", function, column);
    }
}

/* The number of condition i is parameter i + 1. */
static void print_condition(struct buf *sql, const struct table_condition *c, size_t i)
{
    static const char *const signs[] = {
        [TEST_EQUAL] = "=", [TEST_LESS] = "<",      [TEST_AT_MOST] = "<=",
        [TEST_MORE] = ">",  [TEST_AT_LEAST] = ">=",
    };
    (void)buf_append_str(sql, c->is_negated ? " AND NOT (" : " AND (");
    if (c->test == TEST_DURING) {
        for (size_t k = 0; k + 1 < c->values_len; k += 2) {
            print_call(sql, k == 0 ? "day" : " OR day", c->column);
            (void)buf_printf(sql, " BETWEEN %" PRIu32 " AND %" PRIu32, c->values[k],
                             c->values[k + 1]);
        }
    } else if (c->test == TEST_IN || c->test == TEST_MONTH) {
        print_call(sql, c->test == TEST_IN ? "value" : "day", c->column);
        (void)buf_append_str(sql, c->test == TEST_IN ? " IN (" : " / 100 % 100 IN (");
        for (size_t k = 0; k < c->values_len; k++) {
            (void)buf_printf(sql, "%s%" PRIu32, k == 0 ? "" : ", ", c->values[k]);
        }
        (void)buf_append_char(sql, ')');
    } else if (c->other_column != TABLE_GROUP) {
        (void)buf_printf(sql, "number(r, %zu) %s number(r, %zu)", c->column, signs[c->test],
                         c->other_column);
    } else {
        print_call(sql, "number", c->column);
        (void)buf_printf(sql, " %s ?%zu", signs[c->test], i + 1);
    }
    (void)buf_append_char(sql, ')');
}

/* Stores each selected cell as its row r, column c, number x, unit u and group g. */
static void print_selection(struct buf *sql, const struct table *t, const struct table_query *q,
                            const struct table_selection *s)
{
    static const char *const totals[] = { [TOTALS_LEFT_OUT] = "NOT is_total(r)",
                                          [TOTALS_INCLUDED] = "1",
                                          [TOTALS_ONLY] = "is_total(r)" };
    (void)buf_printf(sql,
                     "CREATE TABLE cells AS WITH RECURSIVE lines(r) AS (VALUES (0) UNION ALL "
                     "SELECT r + 1 FROM lines WHERE r + 1 < %zu), chosen(c) AS (VALUES %s",
                     t->rows_len, s->columns_len == 0 ? "(-1)" : "");
    for (size_t i = 0; i < s->columns_len; i++) {
        (void)buf_printf(sql, "%s(%zu)", i == 0 ? "" : ", ", s->columns[i]);
    }
    (void)buf_printf(sql, ") SELECT r, c, %s, ",
                     s->columns_len == 0 ? "1 AS x, NULL AS u"
                                         : "number(r, c) AS x, unit(r, c) AS u");
    print_call(sql, q->period > 0 ? "day" : "value",
               q->group_by == TABLE_NONE ? TABLE_GROUP : q->group_by);
    if (q->period > 0) {
        (void)buf_printf(sql, " / %" PRIu32, q->period);
    }
    (void)buf_printf(sql, " AS g FROM lines CROSS JOIN chosen WHERE %s%s%s", totals[s->totals],
                     s->columns_len == 0 ? "" : " AND value(r, c) > 0",
                     q->group_by == TABLE_NONE ? "" : " AND g > 0");
    for (size_t i = 0; i < s->conditions_len; i++) {
        print_condition(sql, &s->conditions[i], i);
    }
}

static const char *const aggregates[] = { [AGGREGATE_NONE] = "total(x)",
                                          [AGGREGATE_COUNT] = "count(*)",
                                          [AGGREGATE_SUM] = "total(x)",
                                          [AGGREGATE_AVERAGE] = "avg(x)" };

static void print_items(struct buf *sql, const struct table_query *q)
{
    const char *direction = q->order == ORDER_LARGEST ? "DESC" : "ASC";
    (void)buf_append_str(sql, "WITH items(r, c, x) AS (SELECT ");
    if (q->group_by == TABLE_NONE) {
        (void)buf_append_str(sql, "r, c, x FROM cells)");
    } else {
        (void)buf_printf(sql, "min(r), min(c), %s FROM cells GROUP BY g ORDER BY %s)",
                         aggregates[q->aggregate], q->period > 0 ? "g" : "min(r)");
    }
    if (q->order == ORDER_AS_WRITTEN) {
        (void)buf_append_str(sql, " SELECT * FROM items");

        return;
    }
    (void)buf_printf(sql,
                     ", best AS (SELECT x FROM items WHERE x NOT NULL ORDER BY x %s LIMIT %zu) "
                     "SELECT * FROM items WHERE x IN best ORDER BY x %s, r",
                     direction, q->limit, direction);
}

/* --- comparing ------------------------------------------------------------------------------ */

static bool is_same_selection(const struct table_selection *a, const struct table_selection *b)
{
    bool is_same = a->conditions_len == b->conditions_len && a->columns_len == b->columns_len &&
                   a->totals == b->totals &&
                   memcmp(a->columns, b->columns, a->columns_len * sizeof(*a->columns)) == 0;
    for (size_t i = 0; i < a->conditions_len && is_same; i++) {
        const struct table_condition *x = &a->conditions[i];
        const struct table_condition *y = &b->conditions[i];
        is_same = x->column == y->column && x->test == y->test && x->is_negated == y->is_negated &&
                  x->number == y->number && x->other_column == y->other_column &&
                  x->values_len == y->values_len &&
                  memcmp(x->values, y->values, x->values_len * sizeof(*x->values)) == 0;
    }
    return is_same;
}

bool table_query_is_equal(const struct table_query *a, const struct table_query *b)
{
    return a->aggregate == b->aggregate && a->arithmetic == b->arithmetic &&
           a->group_by == b->group_by && a->period == b->period &&
           a->counts_groups == b->counts_groups && a->order == b->order && a->limit == b->limit &&
           is_same_selection(&a->first, &b->first) && is_same_selection(&a->second, &b->second);
}

static bool misses_dates(const struct table *t, const struct table_condition *c,
                         struct date_span *out)
{
    if (c->test != TEST_DURING || c->is_negated || !t->columns[c->column].has_dates) {
        return false;
    }
    const struct typed_column *column = &t->columns[c->column];
    *out = (struct date_span){ .first = DATE_KEY_MAX, .last = 0 };
    for (size_t v = 1; v < column->values_len; v++) {
        const uint32_t date = column->values[v].date;
        out->first = date != 0 && date < out->first ? date : out->first;
        out->last = date > out->last ? date : out->last;
    }
    /* A cell that has only a year or a month covers all of it. */
    const uint32_t end = out->last + (out->last % 10000 == 0 ? 9999
                                      : out->last % 100 == 0 ? 99
                                                             : 0);
    for (size_t i = 0; i + 1 < c->values_len; i += 2) {
        if (c->values[i] > end || c->values[i + 1] < out->first) {
            return true;
        }
    }
    return false;
}

bool table_query_misses_dates(const struct table *t, const struct table_query *q,
                              struct date_span *out)
{
    bool misses = false;
    for (size_t i = 0; i < q->first.conditions_len && !misses; i++) {
        misses = misses_dates(t, &q->first.conditions[i], out);
    }
    for (size_t i = 0; i < q->second.conditions_len && !misses; i++) {
        misses = misses_dates(t, &q->second.conditions[i], out);
    }
    return misses;
}

/* --- running -------------------------------------------------------------------------------- */

/* Prepares the text that `sql` has, and empties that. */
static int prepare(sqlite3 *db, struct buf *sql, sqlite3_stmt **out)
{
    const char *text = buf_cstr(sql);
    const int rc = text == NULL ? SQLITE_NOMEM : sqlite3_prepare_v2(db, text, -1, out, NULL);
    buf_reset(sql);
    return rc;
}

static double column_number(sqlite3_stmt *s, int i)
{
    return sqlite3_column_type(s, i) == SQLITE_NULL ? (double)NAN : sqlite3_column_double(s, i);
}

static int store_cells(sqlite3 *db, struct buf *sql, const struct table_selection *selection)
{
    sqlite3_stmt *s = NULL;
    int rc = prepare(db, sql, &s);
    for (int i = 0; rc == SQLITE_OK && i < sqlite3_bind_parameter_count(s); i++) {
        rc = sqlite3_bind_double(s, i + 1, selection->conditions[i].number);
    }
    if (rc != SQLITE_OK) {
        (void)sqlite3_finalize(s);
        return rc;
    }
    (void)sqlite3_step(s);
    return sqlite3_finalize(s); /* It returns the error of the step. */
}

static int read_summary(sqlite3 *db, struct buf *sql, const struct table_query *q,
                        struct selected *out)
{
    sqlite3_stmt *s = NULL;
    (void)buf_printf(sql,
                     "SELECT count(*), count(x), count(DISTINCT c), min(u) <> max(u), "
                     "count(DISTINCT r), %s, count(DISTINCT g) FROM cells",
                     aggregates[q->aggregate]);
    const int rc = prepare(db, sql, &s);
    if (rc != SQLITE_OK) {
        return rc;
    }
    if (sqlite3_step(s) == SQLITE_ROW) {
        out->cells = (size_t)sqlite3_column_int64(s, 0);
        out->numbers = (size_t)sqlite3_column_int64(s, 1);
        out->columns = (size_t)sqlite3_column_int64(s, 2);
        out->has_mixed_units = sqlite3_column_int(s, 3) != 0;
        out->rows = (size_t)sqlite3_column_int64(s, 4);
        out->value = column_number(s, 5);
        out->groups = (size_t)sqlite3_column_int64(s, 6);
    }
    return sqlite3_finalize(s);
}

static int read_items(sqlite3 *db, struct buf *sql, const struct table_query *q,
                      struct selected *out)
{
    sqlite3_stmt *s = NULL;
    print_items(sql, q);
    const int rc = prepare(db, sql, &s);
    if (rc != SQLITE_OK) {
        return rc;
    }
    for (; sqlite3_step(s) == SQLITE_ROW; out->count++) {
        if (out->items_len < SELECTED_ITEMS_MAX) {
            const sqlite3_int64 column = sqlite3_column_int64(s, 1);
            out->items[out->items_len++] =
                (struct selected_item){ .row = (size_t)sqlite3_column_int64(s, 0),
                                        .column = column < 0 ? TABLE_NONE : (size_t)column,
                                        .number = column_number(s, 2) };
        }
    }
    return sqlite3_finalize(s);
}

static int select_cells(sqlite3 *db, const struct table *t, const struct table_query *q,
                        const struct table_selection *selection, struct selected *out)
{
    struct buf sql;
    buf_init(&sql, SQL_BYTES_MAX);
    print_selection(&sql, t, q, selection);
    int rc = store_cells(db, &sql, selection);
    rc = rc != SQLITE_OK ? rc : read_summary(db, &sql, q, out);
    rc = rc != SQLITE_OK ? rc : read_items(db, &sql, q, out);
    buf_release(&sql);
    return rc != SQLITE_OK ? rc : sqlite3_exec(db, "DROP TABLE cells", NULL, NULL, NULL);
}

enum shoal_err table_query_run(const struct table *t, const struct table_query *q,
                               struct table_result *out, struct errbuf *why)
{
    sqlite3 *db = NULL;
    assert(t->rows_len > 0);
    memset(out, 0, sizeof(*out));
    int rc = open_database(t, &db);
    if (rc == SQLITE_OK) {
        rc = select_cells(db, t, q, &q->first, &out->first);
    }
    if (rc == SQLITE_OK && q->arithmetic != ARITHMETIC_NONE) {
        rc = select_cells(db, t, q, &q->second, &out->second);
    }
    if (rc != SQLITE_OK) {
        (void)err_set(why, rc == SQLITE_NOMEM ? SHOAL_ENOMEM : SHOAL_EINVAL,
                      "the query on a table failed: %s", sqlite3_errmsg(db));
    }
    (void)sqlite3_close(db);
    return rc == SQLITE_OK ? SHOAL_OK : rc == SQLITE_NOMEM ? SHOAL_ENOMEM : SHOAL_EINVAL;
}
