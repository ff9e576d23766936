/* The conditions that the name of a column states without a value. "Paid" may name a flag, which is
 * a column of yes and no or of 1 and 0, and "without a phone" asks for an empty cell. */
#include "rag/compute/planner_state.h"

/* Returns whether a comma or an "and" is all that stands between the link and the one before. */
static bool continues_list(const struct query_planner *p, size_t link)
{
    const struct question_terms *q = p->question;
    const size_t first = terms_first(p->links[link].own);
    return link > 0 && terms_last(p->links[link - 1].own) + 2 == first &&
           q->roles[first - 1] == ROLE_AND &&
           lexicon_place(q->language, LIST_WITH, token_slice(&q->tokens[first - 1])) == 0;
}

static bool is_open_amount(const struct query_planner *p, size_t link)
{
    return link < p->links_len && planner__names_amounts(p, link) && p->uses[link] == LINK_OPEN;
}

/* A column of 1 and 0 has numbers in "total wins", and picks rows in "total goals in wins". */
static bool is_read_as_numbers(const struct query_planner *p, size_t link)
{
    const enum table_arithmetic arithmetic = p->out->query.arithmetic;
    for (size_t i = 0; i < p->links_len; i++) {
        if (is_open_amount(p, i)) {
            return (continues_list(p, link) && is_open_amount(p, link - 1)) ||
                   (is_open_amount(p, link + 1) && continues_list(p, link + 1));
        }
    }
    if (arithmetic == ARITHMETIC_SHARE || planner__has(p, ROLE_HOW_MANY) ||
        planner__asks_money(p)) {
        return false;
    }
    if (arithmetic != ARITHMETIC_NONE || planner__has(p, ROLE_SUM) ||
        planner__has(p, ROLE_AVERAGE) || planner__has(p, ROLE_MAX) || planner__has(p, ROLE_MIN) ||
        planner__has(p, ROLE_HOW_MUCH)) {
        return true;
    }
    /* "Wins per team" and "what are the wins of Ajax" ask for cells, but "what are the chocolate
     * bars" for rows. */
    const size_t next = terms_last(p->links[link].own) + 1;
    const enum word_role role = next == p->question->len ? ROLE_STOP : p->question->roles[next];
    return role == ROLE_EACH ||
           (role_joins(role) && planner__link_after(p, planner__find(p, ROLE_WHAT)) == link);
}

static bool follows_each(const struct query_planner *p, size_t link)
{
    const size_t first = terms_first(p->links[link].own);
    return first > 0 && p->question->roles[first - 1] == ROLE_EACH;
}

/* "No accidents" are an empty cell or a 0. */
static bool add_nothing(const struct table *t, struct table_condition *c)
{
    const struct typed_column *column = &t->columns[c->column];
    bool fits = true;
    for (uint32_t v = 1; column->kind == COLUMN_NUMBER && v < column->values_len; v++) {
        fits = fits && (column->values[v].number != 0 || planner__add_value(c, v));
    }
    return fits &&
           ((c->values_len > 0 && column->filled == t->rows_len) || planner__add_value(c, 0));
}

bool planner__read_name(struct query_planner *p, size_t link, size_t subject)
{
    const struct table_link *l = &p->links[link];
    for (size_t i = 0; i < p->links_len; i++) {
        if (planner__has_values(p, i) && p->links[i].column == l->column) {
            p->uses[link] = LINK_QUALIFIES;
            return true;
        }
    }
    const uint32_t yes = p->table->columns[l->column].yes;
    if ((link == subject && yes == 0) || planner__names_row(p)) {
        return true;
    }
    const bool is_negated = planner__take_negation(p, terms_first(l->own), l->column) !=
                            (l->members[0].negated != 0);
    if (!is_negated && (yes == 0 || follows_each(p, link) ||
                        (planner__names(p, link, COLUMN_NUMBER) && is_read_as_numbers(p, link)))) {
        return true;
    }
    /* "Not hard and fruity" may deny one or both, and the words may fit several columns. */
    if ((!is_negated && continues_list(p, link) && p->is_negated[link - 1] &&
         p->links[link - 1].names_columns) ||
        (l->members_len > 1 && l->members[1].missing == l->members[0].missing)) {
        return false;
    }
    p->uses[link] = LINK_QUALIFIES;
    p->is_negated[link] = is_negated;
    struct table_condition *c = planner__condition_for(&p->shared, l->column, TEST_IN,
                                                       yes != 0 && is_negated);
    planner__mark_shared(p, c, terms_first(l->own));
    return c != NULL && (yes != 0 ? planner__add_value(c, yes) : add_nothing(p->table, c));
}
