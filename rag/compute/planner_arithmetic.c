/* Differences, changes, ratios and shares. Their two operands differ in a period, a row or a
 * column, and share all else that the question says. */
#include "rag/compute/planner_state.h"

enum table_arithmetic planner__take_arithmetic(struct query_planner *p)
{
    const size_t word = planner__word_after(p, planner__find(p, ROLE_HOW_MUCH));
    const enum word_role role = word == TERM_NONE ? ROLE_CONTENT : p->question->roles[word];
    const bool is_change = planner__take(p, ROLE_CHANGE);
    const bool is_difference = planner__take(p, ROLE_DIFFERENCE) ||
                               ((role == ROLE_MORE || role == ROLE_LESS) && planner__take(p, role));
    const bool is_percent = planner__take(p, ROLE_PERCENT);
    if (is_change || is_difference) {
        return is_percent  ? ARITHMETIC_PERCENT_CHANGE
               : is_change ? ARITHMETIC_CHANGE
                           : ARITHMETIC_DIFFERENCE;
    }
    const bool is_share = planner__take(p, ROLE_SHARE);
    if (planner__take(p, ROLE_RATIO) && !is_percent) {
        return ARITHMETIC_RATIO;
    }
    p->out->wants_percent = (is_percent || is_share) && p->in->takes_stated;
    return (is_percent || is_share) && !p->in->takes_stated ? ARITHMETIC_SHARE : ARITHMETIC_NONE;
}

/* The two operands, by what each of them leaves to the other. */
struct operand_pair {
    struct left_out without[2];
    size_t axes;      /* kinds of things of which the question names two */
    size_t first_end; /* the last term that belongs to the first operand */
    size_t second_begin;
    bool has_more_than_two;
};

static void add_axis(struct operand_pair *pair, const term_set terms[2], size_t count)
{
    pair->has_more_than_two = pair->has_more_than_two || count > 2;
    if (count == 2) {
        const size_t end = terms_first(terms[0]);
        const size_t begin = terms_first(terms[1]);
        pair->first_end = end > pair->first_end ? end : pair->first_end;
        pair->second_begin = pair->axes++ == 0 || begin < pair->second_begin ? begin
                                                                             : pair->second_begin;
    }
}

/* Pairs the links of one column of values, or with TABLE_NONE those of columns of numbers. In "A
 * and B as a share of C", the first operand is a sum. */
static void pair_links(const struct query_planner *p, size_t column, struct operand_pair *pair)
{
    size_t found[LINKS_MAX];
    size_t len = 0;
    for (size_t i = 0; i < p->links_len; i++) {
        const bool fits = column == TABLE_NONE
                              ? planner__names(p, i, COLUMN_NUMBER) && p->uses[i] == LINK_OPEN
                              : planner__has_values(p, i) && !p->is_negated[i] &&
                                    p->links[i].column == column;
        if (fits) {
            found[len++] = i;
        }
    }
    const enum table_arithmetic op = p->out->query.arithmetic;
    const bool sums = column != TABLE_NONE &&
                      (op == ARITHMETIC_SHARE || (op == ARITHMETIC_RATIO && len > 2));
    term_set terms[LINKS_MAX] = { 0 };
    unsigned links[LINKS_MAX] = { 0 };
    size_t count = 0;
    for (size_t i = 0; i < len; i++) {
        count += i == 0 || !sums || !planner__are_joined(p, found[i - 1], found[i]);
        terms[count - 1] |= p->links[found[i]].own;
        links[count - 1] |= 1u << found[i];
    }
    add_axis(pair, terms, count);
    if (count == 2) {
        pair->without[0].links |= links[1];
        pair->without[1].links |= links[0];
    }
}

static struct operand_pair find_pair(const struct query_planner *p)
{
    struct operand_pair pair = { .axes = 0 };
    pair_links(p, TABLE_NONE, &pair);
    for (size_t c = 0; c < p->table->columns_len; c++) {
        pair_links(p, c, &pair);
    }
    add_axis(&pair, (const term_set[]){ p->periods[0].terms, p->periods[1].terms }, p->periods_len);
    if (p->periods_len == 2) {
        pair.without[0].periods = 2;
        pair.without[1].periods = 1;
    }
    return pair;
}

