/* The conditions of a query: named values, comparisons, and their negations. */
#include "base/scan.h"
#include "rag/compute/planner_state.h"
#include "rag/tables/unit.h"

#include <math.h>

static struct table_condition *add_condition(struct table_selection *s, size_t column,
                                             enum table_test test, bool is_negated)
{
    if (s->conditions_len == CONDITIONS_MAX) {
        return NULL;
    }
    struct table_condition *c = &s->conditions[s->conditions_len++];
    *c = (struct table_condition){ .column = column, .test = test, .is_negated = is_negated };
    return c;
}

bool planner__add_value(struct table_condition *c, uint32_t value)
{
    if (c == NULL || c->values_len == CONDITION_VALUES_MAX) {
        return false;
    }
    c->values[c->values_len++] = value;
    return true;
}

struct table_condition *planner__condition_for(struct table_selection *s, size_t column,
                                               enum table_test test, bool is_negated)
{
    for (size_t i = 0; i < s->conditions_len; i++) {
        struct table_condition *c = &s->conditions[i];
        if (c->column == column && c->test == test && c->is_negated == is_negated) {
            return c;
        }
    }
    return add_condition(s, column, test, is_negated);
}

/* "Not ordered by Nina" denies Nina, but "without a phone in Oslo" denies the phone. */
static bool leads_to(const struct query_planner *p, const struct table_link *name, size_t column)
{
    const struct question_terms *q = p->question;
    bool leads = p->table->is_report || name->column == p->table->key ||
                 (p->table->columns[name->column].yes == 0 &&
                  lexicon_is_participle(q->language, &q->tokens[terms_last(name->own)]));
    for (size_t i = 0; i < name->members_len; i++) {
        leads = leads || name->members[i].column == column;
    }
    return leads;
}

bool planner__take_negation(struct query_planner *p, size_t term, size_t column)
{
    term_set passed = p->out->verbs;
    for (size_t i = 0; i < p->links_len; i++) {
        const struct table_link *l = &p->links[i];
        passed |= l->names_columns && leads_to(p, l, column) ? l->terms : 0;
    }
    while (term-- > 0) {
        const enum word_role role = p->question->roles[term];
        const term_set phrase = p->question->phrases[term];
        if (role == ROLE_NOT && (phrase & (p->linked | p->out->used)) == 0) {
            p->out->used |= phrase;
            return true;
        }
        if ((phrase & passed) == 0 && (role == ROLE_CONTENT || role_operates(role))) {
            break;
        }
    }
    return false;
}

/* --- values --------------------------------------------------------------------------------- */

bool planner__are_joined(const struct query_planner *p, size_t first, size_t second)
{
    const struct table_link *a = &p->links[first];
    const struct table_link *b = &p->links[second];
    const term_set between = terms_between(terms_first(a->own), terms_last(b->own)) &
                             ~terms_between(terms_first(a->own), terms_last(a->own)) &
                             ~terms_between(terms_first(b->own), terms_last(b->own));
    return (between & (terms_with(p->question, ROLE_AND) | terms_with(p->question, ROLE_NOT))) != 0;
}

static float strength(const struct table_link *link)
{
    return (float)terms_count(link->own) * (1 - link->members[0].missing);
}

static void drop(struct query_planner *p, size_t link)
{
    p->uses[link] = LINK_DROPPED;
    p->linked &= ~p->links[link].own;
}

/* Returns whether two links name values of one column, or both name columns of numbers that are no
 * flags. */
static bool are_rivals(const struct query_planner *p, size_t a, size_t b)
{
    if (a == b || p->uses[a] != LINK_OPEN || p->uses[b] != LINK_OPEN) {
        return false;
    }
    return (planner__names_amounts(p, a) && planner__names_amounts(p, b)) ||
           (planner__has_values(p, a) && planner__has_values(p, b) &&
            p->links[a].column == p->links[b].column);
}

