#include "rag/tables/sql_units.h"

#include "base/scope.h"
#include "rag/tables/sql_mixing.h"
#include "rag/tables/sql_terms.h"
#include "rag/tables/sql_token.h"
#include "rag/tables/unit.h"
#include "rag/tables/unit_column.h"
#include "text/date_cell.h"

#define ORDERINGS "< <= > >="
#define OPERANDS_MAX 256 /* that are compared with another column, row by row */

/* A column where the query uses it. */
struct operand {
    struct sql_tables *all;
    struct sql_table *table; /* NULL: the token is no column */
    size_t column;
};

static const struct typed_column *column_of(struct operand o)
{
    return &o.table->loaded->table.columns[o.column];
}

static void times(sqlite3_context *ctx, int, sqlite3_value **args)
{
    if (sqlite3_value_type(args[0]) == SQLITE_NULL || sqlite3_value_type(args[1]) == SQLITE_NULL) {
        return;
    }
    sqlite3_result_double(ctx,
                          unit_apply(sqlite3_value_double(args[0]), sqlite3_value_double(args[1])));
}

int sql_units_register(sqlite3 *db)
{
    return sqlite3_create_function(db, "_times", 2, SQLITE_UTF8 | SQLITE_DETERMINISTIC, nullptr,
                                   times, nullptr, nullptr);
}

/* --- changing the text ------------------------------------------------------------------------ */

/* Returns the text, or NULL without memory, which fails the query. */
static const char *keep_text(struct sql_tables *all, sqlite3_str *text)
{
    char *made = sqlite3_str_finish(text);
    const char *kept = made == nullptr ? nullptr
                                       : arena_strndup(all->scope->ctx->arena, made, strlen(made));
    sqlite3_free(made);
    all->failed = kept == nullptr ? SHOAL_ENOMEM : all->failed;
    return kept;
}

/* Begins the text that multiplies the column at `t`. The factor and a parenthesis must follow. */
static sqlite3_str *begin_product(const struct sql_token *t)
{
    sqlite3_str *text = sqlite3_str_new(nullptr);
    const char *begin = qualified(t)->source.data;
    sqlite3_str_appendf(text, "_times(%.*s, ", (int)(t->source.data + t->source.len - begin),
                        begin);
    return text;
}

static const char *convert_by_row(const struct sql_token *t, void *arg)
{
    const struct operand *o = arg;
    const struct typed_column *c = column_of(*o);
    if (c->unit_ratios == nullptr) {
        return nullptr;
    }
    const struct typed_column *units = &o->table->loaded->table.columns[c->unit_column];
    sqlite3_str *text = begin_product(t);
    sqlite3_str_appendf(text, "CASE %.*s%s__unit",
                        (int)(t->source.data - qualified(t)->source.data),
                        qualified(t)->source.data, o->table->names[o->column]);
    for (size_t i = 1; i < units->values_len; i++) {
        sqlite3_str_appendf(text, " WHEN %Q THEN %!.17g", units->values[i].text.data,
                            c->unit_ratios[i]);
    }
    sqlite3_str_appendall(text, " END)");
    o->table->units[o->column].is_converted = true;
    return keep_text(o->all, text);
}

/* --- two operands ----------------------------------------------------------------------------- */

/* Returns whether the query calls the table by this name. */
static bool is_called(const struct sql_query *q, const struct sql_table *s, struct slice name)
{
    for (const struct sql_token *t = q->tokens; t < q->end; t++) {
        if (line_is(t->text, s->series.name) && is(t - 1, "from join ,") &&
            (slice_equal(t->text, name) || slice_equal(t[1 + is(t + 1, "as")].text, name))) {
            return true;
        }
    }
    return false;
}

static struct operand find_operand(struct sql_tables *all, const struct sql_token *t)
{
    for (struct sql_table *s = all->used; s != nullptr && t->kind == TOKEN_NAME; s = s->next) {
        for (size_t c = 0; c < s->loaded->table.columns_len; c++) {
            if (s->names[c] != nullptr && is_use(t, slice_from_str(s->names[c])) &&
                (qualified(t) == t || all->used->next == nullptr ||
                 is_called(&all->query, s, qualified(t)->text))) {
                return (struct operand){ all, s, c };
            }
        }
    }
    return (struct operand){};
}

