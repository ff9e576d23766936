#include "rag/compute/verification.h"

#include "rag/tables/unit_column.h"

#include <math.h>

#define UNUSED_WORD "the query leaves out a word of the question"
#define OTHER_OPERATION "the question may ask for another operation"

struct verifier {
    const struct table *table;
    const struct question_terms *question;
    const struct table_links *links;
    const struct table_link *subject; /* may be NULL */
    const struct planned_query *plan;
    struct table_answer *answer;
    enum shoal_err failed;
};

static void guess_if(const struct verifier *v, bool is_guess, const char *clause)
{
    if (is_guess && v->answer->guess == NULL) {
        v->answer->guess = clause;
    }
}

/* Runs another query that the question may mean. */
static void try_rival(struct verifier *v, const struct table_query *q, const char *clause)
{
    if (v->answer->guess == NULL && v->failed == SHOAL_OK) {
        struct table_answer rival = { .query = *q };
        v->failed = table_query_run(v->table, q, &rival.result);
        guess_if(v, !table_answer_is_equal(v->table, v->answer, &rival), clause);
    }
}

static bool says(const struct verifier *v, enum word_role role)
{
    return (terms_with(v->question, role) & ~v->plan->labels) != 0;
}

static bool says_one_of(const struct verifier *v, enum lexicon_list list)
{
    const struct question_terms *q = v->question;
    bool is_said = false;
    for (size_t i = 0; i < q->len; i++) {
        is_said |= (term_bit(i) & v->plan->labels) == 0 &&
                   lexicon_place(q->language, list, token_slice(&q->tokens[i])) > 0;
    }
    return is_said;
}

static bool is_plural(const struct verifier *v, size_t term)
{
    const struct word_token *t = &v->question->tokens[term];
    return t->text[t->len - 1] == 's' || v->question->language == IN_GERMAN;
}

static void check_cells(const struct verifier *v, const struct selected *s)
{
    const struct table *t = v->table;
    const struct table_query *q = &v->answer->query;
    const bool adds = s->cells > 1 && s->cells > s->groups &&
                      (q->aggregate == AGGREGATE_SUM ||
                       (q->aggregate == AGGREGATE_NONE && q->arithmetic != ARITHMETIC_NONE));
    guess_if(v, s->unsure != NULL, "a cell could not be read");
    guess_if(v, s->has_guessed_row, "a row may be a record, or sum up others");
    guess_if(v, t->is_guessed, TABLE_GUESS);
    guess_if(v, t->is_ocr && table_query_calculates(q), "the table was read from a picture");
    const double exact_max = pow(10, RESULT_DIGITS_MAX - (s->value == floor(s->value) ? 0 : 2));
    guess_if(v, table_query_calculates(q) && fabs(s->value) >= exact_max,
             "numbers of this size are rounded");
    for (const struct selected_item *i = s->items; adds && i < s->items + s->items_len; i++) {
        guess_if(v,
                 t->columns[i->column].role != COLUMN_AMOUNT ||
                     slice_is(table_unit(table_cell(t, i->row, i->column)), "%"),
                 "it adds rates or other numbers that are no amounts");
    }
}

/* The unit of "over 100 bags" may have been taken for a condition, so the result proves nothing. */
static void check_comparisons(const struct verifier *v, const struct table_selection *s)
{
    for (size_t k = 0; k < s->conditions_len; k++) {
        const struct table_condition *c = &s->conditions[k];
        for (size_t i = 0; c->test >= TEST_EQUAL && i < v->table->columns_len; i++) {
            const bool is_compared = c->column == i || c->other_column == i ||
                                     (c->column == TABLE_EACH_CELL && table_selection_has(s, i));
            const struct typed_column *column = &v->table->columns[i];
            guess_if(v,
                     is_compared && column->unit_column != 0 &&
                         (!column->has_sure_units || c->other_column != TABLE_GROUP),
                     UNIT_COLUMN_DOUBT);
        }
    }
}

