#include "rag/tables/sql_mixing.h"

#include "rag/tables/sql_token.h"

#include <assert.h>

#define CLAUSES                                                                               \
    "select from join on using where group having window partition order limit union except " \
    "intersect ;"
#define ITEMS CLAUSES " , by"
#define TERMS ITEMS " and or not case when then else end"
#define TESTS "= == <> != < <= > >= is in like glob"
#define SUMS "sum total avg median"
#define OTHER_USE "calculate with"
#define USES_MAX 256 /* that are followed, since each takes several passes over the query */

/* Tokens within one pair of parentheses. */
struct token_span {
    struct sql_token *begin, *end;
};

struct mixing_search {
    struct sql_query *query;
    const struct mixed_column *column;
    size_t uses;
    bool has_converted;
    const char *found;
};

/* --- the shape of a query --------------------------------------------------------------------- */

static struct sql_token *next_of(struct sql_token *t)
{
    return t->close != nullptr ? t->close + 1 : t + 1;
}

/* Returns the tokens around `t` up to the nearest of `stops`, or to the parentheses around it. */
static struct token_span span_of(struct sql_token *t, const char *stops)
{
    struct token_span s = { t, t };
    while (s.begin[-1].kind != 0 && s.begin - 1 != t->open && !is(s.begin - 1, stops)) {
        s.begin--;
        s.begin = is(s.begin, ")") && s.begin->open != nullptr ? s.begin->open : s.begin;
    }
    while (s.end->kind != 0 && !is(s.end, ")") && (s.end == t || !is(s.end, stops))) {
        s.end = next_of(s.end);
    }
    return s;
}

static struct sql_token *find_in(struct token_span s, const char *words)
{
    assert(s.begin != nullptr);
    for (struct sql_token *t = s.begin; t < s.end; t = next_of(t)) {
        if (is(t, words)) {
            return t;
        }
    }
    return nullptr;
}

/* Returns the parenthesis around `t`, unless it holds a query of its own. */
static struct sql_token *outer_of(const struct sql_token *t)
{
    return t->open == nullptr || is(t->open + 1, "select with") ? nullptr : t->open;
}

static struct sql_token *outermost_of(struct sql_token *t)
{
    while (outer_of(t) != nullptr) {
        t = t->open;
    }
    return t;
}

/* Returns a clause of the SELECT that `t` stands in. It is empty if there is none. */
static struct token_span clause_of(struct sql_token *t, const char *keyword)
{
    struct sql_token *at = find_in(span_of(outermost_of(t), "union except intersect"), keyword);
    return at == nullptr || at[1].kind == 0 ? (struct token_span){ t, t }
                                            : span_of(at + 1, CLAUSES);
}

static bool is_in_clause(struct sql_token *t, const char *keyword)
{
    return is(span_of(t, CLAUSES).begin - 1, keyword);
}

/* Returns whether the item of a list is the column at `t` and nothing else. */
static bool is_alone(struct sql_token *t)
{
    return is(qualified(t) - 1, "select distinct by ,") && outer_of(t) == nullptr &&
           (t[1].kind == 0 || is(t + 1, ITEMS " as asc desc nulls )") ||
            (t[1].kind == TOKEN_NAME && is(t + 2, ", from")));
}

/* Returns the alias that ends an item of the result, or NULL. */
static const struct sql_token *alias_of(struct token_span item)
{
    const struct sql_token *last = item.end - 1;
    const bool follows_operand = last > item.begin && !is(last - 1, "distinct") &&
                                 (last[-1].kind != TOKEN_SIGN || is(last - 1, ")"));
    return last->kind == TOKEN_NAME && follows_operand && !is(last, "end") ? last : nullptr;
}

static size_t number_of(const struct sql_token *t)
{
    size_t number = 0;
    for (size_t i = 0; i < t->text.len && i < 4; i++) {
        number = 10 * number + (size_t)(t->text.data[i] - '0');
    }
    return number;
}

