/* The columns that a query reads. A column of a report has a name and a period, as "2019 Assets"
 * has, and a question may give either of them, both, or none. */
#include "rag/compute/planner_state.h"

#include <math.h>

bool planner__is_in_period(const struct typed_column *column, const struct asked_period *period)
{
    /* They are compared as far as the name is precise. */
    const uint32_t unit = column->date % 10000 == 0 ? 10000 : 100;
    return column->date != 0 && column->date / unit >= period->low / unit &&
           column->date / unit <= period->high / unit;
}

static bool has_listed_word(const struct query_planner *p, struct slice name,
                            enum lexicon_list list)
{
    struct word_token word;
    for (struct tokenizer it = { .text = name }; token_next(&it, &word);) {
        if (lexicon_place(p->question->language, list, token_slice(&word)) > 0) {
            return true;
        }
    }
    return false;
}

static bool is_money(const struct query_planner *p, const struct typed_column *column)
{
    struct word_token word;
    for (struct tokenizer it = { .text = column->name }; token_next(&it, &word);) {
        if (lexicon_has(p->question->language, ROLE_MONEY, &word) ||
            lexicon_place(p->question->language, LIST_MONEY_NAMES, token_slice(&word)) > 0) {
            return true;
        }
    }
    return number_has_currency(column->name) || number_has_currency(column->values[1].text);
}

static bool is_quantity(const struct query_planner *p, const struct typed_column *column)
{
    return has_listed_word(p, column->name, LIST_QUANTITIES) && !is_money(p, column);
}

static bool is_total(const struct query_planner *p, const struct typed_column *column)
{
    (void)p;
    struct date d = { .end = 0 };
    const bool has_date = date_find(column->name, &d) && d.begin == 0;
    return number_names_total(slice_make(column->name.data + (has_date ? d.end : 0),
                                         column->name.len - (has_date ? d.end : 0)));
}

/* Returns the only column of numbers that passes the test, or TABLE_NONE. */
static size_t only_measure(const struct query_planner *p,
                           bool (*test)(const struct query_planner *, const struct typed_column *))
{
    size_t found = TABLE_NONE;
    for (size_t c = 0; c < p->table->columns_len; c++) {
        const struct typed_column *column = &p->table->columns[c];
        if (column->kind == COLUMN_NUMBER && (test == NULL || test(p, column))) {
            if (found != TABLE_NONE) {
                return TABLE_NONE;
            }
            found = c;
        }
    }
    return found;
}

bool planner__has_quantities(const struct query_planner *p)
{
    for (size_t c = 0; c < p->table->columns_len; c++) {
        if (p->table->columns[c].kind == COLUMN_NUMBER && is_quantity(p, &p->table->columns[c])) {
            return true;
        }
    }
    return false;
}

static bool has_cents(const struct typed_column *c)
{
    const struct slice text = c->values[1].text;
    return !c->has_only_integers && text.len > 3 && strchr(".,", text.data[text.len - 3]) != NULL;
}

/* Selects the rows that have a cell in the column. A zero or a dash may stand for none. */
static void select_filled(struct query_planner *p, size_t column, struct table_selection *s)
{
    const struct typed_column *c = &p->table->columns[column];
    s->conditions[s->conditions_len++] = (struct table_condition){
        .column = column, .test = TEST_IN, .is_negated = true, .values_len = 1
    };
    for (size_t i = 1; i < c->values_len; i++) {
        if (c->values[i].number == 0 || isnan(c->values[i].number)) {
            planner__doubt(p, DOUBT_GUESSED_OPERATION, 1);
            break;
        }
    }
}