static void check_units(const struct verifier *v)
{
    const struct table_query *q = &v->answer->query;
    const struct selected *a = &v->answer->result.first;
    const struct selected *b = &v->answer->result.second;
    check_comparisons(v, &q->first);
    check_comparisons(v, &q->second);
    guess_if(v,
             table_query_calculates(q) && q->aggregate != AGGREGATE_COUNT &&
                 (a->has_mixed_row_units || b->has_mixed_row_units ||
                  (a->row_unit != 0 && b->row_unit != 0 && a->row_unit != b->row_unit)),
             UNIT_COLUMN_DOUBT);
}

/* A slight doubt is about what the table implies, such as its only column of money. */
static void check_doubts(const struct verifier *v)
{
    const float *doubts = v->answer->doubts.of;
    for (enum doubt d = 0; d < DOUBTS; d++) {
        guess_if(v, doubts[d] >= 1 && d != DOUBT_CAPTION_WORD && d != DOUBT_DISORDER,
                 d <= DOUBT_RIVAL_LABEL || d == DOUBT_LOST_FILTER       ? UNUSED_WORD
                 : d == DOUBT_GUESSED_COLUMN || d == DOUBT_MORE_COLUMNS ? "the column was guessed"
                 : d == DOUBT_GUESSED_OPERATION || d == DOUBT_NO_AMOUNT_ASKED ? OTHER_OPERATION
                 : d == DOUBT_SENTENCE ? "a sentence beside the table may answer too"
                                       : "the question may mean other rows");
    }
}

/* Words that name nothing still ask for something, as "how many" and "how long" do for a number. */
static void check_words(const struct verifier *v)
{
    const struct question_terms *q = v->question;
    const struct table_query *query = &v->answer->query;
    const bool counts = query->aggregate == AGGREGATE_COUNT;
    const bool is_ranked = query->order != ORDER_AS_WRITTEN;
    const bool has_numbers = counts ||
                             (query->first.columns_len > 0 &&
                              v->table->columns[query->first.columns[0]].kind == COLUMN_NUMBER);
    const bool is_one_number = query->aggregate != AGGREGATE_NONE && query->group_by == TABLE_NONE;
    const bool asks_degree = slice_is(token_slice(&q->tokens[0]), "how");
    guess_if(v, (v->answer->left_out | v->answer->left_over) != 0, UNUSED_WORD);
    guess_if(v, v->plan->has_row_noun, "the table does not say what its rows are");
    guess_if(v,
             query->aggregate == AGGREGATE_NONE && !is_ranked && v->plan->labels == 0 &&
                 query->first.conditions_len == 0,
             "the question names nothing in the table");
    guess_if(v, (asks_degree || says(v, ROLE_HOW_MANY) || says(v, ROLE_NUMBER_OF)) && !has_numbers,
             OTHER_OPERATION);
    guess_if(v, says(v, ROLE_HOW_MANY) && is_ranked, OTHER_OPERATION);
    guess_if(v, says_one_of(v, LIST_WHO) && is_one_number && !counts, OTHER_OPERATION);
    guess_if(v, says_one_of(v, LIST_DISTINCT) && v->subject == NULL, UNUSED_WORD);
    /* ".9" is not 9, and "the 1990s" are not 1990. */
    for (size_t i = 1; i < q->len; i++) {
        const struct word_token *t = &q->tokens[i];
        const bool has_point = q->text.data[t->begin - 1] == '.' && t[-1].end < t->begin - 1;
        const bool is_decade = i + 1 < q->len && t[1].begin == t->end &&
                               slice_is(token_slice(t + 1), "s") && t->len == strlen("1990");
        guess_if(v, t->is_number && (has_point || is_decade), "a number was read only in part");
    }
    /* Beside a label, "one" is a number and no word for a row. */
    for (size_t i = 1; i < q->len && !v->table->is_report; i++) {
        const term_set open = q->phrases[i] & ~v->plan->used;
        guess_if(v,
                 q->roles[i] == ROLE_ROW && q->roles[i - 1] != ROLE_HOW_MANY &&
                     q->roles[i - 1] != ROLE_NUMBER_OF && !is_plural(v, i) &&
                     ((open << 1 | open >> 1) & v->plan->labels) != 0,
                 UNUSED_WORD);
    }
}

