#include "rag/tables/sql_terms.h"

#include "rag/tables/column_numbers.h"
#include "rag/tables/sql_token.h"
#include "rag/tables/unit.h"

#include <math.h>

#define COMPOUNDS "union except intersect"
#define BEHIND_SOURCES "where group having window order limit ; " COMPOUNDS
#define JOINS "join natural left right full inner cross outer on using"
#define SEPARATORS BEHIND_SOURCES " , by partition distinct all as asc desc"
#define KEEPING                                                                          \
    "sum total avg median abs round ceil ceiling floor trunc cast lag lead first_value " \
    "last_value nth_value"
#define CHOOSING "min max coalesce ifnull nullif iif"
#define DEPTH_MAX 64
#define NUMBERS_MAX 4
#define ROUNDING 0.01 /* of a factor that a query spells out, as 2.2 for pounds */

/* An expression: a column's unit, and what the query has multiplied it by. */
struct unit_term {
    struct slice name, unit;     /* of that column; both are empty if there is none */
    double factor;               /* the product of the numbers */
    double numbers[NUMBERS_MAX]; /* the last of them; 0: none */
    uint64_t others;             /* a hash of the other factors; 0: it has none */
    bool is_multiplied;          /* if only by 1 */
    bool is_mixed;               /* Its rows differ in their unit. */
    bool is_written;             /* SQLite has the column's texts. */
};

/* A column of a table or of a result. */
struct named_term {
    struct slice name;
    struct unit_term term;
    struct named_term *next;
};

struct term_source {
    struct slice name;
    struct named_term *columns;
    struct term_source *next;
};

struct term_scope {
    struct term_source *sources;
    struct named_term *result;
    const struct term_scope *outer;
};

struct term_reader {
    struct sql_tables *all;
    struct sql_token *at;
    const struct term_scope *scope;
    struct term_source *common; /* the tables of WITH */
    size_t depth;
    enum shoal_err failed;
};

static const struct unit_term plain = { .factor = 1 };

static struct unit_term read_expression(struct term_reader *r);
static struct named_term *read_query(struct term_reader *r);

/* --- two terms -------------------------------------------------------------------------------- */

static bool has_unit(const struct unit_term *t)
{
    return t->unit.len > 0 || t->is_mixed;
}

static bool is_physical(const struct unit_term *t)
{
    return unit_read(t->unit).kind == UNIT_PHYSICAL;
}

static bool is_near(double a, double b)
{
    return fabs(fabs(a / b) - 1) < ROUNDING;
}

static bool has_number(const struct unit_term *t, double number)
{
    bool has = false;
    for (size_t i = 0; i < NUMBERS_MAX; i++) {
        has |= is_near(t->numbers[i], number);
    }
    return has;
}

static void refuse(struct term_reader *r, const struct unit_term *a, const struct unit_term *b)
{
    const struct slice x = a->is_mixed ? SLICE_LIT("several") : a->unit;
    const struct slice y = b->is_mixed ? SLICE_LIT("several") : b->unit;
    if (r->failed == SHOAL_OK) {
        r->failed = err_set(r->all->why, SHOAL_EINVAL,
                            "query: %.*s (%.*s) and %.*s (%.*s) are in different units; multiply "
                            "one of them by the factor that converts it",
                            (int)a->name.len, a->name.data, (int)x.len, x.data, (int)b->name.len,
                            b->name.data, (int)y.len, y.data);
    }
}

/* Multiplies the tokens from `begin` to the last that was read. */
static void multiply_tokens(struct term_reader *r, struct sql_token *begin, double ratio)
{
    struct sql_token *last = r->at - 1;
    char *text = sqlite3_mprintf("%s, %!.17g)", last->factors, ratio);
    last->factors = text == nullptr ? nullptr
                                    : arena_strndup(r->all->scope->ctx->arena, text, strlen(text));
    sqlite3_free(text);
    begin->products++;
    r->failed = last->factors == nullptr ? SHOAL_ENOMEM : r->failed;
}

