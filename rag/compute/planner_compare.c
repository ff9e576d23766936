/* The condition that compares one column with another, as in "stock below the minimum". The second
 * column is called the yardstick. */
#include "rag/compute/planner_state.h"
#include "rag/tables/column_numbers.h"
#include "rag/tables/unit.h"

#include <strings.h>

/* Returns the only column of numbers whose name has the term, or TABLE_NONE. */
static size_t column_with_word(const struct query_planner *p, size_t term)
{
    size_t found = TABLE_NONE;
    size_t count = 0;
    for (size_t c = 0; c < p->table->columns_len; c++) {
        const struct typed_column *column = &p->table->columns[c];
        if (column->kind == COLUMN_NUMBER &&
            token_is_in(&p->question->tokens[term], column->name)) {
            found = c;
            count++;
        }
    }
    return count == 1 ? found : TABLE_NONE;
}

/* Returns the term behind "over" or "than" that names a column, or TERM_NONE. In "which has the
 * higher revenue" the column is not compared with anything. "Minimum" alone is never linked. */
static size_t find_yardstick(const struct query_planner *p, size_t comparative)
{
    const struct question_terms *q = p->question;
    for (size_t i = comparative; i < q->len; i++) {
        const size_t word = planner__word_after(p, i);
        const size_t link = planner__link_after(p, i);
        if (word == TERM_NONE ||
            lexicon_place(q->language, LIST_AGAINST, token_slice(&q->tokens[i])) == 0) {
            continue;
        }
        if (link == LINK_NONE
                ? role_ranks(q->roles[word]) && column_with_word(p, word) != TABLE_NONE
                : planner__names(p, link, COLUMN_NUMBER) && p->uses[link] == LINK_OPEN) {
            return word;
        }
    }
    return TERM_NONE;
}

/* Uses the name at the term, so that it is not what a sum adds up, and returns its column. */
static size_t take_yardstick(struct query_planner *p, size_t term)
{
    p->out->used |= term_bit(term);
    for (size_t i = 0; i < p->links_len; i++) {
        if ((p->links[i].own & term_bit(term)) != 0) {
            p->uses[i] = LINK_DROPPED;
            p->out->used |= p->links[i].terms;
            return planner__named_measure(p, i);
        }
    }
    return column_with_word(p, term);
}

static bool ends_with_name(const struct typed_column *column, const struct typed_column *other)
{
    const struct slice name = column->name;
    const size_t len = other->name.len;
    return len > 0 && len < name.len &&
           strncasecmp(name.data + name.len - len, other->name.data, len) == 0;
}

/* Returns the column that is named before the yardstick. Else it is "Stock" for "Minimum stock", or
 * the only other one of its period, or TABLE_NONE. */
static size_t find_compared(struct query_planner *p, size_t term, size_t yardstick)
{
    const struct table *t = p->table;
    for (size_t i = p->links_len; i-- > 0;) {
        if (planner__names(p, i, COLUMN_NUMBER) && p->uses[i] == LINK_OPEN &&
            terms_first(p->links[i].own) < term) {
            p->uses[i] = LINK_QUALIFIES;
            return planner__named_measure(p, i);
        }
    }
    size_t found = TABLE_NONE;
    size_t count = 0;
    for (size_t c = 0; c < t->columns_len; c++) {
        if (c == yardstick || c == t->key || t->columns[c].kind != COLUMN_NUMBER ||
            t->columns[c].date != t->columns[yardstick].date) {
            continue;
        }
        if (ends_with_name(&t->columns[yardstick], &t->columns[c])) {
            return c;
        }
        found = c;
        count++;
    }
    return count == 1 ? found : TABLE_NONE;
}

/* Returns what brings the cells of one column to the unit of the other, or 0. Bare numbers beside
 * a column of units are taken to be in the unit of their row. */
static double find_ratio(const struct typed_column *from, const struct typed_column *to)
{
    if (from->has_sure_units || to->has_sure_units) {
        const struct typed_column *other = from->has_sure_units ? to : from;
        return from->unit_column == to->unit_column ||
               (column_numbers_unit(other).len == 0 && !other->has_mixed_units);
    }
    return from->has_mixed_units || to->has_mixed_units
               ? 0
               : unit_ratio_of_columns(column_numbers_unit(from), column_numbers_unit(to));
}

bool planner__compare_columns(struct query_planner *p)
{
    const bool is_more = planner__has(p, ROLE_MORE);
    const size_t comparative = planner__find(p, is_more ? ROLE_MORE : ROLE_LESS);
    const size_t term = find_yardstick(p, comparative);
    if (term == TERM_NONE) {
        return true;
    }
    const size_t yardstick = take_yardstick(p, term);
    const size_t column = yardstick == TABLE_NONE ? TABLE_NONE : find_compared(p, term, yardstick);
    if (column == TABLE_NONE || p->shared.conditions_len == CONDITIONS_MAX || column == yardstick ||
        planner__names_row(p)) {
        return false;
    }
    const double ratio = find_ratio(&p->table->columns[yardstick], &p->table->columns[column]);
    if (ratio == 0) {
        return false;
    }
    p->shared.conditions[p->shared.conditions_len++] = (struct table_condition){
        .column = column,
        .test = is_more ? TEST_MORE : TEST_LESS,
        .is_negated = planner__take_negation(p, comparative, column),
        .number = ratio,
        .other_column = yardstick,
    };
    p->out->used |= p->question->phrases[comparative];
    return true;
}