void planner__drop_rivals(struct query_planner *p, bool keeps_pair)
{
    for (size_t b = 1; b < p->links_len; b++) {
        size_t others = 0;
        size_t a = LINK_NONE;
        for (size_t i = 0; i < p->links_len; i++) {
            if (are_rivals(p, i, b)) {
                a = i < b ? i : a;
                others++;
            }
        }
        const bool is_weak = a != LINK_NONE &&
                             fminf(strength(&p->links[a]), strength(&p->links[b])) <=
                                 calibration_tables.linking.weak_max;
        if (a == LINK_NONE ||
            (keeps_pair && (others == 1 || !is_weak) && !(is_weak && p->links[b].names_columns)) ||
            planner__are_joined(p, a, b)) {
            continue;
        }
        const size_t weaker = strength(&p->links[a]) < strength(&p->links[b]) ? a : b;
        const float whole = 1 - p->links[weaker].members[0].missing;
        planner__doubt(p, DOUBT_RIVAL_LABEL, whole * whole);
        drop(p, weaker);
    }
}

bool planner__names_row(const struct query_planner *p)
{
    for (size_t i = 0; i < p->links_len; i++) {
        const size_t c = p->links[i].column;
        if (planner__has_values(p, i) && !p->is_negated[i] &&
            (p->table->is_report ? c == p->table->key : table_is_unique(p->table, c))) {
            return true;
        }
    }
    return false;
}

/* All conditions must hold, so an "or" may only stand between values of one column, or periods. */
static bool has_alternatives(const struct query_planner *p)
{
    size_t columns = p->shared.conditions_len;
    for (size_t i = 0; i < p->links_len; i++) {
        columns += planner__has_values(p, i);
    }
    for (size_t term = 0; term < p->question->len && columns > 1 && !p->table->is_report; term++) {
        if (p->question->roles[term] != ROLE_AND ||
            lexicon_place(p->question->language, LIST_OR,
                          token_slice(&p->question->tokens[term])) == 0) {
            continue;
        }
        const size_t next = planner__link_after(p, term);
        if (!planner__has_values(p, next) || next == 0 || !are_rivals(p, next - 1, next)) {
            return true;
        }
    }
    return false;
}

/* Returns whether a value follows the term, perhaps behind the name of its column. A value that
 * names the record does not count: "refunded for order 7" asks for what the verb says. */
static bool precedes_value(const struct query_planner *p, size_t term)
{
    size_t link = planner__link_after(p, term);
    if (planner__names(p, link, COLUMN_TEXT)) {
        link = planner__link_after(p, terms_last(p->links[link].own));
    }
    return planner__has_values(p, link) && p->links[link].column != p->table->key;
}

void planner__find_verbs(struct query_planner *p)
{
    const struct question_terms *q = p->question;
    for (size_t i = 0; i + 1 < q->len && !p->table->is_report; i++) {
        if (q->roles[i] == ROLE_CONTENT && (term_bit(i) & p->linked) == 0 &&
            lexicon_is_participle(q->language, &q->tokens[i]) &&
            lexicon_place(q->language, LIST_PREPOSITIONS, token_slice(&q->tokens[i + 1])) > 0 &&
            precedes_value(p, i + 1)) {
            p->out->verbs |= term_bit(i);
        }
    }
}

bool planner__read_negations(struct query_planner *p, size_t subject)
{
    size_t before = LINK_NONE;
    for (size_t i = 0; i < p->links_len; i++) {
        const struct table_link *l = &p->links[i];
        if (!planner__has_values(p, i)) {
            continue;
        }
        const bool inherits = before != LINK_NONE && p->is_negated[before] &&
                              p->links[before].members[0].negated == 0 &&
                              p->links[before].column == l->column;
        p->is_negated[i] = (planner__take_negation(p, terms_first(l->own), l->column) ||
                            inherits) != (l->members[0].negated != 0);
        before = i;
    }
    for (size_t i = 0; i < p->links_len; i++) {
        const bool is_name = planner__names(p, i, COLUMN_TEXT) ||
                             (p->links[i].names_columns && !p->table->is_report);
        if (is_name && p->uses[i] == LINK_OPEN && !planner__read_name(p, i, subject)) {
            return false;
        }
    }
    return !has_alternatives(p);
}