/* Brings `b`, which was read from `begin` on, to the unit of `a`, and returns what both then are.
 * Without `begin` it cannot be changed. */
static struct unit_term meet(struct term_reader *r, struct unit_term a, struct unit_term b,
                             struct sql_token *begin)
{
    if (!has_unit(&a) || !has_unit(&b)) {
        a.others += has_unit(&a) ? 0 : 1 + b.others; /* A sum is no number to multiply by. */
        return has_unit(&b) ? b : a;
    }
    const double ratio = a.is_mixed || b.is_mixed ? a.is_mixed && b.is_mixed
                                                  : unit_ratio_of_columns(b.unit, a.unit);
    const bool are_alike = a.others == b.others && fabs(a.factor) == fabs(b.factor);
    if (ratio == 1) {
        return unit_read(a.unit).kind != UNIT_UNKNOWN ? a : b;
    }
    /* Any factor may be a rate of exchange. A 1 says that a name such as "Fee (min)" has no unit.
     */
    if (ratio == 0 &&
        (!are_alike || (a.is_multiplied != b.is_multiplied &&
                        (is_physical(&a) || is_physical(&b) || a.unit.len + b.unit.len == 2)))) {
        return a.others == 0 && a.factor == 1 ? a : b;
    }
    if (ratio != 0 && !are_alike) {
        if (is_near(b.factor / a.factor, ratio) || has_number(&b, ratio)) {
            return b.factor == 1 ? b : a;
        }
        if (has_number(&a, 1 / ratio)) {
            return b;
        }
    }
    if (ratio == 0 || !are_alike || begin == nullptr || a.is_written || b.is_written) {
        refuse(r, &a, &b);
    } else if (r->failed == SHOAL_OK) {
        multiply_tokens(r, begin, ratio);
        r->all->converted_to = a.unit;
    }
    return a;
}

/* A price times a weight is money. Other products of two units have none that is known. */
static struct unit_term multiply(struct unit_term a, struct unit_term b, bool divides)
{
    const bool is_money = unit_read(a.unit).kind == UNIT_MONEY;
    const bool is_other_money = unit_read(b.unit).kind == UNIT_MONEY;
    const bool takes_other = has_unit(&b) && (!has_unit(&a) || is_other_money);
    struct unit_term out = takes_other ? b : a;
    const struct unit_term *by = takes_other ? &a : &b;
    const uint64_t others = by->others + (has_unit(by) ? hash64(by->name.data, by->name.len) : 0);
    if ((takes_other && divides) || (has_unit(&a) && has_unit(&b) && is_money == is_other_money)) {
        return (struct unit_term){ .factor = 1, .others = 1 + a.others + b.others };
    }
    out.is_multiplied = true;
    out.others += divides ? 0 - others : others;
    if (by->factor != 1) {
        memmove(out.numbers + 1, out.numbers, sizeof(out.numbers) - sizeof(*out.numbers));
        out.numbers[0] = divides ? 1 / by->factor : by->factor;
        out.factor *= out.numbers[0];
    }
    return out;
}

/* --- names ------------------------------------------------------------------------------------ */

static bool is_same_name(struct slice a, struct slice b)
{
    return a.len == b.len && a.len > 0 && strncasecmp(a.data, b.data, a.len) == 0;
}

static const struct named_term *find_column(const struct named_term *c, struct slice name)
{
    while (c != nullptr && !is_same_name(c->name, name)) {
        c = c->next;
    }
    return c;
}

/* An empty `table` is any. */
static const struct named_term *find_name(const struct term_scope *scope, struct slice table,
                                          struct slice name)
{
    const struct named_term *found = nullptr;
    for (; scope != nullptr && found == nullptr; scope = scope->outer) {
        for (const struct term_source *s = scope->sources; s != nullptr && found == nullptr;
             s = s->next) {
            found = table.len == 0 || is_same_name(s->name, table) ? find_column(s->columns, name)
                                                                   : nullptr;
        }
        found = found != nullptr || table.len > 0 ? found : find_column(scope->result, name);
    }
    return found;
}

