/* The operation of a query. The first of these that the question has words for is planned:
 * arithmetic on two operands, a ranking, a count, a sum or an average, and else a look-up. */
#include "base/scan.h"
#include "rag/compute/planner_state.h"

#include <math.h>
#include <stdlib.h>

size_t planner__find(const struct query_planner *p, enum word_role role)
{
    for (size_t i = 0; i < p->question->len; i++) {
        if (p->question->roles[i] == role &&
            (p->question->phrases[i] & (p->linked | p->out->used)) == 0) {
            return i;
        }
    }
    return TERM_NONE;
}

bool planner__take(struct query_planner *p, enum word_role role)
{
    const bool is_there = planner__has(p, role);
    for (size_t term; (term = planner__find(p, role)) != TERM_NONE;) {
        p->out->used |= p->question->phrases[term];
    }
    return is_there;
}

size_t planner__word_after(const struct query_planner *p, size_t term)
{
    const struct question_terms *q = p->question;
    for (size_t i = term == TERM_NONE ? q->len : terms_last(q->phrases[term]) + 1; i < q->len;
         i++) {
        if ((term_bit(i) & p->linked) != 0 ||
            (q->roles[i] != ROLE_STOP && q->roles[i] != ROLE_LIGHT)) {
            return i;
        }
    }
    return TERM_NONE;
}

size_t planner__link_after(const struct query_planner *p, size_t term)
{
    const term_set word = term_bit(planner__word_after(p, term));
    for (size_t i = 0; i < p->links_len; i++) {
        if ((p->links[i].own & word) != 0 && p->uses[i] != LINK_DROPPED) {
            return i;
        }
    }
    return LINK_NONE;
}

/* --- what the question is about ------------------------------------------------------------- */

/* Returns the term that opens "which orders" or "how many orders", or TERM_NONE. */
static size_t find_opener(const struct query_planner *p)
{
    static const enum word_role roles[] = { ROLE_WHICH, ROLE_HOW_MANY, ROLE_NUMBER_OF, ROLE_WHAT };
    for (size_t i = 0; i < sizeof(roles) / sizeof(*roles); i++) {
        const size_t term = planner__find(p, roles[i]);
        if (term != TERM_NONE) {
            return term;
        }
    }
    return TERM_NONE;
}

/* Returns whether the link names a column whose values may gather rows, as "team" and "year" do. */
static bool names_groups(const struct query_planner *p, size_t link)
{
    return planner__names(p, link, COLUMN_TEXT) ||
           (planner__names(p, link, COLUMN_DATE) && !p->table->is_report && !planner__names_row(p));
}

static bool is_period_word(const struct question_terms *q, size_t term)
{
    return q->roles[term] == ROLE_YEAR || q->roles[term] == ROLE_MONTH ||
           lexicon_place(q->language, LIST_DAYS, token_slice(&q->tokens[term])) > 0;
}

/* "Which year", "which order date" and "how many different deadlines" ask for the values of a
 * column of dates. "Which orders" asks for rows, even if the column is called "Ordered". */
static bool asks_for_dates(const struct query_planner *p, size_t link)
{
    const term_set own = p->links[link].own;
    const size_t first = terms_first(own);
    const struct question_terms *q = p->question;
    return is_period_word(p->question, first) ||
           (first > 0 &&
            lexicon_place(q->language, LIST_DISTINCT, token_slice(&q->tokens[first - 1])) > 0) ||
           ((own & term_bit(first + 1)) != 0 && is_period_word(p->question, first + 1));
}

/* Returns the link to the column that is asked for, as in "which open orders", or LINK_NONE. */
static size_t find_subject(const struct query_planner *p, size_t opener)
{
    size_t link = planner__link_after(p, opener);
    if (link == LINK_NONE && planner__word_after(p, opener) != TERM_NONE) {
        size_t term = planner__word_after(p, opener);
        while (term != TERM_NONE && link == LINK_NONE &&
               (p->question->tokens[term].is_number || p->question->roles[term] == ROLE_MAX)) {
            link = planner__link_after(p, term);
            term = planner__word_after(p, term);
        }
    }
    if (planner__has_values(p, link)) {
        const size_t last = terms_last(p->links[link].own);
        link = planner__word_after(p, last) == last + 1 ? planner__link_after(p, last) : LINK_NONE;
    }
    if (planner__names(p, link, COLUMN_DATE) && !asks_for_dates(p, link)) {
        return LINK_NONE;
    }
    return names_groups(p, link) ? link : LINK_NONE;
}

