#include "rag/compute/table_query.h"

#include "base/mem.h"
#include "base/scan.h"
#include "rag/tables/unit_column.h"
#include "text/date.h"
#include "text/date_cell.h"
#include "text/decimal.h"

#include <math.h>
#include <stdlib.h>

#define DAY_S 86400
#define YEAR_GROUPS 13 /* a year alone, and with each month */

/* A cell that has only a year or a month covers all of it. */
static uint32_t last_day(uint32_t date)
{
    return date + (date % 10000 == 0 ? 9999 : date % 100 == 0 ? 99 : 0);
}

size_t table_query_months(const struct table *t)
{
    for (size_t c = 0; c < t->columns_len; c++) {
        if (t->columns[c].role == COLUMN_PERIOD && t->columns[c].kind != COLUMN_DATE &&
            !t->columns[c].has_dates) {
            return c;
        }
    }
    return TABLE_NONE;
}

bool table_selection_has(const struct table_selection *s, size_t column)
{
    bool is_there = false;
    for (size_t i = 0; i < s->columns_len; i++) {
        is_there = is_there || s->columns[i] == column;
    }
    for (size_t i = 0; i < s->conditions_len; i++) {
        is_there = is_there || s->conditions[i].column == column ||
                   (s->conditions[i].other_column == column && column != TABLE_GROUP);
    }
    return is_there;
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
    for (size_t i = 0; i + 1 < c->values_len; i += 2) {
        if (c->values[i] > last_day(out->last) || c->values[i + 1] < out->first) {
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

/* The selected cells of one group, or all of them. */
struct cell_group {
    struct selected_item first;
    struct decimal sum;
    size_t cells, numbers;
    uint32_t unit;
    bool has_mixed_units;
    uint32_t row_unit; /* as unit_column_unsure_id() */
    bool has_mixed_row_units;
};

struct table_scan {
    const struct table *table;
    const struct table_query *query;
    size_t months; /* as table_query_months() */
    enum total_rows totals;
    size_t row;
    const struct table_value *unsure; /* among the cells that were read for the current one */
    uint32_t compared_unit;
    struct cell_group all, *groups;
    struct selected_item *items;
    struct selected *out;
};

/* Returns the row's cell if it was filled down, and else `other`. */
static const struct table_value *filled_or(const struct table_scan *s, size_t column,
                                           const struct table_value *other)
{
    const bool is_filled = column != TABLE_NONE &&
                           table_is_blank(&s->table->columns[column], s->row);
    return is_filled ? table_cell(s->table, s->row, column) : other;
}

static uint32_t read_date(struct table_scan *s, size_t column)
{
    const struct table_value *v = table_cell(s->table, s->row, column);
    s->unsure = v->is_unread || v->is_guessed ? v : filled_or(s, column, s->unsure);
    if (s->months == TABLE_NONE || v->date % 10000 != 0 || (v->date == 0 && column != s->months)) {
        return v->date;
    }
    const struct table_value *month = table_cell(s->table, s->row, s->months);
    const bool is_number = month->number >= 1 && month->number <= 12;
    return (v->date != 0 ? v->date : TABLE_ANY_YEAR * 10000) +
           100 * (is_number ? (unsigned)month->number : date_month(line_strip(month->text, ".")));
}

/* Returns the key of the day in UTC, and the time as its fraction. */
static double moment_of(const struct table_value *v)
{
    const int64_t second = (date_cell_seconds(table_exact(v)) % DAY_S + DAY_S) % DAY_S;
    return table_date_key(table_exact(v)) + (double)second / DAY_S;
}

/* A date is ordered by its key. In a column with time zones it is ordered by its moment. */
static double read_own_number(struct table_scan *s, size_t column)
{
    const struct table_value *v = table_cell(s->table, s->row, column);
    if (s->table->columns[column].kind == COLUMN_DATE) {
        const uint32_t date = read_date(s, column);
        const bool has_zones = s->table->columns[column].unit.len > 0 && v->type == CELL_DATE;
        return date == 0 ? (double)NAN : has_zones ? moment_of(v) : date;
    }
    s->unsure = v->is_unread || v->is_guessed ? v : s->unsure;
    return s->table->is_report && number_is_nil(v->text) ? 0 : v->number;
}

static double read_number(struct table_scan *s, size_t column)
{
    return unit_apply(read_own_number(s, column), unit_column_ratio(s->table, s->row, column));
}

static bool passes(struct table_scan *s, const struct table_condition *c, size_t column)
{
    if (c->test >= TEST_EQUAL) {
        const double x = c->other_column == TABLE_GROUP ? read_number(s, column)
                                                        : read_own_number(s, column);
        const double y = c->other_column == TABLE_GROUP
                             ? c->number
                             : unit_apply(read_own_number(s, c->other_column), c->number);
        return x < y   ? c->test == TEST_LESS || c->test == TEST_AT_MOST
               : x > y ? c->test == TEST_MORE || c->test == TEST_AT_LEAST
                       : x == y && c->test != TEST_LESS && c->test != TEST_MORE;
    }
    const uint32_t date = c->test == TEST_IN ? 0 : read_date(s, column);
    const uint32_t key = c->test == TEST_IN ? s->table->columns[column].cells[s->row]
                                            : date / 100 % 100;
    bool is_coarse = c->test == TEST_MONTH && key == 0;
    bool is_in = false;
    bool takes_empty = false;
    for (size_t i = 0; i < c->values_len; i += c->test == TEST_DURING ? 2 : 1) {
        const uint32_t *v = &c->values[i];
        is_in |= c->test == TEST_DURING ? date >= v[0] && date <= v[1] : key == v[0];
        takes_empty |= c->test == TEST_IN && v[0] == 0;
        is_coarse |= c->test == TEST_DURING && date <= v[1] && last_day(date) >= v[0] &&
                     (date < v[0] || last_day(date) > v[1]);
    }
    s->unsure = is_coarse && date != 0 ? table_cell(s->table, s->row, column) : s->unsure;
    s->unsure = is_in || takes_empty ? filled_or(s, column, s->unsure) : s->unsure;
    return is_in;
}

/* An unsure cell does not matter in a row that another condition rules out. */
static bool is_selected(struct table_scan *s, const struct table_selection *selection,
                        size_t column)
{
    const struct table_value *unsure = s->out->unsure;
    bool meets_all = true;
    for (size_t i = 0; i < selection->conditions_len; i++) {
        const struct table_condition *c = &selection->conditions[i];
        s->unsure = NULL;
        const bool meets = passes(s, c, c->column == TABLE_EACH_CELL ? column : c->column) !=
                           c->is_negated;
        if (!meets && s->unsure == NULL) {
            return false;
        }
        meets_all = meets_all && meets;
        unsure = unsure != NULL ? unsure : s->unsure;
    }
    if (s->totals != TOTALS_INCLUDED) {
        s->out->has_guessed_row |= s->table->sources[s->row].is_guessed;
        if (s->table->is_total[s->row] != (s->totals == TOTALS_ONLY)) {
            return false;
        }
    }
    s->out->unsure = unsure;
    return meets_all;
}

static void add_to_group(struct cell_group *g, struct selected_item item, uint32_t unit,
                         uint32_t row_unit)
{
    g->has_mixed_row_units |= row_unit != 0 && g->row_unit != 0 && row_unit != g->row_unit;
    g->row_unit = row_unit != 0 ? row_unit : g->row_unit;
    g->first = g->cells++ == 0 ? item : g->first;
    g->has_mixed_units |= unit != 0 && g->unit != 0 && unit != g->unit;
    g->unit = unit != 0 ? unit : g->unit;
    if (!isnan(item.number)) {
        g->sum = decimal_add(g->sum, decimal_from_double(item.number));
        g->numbers++;
    }
}

static double aggregate_of(const struct cell_group *g, enum table_aggregate aggregate)
{
    if (aggregate == AGGREGATE_COUNT || g->numbers == 0) {
        return aggregate == AGGREGATE_COUNT ? (double)g->cells : (double)NAN;
    }
    return decimal_to_double(
        decimal_divide(g->sum, aggregate == AGGREGATE_AVERAGE ? (int64_t)g->numbers : 1));
}

/* Returns the number of the row's group, or 0 if it is in none. */
static size_t find_group(struct table_scan *s, uint32_t *date)
{
    const struct table_query *q = s->query;
    if (q->period == 0) {
        return q->group_by == TABLE_NONE ? 1 : s->table->columns[q->group_by].cells[s->row];
    }
    *date = read_date(s, q->group_by) / q->period * q->period;
    return *date / 10000 * YEAR_GROUPS + *date / 100 % 100 % YEAR_GROUPS;
}

/* A report's cells are compared with one number, so they must agree in their unit. */
static void note_compared(struct table_scan *s, const struct table_selection *selection,
                          size_t column)
{
    bool is_compared = false;
    for (size_t i = 0; i < selection->conditions_len; i++) {
        const struct table_condition *c = &selection->conditions[i];
        if (c->column == TABLE_EACH_CELL) {
            is_compared |= c->test >= TEST_EQUAL && c->number != 0;
        } else if (passes(s, c, c->column) == c->is_negated) {
            return;
        }
    }
    const uint32_t unit = is_compared ? unit_column_id(s->table, s->row, column) : 0;
    s->out->compares_mixed_units |= unit != 0 && s->compared_unit != 0 && unit != s->compared_unit;
    s->compared_unit = unit != 0 ? unit : s->compared_unit;
}

static bool add_cell(struct table_scan *s, const struct table_selection *selection, size_t column)
{
    const bool is_row = column == TABLE_NONE;
    if (!is_row && s->table->is_report) {
        note_compared(s, selection, column);
    }
    if ((!is_row && s->table->columns[column].cells[s->row] == 0) ||
        !is_selected(s, selection, column)) {
        return false;
    }
    struct selected_item item = { s->row, column, is_row ? 1 : read_number(s, column), 0 };
    const size_t group = find_group(s, &item.date);
    const uint32_t unit = is_row ? 0 : unit_column_id(s->table, s->row, column);
    const uint32_t row_unit = is_row ? 0 : unit_column_unsure_id(s->table, s->row, column);
    /* A cell that is only shown need not be understood. */
    if (s->out->unsure == NULL && table_query_calculates(s->query)) {
        s->out->unsure = s->unsure;
    }
    s->out->unsure = filled_or(s, column, filled_or(s, s->query->group_by, s->out->unsure));
    if (group > 0) {
        s->items[s->all.cells] = item;
        add_to_group(&s->all, item, unit, row_unit);
        add_to_group(&s->groups[group], item, unit, row_unit);
    }
    return group > 0;
}

static int compare_numbers(const void *a, const void *b)
{
    const struct selected_item *x = a;
    const struct selected_item *y = b;
    const bool is_before = x->number != y->number ? x->number < y->number
                           : x->row != y->row     ? x->row < y->row
                                                  : x->column < y->column;
    return a == b ? 0 : is_before ? -1 : 1;
}

/* Puts the items within the query's limit first, and returns how many they are. */
static size_t rank_items(const struct table_query *q, struct selected_item *items, size_t count)
{
    const double sign = q->order == ORDER_LARGEST ? -1 : 1;
    size_t len = 0;
    for (size_t i = 0; i < count; i++) {
        items[len] = items[i];
        items[len].number *= sign;
        len += isnan(items[len].number) ? 0 : 1;
    }
    qsort(items, len, sizeof(*items), compare_numbers);
    size_t kept = 0;
    while (kept < len && (kept < q->limit || items[kept].number * sign == items[kept - 1].number)) {
        items[kept++].number *= sign;
    }
    return kept;
}

static void scan(struct table_scan *s, const struct table_selection *selection, size_t groups_len)
{
    const struct table_query *q = s->query;
    struct selected *out = s->out;
    unsigned columns = 0;
    for (s->row = 0; s->row < s->table->rows_len; s->row++) {
        unsigned added = selection->columns_len == 0 && add_cell(s, selection, TABLE_NONE);
        for (size_t i = 0; i < selection->columns_len; i++) {
            added |= (unsigned)add_cell(s, selection, selection->columns[i]) << i;
        }
        out->rows += added != 0;
        columns |= added;
    }
    out->columns = (size_t)__builtin_popcount(columns);
    out->cells = s->all.cells;
    out->numbers = s->all.numbers;
    out->unit = s->all.unit;
    out->value = aggregate_of(&s->all, q->aggregate);
    out->has_mixed_units = s->all.has_mixed_units && q->order != ORDER_AS_WRITTEN;
    out->row_unit = s->all.row_unit;
    out->has_mixed_row_units = s->all.has_mixed_row_units && q->order != ORDER_AS_WRITTEN;
    for (const struct cell_group *g = s->groups; g < s->groups + groups_len; g++) {
        out->has_mixed_row_units |= g->has_mixed_row_units;
        out->has_mixed_units |= g->has_mixed_units;
        if (g->cells > 0 && q->group_by != TABLE_NONE) {
            s->items[out->groups] = g->first;
            s->items[out->groups++].number = aggregate_of(g, q->aggregate);
        }
    }
    out->count = q->group_by == TABLE_NONE ? out->cells : out->groups;
    out->count = q->order == ORDER_AS_WRITTEN ? out->count : rank_items(q, s->items, out->count);
    out->items_len = out->count < SELECTED_ITEMS_MAX ? out->count : SELECTED_ITEMS_MAX;
    memcpy(out->items, s->items, out->items_len * sizeof(*s->items));
}

enum shoal_err table_query_run(const struct table *t, const struct table_query *q,
                               struct table_result *out)
{
    size_t groups_len = q->group_by == TABLE_NONE ? 2 : t->columns[q->group_by].values_len;
    for (size_t v = 0; q->period > 0 && v < t->columns[q->group_by].values_len; v++) {
        const size_t end = ((size_t)t->columns[q->group_by].values[v].date / 10000 + 2) *
                           YEAR_GROUPS;
        groups_len = end > groups_len ? end : groups_len;
    }
    bool has_memory = true;
    memset(out, 0, sizeof(*out));
    for (size_t i = 0; i < (q->arithmetic == ARITHMETIC_NONE ? 1 : 2) && has_memory; i++) {
        const struct table_selection *selection = i == 0 ? &q->first : &q->second;
        struct table_scan s = { .table = t, .query = q, .months = table_query_months(t) };
        s.out = i == 0 ? &out->first : &out->second;
        s.groups = mem_calloc(groups_len, sizeof(*s.groups));
        s.items = mem_array(t->rows_len * (selection->columns_len + 1), sizeof(*s.items));
        has_memory = s.groups != NULL && s.items != NULL;
        /* Among records a total is selected only if no record is, so that nothing counts twice. */
        s.totals = selection->totals == TOTALS_INCLUDED && !t->is_report ? TOTALS_LEFT_OUT
                                                                         : selection->totals;
        if (has_memory) {
            scan(&s, selection, groups_len);
        }
        if (has_memory && s.all.cells == 0 && s.totals != selection->totals) {
            s.totals = selection->totals;
            scan(&s, selection, groups_len);
        }
        mem_free(s.groups);
        mem_free(s.items);
    }
    return has_memory ? SHOAL_OK : SHOAL_ENOMEM;
}

static bool takes_row(struct table_scan *s, const struct table_selection *selection,
                      const struct selected *result, size_t row)
{
    const bool is_ranked = s->query->order != ORDER_AS_WRITTEN;
    const bool is_grouped = s->query->group_by != TABLE_NONE;
    bool is_listed = false;
    bool has_cell = false;
    uint32_t date = 0;
    s->row = row;
    const size_t group = find_group(s, &date);
    for (size_t i = 0; i < result->items_len && !is_listed; i++) {
        s->row = result->items[i].row;
        is_listed = is_grouped ? find_group(s, &date) == group : s->row == row;
    }
    if (result->items_len == 0 || group == 0 ||
        (!is_listed && (is_ranked || result->count == result->items_len))) {
        return false;
    }
    /* The first item tells whether table_query_run() has fallen back on the totals. */
    const bool has_records = !s->table->is_report && !s->table->is_total[result->items[0].row];
    s->totals = has_records ? TOTALS_LEFT_OUT : selection->totals;
    s->row = row;
    for (size_t i = 0; i < selection->columns_len && !has_cell; i++) {
        const size_t column = selection->columns[i];
        has_cell = s->table->columns[column].cells[row] != 0 && is_selected(s, selection, column);
    }
    return selection->columns_len == 0 ? is_selected(s, selection, TABLE_NONE) : has_cell;
}

bool table_query_takes_row(const struct table *t, const struct table_query *q,
                           const struct table_result *r, size_t row)
{
    struct selected doubts = { .unsure = NULL };
    struct table_scan s = {
        .table = t, .query = q, .months = table_query_months(t), .out = &doubts
    };
    return takes_row(&s, &q->first, &r->first, row) || takes_row(&s, &q->second, &r->second, row);
}

bool table_query_takes_column(const struct table_query *q, size_t column)
{
    bool is_taken = false;
    for (size_t i = 0; i < q->first.columns_len; i++) {
        is_taken = is_taken || q->first.columns[i] == column;
    }
    for (size_t i = 0; q->arithmetic != ARITHMETIC_NONE && i < q->second.columns_len; i++) {
        is_taken = is_taken || q->second.columns[i] == column;
    }
    return is_taken;
}