/* A change without two periods is that from the period before, if the columns leave no doubt. */
static bool imply_periods(struct query_planner *p)
{
    uint32_t dates[3] = { 0 }; /* the latest ones, up to the period that is named */
    const bool is_named = p->periods_len == 1;
    if (is_named && (p->periods[0].column != TABLE_NONE || p->periods[0].is_range)) {
        return false;
    }
    for (size_t i = 0; i < 3; i++) {
        const uint32_t limit = i > 0      ? dates[i - 1]
                               : is_named ? p->periods[0].high + 1
                                          : UINT32_MAX;
        for (size_t c = 0; c < p->table->columns_len; c++) {
            const struct typed_column *column = &p->table->columns[c];
            if (column->kind == COLUMN_NUMBER && column->date < limit && column->date > dates[i]) {
                dates[i] = column->date;
            }
        }
    }
    for (size_t i = 0; i < 2; i++) {
        p->periods[i] =
            (struct asked_period){ .low = dates[i], .high = dates[i], .column = TABLE_NONE };
    }
    p->periods_len = 2;
    (void)planner__take(p, ROLE_YEAR_BEFORE);
    planner__doubt(p, DOUBT_GUESSED_PERIOD, is_named || dates[2] == 0 ? SLIGHT_DOUBT : GRAVE_DOUBT);
    return dates[1] != 0;
}

/* Returns the terms that describe the whole in "what percentage of the open orders are late", or
 * none. In "the percentage of open orders" they describe the part. The first verb of "orders that
 * are open are late" still belongs to the whole. */
static term_set find_whole(const struct query_planner *p)
{
    const struct question_terms *q = p->question;
    const term_set share = terms_with(q, ROLE_PERCENT) | terms_with(q, ROLE_SHARE);
    const term_set said = p->linked | p->out->used;
    term_set whole = 0;
    bool is_in_clause = false;
    for (size_t i = terms_first(share) + 1; i < q->len && !p->table->is_report; i++) {
        const struct slice word = token_slice(&q->tokens[i]);
        const bool continues_clause = whole != 0 && q->roles[i - 1] == ROLE_AND &&
                                      !q->tokens[i - 1].is_sign;
        is_in_clause = is_in_clause || lexicon_place(q->language, LIST_RELATIVES, word) > 0;
        if (lexicon_place(q->language, LIST_PREDICATES, word) == 0 || continues_clause ||
            (said & terms_between(i, q->len)) == 0) {
            continue;
        }
        whole = terms_between(terms_first(share), i);
        if (!is_in_clause) {
            break;
        }
        is_in_clause = false;
    }
    return whole;
}

static void keep_shared(struct query_planner *p, term_set terms)
{
    size_t len = 0;
    for (size_t i = 0; i < p->shared.conditions_len; i++) {
        if ((term_bit(p->shared_terms[i]) & terms) != 0) {
            p->shared_terms[len] = p->shared_terms[i];
            p->shared.conditions[len++] = p->shared.conditions[i];
        }
    }
    p->shared.conditions_len = len;
}

/* The whole that one operand is a share of is the total of a report, or the records that the
 * question describes as the whole. */