static void *allocate(struct term_reader *r, size_t size)
{
    void *made = arena_array(r->all->scope->ctx->arena, 1, size);
    r->failed = made == nullptr ? SHOAL_ENOMEM : r->failed;
    return made;
}

/* Returns the new end of the list. */
static struct named_term **add_column(struct term_reader *r, struct named_term **end,
                                      struct slice name, struct unit_term term)
{
    *end = allocate(r, sizeof(**end));
    if (*end == nullptr) {
        return end;
    }
    **end = (struct named_term){ .name = name, .term = term };
    return &(*end)->next;
}

static struct unit_term term_of(const struct sql_table *s, size_t column)
{
    const struct typed_column *c = &s->loaded->table.columns[column];
    struct unit_term t = { .name = slice_from_str(s->names[column]), .factor = 1 };
    if (c->type == CELL_NUMBER && sql_is_numeric(c)) {
        t.is_mixed = sql_has_mixed_units(c);
        t.is_written = s->forms[column] == FORM_WRITTEN;
        t.unit = t.is_mixed ? t.unit : column_numbers_unit(c);
    }
    t.others = has_unit(&t) ? 0 : hash64(t.name.data, t.name.len);
    return t;
}

static struct named_term *columns_of(struct term_reader *r, struct slice table)
{
    struct named_term *columns = nullptr;
    struct named_term **end = &columns;
    for (const struct term_source *s = r->common; s != nullptr; s = s->next) {
        if (is_same_name(s->name, table)) {
            return s->columns;
        }
    }
    const struct sql_table *s = r->all->used;
    while (s != nullptr && !is_same_name(slice_from_str(s->series.name), table)) {
        s = s->next;
    }
    for (size_t c = 0; s != nullptr && c < s->loaded->table.columns_len; c++) {
        if (s->names[c] != nullptr) {
            end = add_column(r, end, slice_from_str(s->names[c]), term_of(s, c));
        }
    }
    return columns;
}

/* --- expressions ------------------------------------------------------------------------------ */

static bool is_over(const struct term_reader *r)
{
    return r->failed != SHOAL_OK || r->at->kind == 0 || is(r->at, ")");
}

static bool take(struct term_reader *r, const char *words)
{
    const bool is_next = r->failed == SHOAL_OK && is(r->at, words);
    r->at += is_next;
    return is_next;
}

static bool opens_query(const struct sql_token *t)
{
    return is(t, "(") && is(t + 1, "select with values");
}

/* Reads all expressions up to one of the words, or to the closing parenthesis. */
static void read_until(struct term_reader *r, const char *words)
{
    while (!is_over(r) && !is(r->at, words)) {
        if (!take(r, SEPARATORS)) {
            (void)read_expression(r);
        }
    }
}

/* Returns false if the query has failed. Each call that succeeds is followed by `depth--`. */
static bool descend(struct term_reader *r)
{
    if (r->failed == SHOAL_OK && sql_sandbox_must_stop(&r->all->sandbox)) {
        r->failed = sql_sandbox_error(&r->all->sandbox, SQLITE_INTERRUPT, r->all->why);
    }
    if (r->failed == SHOAL_OK && ++r->depth > DEPTH_MAX) {
        r->failed = err_set(r->all->why, SHOAL_EINVAL,
                            "query: is nested more than %d deep over columns with units",
                            DEPTH_MAX);
    }
    return r->failed == SHOAL_OK;
}

static struct named_term *read_subquery(struct term_reader *r)
{
    (void)take(r, "(");
    struct named_term *result = read_query(r);
    (void)take(r, ")");
    return result;
}

static struct unit_term read_and_meet(struct term_reader *r, struct unit_term with)
{
    struct sql_token *begin = r->at;
    const struct unit_term t = read_expression(r);
    return meet(r, with, t, begin);
}