/* A table seldom says what its rows are. So the noun of "how many employees" need not be in it. */
void planner__take_row_noun(struct query_planner *p, size_t term)
{
    const size_t noun = planner__word_after(p, term);
    if (noun == TERM_NONE || lexicon_place(p->question->language, LIST_WHO,
                                           token_slice(&p->question->tokens[term])) > 0) {
        return;
    }
    /* It is the next word, or a plural as in "list all the employees". */
    const struct word_token *word = &p->question->tokens[noun];
    const bool is_plural = word->text[word->len - 1] == 's' &&
                           p->question->roles[term] != ROLE_WHAT;
    if ((noun == terms_last(p->question->phrases[term]) + 1 || is_plural) &&
        p->question->roles[noun] == ROLE_CONTENT &&
        (term_bit(noun) & (p->linked | p->out->used)) == 0 && !word->is_number &&
        !is_period_word(p->question, noun) && !lexicon_is_participle(p->question->language, word) &&
        !token_is_in(&p->question->tokens[noun], p->in->caption)) {
        const bool is_restricted = p->out->query.first.conditions_len > 0 ||
                                   p->out->query.order != ORDER_AS_WRITTEN;
        p->out->used |= is_restricted ? term_bit(noun) : 0;
        p->out->has_row_noun = true;
        p->out->doubts.of[DOUBT_UNKNOWN_WORD] += is_restricted ? SLIGHT_DOUBT : 0;
    }
}

static bool asks_for_period(const struct query_planner *p, size_t opener)
{
    const size_t word = planner__word_after(p, opener);
    return planner__has(p, ROLE_WHEN) ||
           (word != TERM_NONE &&
            (p->question->roles[word] == ROLE_YEAR || p->question->roles[word] == ROLE_MONTH));
}

bool planner__has_measure(const struct query_planner *p)
{
    for (size_t i = 0; i < p->links_len; i++) {
        if (planner__names(p, i, COLUMN_NUMBER) && p->uses[i] == LINK_OPEN) {
            return true;
        }
    }
    return false;
}

enum table_aggregate planner__take_aggregate(struct query_planner *p)
{
    const bool is_sum = planner__take(p, ROLE_SUM);
    p->out->asks_total = is_sum && p->out->query.arithmetic < ARITHMETIC_RATIO;
    return planner__take(p, ROLE_AVERAGE) ? AGGREGATE_AVERAGE
           : is_sum                       ? AGGREGATE_SUM
                                          : AGGREGATE_NONE;
}

/* Groups records by month or year if the term says one of these words, and returns the column. */
static size_t take_period_grouping(struct query_planner *p, size_t term)
{
    const enum word_role role = term == TERM_NONE || (term_bit(term) & p->linked) != 0
                                    ? ROLE_CONTENT
                                    : p->question->roles[term];
    if (p->table->is_report || (role != ROLE_MONTH && role != ROLE_YEAR) ||
        slice_is(token_slice(&p->question->tokens[term]), "date")) {
        return TABLE_NONE;
    }
    const size_t column = planner__date_column(p, false);
    p->out->query.period = column == TABLE_NONE ? 0 : role == ROLE_MONTH ? 100 : 10000;
    p->out->used |= column == TABLE_NONE ? 0 : term_bit(term);
    return column;
}

/* Reads "per customer" and "per month", but not "done by the mechanic Nina". */
static size_t take_grouping(struct query_planner *p)
{
    for (size_t i = 0; i < p->question->len && !p->table->is_report; i++) {
        if (p->question->roles[i] != ROLE_EACH || (term_bit(i) & p->out->verbs << 1) != 0) {
            continue;
        }
        const size_t link = planner__link_after(p, i);
        if ((names_groups(p, link) || planner__names_flag(p, link)) &&
            !table_is_unique(p->table, p->links[link].column)) {
            p->uses[link] = LINK_QUALIFIES;
            return p->links[link].column;
        }
        const size_t dates = take_period_grouping(p, planner__word_after(p, i));
        if (dates != TABLE_NONE) {
            return dates;
        }
    }
    return TABLE_NONE;
}