/* --- comparisons ---------------------------------------------------------------------------- */

static double scale_of(enum word_role role)
{
    return role == ROLE_THOUSAND  ? 1e3
           : role == ROLE_MILLION ? 1e6
           : role == ROLE_BILLION ? 1e9
                                  : 1;
}

/* Returns 1000 if the text says "in thousands", and so on; else 1. */
static double stated_scale(const struct query_planner *p, struct slice text)
{
    struct word_token word;
    for (struct tokenizer it = { .text = text }; token_next(&it, &word);) {
        for (enum word_role role = ROLE_THOUSAND; role <= ROLE_BILLION; role++) {
            if (lexicon_has(p->question->language, role, &word)) {
                return scale_of(role);
            }
        }
    }
    return 1;
}

/* Uses the word at `term` if it is a unit or a scale of the number before it, and returns what
 * brings that number to the column's unit. Else it returns 0. */
static double take_unit(struct query_planner *p, size_t term, const struct typed_column *c)
{
    const struct word_token *t = &p->question->tokens[term];
    const char *text = p->question->text.data;
    size_t end = t->end;
    if (text[t->begin] == '%' || t->is_number || (c->unit.len == 0 && !c->is_converted)) {
        return 0;
    }
    if (term + 1 < p->question->len && text[end] == '/' && t[1].begin == end + 1) { /* "km/h" */
        end = t[1].end;
    }
    const struct slice word = slice_make(text + t->begin, end - t->begin);
    /* "In" may begin another phrase. The scale of a report may stand in its caption. */
    const bool may_convert = slice_is(word, "in") ? term + 1 == p->question->len
                                                  : c->is_converted || unit_scale(word) == 0 ||
                                                        unit_read(c->unit).kind == UNIT_PHYSICAL;
    const double ratio = may_convert ? unit_ratio_of_literal(word, c->unit) : 0;
    const term_set terms = term_bit(term) | (end > t->end ? term_bit(term + 1) : 0);
    for (size_t i = 0; i < p->links_len && ratio > 0; i++) {
        const bool is_unit = (p->links[i].own & ~terms) == 0 && !p->links[i].names_columns;
        p->uses[i] = is_unit ? LINK_DROPPED : p->uses[i];
    }
    p->out->used |= ratio > 0 ? terms : 0;
    return ratio;
}

/* Uses the number at `term`, with the scale or unit behind it. */
static bool take_number(struct query_planner *p, size_t term, size_t column, double *out)
{
    const struct question_terms *q = p->question;
    const struct word_token *t = &q->tokens[term];
    struct quantity n;
    if (!number_parse(token_slice(t), terms_decimal_mark(q), &n)) {
        return false;
    }
    const struct slice before = line_strip(slice_make(q->text.data, t->begin), "$");
    const bool has_minus = before.len > 1 && memcmp(before.data + before.len - 2, " -", 2) == 0;
    *out = has_minus ? -n.value : n.value;
    p->out->used |= term_bit(term);
    const struct typed_column *c =
        &p->table->columns[column == TABLE_EACH_CELL ? p->table->columns_len - 1 : column];
    const bool is_each = column == TABLE_EACH_CELL;
    const double ratio = term + 1 == q->len || (is_each && !c->is_converted)
                             ? 0
                             : take_unit(p, term + 1, c);
    if (ratio > 0) {
        *out = unit_apply(*out, ratio);
        return true;
    }
    /* A bare number may be meant in any of the units that the cells show. */
    if ((c->is_converted || c->unit_ratios != NULL) && unit_read(c->unit).kind == UNIT_PHYSICAL) {
        return *out == 0;
    }
    if (term + 1 == q->len) {
        return true;
    }
    const double scale = scale_of(q->roles[term + 1]);
    const bool is_in_cells = c->values_len > 1 && token_is_in(t + 1, c->values[1].text);
    if (scale > 1 && !is_in_cells) {
        const double stated = fmax(stated_scale(p, c->name), stated_scale(p, p->in->caption));
        /* A report that does not state its scale mostly has that of the question. */
        const bool is_guessed = stated == 1 && p->table->is_report;
        *out *= is_guessed ? 1 : scale / stated;
        planner__doubt(p, DOUBT_GUESSED_OPERATION, is_guessed ? SLIGHT_DOUBT : 0);
    }
    if (scale > 1 || is_in_cells || q->roles[term + 1] == ROLE_PERCENT) {
        p->out->used |= q->phrases[term + 1];
    }
    return true;
}