/* Reads the arguments of the function, or a parenthesis if that is NULL. */
static struct unit_term read_arguments(struct term_reader *r, const struct sql_token *function)
{
    (void)take(r, "(");
    (void)take(r, "distinct all");
    struct unit_term t = read_expression(r);
    if (function != nullptr && is(function, "iif") && take(r, ",")) {
        t = read_expression(r);
    }
    while (function != nullptr && is(function, CHOOSING) && take(r, ",")) {
        t = read_and_meet(r, t);
    }
    read_until(r, ")");
    (void)take(r, ")");
    while (function != nullptr && is(r->at + 1, "(") && take(r, "filter over")) {
        r->at++;
        read_until(r, ")");
        (void)take(r, ")");
    }
    r->at += function != nullptr && take(r, "over") && !is_over(r);
    return function == nullptr || is(function, KEEPING " " CHOOSING)
               ? t
               : (struct unit_term){ .factor = 1, .others = 1 + t.others };
}

static struct unit_term read_case(struct term_reader *r)
{
    const struct unit_term tested = is(r->at, "when") ? plain : read_expression(r);
    struct unit_term result = plain;
    while (!is_over(r) && !take(r, "end")) {
        if (take(r, "then else")) {
            result = read_and_meet(r, result);
        } else {
            (void)take(r, "when");
            (void)read_and_meet(r, tested);
        }
    }
    return result;
}

/* The tokens part "1.5e-3" at its signs. */
static struct unit_term read_number(struct term_reader *r)
{
    struct slice text = r->at->source;
    struct quantity n;
    for (r->at++; r->at->source.data == text.data + text.len &&
                  (r->at->kind == TOKEN_NUMBER || is(r->at, ".") ||
                   (is(r->at, "+ -") && line_ends_with_any(text, "eE")));
         r->at++) {
        text.len += r->at->source.len;
    }
    const bool is_read = number_parse(
        line_ends_with_any(text, ".") ? slice_make(text.data, text.len - 1) : text, DECIMAL_POINT,
        &n);
    return (struct unit_term){ .factor = is_read && n.value != 0 ? n.value : 1 };
}

static struct unit_term read_name(struct term_reader *r)
{
    struct slice table = {};
    while (is(r->at + 1, ".") && r->at[2].kind == TOKEN_NAME) {
        table = r->at->text;
        r->at += 2;
    }
    const struct sql_token *t = r->at++;
    const struct named_term *c = t->kind == TOKEN_NAME ? find_name(r->scope, table, t->text)
                                                       : nullptr;
    return c != nullptr
               ? c->term
               : (struct unit_term){ .factor = 1, .others = hash64(t->text.data, t->text.len) };
}

static struct unit_term read_operand(struct term_reader *r)
{
    struct unit_term t = plain;
    while (take(r, "+ - ~ | not exists")) {
    }
    if (is_over(r) || !descend(r)) {
        return t;
    }
    if (opens_query(r->at)) {
        const struct named_term *result = read_subquery(r);
        t = result != nullptr ? result->term : t;
    } else if (take(r, "case")) {
        t = read_case(r);
    } else if (is(r->at, "(")) {
        t = read_arguments(r, nullptr);
    } else if (r->at->kind == TOKEN_NUMBER || is(r->at, ".")) {
        t = read_number(r);
    } else if (r->at->kind == TOKEN_NAME && is(r->at + 1, "(")) {
        t = read_arguments(r, r->at++);
    } else {
        t = read_name(r);
    }
    r->at += take(r, "collate") && !is_over(r);
    r->depth--;
    return t;
}

static struct unit_term read_product(struct term_reader *r)
{
    struct unit_term t = read_operand(r);
    while (take(r, "* / %")) {
        const bool divides = !is(r->at - 1, "*");
        t = multiply(t, read_operand(r), divides);
    }
    return t;
}

static struct unit_term read_sum(struct term_reader *r)
{
    struct unit_term t = read_product(r);
    while (take(r, "+ -")) {
        struct sql_token *begin = r->at;
        const struct unit_term next = read_product(r);
        t = meet(r, t, next, begin);
    }
    return t;
}