/* Returns whether `key` is the position, from 1, of the result's item with `t`. */
static bool is_position_of(struct sql_token *key, struct sql_token *t)
{
    size_t place = 1;
    if (key->kind != TOKEN_NUMBER || key->open != t->open || key < t || !is_alone(key) ||
        !is_in_clause(key, "order group")) {
        return false;
    }
    for (struct sql_token *at = span_of(t, CLAUSES).begin; at < t; at = next_of(at)) {
        place += is(at, ",");
    }
    return place == number_of(key);
}

/* --- uses of the unit ------------------------------------------------------------------------- */

static bool names_unit(const struct mixing_search *s, const struct sql_token *t)
{
    const struct slice name = slice_from_str(s->column->name);
    return (begins_with(t, name) && line_is(line_from(t->text, name.len), "__unit")) ||
           (s->column->units != nullptr && is_use(t, slice_from_str(s->column->units)));
}

/* Returns whether a key of GROUP BY, PARTITION BY or ORDER BY is the unit. */
static bool has_unit_key(const struct mixing_search *s, struct token_span keys)
{
    if (keys.begin >= keys.end) {
        return false;
    }
    for (struct sql_token *key = keys.begin; key < keys.end; key = next_of(key)) {
        if (names_unit(s, key)) {
            return true;
        }
    }
    const struct token_span result = clause_of(keys.begin, "select");
    struct sql_token *t = result.begin;
    while (t < result.end && !(names_unit(s, t) && is_alone(t))) {
        t = next_of(t);
    }
    const struct sql_token *alias = t < result.end ? alias_of(span_of(t, ITEMS)) : nullptr;
    for (struct sql_token *key = keys.begin; t < result.end && key < keys.end; key = next_of(key)) {
        if (is_position_of(key, t) || (alias != nullptr && is_use(key, alias->text))) {
            return true;
        }
    }
    return false;
}

static bool is_tested(const struct sql_token *unit)
{
    return (is(unit + 1, "= ==") && !is(qualified(unit) - 1, "not")) ||
           is(qualified(unit) - 1, "= ==") ||
           (is(unit + 1, "in") && is(unit + 2, "(") && unit[2].close == unit + 4);
}

/* Returns whether the tokens hold only for one unit, or choose a value by the unit. */
static bool is_tied(const struct mixing_search *s, struct token_span span)
{
    bool has_choice = false;
    bool has_alternative = false;
    for (struct sql_token *t = span.begin; t < span.end; t++) {
        has_choice |= is(t, "case iif");
        has_alternative |= is(t, "or");
    }
    for (struct sql_token *t = span.begin; t < span.end; t++) {
        if (!names_unit(s, t)) {
            continue;
        }
        /* The unit that a subquery selects says nothing about the outer row. */
        const bool is_inner = outermost_of(t)->open != outermost_of(span.begin)->open;
        if (has_choice || (is_tested(t) && (!has_alternative || t->open == span.begin->open) &&
                           (!is_inner || (is(t + 1, "= ==") && t[2].kind == TOKEN_NAME)))) {
            return true;
        }
    }
    return false;
}

/* Returns whether the SELECT around `t` takes one unit, which in a subquery may be the outer one.
 */
static bool is_pinned(const struct mixing_search *s, struct sql_token *t)
{
    const struct token_span where = clause_of(t, "where");
    const bool has_alternative = find_in(where, "or case") != nullptr;
    for (struct sql_token *at = where.begin; at < where.end && !has_alternative; at = next_of(at)) {
        if (names_unit(s, at) && is_tested(at) &&
            (at->open != nullptr || at[2].kind == TOKEN_STRING || is(at + 1, "in"))) {
            return true;
        }
    }
    return false;
}

/* A table of rates is joined by the unit. */
static bool joins_unit(const struct mixing_search *s)
{
    for (const struct sql_token *t = s->query->tokens; t < s->query->end; t++) {
        if (names_unit(s, t) &&
            ((is(t + 1, "= ==") && t[2].kind == TOKEN_NAME) ||
             (is(qualified(t) - 1, "= ==") && qualified(t)[-2].kind == TOKEN_NAME) ||
             (t->open != nullptr && is(t->open - 1, "using")))) {
            return true;
        }
    }
    return false;
}