/* Returns the column that a comparison is about: the one that is named right behind its number, or
 * else last before it. */
static size_t compared_column(struct query_planner *p, size_t operator, size_t number)
{
    size_t link = planner__link_after(p, number);
    if (!planner__names(p, link, COLUMN_NUMBER) || terms_first(p->links[link].own) > number + 2) {
        link = LINK_NONE;
        for (size_t i = 0; i < p->links_len; i++) {
            const bool is_before = terms_first(p->links[i].own) < operator;
            link = planner__names(p, i, COLUMN_NUMBER) && is_before ? i : link;
        }
    }
    if (p->table->is_report) {
        return TABLE_EACH_CELL;
    }
    if (link == LINK_NONE) {
        return planner__implied_measure(p);
    }
    const struct table_link *l = &p->links[link];
    p->uses[link] = LINK_QUALIFIES;
    return l->members_len > 1 && l->members[1].missing == l->members[0].missing ? TABLE_NONE
                                                                                : l->column;
}

/* `number` is TERM_NONE for a comparison with 0. */
static bool add_comparison(struct query_planner *p, size_t operator, size_t number,
                           enum table_test test)
{
    const size_t column = compared_column(p, operator, number == TERM_NONE ? operator : number);
    if (column == TABLE_NONE ||
        (column != TABLE_EACH_CELL && p->table->columns[column].has_mixed_units)) {
        return false;
    }
    struct table_condition *c = add_condition(&p->shared, column, test,
                                              planner__take_negation(p, operator, column));
    planner__mark_shared(p, c, operator);
    p->out->used |= p->question->phrases[operator];
    return c != NULL && (number == TERM_NONE || take_number(p, number, column, &c->number));
}

/* In "the average over 2018 and 2019" the number is a year. */
static bool is_threshold(const struct query_planner *p, size_t term)
{
    if (term == TERM_NONE || (term_bit(term) & (p->linked | p->out->used)) != 0) {
        return false;
    }
    for (size_t i = 0; i < p->question->dates_len; i++) {
        const struct term_date *d = &p->question->dates[i];
        if ((d->all & term_bit(term)) != 0 && (d->date.month != 0 || p->table->is_report)) {
            return false;
        }
    }
    return true;
}

static bool read_between(struct query_planner *p, size_t term)
{
    const size_t low = terms_operand(p->question, term);
    size_t joint = low == TERM_NONE ? p->question->len : low + 1;
    while (joint < p->question->len && joint < low + 3 && p->question->roles[joint] != ROLE_AND) {
        joint++;
    }
    const size_t high = joint < p->question->len ? terms_operand(p->question, joint) : TERM_NONE;
    const bool are_years = p->question->dates_len > 1 &&
                           planner__date_column(p, false) != TABLE_NONE;
    if (!is_threshold(p, low) || !is_threshold(p, high) || are_years) {
        return true;
    }
    return add_comparison(p, term, low, TEST_AT_LEAST) &&
           add_comparison(p, term, high, TEST_AT_MOST) &&
           !p->shared.conditions[p->shared.conditions_len - 2].is_negated;
}

