/* The periods that a question names. Each picks columns by their names or rows by their dates, or
 * else it must stand in the text around the table. */
#include "base/scan.h"
#include "rag/compute/planner_state.h"

#include <stdio.h>

static struct asked_period period_of(const struct term_date *d)
{
    return (struct asked_period){ .low = date_key(&d->date),
                                  .high = date_last_key(&d->date),
                                  .terms = d->all };
}

/* Returns the term before a period that says how it is meant, such as "since", or TERM_NONE. */
static size_t term_before(const struct query_planner *p, term_set period)
{
    for (size_t i = terms_first(period); i-- > 0;) {
        const enum word_role role = p->question->roles[i];
        if (role != ROLE_STOP && role != ROLE_YEAR && role != ROLE_LIGHT) {
            return i;
        }
    }
    return TERM_NONE;
}

static void open_period(struct query_planner *p, struct asked_period *period, size_t term)
{
    const enum word_role role = term == TERM_NONE ? ROLE_CONTENT : p->question->roles[term];
    if (role == ROLE_MORE) {
        p->out->used |= p->question->phrases[term]; /* as in "2019 over 2018" */
    }
    if (role < ROLE_AFTER || role > ROLE_UNTIL || (term_bit(term) & p->linked) != 0) {
        return;
    }
    const struct asked_period was = *period;
    period->low = role == ROLE_AFTER ? was.high + 1 : role == ROLE_SINCE ? was.low : 1;
    period->high = role == ROLE_BEFORE ? was.low - 1 : role == ROLE_UNTIL ? was.high : DATE_KEY_MAX;
    period->is_range = true;
    p->out->used |= p->question->phrases[term];
}

/* "From 2017 to 2019", "2017-2019" and "between 2017 and 2019" also mean 2018. */
static bool is_range(const struct query_planner *p)
{
    const struct question_terms *q = p->question;
    if (p->periods_len != 2) {
        return false;
    }
    const size_t first = term_before(p, p->periods[0].terms);
    const size_t joint = term_before(p, p->periods[1].terms);
    const size_t gap = q->tokens[terms_last(p->periods[0].terms)].end;
    return q->roles[joint] == ROLE_TO || q->roles[joint] == ROLE_UNTIL ||
           (first != TERM_NONE && q->roles[first] == ROLE_BETWEEN) ||
           ((term_bit(joint) & p->periods[0].terms) != 0 &&
            (line_begins(line_trim(line_from(q->text, gap)), "-") ||
             line_begins(line_trim(line_from(q->text, gap)), "–")));
}

static bool has_year(struct slice text, uint32_t year)
{
    for (struct date d = { .end = 0 }; date_next(text, d.end, &d);) {
        if (d.year == year) {
            return true;
        }
    }
    return false;
}

static size_t count_dated_columns(const struct table *t)
{
    size_t count = 0;
    for (size_t c = 0; c < t->columns_len; c++) {
        count += t->columns[c].kind == COLUMN_NUMBER && t->columns[c].date != 0;
    }
    return count;
}

/* Finds out whether the period names columns or rows. If it names neither, the text around the
 * table must have it, and *is_needed is false. */
static bool place_period(struct query_planner *p, struct asked_period *period, bool *is_needed)
{
    const bool has_dated_names = count_dated_columns(p->table) > 0;
    *is_needed = true;
    period->column = TABLE_NONE;
    for (size_t c = 0; c < p->table->columns_len; c++) {
        const struct typed_column *column = &p->table->columns[c];
        if (column->kind == COLUMN_NUMBER && planner__is_in_period(column, period)) {
            const bool is_part = period->high - period->low == 299 && column->date % 10000 == 0;
            planner__doubt(p, DOUBT_GUESSED_PERIOD, is_part ? 1 : 0);
            return true;
        }
    }
    period->column = planner__date_column(p, true);
    if (period->column != TABLE_NONE) {
        if (p->table->columns[period->column].kind == COLUMN_TEXT) {
            planner__doubt(p, DOUBT_GUESSED_PERIOD, p->table->is_report ? 0 : 1);
            period->low -= period->low % 10000; /* The words of the label have the day. */
            period->high += 9999 - period->high % 10000;
        }
        period->is_negated = planner__take_negation(p, terms_first(period->terms),
                                                    period->column) ||
                             (period > p->periods && period[-1].is_negated);
        return !has_dated_names;
    }
    const uint32_t year = period->low / 10000;
    const bool is_in_caption = has_year(p->in->caption, year);
    *is_needed = false;
    /* The month or quarter of the date is still to be accounted for. */
    for (size_t i = 0; i < p->question->dates_len && !p->table->is_report; i++) {
        p->out->used &= ~p->question->dates[i].all | p->question->dates[i].year;
    }
    planner__doubt(p, DOUBT_UNUSED_PERIOD, is_in_caption ? SLIGHT_DOUBT : 1);
    return !has_dated_names && p->periods_len == 1 && !period->is_range &&
           (is_in_caption || has_year(p->in->prose, year));
}

/* Returns the month or the quarter that begins at an unused term, in TABLE_ANY_YEAR. It has no
 * terms if there is none. "May" needs its capital. */