bool planner__take_counted(struct query_planner *p, size_t link, struct table_selection *s)
{
    if (!planner__names_amounts(p, link) || p->uses[link] != LINK_OPEN || planner__names_row(p) ||
        p->table->is_report) {
        return false;
    }
    const struct table_link *l = &p->links[link];
    const struct typed_column *c = &p->table->columns[l->column];
    const enum word_role *role = &p->question->roles[terms_first(l->own)];
    const struct word_token *noun = &p->question->tokens[terms_last(l->own)];
    struct word_token word;
    bool is_singular = false;
    for (struct tokenizer it = { .text = c->name, .splits_case = true }; token_next(&it, &word);) {
        is_singular |= word.len < noun->len && token_is_alike(&word, noun);
    }
    const bool has_currency = number_has_currency(c->name) ||
                              number_has_currency(c->values[1].text);
    const bool is_whole = c->has_only_integers && !has_currency;
    const bool has_gaps = c->filled < p->table->rows_len;
    if (is_quantity(p, c) || (c->values[1].unit != 0 && !has_currency) ||
        c->type == CELL_DURATION || s->conditions_len == CONDITIONS_MAX) {
        return false;
    }
    if (is_singular && is_whole && !has_gaps) {
        p->out->used |= l->terms;
        planner__doubt(p, DOUBT_GUESSED_OPERATION, table_is_unique(p->table, l->column) ? 0 : 1);
        return true;
    }
    if (role == p->question->roles || (role[-1] != ROLE_HOW_MANY && role[-1] != ROLE_NUMBER_OF) ||
        planner__has(p, ROLE_AVERAGE) || number_has_currency(p->question->text)) {
        return false;
    }
    /* "Euros" and "hours" measure, and "debits" do not. Only the cells can hint at that. */
    const bool counts = *role != ROLE_MONEY &&
                        (is_singular || has_currency || (has_gaps && has_cents(c)));
    const bool is_sure = counts ? is_singular && (has_currency || has_cents(c))
                                : is_whole && !is_money(p, c);
    planner__doubt(p, DOUBT_GUESSED_OPERATION, is_sure ? 0 : 1);
    if (counts) {
        p->out->used |= l->terms;
        p->uses[link] = LINK_QUALIFIES;
        select_filled(p, l->column, s);
    }
    return counts;
}

bool planner__counts_things(const struct query_planner *p, size_t term)
{
    const struct question_terms *q = p->question;
    const size_t link = planner__link_after(p, term);
    if (!planner__has_values(p, link) || planner__has_measure(p) || p->shared.conditions_len > 0) {
        return false;
    }
    const struct table_link *l = &p->links[link];
    const size_t next = terms_last(l->own) + 1;
    const enum word_role role = next == q->len ? ROLE_STOP : q->roles[next];
    return terms_first(l->own) == terms_last(q->phrases[term]) + 1 &&
           (role_joins(role) || role == ROLE_LIGHT || role_operates(role)) &&
           has_listed_word(p, p->table->columns[l->column].name, LIST_THINGS) &&
           only_measure(p, is_quantity) != TABLE_NONE;
}

bool planner__asks_money(const struct query_planner *p)
{
    const struct question_terms *q = p->question;
    bool asks_money = number_has_currency(q->text);
    for (size_t i = 0; i < q->len; i++) {
        asks_money = asks_money || q->roles[i] == ROLE_MONEY ||
                     lexicon_place(q->language, LIST_BY_PRICE, token_slice(&q->tokens[i])) > 0;
    }
    return asks_money;
}

size_t planner__implied_measure(struct query_planner *p)
{
    const bool asks_money = planner__asks_money(p);
    const size_t money = only_measure(p, is_money);
    const size_t only = only_measure(p, NULL);
    if (money != TABLE_NONE && asks_money) {
        return money;
    }
    if (only != TABLE_NONE) {
        /* A column "Monthly" may hold prices, but one of quantities does not. */
        const bool lacks_money = asks_money && is_quantity(p, &p->table->columns[only]);
        planner__doubt(p, DOUBT_GUESSED_COLUMN,
                       lacks_money                         ? GRAVE_DOUBT
                       : p->table->is_report               ? 0
                       : asks_money || money == TABLE_NONE ? 1
                                                           : SLIGHT_DOUBT);
        return only;
    }
    const size_t total = only_measure(p, is_total);
    planner__doubt(p, DOUBT_GUESSED_COLUMN, total != TABLE_NONE ? SLIGHT_DOUBT : 1);
    return total != TABLE_NONE || p->table->is_report ? total : money;
}