static enum shoal_err refuse_pair(struct sql_tables *all, struct slice left, struct slice right)
{
    return err_set(
        all->why, SHOAL_EINVAL,
        "query: %.*s and %.*s are in different units that do not convert; multiply one of "
        "them by a factor",
        (int)left.len, left.data, (int)right.len, right.data);
}

/* Gives '500 g' and '2025-03-04T10:30+02:00' the form of the column's values. */
static enum shoal_err convert_literal(struct operand o, struct sql_token *t,
                                      struct sql_token *literal)
{
    const struct typed_column *c = column_of(o);
    char utc[DATE_CELL_BYTES_MAX];
    char unit[64];
    struct quantity n;
    const struct slice zone = date_cell_zone(literal->text);
    if (c->type == CELL_DATE && slice_is(c->unit, "UTC") && zone.len > 0 &&
        literal->text.len > strlen("2025-03-04") && literal->text.data[4] == '-' &&
        date_cell_to_utc(slice_make(literal->text.data, (size_t)(zone.data - literal->text.data)),
                         zone, utc)) {
        sqlite3_str *text = sqlite3_str_new(nullptr);
        sqlite3_str_appendf(text, "%Q", utc);
        literal->instead = keep_text(o.all, text);
    }
    if (c->type != CELL_NUMBER || !sql_is_numeric(c) ||
        !number_parse(literal->text, DECIMAL_UNKNOWN, &n) || n.currency.len + n.unit.len == 0) {
        return SHOAL_OK;
    }
    sqlite3_snprintf(sizeof(unit), unit, "%.*s %.*s", (int)n.currency.len, n.currency.data,
                     (int)n.unit.len, n.unit.data);
    const double ratio = unit_ratio_of_literal(line_trim(slice_from_str(unit)), c->unit);
    if (ratio == 0 || c->has_mixed_units || (c->has_sure_units && !o.all->has_facets)) {
        return refuse_pair(o.all, slice_from_str(o.table->names[o.column]), literal->source);
    }
    sqlite3_str *text = sqlite3_str_new(nullptr);
    sqlite3_str_appendf(text, "%!.15g", unit_apply(n.value, ratio));
    literal->instead = keep_text(o.all, text);
    t->instead = convert_by_row(t, &o);
    return SHOAL_OK;
}

static enum shoal_err convert_literals(struct operand o, struct sql_token *t)
{
    struct sql_token *sign = t + 1 + is(t + 1, "not");
    struct sql_token *before = t - (t - qualified(t)) - 1;
    if (is(sign, ORDERINGS " between") && sign[1].kind == TOKEN_STRING) {
        TRY(convert_literal(o, t, sign + 1));
    }
    if (is(sign, "between") && is(sign + 2, "and") && sign[3].kind == TOKEN_STRING) {
        TRY(convert_literal(o, t, sign + 3));
    }
    return is(before, ORDERINGS) && before[-1].kind == TOKEN_STRING
               ? convert_literal(o, t, before - 1)
               : SHOAL_OK;
}

/* Returns whether each row has the same unit in both columns. */
static bool agree_by_row(struct operand a, struct operand b)
{
    const struct table *t = &a.table->loaded->table;
    bool agree = a.table == b.table && a.column != b.column;
    for (size_t row = 0; agree && row < t->rows_len; row++) {
        const uint32_t x = unit_column_written_id(t, row, a.column);
        const uint32_t y = unit_column_written_id(t, row, b.column);
        agree = x == y || x == 0 || y == 0;
    }
    return agree;
}

/* Handles "a > b", "a - b" and "a / b" for two columns whose rows differ in their unit. */
static enum shoal_err check_pair(struct operand a, struct sql_token *left, struct sql_token *right)
{
    const struct operand b = find_operand(a.all, right);
    if (b.table == nullptr || !sql_is_numeric(column_of(a)) || !sql_is_numeric(column_of(b)) ||
        (!sql_has_mixed_units(column_of(a)) && !sql_has_mixed_units(column_of(b)))) {
        return SHOAL_OK;
    }
    const bool is_sum = is(left + 1, "+ -");
    const bool agree = slice_equal(qualified(left) == left ? SLICE_LIT("") : left[-2].text,
                                   qualified(right) == right ? SLICE_LIT("") : right[-2].text) &&
                       agree_by_row(a, b);
    left->has_like_unit |= agree && !is_sum;
    right->has_like_unit |= agree && !is_sum;
    return agree || !is_sum || a.table != b.table || a.column == b.column
               ? SHOAL_OK
               : refuse_pair(a.all, left->text, right->text);
}