/* The rows of a report may be revenue and profit, whose sum or order means nothing. They are of one
 * kind if the question calls them by their column's name, or if they add up to one total. */
void planner__doubt_unlike_rows(struct query_planner *p, float amount)
{
    const struct table *t = p->table;
    bool is_named = false;
    for (size_t i = 0; i < p->links_len; i++) {
        is_named = is_named || (planner__names(p, i, COLUMN_TEXT) && p->links[i].column == t->key);
    }
    const bool is_plain = t->key != TABLE_NONE && t->columns[t->key].name.len > 0 &&
                          t->columns[TABLE_GROUP].filled == 0;
    if (t->is_report) {
        planner__doubt(p, DOUBT_UNLIKE_ROWS,
                       amount * (is_named && is_plain             ? 0
                                 : is_plain || t->ends_with_total ? SLIGHT_DOUBT
                                                                  : 1));
    }
}

bool planner__select_numbers(struct query_planner *p, struct left_out without,
                             struct table_selection *out)
{
    return planner__select_rows(p, without, out) && planner__select_measures(p, without, out);
}

/* --- ranking -------------------------------------------------------------------------------- */

/* Reads the 3 of "top 3" and of "the three largest". */
static size_t take_limit(struct query_planner *p)
{
    const struct question_terms *q = p->question;
    for (size_t i = 0; i < q->len; i++) {
        const struct word_token *t = &q->tokens[i];
        const size_t place = lexicon_place(q->language, LIST_NUMBERS, token_slice(t));
        const size_t limit = place > 0                     ? place + 1
                             : t->is_number && t->len <= 2 ? strtoul(t->text, NULL, 10)
                                                           : 0;
        const bool is_beside = (i > 0 &&
                                (q->roles[i - 1] == ROLE_WHICH || role_ranks(q->roles[i - 1]))) ||
                               (i + 1 < q->len && role_ranks(q->roles[i + 1]));
        if (limit > 0 && is_beside && (term_bit(i) & (p->linked | p->out->used)) == 0) {
            p->out->used |= term_bit(i);
            return limit;
        }
    }
    return 1;
}

/* "Which customer has the most orders" counts rows. "Spent the most" and "the biggest customer" add
 * them. "The largest order" is one row, and "the highest amount" may be either. */
static void group_ranking(struct query_planner *p, size_t opener, size_t subject, size_t term)
{
    struct table_query *q = &p->out->query;
    const struct word_token *word = &p->question->tokens[terms_last(p->question->phrases[term])];
    const bool is_most = lexicon_place(p->question->language, LIST_BY_QUANTITY, token_slice(word)) >
                         0;
    const size_t ranked = planner__link_after(p, term);
    const bool ranks_groups = !is_most && planner__names(p, ranked, COLUMN_TEXT) &&
                              p->uses[ranked] == LINK_OPEN &&
                              !table_is_unique(p->table, p->links[ranked].column);
    subject = ranks_groups ? ranked : subject;
    const size_t column = subject == LINK_NONE
                              ? take_period_grouping(p, planner__word_after(p, opener))
                              : p->links[subject].column;
    if (column == TABLE_NONE || (q->period == 0 && table_is_unique(p->table, column))) {
        return;
    }
    if (q->aggregate == AGGREGATE_NONE && (is_most || planner__has(p, ROLE_NUMBER_OF))) {
        const size_t counted = is_most ? ranked
                                       : planner__link_after(p, planner__find(p, ROLE_NUMBER_OF));
        if (planner__take_counted(p, counted, &q->first)) {
            p->uses[counted] = LINK_DROPPED;
        }
        const bool adds = planner__has_measure(p) || planner__has(p, ROLE_MONEY);
        (void)planner__take(p, ROLE_NUMBER_OF);
        q->aggregate = adds ? AGGREGATE_SUM : AGGREGATE_COUNT;
    } else if (q->aggregate == AGGREGATE_NONE && (ranks_groups || q->period > 0)) {
        q->aggregate = AGGREGATE_SUM;
    } else if (q->aggregate == AGGREGATE_NONE && planner__has_measure(p)) {
        q->aggregate = p->in->takes_stated ? AGGREGATE_SUM : AGGREGATE_NONE;
    }
    q->group_by = q->aggregate == AGGREGATE_NONE ? TABLE_NONE : column;
}

