#include "rag/compute/accounting.h"

/* A column of no more values may be a status or a type. */
#define CATEGORIES_MAX 8

static bool has_both_signs(const struct typed_column *c)
{
    bool has_negative = false;
    bool has_positive = false;
    for (size_t i = 1; i < c->values_len; i++) {
        has_negative |= c->values[i].number < 0;
        has_positive |= c->values[i].number > 0;
    }
    return has_negative && has_positive;
}

/* Tells whether the table sorts its records in a way that the query ignores: by a status, by a cell
 * that only some have, such as a date of payment, or by the sign of the amount. */
static bool has_ignored_categories(const struct table *t, const struct table_query *q)
{
    for (size_t i = 0; i < t->columns_len; i++) {
        const struct typed_column *c = &t->columns[i];
        if (table_query_takes_column(q, i) && has_both_signs(c)) {
            return true;
        }
        const bool is_used = i == q->group_by || table_selection_has(&q->first, i) ||
                             table_selection_has(&q->second, i);
        const bool is_category = c->yes != 0 || (c->kind == COLUMN_TEXT && i != t->key &&
                                                 c->values_len - 1 <= CATEGORIES_MAX);
        const bool has_gaps = c->filled + t->ends_with_total < t->rows_len;
        if (!is_used && c->filled > 0 && c->role != COLUMN_IDENTIFIER &&
            (is_category || has_gaps)) {
            return true;
        }
    }
    return false;
}

/* "In euros", "how many dollars" and "100 euros" name a unit. */
static bool is_unit(const struct question_terms *q, size_t term)
{
    const size_t before = term - (term > 0);
    return q->tokens[before].is_number || q->roles[before] == ROLE_HOW_MANY ||
           slice_is(token_slice(&q->tokens[before]), q->language >= IN_FRENCH ? "en" : "in");
}

/* A report often gives its currency only in the first row, so any value of a column counts. */
static bool has_currency(const struct planner_input *in, const struct table_query *query,
                         const struct word_token *currency)
{
    bool has = token_is_said(currency, in->caption);
    for (size_t i = 0; i < in->table->columns_len && !has; i++) {
        const struct typed_column *c = &in->table->columns[i];
        if (!table_selection_has(&query->first, i)) {
            continue;
        }
        has = token_is_said(currency, c->name) || token_is_said(currency, c->unit);
        for (size_t v = 1; v < c->values_len && !has; v++) {
            has = token_is_said(currency, table_unit(&c->values[v]));
        }
    }
    return has;
}

term_set accounting_left_over(const struct planner_input *in, const struct link_candidates *found,
                              const struct table_query *query, term_set unused)
{
    const struct question_terms *q = in->question;
    const bool has_records = !in->table->is_report;
    term_set left_over = 0;
    for (term_set rest = unused; rest != 0; rest &= rest - 1) {
        const size_t term = terms_first(rest);
        const term_set bit = term_bit(term);
        const struct word_token *word = &q->tokens[term];
        bool is_left = has_records && (bit & (found->in_values | found->are_values)) != 0;
        const bool is_money = q->roles[term] == ROLE_MONEY;
        const bool is_kind_of_money = is_money && lexicon_place(q->language, LIST_ANY_AMOUNT,
                                                                token_slice(word)) == 0;
        /* Money that "came in" may be only that of some rows, as money that is owed. */
        const bool moves_money = q->roles[term] == ROLE_LIGHT &&
                                 query->aggregate == AGGREGATE_SUM &&
                                 (unused & terms_with(q, ROLE_MONEY)) != 0;
        if (is_money && is_unit(q, term)) {
            is_left = !has_currency(in, query, word);
        } else if (has_records && (is_kind_of_money || moves_money)) {
            is_left |= has_ignored_categories(in->table, query);
        }
        left_over |= is_left ? bit : 0;
    }
    return left_over;
}