static enum shoal_err convert_operands(struct sql_tables *all)
{
    size_t pairs = 0;
    for (struct sql_token *t = all->query.tokens; t < all->query.end; t++) {
        const bool has_sign = is(t + 1, ORDERINGS " = == <> != + - / between not") ||
                              is(qualified(t) - 1, ORDERINGS);
        const struct operand o = has_sign ? find_operand(all, t) : (struct operand){};
        if (o.table == nullptr) {
            continue;
        }
        if (sql_sandbox_must_stop(&all->sandbox)) {
            return sql_sandbox_error(&all->sandbox, SQLITE_INTERRUPT, all->why);
        }
        TRY(convert_literals(o, t));
        if (!is(t + 1, ORDERINGS " = == <> != + - /") || t[2].kind != TOKEN_NAME ||
            (column_of(o)->unit.len == 0 && !sql_has_mixed_units(column_of(o)))) {
            continue;
        }
        if (++pairs > OPERANDS_MAX) {
            return err_set(all->why, SHOAL_EINVAL,
                           "query: has more than %d operations on two columns with units",
                           OPERANDS_MAX);
        }
        TRY(check_pair(o, t, t + (is(t + 3, ".") ? 4 : 2)));
    }
    return SHOAL_OK;
}

/* --- the whole -------------------------------------------------------------------------------- */

/* Returns the name of the column that has the unit of each row, or NULL. */
static const char *name_units(const struct sql_table *s, size_t column)
{
    const size_t units = unit_column_of(&s->loaded->table, column);
    return units == 0 ? nullptr : s->names[units];
}

static bool is_read_by(const struct sql_query *q, const char *name)
{
    for (const struct sql_token *t = q->tokens; t < q->end; t++) {
        if (is_use(t, slice_from_str(name)) || (is(t, "*") && is(t + 1, ", from"))) {
            return true;
        }
    }
    return false;
}

enum shoal_err sql_units_plan(struct sql_tables *all, bool has_facets)
{
    for (struct sql_token *t = all->query.tokens; t < all->query.end; t++) {
        t->instead = nullptr;
        t->added = nullptr;
        t->factors = nullptr;
        t->products = 0;
        t->is_written &= has_facets;
    }
    for (struct sql_table *s = all->used; s != nullptr; s = s->next) {
        memset(s->units, 0, sizeof(s->units));
    }
    all->has_facets = has_facets;
    TRY(convert_operands(all));
    TRY(sql_terms_convert(all));
    for (struct sql_table *s = all->used; s != nullptr; s = s->next) {
        for (size_t i = 0, place = 0; i < s->loaded->table.columns_len; i++) {
            const struct typed_column *c = &s->loaded->table.columns[i];
            place += s->names[i] != nullptr;
            if (s->names[i] == nullptr || !sql_has_mixed_units(c) ||
                !is_read_by(&all->query, s->names[i])) {
                continue;
            }
            if (sql_sandbox_must_stop(&all->sandbox)) {
                return sql_sandbox_error(&all->sandbox, SQLITE_INTERRUPT, all->why);
            }
            const struct mixed_column mixed = { .name = s->names[i],
                                                .units = name_units(s, i),
                                                .place = place,
                                                .is_quantity = c->has_sure_units && !c->has_scales,
                                                .has_facets = has_facets,
                                                .convert = convert_by_row,
                                                .arg = &(struct operand){ all, s, i } };
            s->units[i].mixing = sql_mixing_find(&all->query, &mixed);
        }
    }
    return all->failed;
}

enum shoal_err sql_units_check(const struct sql_tables *all)
{
    for (const struct sql_table *s = all->used; s != nullptr; s = s->next) {
        const struct table *t = &s->loaded->table;
        for (size_t c = 0; c < t->columns_len; c++) {
            const struct read_units *u = &s->units[c];
            if (u->mixing == nullptr || u->len < 2) {
                continue;
            }
            const struct slice first = unit_column_written(t, u->rows[0], c);
            const struct slice second = unit_column_written(t, u->rows[1], c);
            return err_set(all->why, SHOAL_EINVAL,
                           "query: cannot %s %s in different units, \"%.*s\" and \"%.*s\"; select "
                           "one, or group, sort or convert by %s__unit",
                           u->mixing, s->names[c], (int)first.len, first.data, (int)second.len,
                           second.data, s->names[c]);
        }
    }
    return SHOAL_OK;
}