static bool plan_ranking(struct query_planner *p, enum word_role role, size_t opener,
                         size_t subject)
{
    struct table_query *q = &p->out->query;
    const size_t term = planner__find(p, role);
    const bool by_date = role == ROLE_LATEST || role == ROLE_EARLIEST;
    const bool by_period = asks_for_period(p, opener);
    q->order = role == ROLE_MAX || role == ROLE_MORE || role == ROLE_LATEST ? ORDER_LARGEST
                                                                            : ORDER_SMALLEST;
    /* "More than Ann" compares with a row, which no query can. */
    for (size_t i = term; i < p->question->len && !role_ranks(role); i++) {
        if ((term_bit(i) & (p->linked | p->out->used)) == 0 &&
            lexicon_place(p->question->language, LIST_AGAINST,
                          token_slice(&p->question->tokens[i])) > 0) {
            return false;
        }
    }
    q->limit = take_limit(p);
    (void)planner__take(p, role);
    q->aggregate = planner__take_aggregate(p);
    if (!planner__select_rows(p, NOTHING_LEFT_OUT, &q->first)) {
        return false;
    }
    if (by_date) {
        q->first.columns[q->first.columns_len++] = planner__date_column(p, false);
        return q->first.columns[0] != TABLE_NONE && q->aggregate == AGGREGATE_NONE;
    }
    if (!p->table->is_report) {
        group_ranking(p, opener, subject, term);
    }
    if (q->group_by == TABLE_NONE && q->aggregate != AGGREGATE_NONE) {
        if (q->aggregate == AGGREGATE_AVERAGE || q->limit > 1) {
            return false;
        }
        planner__doubt(p, DOUBT_GUESSED_OPERATION, p->table->is_report ? 0 : 1);
        q->aggregate = AGGREGATE_NONE;
    }
    planner__doubt_unlike_rows(p, by_period || planner__names_row(p) ? 0 : 1);
    if (subject == LINK_NONE && planner__has(p, ROLE_WHICH)) {
        planner__take_row_noun(p, opener);
    }
    if (q->aggregate == AGGREGATE_COUNT) {
        planner__take_row_noun(p, term);
        return true;
    }
    const bool is_valid = planner__select_measures(p, NOTHING_LEFT_OUT, &q->first);
    /* Rates are added only where the question asks for that. */
    if (is_valid && q->aggregate == AGGREGATE_SUM && !p->out->asks_total &&
        p->table->columns[q->first.columns[0]].role == COLUMN_RATE) {
        q->aggregate = AGGREGATE_AVERAGE;
    }
    /* "The largest chocolate bar" is not any row that has a 1 there. */
    if (is_valid && q->group_by == TABLE_NONE && p->table->columns[q->first.columns[0]].yes != 0) {
        planner__doubt(p, DOUBT_GUESSED_COLUMN, GRAVE_DOUBT);
    }
    *(by_period && p->table->is_report ? &p->out->columns_named : &p->out->rows_named) = 0;
    return is_valid;
}

/* --- counts, sums and look-ups -------------------------------------------------------------- */

static bool has_cell_condition(const struct query_planner *p)
{
    return p->shared.conditions_len > 0 && p->shared.conditions[0].column == TABLE_EACH_CELL;
}

/* "Which projects are within budget?" names a column for a condition that was not understood. */
static void doubt_idle_measure(struct query_planner *p)
{
    const bool is_idle = !p->table->is_report && p->out->query.first.conditions_len == 0 &&
                         planner__has_measure(p);
    p->out->doubts.of[DOUBT_UNKNOWN_WORD] += is_idle ? 1 : 0;
}

/* "How many months did it take" and "how many months is team Red late" ask for a duration, which no
 * count of dates gives. */
static void doubt_duration(struct query_planner *p)
{
    const struct table_query *q = &p->out->query;
    bool may_last = planner__has(p, ROLE_LIGHT);
    for (size_t i = 0; i < q->first.conditions_len; i++) {
        may_last = may_last || q->first.conditions[i].column != q->group_by;
    }
    if (may_last && q->counts_groups && p->table->columns[q->group_by].kind == COLUMN_DATE) {
        planner__doubt(p, DOUBT_GUESSED_COLUMN, 1);
    }
}