static bool plan_share_of_all(struct query_planner *p)
{
    struct table_query *q = &p->out->query;
    struct left_out values = NOTHING_LEFT_OUT;
    const bool counts = !p->table->is_report && !planner__has_measure(p) &&
                        !planner__has(p, ROLE_MONEY) && !planner__names_row(p);
    const term_set whole = find_whole(p);
    for (size_t i = 0; i < p->links_len; i++) {
        const bool is_whole = p->table->is_report ? p->links[i].column == TABLE_GROUP
                                                  : (p->links[i].own & whole) != 0;
        values.links |= planner__has_values(p, i) && !is_whole ? 1u << i : 0;
    }
    if (q->aggregate == AGGREGATE_AVERAGE ||
        !planner__select_rows(p, NOTHING_LEFT_OUT, &q->first)) {
        return false;
    }
    p->out->operand_rows[0] = p->out->rows_named;
    keep_shared(p, whole);
    if (!planner__select_rows(p, values, &q->second) ||
        q->first.conditions_len <= q->second.conditions_len) {
        return false;
    }
    /* Either condition of "the share of open orders for Birch Cafe" may describe the whole. */
    if (!p->table->is_report && whole == 0 &&
        q->first.conditions_len > q->second.conditions_len + 1) {
        planner__doubt(p, DOUBT_GUESSED_ROW, 1);
    }
    bool has_total = false;
    for (size_t row = 0; row < p->table->rows_len; row++) {
        has_total = has_total || p->table->is_total[row];
    }
    const bool takes_total = p->table->is_report && has_total;
    planner__doubt_unlike_rows(p, takes_total ? 0 : 1);
    q->second.totals = takes_total ? TOTALS_ONLY : TOTALS_LEFT_OUT;
    q->aggregate = counts ? AGGREGATE_COUNT : takes_total ? AGGREGATE_NONE : AGGREGATE_SUM;
    planner__doubt(p, DOUBT_GUESSED_ROW,
                   takes_total && !p->table->ends_with_total ? SLIGHT_DOUBT : 0);
    if (counts) {
        planner__take_row_noun(p, terms_first(terms_with(p->question, ROLE_PERCENT) |
                                              terms_with(p->question, ROLE_SHARE)));
    }
    return counts || (planner__select_measures(p, NOTHING_LEFT_OUT, &q->first) &&
                      planner__select_measures(p, NOTHING_LEFT_OUT, &q->second));
}

bool planner__plan_arithmetic(struct query_planner *p)
{
    struct table_query *q = &p->out->query;
    const bool is_division = q->arithmetic >= ARITHMETIC_RATIO;
    struct operand_pair pair = find_pair(p);
    q->aggregate = planner__take_aggregate(p);
    if (planner__has(p, ROLE_WHICH) || pair.has_more_than_two ||
        (p->table->is_report && q->aggregate == AGGREGATE_AVERAGE)) {
        return false;
    }
    if (p->table->is_report) {
        /* A total is a row, unless the rows are summed because the table has none. */
        const bool sums_rows = q->aggregate == AGGREGATE_SUM && !p->in->takes_stated &&
                               !planner__names_row(p);
        q->aggregate = sums_rows ? AGGREGATE_SUM : AGGREGATE_NONE;
        planner__doubt_unlike_rows(p, sums_rows ? 1 : 0);
    } else if (!planner__has_measure(p) && planner__take(p, ROLE_NUMBER_OF)) {
        q->aggregate = AGGREGATE_COUNT;
    }
    if (is_division) {
        (void)planner__take(p, ROLE_MORE); /* as in "A over B" */
    }
    if (pair.axes == 0 && is_division) {
        return q->arithmetic == ARITHMETIC_SHARE && plan_share_of_all(p);
    }
    if (pair.axes == 0) {
        if (!imply_periods(p)) {
            return false;
        }
        pair.without[0].periods = 2;
        pair.without[1].periods = 1;
    }
    if (pair.axes > 1 && pair.first_end >= pair.second_begin) {
        return false; /* "A and B from 2018 to 2019" has four operands. */
    }
    /* A change goes from the earlier to the later, or from the first that is named to the second.
     */
    const bool is_reversed = !is_division &&
                             (p->periods_len == 2 &&
                                      (pair.axes <= 1 || q->arithmetic != ARITHMETIC_DIFFERENCE)
                                  ? p->periods[0].low < p->periods[1].low
                                  : q->arithmetic != ARITHMETIC_DIFFERENCE);
    planner__doubt(p, DOUBT_GUESSED_OPERATION,
                   q->arithmetic == ARITHMETIC_PERCENT_CHANGE && p->periods_len != 2 ? 1 : 0);
    if (q->aggregate == AGGREGATE_COUNT) {
        return planner__select_rows(p, pair.without[is_reversed], &q->first) &&
               planner__select_rows(p, pair.without[!is_reversed], &q->second);
    }
    for (size_t i = 0; i < 2; i++) {
        if (!planner__select_numbers(p, pair.without[i ^ is_reversed],
                                     i == 0 ? &q->first : &q->second)) {
            return false;
        }
        p->out->operand_rows[i] = p->out->rows_named;
    }
    return true;
}