bool planner__read_comparisons(struct query_planner *p)
{
    const struct question_terms *q = p->question;
    static const enum table_test tests[WORD_ROLES] = { [ROLE_MORE] = TEST_MORE,
                                                       [ROLE_LESS] = TEST_LESS,
                                                       [ROLE_AT_LEAST] = TEST_AT_LEAST,
                                                       [ROLE_AT_MOST] = TEST_AT_MOST };
    bool is_valid = true;
    for (size_t i = 0; i < q->len && is_valid; i++) {
        const enum word_role role = q->roles[i];
        if ((q->phrases[i] & (p->linked | p->out->used)) != 0) {
            continue;
        }
        if (role == ROLE_BETWEEN) {
            is_valid = read_between(p, i);
        } else if (role == ROLE_NEGATIVE) {
            is_valid = add_comparison(p, i, TERM_NONE, TEST_LESS);
        } else if (tests[role] != TEST_IN && is_threshold(p, terms_operand(q, i))) {
            is_valid = add_comparison(p, i, terms_operand(q, i), tests[role]);
        }
    }
    /* A number beside the name of a column is its value, as in "on floor 3" and "3 children". */
    for (size_t i = 0; i < p->links_len && is_valid && !p->table->is_report; i++) {
        const size_t last = terms_last(p->links[i].terms);
        const size_t first = terms_first(p->links[i].terms);
        const bool is_before = first > 0 && q->tokens[first - 1].is_number &&
                               terms_where(q, role_ranks) == 0;
        const size_t number = is_before ? first - 1 : terms_operand(q, last);
        if (planner__names(p, i, COLUMN_NUMBER) && is_threshold(p, number) &&
            (q->dates_len == 0 || number == last + 1)) {
            is_valid = add_comparison(p, number, number, TEST_EQUAL);
        }
    }
    return is_valid;
}

/* --- all conditions ------------------------------------------------------------------------- */

static bool add_link(struct query_planner *p, size_t link, struct table_selection *out)
{
    const struct table_link *l = &p->links[link];
    struct table_condition *c = planner__condition_for(out, l->column, TEST_IN,
                                                       p->is_negated[link]);
    for (size_t i = 0; i < l->members_len && l->members[i].missing <= l->members[0].missing; i++) {
        if (!planner__add_value(c, l->members[i].value)) {
            return false;
        }
        planner__doubt(p, DOUBT_GUESSED_ROW,
                       i > 0 && l->members[i].missing > 0 && !p->table->is_report ? 1 : 0);
    }
    return true;
}

bool planner__select_rows(struct query_planner *p, struct left_out without,
                          struct table_selection *out)
{
    size_t named = 0;
    size_t dated = 0;
    bool has_group = false;
    bool has_range = false;
    *out = p->shared;
    for (size_t i = 0; i < p->links_len; i++) {
        if (!planner__has_values(p, i) || (without.links >> i & 1) != 0) {
            continue;
        }
        if (!add_link(p, i, out)) {
            return false;
        }
        has_group = has_group || p->links[i].column == TABLE_GROUP;
        named += p->links[i].column != TABLE_GROUP && !p->is_negated[i];
    }
    for (size_t i = 0; i < p->periods_len; i++) {
        const struct asked_period *period = &p->periods[i];
        if (period->column == TABLE_NONE || (without.periods >> i & 1) != 0) {
            continue;
        }
        struct table_condition *c = planner__condition_for(out, period->column, TEST_DURING,
                                                           period->is_negated);
        if (!planner__add_value(c, period->low) || !planner__add_value(c, period->high)) {
            return false;
        }
        dated += !period->is_negated;
        has_range = has_range || period->is_range || period->is_negated;
    }
    const bool may_name_total = named + dated > 0 &&
                                (p->table->is_report || p->shared.conditions_len == 0);
    out->totals = may_name_total || p->table->rows_len == 1 ? TOTALS_INCLUDED : TOTALS_LEFT_OUT;
    if (out->totals == TOTALS_LEFT_OUT && p->in->takes_stated &&
        (p->table->is_report || (p->table->ends_with_total && out->conditions_len == 0))) {
        const bool is_asked = has_group || terms_with(p->question, ROLE_SUM) != 0;
        out->totals = TOTALS_ONLY;
        planner__doubt(p, DOUBT_GUESSED_ROW, is_asked ? SLIGHT_DOUBT : 1);
    }
    p->out->rows_named = has_range ? 0 : (named > 0 ? named : 1) * (dated > 0 ? dated : 1);
    return true;
}