static bool plan_count(struct query_planner *p, size_t opener, size_t subject)
{
    struct table_query *q = &p->out->query;
    const bool of_periods = asks_for_period(p, opener) && has_cell_condition(p);
    const bool counts_values = planner__has_values(p, planner__link_after(p, opener)) &&
                               planner__word_after(p, opener) ==
                                   terms_last(p->question->phrases[opener]) + 1;
    (void)planner__take(p, ROLE_NUMBER_OF);
    (void)planner__take(p, ROLE_SUM);
    q->aggregate = AGGREGATE_COUNT;
    q->group_by = take_grouping(p);
    if (subject == LINK_NONE && q->group_by == TABLE_NONE) {
        q->group_by = take_period_grouping(p, planner__word_after(p, opener));
        q->counts_groups = q->group_by != TABLE_NONE;
    }
    if (subject != LINK_NONE &&
        (p->uses[subject] == LINK_OPEN || planner__names(p, subject, COLUMN_DATE))) {
        p->uses[subject] = LINK_QUALIFIES;
        if (q->group_by == TABLE_NONE && !table_is_unique(p->table, p->links[subject].column)) {
            q->group_by = p->links[subject].column;
            q->counts_groups = true;
        }
    }
    if (!(has_cell_condition(p) ? planner__select_numbers(p, NOTHING_LEFT_OUT, &q->first)
                                : planner__select_rows(p, NOTHING_LEFT_OUT, &q->first))) {
        return false;
    }
    /* "In total" may have been linked to the row "Total", which is no record. */
    if (!p->table->is_report && q->first.totals == TOTALS_INCLUDED) {
        q->first.totals = TOTALS_LEFT_OUT;
    }
    /* "How many beans were sold" may ask for a quantity. */
    if (counts_values && subject == LINK_NONE && planner__has_quantities(p)) {
        planner__doubt(p, DOUBT_GUESSED_OPERATION, 1);
        planner__doubt(p, DOUBT_GUESSED_COLUMN, SLIGHT_DOUBT);
    }
    planner__doubt_unlike_rows(p, of_periods ? 0 : has_cell_condition(p) ? 1 : GRAVE_DOUBT);
    planner__take_row_noun(p, opener);
    doubt_idle_measure(p);
    doubt_duration(p);
    *(of_periods ? &p->out->columns_named : &p->out->rows_named) = 0;
    return of_periods || q->first.totals != TOTALS_ONLY;
}

static bool plan_aggregate(struct query_planner *p, enum table_aggregate aggregate)
{
    struct table_query *q = &p->out->query;
    q->aggregate = aggregate;
    q->group_by = take_grouping(p);
    if (!planner__select_numbers(p, NOTHING_LEFT_OUT, &q->first)) {
        return false;
    }
    if (!p->table->is_report || q->first.totals == TOTALS_LEFT_OUT) {
        planner__doubt_unlike_rows(p, 1);
        p->out->rows_named = 0;
        /* "The average price and weight" are two averages, and the query has only one. */
        const bool is_pooled = aggregate == AGGREGATE_AVERAGE && !p->table->is_report &&
                               q->first.columns_len > 1 && !planner__names_row(p);
        planner__doubt(p, DOUBT_GUESSED_COLUMN, is_pooled ? 1 : 0);
    } else if (aggregate == AGGREGATE_AVERAGE && p->periods_len == 0 && p->out->rows_named == 1) {
        p->out->columns_named = 0; /* It is that of all periods. */
    }
    return true;
}