static void read_compared(struct term_reader *r, struct unit_term with)
{
    struct sql_token *begin = r->at;
    const struct unit_term t = read_sum(r);
    (void)meet(r, with, t, begin);
}

static void read_members(struct term_reader *r, struct unit_term with)
{
    if (opens_query(r->at) || !take(r, "(")) {
        (void)meet(r, with, read_operand(r), nullptr);
        return;
    }
    do {
        (void)read_and_meet(r, with);
    } while (take(r, ","));
    read_until(r, ")");
    (void)take(r, ")");
}

static struct unit_term read_expression(struct term_reader *r)
{
    struct unit_term t = read_sum(r);
    for (bool is_test = false;; is_test = true) {
        (void)take(r, "not");
        if (take(r, "and or like glob regexp match escape | & << >>")) {
            t = read_sum(r);
        } else if (take(r, "= == <> != < <= > >= is")) {
            (void)take(r, "not");
            r->at += take(r, "distinct") && !is_over(r);
            read_compared(r, t);
        } else if (take(r, "between")) {
            read_compared(r, t);
            (void)take(r, "and");
            read_compared(r, t);
        } else if (take(r, "in")) {
            if (descend(r)) {
                read_members(r, t);
                r->depth--;
            }
        } else if (!take(r, "isnull notnull null")) {
            return is_test ? (struct unit_term){ .factor = 1, .others = 1 } : t;
        }
    }
}

/* --- queries ---------------------------------------------------------------------------------- */

/* Returns the next of the words outside further parentheses, or the end of the query. */
static struct sql_token *find_word(struct sql_token *t, const char *words)
{
    while (t->kind != 0 && !is(t, ")") &&
           (!is(t, words) || (is(t, "from") && is(t - 1, "distinct")))) {
        t = t->close != nullptr ? t->close + 1 : t + 1;
    }
    return t;
}

/* Compares the columns that USING lists from `names` on, or all if that is NULL. */
static void join_by_name(struct term_reader *r, const struct named_term *columns,
                         const struct sql_token *names)
{
    for (const struct named_term *c = columns; c != nullptr; c = c->next) {
        const struct term_scope own = { .sources = r->scope->sources };
        const struct named_term *other = find_name(&own, (struct slice){}, c->name);
        bool is_joined = names == nullptr;
        for (const struct sql_token *t = names; t != nullptr && t < names->close; t++) {
            is_joined |= is_same_name(t->text, c->name);
        }
        if (is_joined && other != nullptr) {
            (void)meet(r, other->term, c->term, nullptr);
        }
    }
}

static void read_source(struct term_reader *r, struct term_source *s, bool is_natural)
{
    if (opens_query(r->at)) {
        s->columns = read_subquery(r);
    } else {
        r->at += is(r->at + 1, ".") ? 2 : 0;
        s->name = r->at++->text;
        s->columns = columns_of(r, s->name);
    }
    (void)take(r, "as");
    if (r->at->kind == TOKEN_NAME && !is(r->at, JOINS " " BEHIND_SOURCES)) {
        s->name = r->at++->text;
    }
    if (is_natural || is(r->at, "using")) {
        join_by_name(r, s->columns, is_natural ? nullptr : r->at + 1);
    }
}

/* Parentheses around joins change no name, and are passed over. */
static void read_sources(struct term_reader *r, struct term_scope *scope)
{
    const struct sql_token *end = find_word(r->at, BEHIND_SOURCES);
    struct term_source **last = &scope->sources;
    bool is_natural = false;
    while (r->at < end && r->failed == SHOAL_OK) {
        if (take(r, "from join ,")) {
            while (!opens_query(r->at) && take(r, "(")) {
            }
            struct term_source *s = allocate(r, sizeof(*s));
            if (s != nullptr) {
                read_source(r, s, is_natural);
                *last = s;
                last = &s->next;
            }
            is_natural = false;
        } else if (take(r, "on using")) {
            (void)read_expression(r);
        } else {
            is_natural |= is(r->at++, "natural");
        }
    }
}