/* Returns whether `t` is multiplied or divided by another column or a subquery. */
static bool has_factor(const struct sql_token *t)
{
    const struct sql_token *before = qualified(t) - 1;
    return (is(t + 1, "* /") && (t[2].kind == TOKEN_NAME || is(t + 3, "select"))) ||
           (is(before, "* /") && before[-1].kind == TOKEN_NAME);
}

static bool is_converted(const struct mixing_search *s, struct sql_token *t)
{
    const bool is_condition = is_in_clause(outermost_of(t), "where having on");
    for (struct sql_token *at = t; at != nullptr; at = outer_of(at)) {
        if (is_tied(s, span_of(at, is_condition ? ITEMS " or" : ITEMS))) {
            return true;
        }
    }
    return t->has_like_unit || is_pinned(s, t) ||
           (has_factor(t) && (s->column->is_quantity || joins_unit(s)));
}

/* --- uses of the column ----------------------------------------------------------------------- */

static bool is_grouped(const struct mixing_search *s, struct sql_token *call)
{
    struct sql_token *over = next_of(call);
    if (is(over, "over") && over[1].close != nullptr) {
        return is(over + 2, "partition") && has_unit_key(s, span_of(over + 3, CLAUSES));
    }
    return has_unit_key(s, clause_of(call, "group"));
}

/* Zero is the same in every unit. */
static bool is_compared(struct sql_token *t)
{
    const struct token_span term = span_of(t, TERMS);
    const struct sql_token *sign = find_in(term, "< <= > >= between");
    return sign != nullptr && !(is(sign + 1, "0") && sign + 2 == term.end && !is(sign, "between"));
}

static bool is_sorted(const struct mixing_search *s, struct sql_token *t)
{
    struct token_span earlier = span_of(t, outer_of(t) != nullptr ? "" : CLAUSES);
    earlier.end = span_of(t, ITEMS).begin;
    return is_in_clause(t, "order") && !has_unit_key(s, earlier);
}

/* A number in another unit must not stand beside the unit of its row. */
static bool shows_unit(const struct mixing_search *s, struct sql_token *t)
{
    const struct token_span result = clause_of(t, "select");
    for (struct sql_token *at = result.begin; t < result.end && at < result.end; at = next_of(at)) {
        if (names_unit(s, at) || (is(at, "*") && is(at + 1, ", from"))) {
            return true;
        }
    }
    return false;
}

/* Returns what the expression around `t` does across units, or NULL. *sum is the parenthesis of the
 * sum that does it. */
static const char *find_mixing(const struct mixing_search *s, struct sql_token *t,
                               struct sql_token **sum, bool *has_unit)
{
    const char *found = nullptr;
    *sum = nullptr;
    *has_unit = false;
    for (struct sql_token *at = t; at != nullptr; at = outer_of(at)) {
        struct sql_token *call = outer_of(at);
        const bool is_test = find_in(span_of(at, TERMS), TESTS) != nullptr;
        if (is_compared(at) || (!is_test && is_sorted(s, at))) {
            *sum = nullptr;
            return found != nullptr ? found : is_compared(at) ? "compare" : "sort";
        }
        if (is_test || (call != nullptr &&
                        is(call - 1, "count length typeof sign date strftime substr over"))) {
            return found;
        }
        if (call != nullptr && call->close != nullptr && found == nullptr &&
            is(call - 1, SUMS " min max") && !is_grouped(s, call)) {
            *sum = is(call - 1, SUMS) && !is(call + 1, "distinct") ? call : nullptr;
            found = is(call - 1, SUMS) ? "add" : "compare";
        }
    }
    *has_unit = true;
    return found;
}