/* A link has only the values that the question names for the most part. */
static bool has_further_value(const struct verifier *v, const struct table_link *l)
{
    const struct typed_column *c = &v->table->columns[l->column];
    size_t named = 0;
    size_t alike = 0;
    for (size_t i = 0; i < l->members_len; i++) {
        named += l->members[i].missing <= l->members[0].missing;
    }
    for (size_t i = 1; i < c->values_len && alike <= named; i++) {
        term_set rest = l->terms;
        while (rest != 0 &&
               token_is_in(&v->question->tokens[terms_first(rest)], c->values[i].text)) {
            rest &= rest - 1;
        }
        alike += rest == 0;
    }
    return alike > named;
}

/* "Did not qualify" is not "qualify", and "Last win" is not "win". In a name, "No." is a number and
 * "%" a unit. The labels of reports are too long to be given with each such word. */
static bool lacks_condition(const struct verifier *v, const struct link_candidate *c)
{
    const struct typed_column *column = &v->table->columns[c->column];
    const struct slice label = c->value == 0 ? column->name : column->values[c->value].text;
    struct word_token word;
    bool lacks = false;
    for (struct tokenizer it = { .text = label }; token_next(&it, &word);) {
        enum word_role role;
        (void)lexicon_match(v->question->language, &word, 1, &role);
        const bool is_condition = role == ROLE_NOT
                                      ? c->value != 0
                                      : !v->table->is_report && role_spans_rows(role) &&
                                            role != ROLE_SUM && role != ROLE_PERCENT;
        lacks |= is_condition && !word.is_aside && !token_is_in(&word, v->question->text);
    }
    return lacks;
}

/* "Rex" may also mean "Rex and Lee", and "price" each of "Old price" and "New price". */
static void check_link(struct verifier *v, const struct table_link *l)
{
    const struct link_candidate *best = &l->members[0];
    for (term_set rest = l->names_columns ? 0 : best->typos; rest != 0; rest &= rest - 1) {
        v->answer->mended |= rest;
        v->answer->meant[terms_first(rest)] = v->table->columns[l->column].values[best->value].text;
    }
    guess_if(v,
             v->answer->mended != 0 || link_is_fragment(best) ||
                 (!l->names_columns && lacks_condition(v, best)) ||
                 (!l->names_columns && l->column != TABLE_GROUP && 2 * best->missing > 1),
             "a value is named only in part");
    if (v->table->is_report) {
        return;
    }
    guess_if(v, l->names_columns && lacks_condition(v, best), "a column is named only in part");
    guess_if(v,
             l->is_ambiguous || (l->names_columns && l->members_len > 1 &&
                                 (best->missing > 0 || best[1].missing == 0)),
             "a word fits several columns");
    /* "How many lanes" does not ask for the sum of a column "Lane". */
    const struct slice name = v->table->columns[l->column].name;
    const size_t term = terms_first(l->own);
    const enum word_role before = v->question->roles[term - (term > 0)];
    const bool adds = l->names_columns && v->answer->query.aggregate == AGGREGATE_SUM;
    const bool is_counted = before == ROLE_HOW_MANY || before == ROLE_NUMBER_OF;
    guess_if(v, adds && is_counted && name.len < v->question->tokens[term].len, OTHER_OPERATION);
    /* "Per team" asks for several numbers. */
    const bool is_each = before == ROLE_EACH && l->column == v->table->key && !v->plan->names_row;
    guess_if(v, adds && is_each && v->answer->query.group_by == TABLE_NONE, OTHER_OPERATION);
    const bool is_looked_up = best->missing == 0 && l->column == v->table->key &&
                              v->plan->names_row && v->answer->query.aggregate != AGGREGATE_COUNT;
    guess_if(v, !l->names_columns && !is_looked_up && has_further_value(v, l),
             "further values have the same words");
}

/* A cell that was merged over several columns stands in each of them. Two like cells, or short
 * ones such as "yes", are common in a record. */