static bool plan_list(struct query_planner *p, size_t opener, size_t subject)
{
    struct table_query *q = &p->out->query;
    if (subject != LINK_NONE && p->uses[subject] == LINK_OPEN &&
        !table_is_unique(p->table, p->links[subject].column) &&
        p->links[subject].column != p->table->key) {
        q->group_by = p->links[subject].column;
    }
    planner__take_row_noun(p, opener);
    planner__doubt_unlike_rows(p, 1);
    if (planner__has(p, ROLE_WHICH) && !planner__has(p, ROLE_AND)) {
        doubt_idle_measure(p);
    }
    /* "What is Birch Cafe" asks for no rows, but "orders of Birch Cafe" does. */
    const bool asks_for_rows = planner__has(p, ROLE_WHICH) || planner__has(p, ROLE_PARTS) ||
                               subject != LINK_NONE ||
                               (opener != TERM_NONE &&
                                (term_bit(opener + 1) & (p->out->used | p->linked)) != 0);
    planner__doubt(p, DOUBT_GUESSED_OPERATION,
                   asks_for_rows         ? 0
                   : opener == TERM_NONE ? SLIGHT_DOUBT
                                         : GRAVE_DOUBT);
    /* "Orders per customer" asks for a number for each, and does not say which. */
    for (size_t i = 0; i < p->question->len && opener == TERM_NONE && !p->table->is_report; i++) {
        const size_t link = p->question->roles[i] == ROLE_EACH ? planner__link_after(p, i)
                                                               : LINK_NONE;
        if (names_groups(p, link) && p->uses[link] == LINK_OPEN) {
            planner__doubt(p, DOUBT_GUESSED_OPERATION, GRAVE_DOUBT);
        }
    }
    p->out->rows_named = 0;
    return q->first.totals != TOTALS_ONLY &&
           (!has_cell_condition(p) || planner__select_measures(p, NOTHING_LEFT_OUT, &q->first));
}

static bool plan_lookup(struct query_planner *p, size_t opener, size_t subject)
{
    struct table_selection *s = &p->out->query.first;
    const bool names_row = planner__names_row(p);
    const bool of_periods = asks_for_period(p, opener);
    if (!planner__select_rows(p, NOTHING_LEFT_OUT, s)) {
        return false;
    }
    const bool wants_numbers = planner__has_measure(p) || planner__has(p, ROLE_HOW_MUCH) ||
                               planner__has(p, ROLE_HOW_MANY) || p->out->wants_percent ||
                               (p->table->is_report
                                    ? p->periods_len > 0 || s->totals != TOTALS_LEFT_OUT
                                    : planner__has(p, ROLE_MONEY));
    if (p->table->is_report && planner__has(p, ROLE_PARTS)) {
        return !names_row && plan_list(p, opener, subject);
    }
    if (!names_row && !of_periods && (planner__has(p, ROLE_WHICH) || !wants_numbers)) {
        return plan_list(p, opener, subject);
    }
    for (size_t i = 0; i < p->links_len && s->columns_len < SELECTION_COLUMNS_MAX; i++) {
        const struct table_link *l = &p->links[i];
        if (l->names_columns && p->uses[i] == LINK_OPEN && !planner__names(p, i, COLUMN_NUMBER) &&
            (l->column != p->table->key || (i == subject && !p->table->is_report))) {
            s->columns[s->columns_len++] = l->column;
            planner__doubt(
                p, DOUBT_GUESSED_COLUMN,
                l->members_len > 1 && l->members[1].missing <= l->members[0].missing ? 1 : 0);
        }
    }
    if (s->columns_len == 0 && of_periods && !has_cell_condition(p)) {
        planner__add_date_columns(p, s);
        return s->columns_len > 0;
    }
    if (s->columns_len > 0 && !planner__has_measure(p)) {
        return true;
    }
    if (!wants_numbers) {
        /* The whole row is shown. */
        planner__doubt(p, DOUBT_GUESSED_COLUMN,
                       SLIGHT_DOUBT + (planner__has(p, ROLE_WHICH) ? 0 : 1));
        return true;
    }
    const size_t others = s->columns_len;
    /* "What is EBITDA" asks what it means. */
    planner__doubt(p, DOUBT_NO_AMOUNT_ASKED,
                   p->question->dates_len + p->periods_len == 0 && !planner__has_measure(p) &&
                           !of_periods && !planner__has(p, ROLE_MONEY) &&
                           !planner__has(p, ROLE_HOW_MUCH) && !planner__has(p, ROLE_HOW_MANY) &&
                           !p->out->wants_percent
                       ? 1
                       : 0);
    const bool is_valid = planner__select_measures(p, NOTHING_LEFT_OUT, s);
    p->out->columns_named = of_periods ? 0 : p->out->columns_named + others;
    /* "Which" asks a report for a label, and not for the number beside it. */
    planner__doubt(p, DOUBT_GUESSED_OPERATION,
                   planner__has(p, ROLE_WHICH) && !of_periods && p->table->is_report ? GRAVE_DOUBT
                                                                                     : 0);
    return is_valid;
}