/* Returns the column of dates that the question names, or TABLE_NONE. Its link is then used. */
static size_t take_named_dates(struct query_planner *p)
{
    for (size_t i = 0; i < p->links_len; i++) {
        if (planner__names(p, i, COLUMN_DATE)) {
            p->uses[i] = LINK_QUALIFIES;
            return p->links[i].column;
        }
    }
    return TABLE_NONE;
}

void planner__add_date_columns(struct query_planner *p, struct table_selection *s)
{
    const size_t named = take_named_dates(p);
    if (named != TABLE_NONE) {
        s->columns[s->columns_len++] = named;
        return;
    }
    for (size_t c = 0; c < p->table->columns_len && s->columns_len < SELECTION_COLUMNS_MAX; c++) {
        if (p->table->columns[c].kind == COLUMN_DATE) {
            s->columns[s->columns_len++] = c;
        }
    }
}

size_t planner__date_column(struct query_planner *p, bool with_text)
{
    size_t first = take_named_dates(p);
    if (first != TABLE_NONE) {
        return first;
    }
    for (size_t c = 0; c < p->table->columns_len; c++) {
        if (p->table->columns[c].kind == COLUMN_DATE) {
            planner__doubt(p, DOUBT_GUESSED_PERIOD, first != TABLE_NONE ? 1 : 0);
            first = first == TABLE_NONE ? c : first;
        }
    }
    if (first != TABLE_NONE || !with_text) {
        return first;
    }
    if (p->table->columns[TABLE_GROUP].has_dates) {
        return TABLE_GROUP;
    }
    return p->table->key != TABLE_NONE && p->table->columns[p->table->key].has_dates ? p->table->key
                                                                                     : TABLE_NONE;
}

static bool add_column(struct table_selection *s, size_t column)
{
    for (size_t i = 0; i < s->columns_len; i++) {
        if (s->columns[i] == column) {
            return true;
        }
    }
    if (s->columns_len == SELECTION_COLUMNS_MAX) {
        return false;
    }
    s->columns[s->columns_len++] = column;
    return true;
}

/* Returns how badly the column fits a link and a period, of which either may be NULL. INFINITY: it
 * does not fit. Without a link, the column whose name says least beside its period fits best. */
static float misfit(const struct query_planner *p, size_t c, const struct table_link *link,
                    const struct asked_period *period)
{
    const struct typed_column *column = &p->table->columns[c];
    if (column->kind != COLUMN_NUMBER ||
        (period != NULL && !planner__is_in_period(column, period))) {
        return INFINITY;
    }
    if (link == NULL) {
        const float rank = !linking_name_differs(p->table, p->question, c) ? 0
                           : is_total(p, column)                           ? 1
                                                                           : 2;
        return column->date == 0 ? INFINITY : rank;
    }
    for (size_t i = 0; i < link->members_len; i++) {
        if (link->members[i].column == c) {
            return link->members[i].missing;
        }
    }
    return INFINITY;
}

static bool add_best(struct query_planner *p, const struct table_link *link,
                     const struct asked_period *period, struct table_selection *out)
{
    float misfits[TABLE_COLUMNS_MAX];
    float least = INFINITY;
    size_t fitting = 0;
    for (size_t c = 0; c < p->table->columns_len; c++) {
        misfits[c] = misfit(p, c, link, period);
        least = fminf(least, misfits[c]);
        fitting += misfits[c] < INFINITY;
    }
    if (isinf(least)) {
        return false;
    }
    if (link != NULL) {
        planner__doubt(p, DOUBT_MISSING_WORDS, calibration_tables.doubt.name_share * least);
    } else if (period == NULL && !p->table->is_report) {
        /* Among records, a year in its name does not make a column the one that is meant. */
        planner__doubt(p, DOUBT_GUESSED_COLUMN, 1);
    } else if (fitting != 1 && least > 0) {
        planner__doubt(p, DOUBT_GUESSED_COLUMN, SLIGHT_DOUBT);
    }
    for (size_t c = 0; c < p->table->columns_len; c++) {
        if (misfits[c] <= least && !add_column(out, c)) {
            return false;
        }
    }
    return true;
}