static bool is_note(const struct table *t, size_t row)
{
    size_t repeats = 0;
    for (size_t c = 1; c < t->columns_len; c++) {
        const struct table_value *cell = table_cell(t, row, c);
        repeats += cell->text.len > strlen("yes") && isnan(cell->number) &&
                   slice_equal(cell->text, table_cell(t, row, c - 1)->text);
    }
    return repeats > 1;
}

static bool counts_note(const struct verifier *v)
{
    const struct table_answer *a = v->answer;
    for (size_t row = 0; row < v->table->rows_len; row++) {
        if (is_note(v->table, row) && table_query_takes_row(v->table, &a->query, &a->result, row)) {
            return true;
        }
    }
    return false;
}

static bool has_lists(const struct typed_column *c)
{
    bool has = false;
    for (size_t i = 1; i < c->values_len && c->kind == COLUMN_TEXT && !has; i++) {
        const struct slice text = c->values[i].text;
        has = memmem(text.data, text.len, ", ", 2) != NULL ||
              memmem(text.data, text.len, "; ", 2) != NULL;
    }
    return has;
}

/* Counts the different values of the column instead, or with TABLE_NONE the rows. */
static void try_count(struct verifier *v, size_t column)
{
    struct table_query rival = v->answer->query;
    rival.group_by = column;
    rival.counts_groups = column != TABLE_NONE;
    try_rival(v, &rival, "the question may ask for rows or for different values");
}

/* "How many customers" may count rows, filled cells or different values. It surely means the last
 * only if the rows are something else, such as numbered orders. */
static void check_count(struct verifier *v)
{
    const struct table_query *q = &v->answer->query;
    const struct table *t = v->table;
    const bool are_other_things = t->key != TABLE_NONE &&
                                  t->columns[t->key].role == COLUMN_IDENTIFIER &&
                                  t->columns[t->key].name.len > strlen("No.") &&
                                  q->first.conditions_len == 0 && !says(v, ROLE_SUM);
    guess_if(v,
             v->plan->names_row && !t->is_report &&
                 (v->subject == NULL || v->subject->column != t->key),
             OTHER_OPERATION);
    guess_if(v, counts_note(v), "a row may be a note, and no record");
    guess_if(v, q->counts_groups && has_lists(&t->columns[q->group_by]),
             "a cell may list several values");
    if (q->counts_groups && !says_one_of(v, LIST_DISTINCT) && !are_other_things &&
        t->columns[q->group_by].kind != COLUMN_DATE) {
        try_count(v, TABLE_NONE);
    }
    /* Any text column that is named and not read may be what is counted, wherever it stands. */
    for (const struct table_link *l = v->links->list; l < v->links->list + v->links->len; l++) {
        const bool is_text = l->names_columns && t->columns[l->column].kind == COLUMN_TEXT;
        if (q->group_by == TABLE_NONE && !table_selection_has(&q->first, l->column) &&
            (l == v->subject || (is_text && q->arithmetic == ARITHMETIC_NONE))) {
            try_count(v, l->column);
        }
    }
}

/* A superlative such as "latest" or "most recent" names its measure. "First" and "last" do not. */
static bool has_superlative(const struct verifier *v)
{
    const struct question_terms *q = v->question;
    bool has = false;
    for (size_t i = 0; i < q->len; i++) {
        has |= role_ranks(q->roles[i]) &&
               (terms_count(q->phrases[i]) > 1 || strstr(q->tokens[i].text, "est") != NULL);
    }
    return has;
}

/* "The first runner" may be the first in the list. So the rows that were ranked by their date must
 * also stand at that end of the list. */
static void check_end(struct verifier *v)
{
    const struct table_answer *a = v->answer;
    const bool is_last = a->query.order == ORDER_LARGEST;
    const char *clause = "the question may mean a place in the list";
    struct table_query all = a->query;
    struct table_result rows;
    all.order = ORDER_AS_WRITTEN;
    if (a->guess != NULL || v->failed != SHOAL_OK) {
        return;
    }
    v->failed = table_query_run(v->table, &all, &rows);
    size_t left = v->failed == SHOAL_OK ? a->result.first.items_len : 0;
    for (size_t i = 0; i < v->table->rows_len && left > 0; i++) {
        const size_t row = is_last ? v->table->rows_len - 1 - i : i;
        if (table_query_takes_row(v->table, &all, &rows, row)) {
            guess_if(v, !table_query_takes_row(v->table, &a->query, &a->result, row), clause);
            left--;
        }
    }
}