static struct named_term *read_result(struct term_reader *r, const struct sql_token *stop)
{
    struct named_term *result = nullptr;
    struct named_term **end = &result;
    (void)take(r, "distinct all");
    do {
        const struct slice table = is(r->at + 1, ".") && is(r->at + 2, "*") ? r->at->text
                                                                            : (struct slice){};
        r->at += table.len > 0 ? 2 : 0;
        if (!take(r, "*")) {
            const struct unit_term t = read_expression(r);
            r->at = find_word(r->at, ", from " BEHIND_SOURCES);
            end = add_column(r, end, r->at[-1].kind == TOKEN_NAME ? r->at[-1].text : table, t);
            continue;
        }
        for (const struct term_source *s = r->scope->sources; s != nullptr; s = s->next) {
            const bool is_meant = table.len == 0 || is_same_name(s->name, table);
            for (const struct named_term *c = s->columns; is_meant && c != nullptr; c = c->next) {
                end = add_column(r, end, c->name, c->term);
            }
        }
    } while (r->at < stop && take(r, ","));
    return result;
}

static struct named_term *read_select(struct term_reader *r)
{
    struct term_scope scope = { .outer = r->scope };
    (void)take(r, "select values");
    struct sql_token *first = r->at;
    struct sql_token *from = find_word(first, "from " BEHIND_SOURCES);
    r->scope = &scope;
    r->at = from;
    read_sources(r, &scope);
    struct sql_token *rest = r->at;
    r->at = first;
    scope.result = read_result(r, from);
    r->at = rest;
    read_until(r, COMPOUNDS);
    r->scope = scope.outer;
    return scope.result;
}

/* Reads "name(a, b) AS (...)". */
static void read_common_table(struct term_reader *r)
{
    const struct sql_token *name = r->at;
    struct term_source *s = allocate(r, sizeof(*s));
    r->at = find_word(find_word(r->at, "as"), "(");
    if (s == nullptr) {
        return;
    }
    *s = (struct term_source){ .name = name->text, .columns = read_subquery(r), .next = r->common };
    const struct sql_token *renamed = name + 2;
    for (struct named_term *c = s->columns;
         c != nullptr && name[1].close != nullptr && renamed < name[1].close; c = c->next) {
        c->name = renamed->text;
        renamed += 2;
    }
    r->common = s;
}

static struct named_term *read_query(struct term_reader *r)
{
    struct term_source *common = r->common;
    if (!descend(r)) {
        return nullptr;
    }
    /* Rows that are only shown one below the other do not meet. */
    const bool is_shown = r->depth == 1 && !is(find_word(r->at, "order"), "order");
    for (bool has_more = take(r, "with"); has_more; has_more = take(r, ",")) {
        (void)take(r, "recursive");
        read_common_table(r);
    }
    struct named_term *result = read_select(r);
    while (take(r, COMPOUNDS)) {
        const bool meets = !take(r, "all") || !is_shown;
        const struct named_term *next = read_select(r);
        for (struct named_term *c = result; c != nullptr && next != nullptr && meets; c = c->next) {
            c->term = meet(r, c->term, next->term, nullptr);
            next = next->next;
        }
    }
    r->common = common;
    r->depth--;
    return result;
}

static bool has_two_units(const struct sql_tables *all)
{
    struct unit_term first = plain;
    for (const struct sql_table *s = all->used; s != nullptr; s = s->next) {
        for (size_t c = 0; c < s->loaded->table.columns_len; c++) {
            const struct unit_term t = s->names[c] != nullptr ? term_of(s, c) : plain;
            if (has_unit(&first) && has_unit(&t) && !slice_equal(first.unit, t.unit)) {
                return true;
            }
            first = has_unit(&t) ? t : first;
        }
    }
    return false;
}

enum shoal_err sql_terms_convert(struct sql_tables *all)
{
    struct term_reader r = { .all = all, .at = all->query.tokens };
    if (has_two_units(all)) {
        (void)read_query(&r);
    }
    return r.failed;
}