/* An average from 2017 to 2019 cannot be had from a table that begins with 2018. */
static bool has_both_ends(const struct query_planner *p, const struct asked_period *period)
{
    bool has_low = period->low == 1 || period->high == DATE_KEY_MAX;
    bool has_high = has_low;
    for (size_t c = 0; c < p->table->columns_len; c++) {
        has_low = has_low || p->table->columns[c].date / 10000 == period->low / 10000;
        has_high = has_high || p->table->columns[c].date / 10000 == period->high / 10000;
    }
    return has_low && has_high;
}

/* Adds the columns of one link, or of none, for each period. */
static bool add_periods(struct query_planner *p, const struct table_link *link, unsigned without,
                        struct table_selection *out)
{
    size_t periods = 0;
    for (size_t i = 0; i < p->periods_len; i++) {
        const struct asked_period *period = &p->periods[i];
        if (period->column != TABLE_NONE || (without >> i & 1) != 0) {
            continue;
        }
        if (!add_best(p, link, period, out) || !has_both_ends(p, period)) {
            return false;
        }
        p->out->columns_named += period->is_range ? SELECTION_COLUMNS_MAX : 1;
        periods++;
    }
    p->out->columns_named += periods == 0;
    return periods > 0 || add_best(p, link, NULL, out);
}

size_t planner__named_measure(struct query_planner *p, size_t link)
{
    struct table_selection named = { .columns_len = 0 };
    const bool is_valid = add_periods(p, &p->links[link], 0, &named);
    p->out->columns_named = 0;
    return is_valid && named.columns_len == 1 ? named.columns[0] : TABLE_NONE;
}

bool planner__select_measures(struct query_planner *p, struct left_out without,
                              struct table_selection *out)
{
    size_t compared = LINK_NONE;
    size_t links = 0;
    p->out->columns_named = 0;
    for (size_t i = 0; i < p->links_len; i++) {
        if (!planner__names(p, i, COLUMN_NUMBER) || (without.links >> i & 1) != 0) {
            continue;
        }
        if (p->uses[i] == LINK_QUALIFIES) {
            compared = planner__names_flag(p, i) ? compared : i;
        } else if (add_periods(p, &p->links[i], without.periods, out)) {
            links++;
        } else {
            return false;
        }
    }
    if (links > 0) {
        return true;
    }
    const size_t usual = only_measure(p, p->counts_things ? is_quantity : is_total);
    if (usual != TABLE_NONE && p->table->columns[usual].date == 0 && p->periods_len == 0 &&
        compared == LINK_NONE && !p->spans_periods) {
        planner__doubt(p, DOUBT_GUESSED_COLUMN,
                       p->out->asks_total ? 0
                       : p->table->is_report || p->out->query.order == ORDER_AS_WRITTEN
                           ? SLIGHT_DOUBT
                           : 1);
        p->out->columns_named = 1;
        return add_column(out, usual);
    }
    if (add_periods(p, compared == LINK_NONE ? NULL : &p->links[compared], without.periods, out)) {
        return true;
    }
    for (size_t i = 0; i < p->periods_len; i++) {
        if (p->periods[i].column == TABLE_NONE) {
            return false;
        }
    }
    const size_t implied = p->counts_things ? usual : planner__implied_measure(p);
    if (implied != TABLE_NONE) {
        return add_column(out, implied);
    }
    for (size_t c = 0; c < p->table->columns_len; c++) {
        if (p->table->columns[c].kind == COLUMN_NUMBER && !add_column(out, c)) {
            return false;
        }
    }
    return out->columns_len > 0;
}