/* Places are whole numbers, and the best of them is no larger than the list is long. */
static bool may_be_places(const struct table *t, const struct typed_column *c)
{
    bool has_small = false;
    for (size_t i = 1; i < c->values_len; i++) {
        has_small |= c->values[i].number <= (double)t->rows_len;
    }
    return has_small && c->has_only_integers && c->unit.len == 0;
}

static bool has_bare_superlative(const struct question_terms *q)
{
    bool has = false;
    for (size_t i = 0; i < q->len; i++) {
        has |= role_ranks(q->roles[i]) && (i + 1 == q->len || role_joins(q->roles[i + 1]));
    }
    return has;
}

static void check_ranking(struct verifier *v)
{
    const struct table_query *q = &v->answer->query;
    const struct selected *s = &v->answer->result.first;
    struct table_query rival = *q;
    if (says(v, ROLE_LATEST) || says(v, ROLE_EARLIEST)) {
        guess_if(v, s->count > q->limit, "several rows have that date");
        if (!has_superlative(v)) {
            check_end(v);
        }
    } else if (q->group_by == TABLE_NONE && s->items_len > 0) {
        const struct selected_item *best = s->items;
        guess_if(v, number_is_nil(table_cell(v->table, best->row, best->column)->text),
                 "a dash may be no number");
        guess_if(v,
                 says(v, ROLE_MAX) && !has_superlative(v) && !says_one_of(v, LIST_BY_QUANTITY) &&
                     may_be_places(v->table, &v->table->columns[best->column]),
                 "the top may be the first place");
        /* Unlike "the largest order", a bare "the longest" may mean a time. */
        guess_if(v,
                 v->answer->doubts.of[DOUBT_GUESSED_COLUMN] > 0 && table_has_dates(v->table) &&
                     has_bare_superlative(v->question),
                 "the column was guessed");
    }
    if (q->aggregate == AGGREGATE_SUM && !v->plan->asks_total) {
        rival.aggregate = AGGREGATE_AVERAGE;
        try_rival(v, &rival, "the question may ask for sums or for averages");
    }
}

enum shoal_err verification_check(const struct planner_input *in, const struct planned_query *plan,
                                  struct table_answer *a)
{
    struct verifier v = { in->table, in->question, in->links, NULL, plan, a, SHOAL_OK };
    v.subject = plan->subject == SIZE_MAX ? NULL : &in->links->list[plan->subject];
    const struct table_query *q = &a->query;
    check_units(&v);
    check_doubts(&v);
    check_words(&v);
    check_cells(&v, &a->result.first);
    check_cells(&v, &a->result.second);
    for (const struct table_link *l = in->links->list; l < in->links->list + in->links->len; l++) {
        if ((l->own & plan->used) != 0) {
            check_link(&v, l);
        }
    }
    if (q->order != ORDER_AS_WRITTEN) {
        check_ranking(&v);
    } else if (q->aggregate == AGGREGATE_COUNT) {
        check_count(&v);
    } else if (!table_query_calculates(q) && !v.table->is_report) {
        const size_t found = q->group_by == TABLE_NONE ? a->result.first.rows
                                                       : a->result.first.groups;
        const bool asks_one = v.subject != NULL ? !is_plural(&v, terms_last(v.subject->own))
                                                : a->doubts.of[DOUBT_GUESSED_OPERATION] > 0;
        const bool lists_people = says_one_of(&v, LIST_WHO) && q->group_by == TABLE_NONE;
        guess_if(&v,
                 (asks_one && !lists_people && found > 1 && found > plan->rows_named) ||
                     (a->result.first.columns > 1 && !says(&v, ROLE_AND) && !says(&v, ROLE_WHEN)),
                 "the question may ask for only one of these");
    }
    return v.failed;
}