static struct asked_period months_at(const struct query_planner *p, size_t term)
{
    const struct question_terms *q = p->question;
    const struct word_token *t = &q->tokens[term];
    struct term_date d = { .all = term_bit(term) };
    char text[2 * TOKEN_BYTES_MAX + 8]; /* With a year it is a date. */
    const struct word_token *next = term + 1 < q->len ? t + 1 : t;
    (void)snprintf(text, sizeof(text), "%s%s%s 2000", t->text, t->end == next->begin ? "" : " ",
                   next->text);
    if (date_next(slice_from_str(text), 0, &d.date) && d.date.is_quarter && d.date.begin == 0) {
        d.all |= term_bit(term + 1);
    } else {
        const bool is_verb = !t->has_capital && slice_is(token_slice(t), "may");
        d.date = (struct date){ .month = is_verb ? 0 : date_month(token_slice(t)) };
    }
    d.date.year = TABLE_ANY_YEAR;
    d.all = d.date.month == 0 || (d.all & (p->linked | p->out->used)) != 0 ? 0 : d.all;
    return period_of(&d);
}

/* Reads months that stand without a year, as in "the orders of March". */
static bool read_months(struct query_planner *p)
{
    for (size_t i = 0; i < p->question->len; i++) {
        const struct asked_period months = months_at(p, i);
        const unsigned month = months.high / 100 % 100;
        const size_t named = table_query_months(p->table);
        const size_t column = months.terms == 0     ? TABLE_NONE
                              : named != TABLE_NONE ? named
                                                    : planner__date_column(p, false);
        if (column == TABLE_NONE) {
            continue;
        }
        const size_t before = term_before(p, term_bit(i));
        p->out->used |= months.terms;
        struct table_condition *c = planner__condition_for(&p->shared, column, TEST_MONTH,
                                                           planner__take_negation(p, i, column));
        planner__mark_shared(p, c, i);
        const bool ends_range = c != NULL && c->values_len > 0 && before != TERM_NONE &&
                                (p->question->roles[before] == ROLE_TO ||
                                 planner__has(p, ROLE_BETWEEN));
        for (unsigned m = ends_range ? c->values[c->values_len - 1] % 12 + 1
                                     : months.low / 100 % 100;
             m != month; m = m % 12 + 1) {
            (void)planner__add_value(c, m);
        }
        if (!planner__add_value(c, month)) {
            return false;
        }
    }
    return true;
}

static void add_period(struct query_planner *p, struct asked_period period)
{
    p->out->used |= period.terms;
    if (p->periods_len < TERMS_DATES_MAX &&
        (p->periods_len == 0 || p->periods[p->periods_len - 1].low != period.low)) {
        p->periods[p->periods_len++] = period;
    }
}

/* Where columns are named by months alone, the question's months are its periods. Its years must be
 * in the text around the table. */
static bool list_months(struct query_planner *p)
{
    for (size_t i = 0; i < p->question->len; i++) {
        if (months_at(p, i).terms != 0) {
            struct asked_period months = months_at(p, i);
            months.is_range = terms_count(months.terms) > 1;
            add_period(p, months);
        }
    }
    for (size_t i = 0; i < p->question->dates_len; i++) {
        const struct term_date *d = &p->question->dates[i];
        p->out->used |= d->year;
        if (!has_year(p->in->caption, d->date.year) ||
            d->date.year != p->question->dates[0].date.year) {
            return false;
        }
    }
    return true;
}

static bool list_periods(struct query_planner *p)
{
    for (size_t c = 0; c < p->table->columns_len; c++) {
        if (p->table->columns[c].date / 10000 == TABLE_ANY_YEAR) {
            return list_months(p);
        }
    }
    for (size_t i = 0; i < p->question->dates_len; i++) {
        const struct term_date *d = &p->question->dates[i];
        if ((d->year & (p->linked | p->out->used)) == 0) {
            add_period(p, period_of(d));
        }
    }
    return true;
}

bool planner__read_periods(struct query_planner *p, bool joins_ranges)
{
    if (!list_periods(p)) {
        return false;
    }
    if (joins_ranges && is_range(p)) {
        struct asked_period *a = &p->periods[0];
        a->low = a->low < a[1].low ? a->low : a[1].low;
        a->high = a->high > a[1].high ? a->high : a[1].high;
        a->is_range = true;
        p->periods_len = 1;
        (void)planner__take(p, ROLE_UNTIL);
        (void)planner__take(p, ROLE_SINCE);
    }
    for (size_t i = 0; i < p->periods_len; i++) {
        bool is_needed = true;
        open_period(p, &p->periods[i], term_before(p, p->periods[i].terms));
        if (!place_period(p, &p->periods[i], &is_needed)) {
            return false;
        }
        p->periods_len -= !is_needed;
    }
    /* A sum or an average "for the 3 years" is over all that the table has. */
    const bool takes_all = planner__has(p, ROLE_SUM) || planner__has(p, ROLE_AVERAGE);
    for (size_t i = 0; takes_all && i + 1 < p->question->len && p->periods_len == 0; i++) {
        const struct word_token *t = &p->question->tokens[i];
        const size_t place = lexicon_place(p->question->language, LIST_NUMBERS, token_slice(t));
        const size_t count = place > 0                     ? place + 1
                             : t->len == 1 && t->is_number ? (size_t)(t->text[0] - '0')
                                                           : 0;
        if (p->question->roles[i + 1] == ROLE_YEAR && count > 0 &&
            count == count_dated_columns(p->table)) {
            p->out->used |= term_bit(i);
        }
    }
    return read_months(p);
}