/* `origin` is the column itself if `t` stands for nothing else, and may be NULL. */
static void follow(struct mixing_search *s, struct sql_token *t, const struct sql_token *origin)
{
    const struct mixed_column *c = s->column;
    struct sql_token *sum = nullptr;
    bool has_unit = false;
    if (s->found != nullptr || ++s->uses > USES_MAX) {
        s->found = s->found != nullptr ? s->found : OTHER_USE;
        return;
    }
    if (is_converted(s, t)) {
        return;
    }
    const char *found = find_mixing(s, t, &sum, &has_unit);
    if (found != nullptr && c->has_facets && origin != nullptr && !shows_unit(s, t)) {
        t->instead = c->convert(origin, c->arg);
        if (t->instead != nullptr) {
            s->has_converted = true;
            return;
        }
    }
    if (sum != nullptr && c->has_facets && origin == t) {
        sum->close->added = t; /* The sum itself then checks each group. */
        found = nullptr;
    }
    s->found = found;
    struct sql_token *item = outermost_of(t);
    if (!has_unit || !is_in_clause(item, "select")) {
        return;
    }
    const struct sql_token *alias = alias_of(span_of(item, ITEMS));
    for (struct sql_token *use = s->query->tokens; use < s->query->end; use++) {
        const bool is_alias = alias != nullptr && use != alias && is_use(use, alias->text) &&
                              !is_use(use, slice_from_str(c->name));
        if ((is_alias && !use->is_followed) || is_position_of(use, item)) {
            use->is_followed = true;
            follow(s, use, is_alone(t) && outermost_of(use)->open == t->open ? origin : nullptr);
        }
    }
}

/* Follows each name of WITH t(a, b), whose list ends at `close`. */
static void follow_renamed(struct mixing_search *s, struct sql_token *close)
{
    for (const struct sql_token *name = close->open + 1; name < close && s->found == nullptr;
         name += 2) {
        s->found = ++s->uses > USES_MAX ? OTHER_USE : nullptr;
        for (struct sql_token *use = close + 2; use < s->query->end; use++) {
            if (is_use(use, name->text)) {
                follow(s, use, nullptr);
            }
        }
    }
}

/* A converted number must not meet one as it is written, as in length = (SELECT max(length) ..). */
static void convert_others(struct mixing_search *s)
{
    const struct mixed_column *c = s->column;
    for (struct sql_token *t = s->query->tokens; t < s->query->end && s->found == nullptr; t++) {
        if (!is_use(t, slice_from_str(c->name)) || t->instead != nullptr || is_alone(t)) {
            continue;
        }
        if (is_converted(s, t) || shows_unit(s, t)) {
            s->found = OTHER_USE;
        } else {
            t->instead = c->convert(t, c->arg);
        }
    }
}

const char *sql_mixing_find(struct sql_query *q, const struct mixed_column *c)
{
    struct mixing_search s = { .query = q, .column = c };
    const struct sql_token *first = q->tokens;
    const bool is_whole_row = is(first + 1, "*") && is(first + 2, "from") &&
                              (is(first + 4, "where order") || first[4].kind == 0);
    bool has_star = false;
    for (struct sql_token *t = q->tokens; t < q->end; t++) {
        t->is_followed = false;
        has_star |= is(t, "*") && is(t + 1, ", from");
    }
    for (struct sql_token *t = q->tokens; t < q->end; t++) {
        /* A position behind "*" is traced only if nothing else is selected, and the columns of
         * WITH t(a, b) never are. */
        const bool is_position = has_star && t->kind == TOKEN_NUMBER && is_alone(t) &&
                                 (!is_whole_row || number_of(t) == c->place);
        if (is_use(t, slice_from_str(c->name)) || is_position) {
            follow(&s, t, is_position ? nullptr : t);
        }
        if (is(t, ")") && is(t + 1, "as") && is(t + 2, "(") && t->open != nullptr) {
            follow_renamed(&s, t);
        }
    }
    if (s.has_converted) {
        convert_others(&s);
    }
    return s.found;
}