/* --- the whole ------------------------------------------------------------------------------ */

static bool plan_operation(struct query_planner *p, size_t opener, size_t subject)
{
    p->spans_periods = asks_for_period(p, opener) ||
                       (planner__has(p, ROLE_AVERAGE) && planner__names_row(p));
    static const enum word_role ranks[] = { ROLE_MAX,      ROLE_MIN,  ROLE_LATEST,
                                            ROLE_EARLIEST, ROLE_MORE, ROLE_LESS };
    if (p->out->query.arithmetic != ARITHMETIC_NONE) {
        return planner__plan_arithmetic(p);
    }
    for (size_t i = 0; i < sizeof(ranks) / sizeof(*ranks); i++) {
        if (planner__has(p, ranks[i]) &&
            (role_ranks(ranks[i]) || planner__has(p, ROLE_WHICH) || planner__has(p, ROLE_WHAT))) {
            return plan_ranking(p, ranks[i], opener, subject);
        }
    }
    const bool is_how_many = planner__has(p, ROLE_HOW_MANY) || planner__has(p, ROLE_NUMBER_OF);
    if (is_how_many) {
        const size_t term = planner__find(p, planner__has(p, ROLE_HOW_MANY) ? ROLE_HOW_MANY
                                                                            : ROLE_NUMBER_OF);
        const size_t link = planner__link_after(p, term);
        if (!has_cell_condition(p) && planner__take_counted(p, link, &p->shared)) {
            p->out->subject = p->uses[link] == LINK_OPEN ? link : LINK_NONE;
            return plan_count(p, term, p->out->subject);
        }
        p->counts_things = planner__counts_things(p, term);
        const bool is_stated = (planner__names(p, link, COLUMN_NUMBER) &&
                                p->uses[link] == LINK_OPEN) ||
                               p->counts_things || planner__names_row(p) ||
                               (p->table->is_report && p->in->takes_stated);
        if (has_cell_condition(p) || !is_stated || (subject != LINK_NONE && !p->table->is_report)) {
            return plan_count(p, term, subject);
        }
        (void)planner__take(p, ROLE_NUMBER_OF);
    }
    enum table_aggregate aggregate = planner__take_aggregate(p);
    if (aggregate == AGGREGATE_NONE && !p->table->is_report && !planner__names_row(p) &&
        (is_how_many || planner__has(p, ROLE_HOW_MUCH))) {
        aggregate = AGGREGATE_SUM;
    }
    /* "The revenue in July" is that of all its records, if there are several. */
    if (aggregate == AGGREGATE_NONE && !p->table->is_report && p->in->takes_stated &&
        p->periods_len == 1 && planner__has_measure(p) && subject == LINK_NONE) {
        aggregate = AGGREGATE_SUM;
        planner__doubt(p, DOUBT_GUESSED_OPERATION, 1);
    }
    if (aggregate == AGGREGATE_SUM && planner__has(p, ROLE_RESPECTIVELY)) {
        aggregate = AGGREGATE_NONE;
    }
    return aggregate != AGGREGATE_NONE ? plan_aggregate(p, aggregate)
                                       : plan_lookup(p, opener, subject);
}

/* "What does umask do?" asks for prose, but "How does revenue change" asks for a number. */
static bool asks_for_prose(struct query_planner *p)
{
    const size_t term = planner__find(p, ROLE_PROSE);
    if (p->question->language == IN_ENGLISH && p->question->roles[0] == ROLE_WHAT &&
        slice_is(token_slice(&p->question->tokens[p->question->len - 1]), "do")) {
        return true;
    }
    if (term == 0 && terms_count(p->question->phrases[0]) == 2 && p->question->dates_len > 1 &&
        slice_is(token_slice(&p->question->tokens[0]), "how") && planner__has(p, ROLE_CHANGE)) {
        p->out->used |= p->question->phrases[0];
    }
    return planner__has(p, ROLE_PROSE);
}

/* A name must be that of a column which the query reads, or say what the rows are. Rows that are
 * shown whole have each text that may be asked for. */
static bool is_idle(const struct query_planner *p, size_t link)
{
    const struct table_query *q = &p->out->query;
    const struct table_link *l = &p->links[link];
    const bool shows_rows = q->aggregate == AGGREGATE_NONE && q->group_by == TABLE_NONE &&
                            (q->first.columns_len == 0 || q->order != ORDER_AS_WRITTEN) && link < 2;
    /* Each row has a cell "Ordered" or "Game", so it is an order or a game. */
    const struct word_token *word = &p->question->tokens[terms_last(l->own)];
    const struct typed_column *column = &p->table->columns[l->column];
    const bool names_rows = word->text[word->len - 1] == 's' &&
                            column->filled == p->table->rows_len &&
                            q->aggregate == AGGREGATE_COUNT && l->members[0].missing == 0 &&
                            !line_ends_with_any(column->name, "s)");
    bool is_read = !l->names_columns || link == p->out->subject || l->column == p->table->key ||
                   (column->role == COLUMN_IDENTIFIER && token_is_in(word, p->in->caption)) ||
                   ((shows_rows || names_rows) && !planner__names(p, link, COLUMN_NUMBER));
    for (size_t i = 0; i < l->members_len; i++) {
        const size_t c = l->members[i].column;
        is_read = is_read || c == q->group_by || table_selection_has(&q->first, c) ||
                  table_selection_has(&q->second, c);
    }
    return !is_read;
}

static void doubt_links(struct query_planner *p)
{
    for (size_t i = 0; i < p->links_len; i++) {
        const struct table_link *l = &p->links[i];
        const struct link_candidate *best = &l->members[0];
        if (p->uses[i] == LINK_DROPPED) {
            continue;
        }
        const bool only_qualifies = l->column == TABLE_GROUP && planner__names_row(p);
        const float share = only_qualifies ? 0
                            : p->table->is_report && !l->names_columns
                                ? 1
                                : calibration_tables.doubt.name_share;
        p->out->used |= l->terms;
        p->out->labels |= only_qualifies ? 0 : l->terms;
        p->out->doubts.of[DOUBT_DISORDER] += fminf(best->disorder, GRAVE_DOUBT);
        planner__doubt(p, DOUBT_MISSING_WORDS, share * best->missing);
        planner__doubt(p, DOUBT_GUESSED_ROW,
                       link_is_fragment(best) ? calibration_tables.free_text.doubt : 0);
        p->out->doubts.of[DOUBT_OTHER_CELL] += is_idle(p, i) ? 1 : 0;
    }
}

bool planner_make(const struct planner_input *in, struct planned_query *out)
{
    struct query_planner p = { .in = in,
                               .table = in->table,
                               .question = in->question,
                               .links = in->links->list,
                               .links_len = in->links->len,
                               .out = out };
    memset(out, 0, sizeof(*out));
    out->query.group_by = TABLE_NONE;
    for (size_t i = 0; i < p.links_len; i++) {
        p.linked |= p.links[i].terms;
    }
    const term_set subjects = p.linked | terms_with(p.question, ROLE_CONTENT) |
                              terms_with(p.question, ROLE_MONEY) | terms_with(p.question, ROLE_ROW);
    if (subjects == 0 || p.question->is_yes_no || asks_for_prose(&p) ||
        !planner__read_comparisons(&p)) {
        return false;
    }
    out->query.arithmetic = planner__take_arithmetic(&p);
    const bool has_two = out->query.arithmetic != ARITHMETIC_NONE;
    if (!planner__read_periods(&p, !has_two) || (!has_two && !planner__compare_columns(&p))) {
        return false;
    }
    planner__drop_rivals(&p, has_two &&
                                 (p.periods_len < 2 || out->query.arithmetic >= ARITHMETIC_RATIO));
    planner__find_verbs(&p);
    const size_t opener = find_opener(&p);
    const size_t subject = out->subject = find_subject(&p, opener);
    if (!planner__read_negations(&p, subject) || !plan_operation(&p, opener, subject) ||
        planner__has(&p, ROLE_YEAR_BEFORE) || planner__has(&p, ROLE_UNSUPPORTED) ||
        (has_cell_condition(&p) && out->query.first.columns_len == 0)) {
        return false;
    }
    doubt_links(&p);
    out->names_row = planner__names_row(&p);
    return true;
}
