#include "rag/compute/table_answer.h"

#include "base/buf.h"
#include "base/mem.h"
#include "base/scan.h"
#include "base/scope.h"
#include "rag/compute/accounting.h"
#include "rag/compute/table_follow_up.h"
#include "rag/compute/verification.h"
#include "text/sentence.h"

#include <math.h>

#define READINGS 8 /* for the two choices of a link_reading, and `takes_stated` */
#define CAPTION_BYTES_MAX (1u << 20)
#define ITEMS_READ_MAX 4 /* of a result, whose words may be those of the question */

struct table_solver {
    const struct table *table;
    const struct question_terms *question;
    struct slice caption, prose;
    struct link_candidates candidates;
    struct table_links links;
    term_set in_caption, in_prose;
    bool has_sentence;
    const struct table_follow_up *follow_up;
    struct table_answer answers[READINGS]; /* of the readings that have one */
    size_t len;
};

/* --- the text around the table -------------------------------------------------------------- */

static term_set terms_in(const struct question_terms *q, struct slice text)
{
    struct word_token word;
    term_set found = 0;
    for (struct tokenizer it = { .text = text }; token_next(&it, &word);) {
        for (size_t i = 0; i < q->len; i++) {
            const struct word_token *t = &q->tokens[i];
            if (t->text[0] == word.text[0] &&
                (token_is_alike(t, &word) || token_is_typo(t, &word))) {
                found |= term_bit(i);
            }
        }
    }
    return found;
}

/* Returns whether the sentence has an amount, and not only dates. */
static bool has_amount(struct slice sentence)
{
    struct word_token word;
    struct date d = { .end = 0 };
    bool has_date = date_next(sentence, 0, &d);
    for (struct tokenizer it = { .text = sentence }; token_next(&it, &word);) {
        while (has_date && d.end <= word.begin) {
            has_date = date_next(sentence, d.end, &d);
        }
        if (word.is_number && (!word.is_aside || word.len > 1) &&
            (!has_date || word.end <= d.begin)) {
            return true;
        }
    }
    return false;
}

static void read_prose(struct table_solver *s)
{
    const term_set content = terms_with(s->question, ROLE_CONTENT);
    struct sentence found;
    for (struct sentence_iter it = sentence_iter(s->prose); sentence_next(&it, &found);) {
        const struct slice sentence = slice_make(s->prose.data + found.begin,
                                                 found.end - found.begin);
        const term_set terms = terms_in(s->question, sentence);
        s->in_prose |= terms;
        s->has_sentence = s->has_sentence ||
                          (content != 0 && (content & ~terms) == 0 && has_amount(sentence));
    }
}

/* The last sentences before a table introduce it, and the first column's name often has its unit.
 */
static void put_caption(const struct table *t, struct slice place, struct buf *out)
{
    struct sentence found;
    size_t begin = 0;
    for (struct sentence_iter it = sentence_iter(t->caption); sentence_next(&it, &found);) {
        const char last = t->caption.data[found.end - 1];
        begin = last == '.' || last == ':' ? found.begin : begin;
    }
    (void)buf_append_slice(out, line_from(t->caption, begin));
    (void)buf_append_char(out, '\n');
    (void)buf_append_slice(out, place);
    if (t->key != TABLE_NONE) {
        (void)buf_append_char(out, '\n');
        (void)buf_append_slice(out, t->columns[t->key].name);
    }
}

/* --- judging a result ----------------------------------------------------------------------- */

static bool is_calculated(const struct table_query *q)
{
    return table_query_calculates(q) && q->aggregate != AGGREGATE_COUNT;
}

bool table_answer_is_equal(const struct table *t, const struct table_answer *a,
                           const struct table_answer *b)
{
    const struct selected *x = &a->result.first;
    const struct selected *y = &b->result.first;
    const size_t group = a->query.group_by != TABLE_NONE ? a->query.group_by : b->query.group_by;
    const bool is_ranked = a->query.order != ORDER_AS_WRITTEN;
    if (a->query.order != b->query.order || a->query.arithmetic != b->query.arithmetic ||
        a->result.second.value != b->result.second.value) {
        return false;
    }
    if (a->query.counts_groups || b->query.counts_groups) {
        return x->count == y->count;
    }
    if (!is_ranked && group == TABLE_NONE && x->numbers > 0 &&
        (table_query_calculates(&a->query) || table_query_calculates(&b->query))) {
        return x->value == y->value;
    }
    bool is_equal = x->count == y->count;
    for (size_t i = 0; i < x->items_len && is_equal; i++) {
        const struct selected_item *u = &x->items[i];
        const struct selected_item *v = &y->items[i];
        is_equal = u->column == v->column && (is_ranked || !islessgreater(u->number, v->number)) &&
                   (group == TABLE_NONE
                        ? u->row == v->row
                        : table_cell(t, u->row, group) == table_cell(t, v->row, group));
    }
    return is_equal;
}

bool table_answer_is_sound(const struct table_query *q, const struct table_result *r)
{
    if (r->first.compares_mixed_units || r->second.compares_mixed_units) {
        return false;
    }
    if (q->aggregate == AGGREGATE_COUNT) {
        return q->arithmetic < ARITHMETIC_PERCENT_CHANGE || r->second.value != 0;
    }
    if (!is_calculated(q)) {
        return r->first.count > 0 || q->first.columns_len == 0;
    }
    if (r->first.numbers == 0 || r->first.has_mixed_units) {
        return false;
    }
    return q->arithmetic == ARITHMETIC_NONE ||
           (r->second.numbers > 0 &&
            (q->arithmetic == ARITHMETIC_RATIO || r->first.unit == r->second.unit ||
             r->first.unit == 0 || r->second.unit == 0) &&
            !r->second.has_mixed_units &&
            (q->arithmetic < ARITHMETIC_PERCENT_CHANGE || r->second.value != 0));
}

static bool is_percentage(const struct table *t, const struct selected *s)
{
    static const struct word_token percent = { .text = "percent", .len = 7 };
    if (s->items_len == 0 || s->items[0].column == TABLE_NONE) {
        return false;
    }
    const struct typed_column *column = &t->columns[s->items[0].column];
    const struct slice cell = table_cell(t, s->items[0].row, s->items[0].column)->text;
    /* Reports often give the sign only in the first row. */
    return token_is_in(&percent, cell) || token_is_in(&percent, column->name) ||
           (!column->has_mixed_units && token_is_in(&percent, column->values[1].text) &&
            !number_has_currency(cell));
}

/* Returns the terms that the selected rows and columns have, although no link says so. */
static term_set terms_in_result(const struct table_solver *s, const struct selected *part)
{
    term_set found = 0;
    if (part->items_len == 0) {
        return 0;
    }
    found = ~found;
    for (size_t i = 0; i < part->items_len && i < ITEMS_READ_MAX; i++) {
        const struct selected_item *item = &part->items[i];
        term_set own = item->column == TABLE_NONE
                           ? 0
                           : terms_in(s->question, s->table->columns[item->column].name);
        for (size_t c = 0; c < s->table->columns_len && part->rows <= ITEMS_READ_MAX; c++) {
            if (s->table->columns[c].kind == COLUMN_TEXT) {
                own |= terms_in(s->question, table_cell(s->table, item->row, c)->text);
            }
        }
        found &= own;
    }
    return found;
}

/* Returns how much it matters, from 0 to 1, that the query leaves out a word which is no operator.
 */
static float weight_of(const struct table_solver *s, const struct planned_query *plan, size_t term)
{
    const struct question_terms *q = s->question;
    const enum word_role role = q->roles[term];
    if (role == ROLE_MONEY && s->table->is_report) { /* "Cost" may name another row. */
        return lexicon_place(q->language, LIST_ANY_AMOUNT, token_slice(&q->tokens[term])) > 0
                   ? 0
                   : SLIGHT_DOUBT;
    }
    if (s->table->is_report || role == ROLE_CONTENT) {
        return role == ROLE_CONTENT ? 1 : 0;
    }
    /* "Per year" asks for groups, "this year" for a period, and "how many people" not for any
     * number of a row. */
    const enum word_role before = q->roles[term - (term > 0)];
    bool has_period = (!table_query_calculates(&plan->query) && plan->names_row) ||
                      s->table->columns[plan->query.first.columns[0]].has_dates;
    for (size_t i = 0; i < plan->query.first.conditions_len; i++) {
        const struct typed_column *c = &s->table->columns[plan->query.first.conditions[i].column];
        has_period = has_period || c->has_dates || c->role == COLUMN_PERIOD;
    }
    const bool is_open = before == ROLE_EACH ||
                         (before == ROLE_STOP && !has_period && q->dates_len == 0);
    return (is_open && (role == ROLE_YEAR || role == ROLE_MONTH)) ||
                   (role >= ROLE_THOUSAND && role <= ROLE_BILLION) ||
                   (role == ROLE_ROW && plan->names_row &&
                    plan->doubts.of[DOUBT_GUESSED_COLUMN] > 0)
               ? 1
               : 0;
}

/* An operator that is left out changes the result, so its phrase counts as an unknown word. But in
 * a report it may be a word of the caption, as in "due but not impaired". */
static float weight_of_operator(const struct table_solver *s, size_t term)
{
    const struct question_terms *q = s->question;
    const bool is_topic = ((term_bit(term) | term_bit(term + 1)) & ~s->in_caption) == 0;
    return s->table->is_report && is_topic ? 0 : 1 / (float)terms_count(q->phrases[term]);
}

/* Records tell what is, and "how many orders can I have" asks what may be. But a record that is
 * named may well state a rule. */
static term_set find_modals(const struct table_solver *s, const struct planned_query *plan,
                            const struct selected *result)
{
    const bool names_record = plan->names_row && result->items_len > 0 &&
                              !s->table->is_total[result->items[0].row];
    return s->table->is_report || names_record ? 0 : terms_modals(s->question);
}

/* A reading may take the name of a group for the topic of the table. But then it must find no row
 * of another group, and no total of other rows. */
static bool leaves_out_group(const struct table_solver *s, const struct selected *result,
                             term_set explained)
{
    for (size_t i = 0; i < s->candidates.len; i++) {
        const struct link_candidate *c = &s->candidates.list[i];
        const bool is_named = c->column == TABLE_GROUP && (c->terms & explained) == 0 &&
                              c->missing <= calibration_tables.choice.linked_missing_max;
        for (size_t k = 0; is_named && k < result->items_len; k++) {
            const size_t row = result->items[k].row;
            const uint32_t group = s->table->columns[TABLE_GROUP].cells[row];
            if (group != c->value && (group != 0 || s->table->is_total[row])) {
                return true;
            }
        }
    }
    return false;
}

static void doubt_words(const struct table_solver *s, const struct planner_input *in,
                        const struct planned_query *plan, struct table_answer *a)
{
    const struct question_terms *q = s->question;
    const struct table_result *r = &a->result;
    struct doubts *d = &a->doubts;
    const term_set in_result = terms_in_result(s, &r->first) | terms_in_result(s, &r->second);
    const term_set in_table = s->candidates.in_names | s->candidates.in_values;
    const term_set modals = find_modals(s, plan, &r->first);
    /* Rows that are only shown may still be those that "which can I get" asks for. A question that
     * begins with "can" wants yes or no. */
    const term_set verbs = (plan->verbs & ~in_table) |
                           (plan->query.aggregate == AGGREGATE_NONE ? modals & ~term_bit(0) : 0);
    term_set lost = 0;   /* It matters that they are left out. */
    term_set unused = 0; /* It may matter. */
    for (size_t i = 0; i < q->len; i++) {
        const term_set bit = term_bit(i);
        const struct word_token *t = &q->tokens[i];
        if ((bit & in_result) != 0 || (q->phrases[i] & plan->used) != 0) {
            continue;
        }
        d->of[DOUBT_UNKNOWN_WORD] += role_operates(q->roles[i]) ? weight_of_operator(s, i) : 0;
        const float weight = (bit & modals) != 0 ? 1 : weight_of(s, plan, i);
        if ((bit & s->in_caption & ~modals) != 0) {
            d->of[DOUBT_CAPTION_WORD] += weight;
            continue;
        }
        if ((bit & verbs) != 0) {
            d->of[DOUBT_UNKNOWN_WORD] += SLIGHT_DOUBT;
            a->left_out |= bit;
            continue;
        }
        lost |= weight > 0 ? bit : 0;
        unused |= bit;
        if ((bit & (in_table | s->in_prose) & ~modals) != 0 && !t->is_number) {
            d->of[(bit & in_table) != 0 ? DOUBT_OTHER_CELL : DOUBT_PROSE_WORD] += weight;
        } else {
            d->of[DOUBT_UNKNOWN_WORD] += weight;
        }
    }
    const bool reads_all = plan->rows_named == 0 || d->of[DOUBT_GUESSED_COLUMN] > 0;
    d->of[DOUBT_LOST_FILTER] = !s->table->is_report && reads_all && lost != 0 ? 1 : 0;
    a->left_over = accounting_left_over(in, &s->candidates, &a->query, unused);
    if (leaves_out_group(s, &r->first, plan->used | in_result | s->in_caption)) {
        d->of[DOUBT_RIVAL_LABEL] = 1;
    }
}

static bool have_one_number(const struct selected *s)
{
    for (size_t i = 1; i < s->items_len; i++) {
        if (s->items[i].number != s->items[0].number) {
            return false;
        }
    }
    return s->count == s->items_len;
}

/* Of rows that a report names alike, the first is taken. Any other operand of several cells must be
 * a sum of records, or of rows that are all named. */
static bool settle_operand(const struct table *t, const struct table_query *q, size_t rows_named,
                           struct selected *s, struct doubts *d)
{
    if (t->is_report && rows_named > 1) {
        return s->cells == rows_named && s->columns == 1;
    }
    if (q->aggregate != AGGREGATE_NONE || s->cells == 1) {
        return q->aggregate == AGGREGATE_COUNT || s->columns == 1;
    }
    if (t->is_report && s->columns == 1 && s->numbers == s->cells &&
        (s->cells <= calibration_tables.doubt.alike_rows_max || have_one_number(s))) {
        d->of[DOUBT_MORE_ROWS] = have_one_number(s) ? d->of[DOUBT_MORE_ROWS] : 1;
        s->value = s->items[0].number;
        s->count = s->cells = s->numbers = s->rows = s->items_len = 1;
        return true;
    }
    d->of[DOUBT_GUESSED_OPERATION] += SLIGHT_DOUBT;
    return !t->is_report && s->columns == 1;
}

static bool judge_arithmetic(const struct table *t, const struct planned_query *plan,
                             struct table_answer *a)
{
    struct table_result *r = &a->result;
    if (!settle_operand(t, &a->query, plan->operand_rows[0], &r->first, &a->doubts) ||
        !settle_operand(t, &a->query, plan->operand_rows[1], &r->second, &a->doubts)) {
        return false;
    }
    if (a->query.aggregate == AGGREGATE_NONE && r->first.cells == 1 && r->second.cells == 1 &&
        r->first.items[0].row == r->second.items[0].row &&
        r->first.items[0].column == r->second.items[0].column) {
        return false;
    }
    if (a->query.arithmetic != ARITHMETIC_SHARE) {
        return true;
    }
    /* The part and the whole are named in either order. */
    if (fabs(r->first.value) > fabs(r->second.value)) {
        const struct selected whole = r->first;
        const struct table_selection selection = a->query.first;
        r->first = r->second;
        r->second = whole;
        a->query.first = a->query.second;
        a->query.second = selection;
    }
    return !is_percentage(t, &r->first) && !(t->is_report && r->first.value == r->second.value);
}

/* A customer without any open order has the fewest, but is not among the selected rows. */
static bool may_miss_fewest(const struct table *t, const struct table_query *q,
                            const struct selected *s)
{
    if (q->order != ORDER_SMALLEST || q->aggregate != AGGREGATE_COUNT || q->period > 0 ||
        q->group_by == TABLE_NONE) {
        return false;
    }
    bool is_filtered = false;
    for (size_t i = 0; i < q->first.conditions_len; i++) {
        is_filtered = is_filtered || q->first.conditions[i].column != q->group_by;
    }
    return is_filtered && s->groups + 1 < t->columns[q->group_by].values_len;
}

/* The stated total meets the condition "without tools", and yet it includes them. */
static bool total_ignores_negation(const struct table *t, const struct table_query *q,
                                   const struct selected *s)
{
    const bool is_total = s->items_len > 0 && t->is_total[s->items[0].row];
    for (size_t i = 0; is_total && i < q->first.conditions_len; i++) {
        const struct table_condition *c = &q->first.conditions[i];
        if (c->is_negated &&
            (c->column != TABLE_GROUP || t->columns[TABLE_GROUP].cells[s->items[0].row] == 0)) {
            return true;
        }
    }
    return false;
}

/* Compares the shape of a result with what was asked for. Returns false if it is no answer. */
static bool judge_shape(const struct table *t, const struct planned_query *plan,
                        struct table_answer *a)
{
    struct table_query *q = &a->query;
    const struct selected *s = &a->result.first;
    if (!table_answer_is_sound(q, &a->result) || (plan->wants_percent && !is_percentage(t, s)) ||
        total_ignores_negation(t, q, s)) {
        return false;
    }
    /* One row that is no total stands for a group, or for what is asked as a total. */
    if (t->is_report && s->rows == 1 && s->items_len > 0 && !t->is_total[s->items[0].row] &&
        q->order == ORDER_AS_WRITTEN && q->aggregate != AGGREGATE_COUNT &&
        q->first.columns_len > 0) {
        a->doubts.of[DOUBT_GUESSED_ROW] += q->first.totals == TOTALS_LEFT_OUT  ? 1
                                           : plan->asks_total && s->cells == 1 ? SLIGHT_DOUBT
                                                                               : 0;
    }
    if (q->arithmetic != ARITHMETIC_NONE) {
        return judge_arithmetic(t, plan, a);
    }
    if (s->cells == 1 && (t->is_report || plan->names_row) &&
        (q->order != ORDER_AS_WRITTEN || q->aggregate == AGGREGATE_AVERAGE)) {
        return false;
    }
    if (s->cells == 1 && q->aggregate == AGGREGATE_SUM && q->group_by == TABLE_NONE) {
        q->aggregate = AGGREGATE_NONE;
    }
    /* The larger loss is the smaller number. */
    if (q->order != ORDER_AS_WRITTEN && s->items[0].number <= 0 && s->value < 0) {
        a->doubts.of[DOUBT_GUESSED_OPERATION] += 1;
    }
    /* To show more cells than were asked for does less harm than to calculate with them. */
    const float harm = is_calculated(q) ? GRAVE_DOUBT : 1;
    const bool has_more_rows = plan->rows_named > 0 && s->rows > plan->rows_named;
    const bool has_fewer = t->is_report && q->first.conditions_len > 0 && s->cells > 0 &&
                           s->rows < plan->rows_named && q->aggregate != AGGREGATE_COUNT;
    a->doubts.of[DOUBT_MORE_ROWS] = has_more_rows && !have_one_number(s) ? harm : has_fewer ? 1 : 0;
    a->doubts.of[DOUBT_MORE_COLUMNS] = plan->columns_named > 0 && s->columns > plan->columns_named
                                           ? harm
                                           : 0;
    a->doubts.of[DOUBT_NO_ROWS] = s->cells > 0 ? (may_miss_fewest(t, q, s) ? 1 : 0)
                                  : t->is_report || plan->rows_named > 0 ? GRAVE_DOUBT
                                                                         : 1;
    return !(has_more_rows && is_calculated(q) && t->is_report);
}

/* --- the whole ------------------------------------------------------------------------------ */

/* Plans one reading, and adds its answer if it has one. */
static enum shoal_err try_reading(struct table_solver *s, const struct planner_input *in)
{
    struct planned_query plan;
    struct table_answer *a = &s->answers[s->len];
    if (!planner_make(in, &plan)) {
        return SHOAL_OK;
    }
    const char *guess = table_follow_up_apply(s->follow_up, in, &plan);
    *a = (struct table_answer){ .query = plan.query, .doubts = plan.doubts, .guess = guess };
    const enum shoal_err rc = table_query_run(s->table, &a->query, &a->result);
    if (rc != SHOAL_OK || !judge_shape(s->table, &plan, a)) {
        return rc;
    }
    if (table_query_misses_dates(s->table, &a->query, &(struct date_span){ 0, 0 })) {
        a->doubts.of[DOUBT_NO_ROWS] = fmaxf(a->doubts.of[DOUBT_NO_ROWS], 1);
    }
    doubt_words(s, in, &plan, a);
    a->doubts.of[DOUBT_SENTENCE] = s->has_sentence && !is_calculated(&a->query) ? 1 : 0;
    a->names_rows = plan.names_row && plan.query.arithmetic != ARITHMETIC_SHARE;
    a->confidence = doubts_confidence(&a->doubts);
    s->len++;
    return verification_check(in, &plan, a);
}

/* Takes the likeliest answer. It is verified unless it has a guess, or another reading that is as
 * likely has another result. */
static void choose(const struct table_solver *s, struct table_answer *out)
{
    for (const struct table_answer *a = s->answers; a < s->answers + s->len; a++) {
        if (a->confidence > out->confidence ||
            (a->confidence == out->confidence && out->guess != NULL && a->guess == NULL)) {
            *out = *a;
        }
    }
    for (const struct table_answer *a = s->answers; a < s->answers + s->len; a++) {
        if (out->guess == NULL && doubts_are_within(&a->doubts, &out->doubts) &&
            !table_answer_is_equal(s->table, a, out)) {
            out->guess = "another reading of the question has another result";
        }
    }
    if (out->confidence >= calibration.fitted.answer_min) {
        out->confidence = out->guess == NULL
                              ? fmaxf(out->confidence, calibration_tables.choice.verified_min)
                              : fminf(out->confidence, calibration_unverified_max());
    }
}

static enum shoal_err try_readings(struct table_solver *s, struct table_answer *out)
{
    const struct question_terms *q = s->question;
    struct planner_input in = { s->table, q, &s->links, s->caption, s->prose, false };
    term_set labels = 0;
    for (unsigned i = 0; i < READINGS; i++) {
        const struct link_reading reading = { .frees_operators = i / 4 == 1,
                                              .ignores_topic = i / 2 % 2 == 1,
                                              .topic = s->in_caption };
        if (i % 2 == 0) {
            linking_choose(s->table, q, &s->candidates, reading, &s->links);
        }
        for (const struct table_link *l = s->links.list; l < s->links.list + s->links.len; l++) {
            labels |= l->members[0].missing <= calibration_tables.choice.linked_missing_max
                          ? l->terms
                          : 0;
        }
        in.takes_stated = (i % 2 == 0) == s->table->is_report;
        TRY(try_reading(s, &in));
    }
    choose(s, out);
    out->is_linked = labels != 0;
    out->needs_calculation = labels != 0 && (terms_with(q, ROLE_PROSE) | terms_modals(q)) == 0 &&
                             ((terms_where(q, role_spans_rows) & ~labels) != 0 ||
                              out->left_over != 0 ||
                              (table_query_calculates(&out->query) && !out->names_rows));
    return SHOAL_OK;
}

static enum shoal_err solve(const struct table *t, const struct question_terms *question,
                            const struct table_context *context,
                            const struct table_follow_up *follow_up, struct table_answer *out,
                            struct errbuf *why)
{
    struct buf caption;
    memset(out, 0, sizeof(*out));
    if (t->rows_len == 0) {
        return SHOAL_OK;
    }
    buf_init(&caption, CAPTION_BYTES_MAX);
    put_caption(t, context->place, &caption);
    struct table_solver *s = mem_calloc(1, sizeof(*s));
    enum shoal_err rc = s == NULL || caption.failed != SHOAL_OK ? SHOAL_ENOMEM : SHOAL_OK;
    if (rc == SHOAL_OK) {
        s->table = t;
        s->question = question;
        s->caption = buf_slice(&caption);
        s->prose = context->prose;
        s->follow_up = follow_up;
        s->in_caption = terms_in(question, s->caption);
        read_prose(s);
        linking_find(t, question, &s->candidates);
        rc = try_readings(s, out);
    }
    mem_free(s);
    buf_release(&caption);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "no memory is left for a query on a table");
}

enum shoal_err table_answer_find(const struct table *t, const struct question_terms *question,
                                 const struct table_context *context, struct table_answer *out,
                                 struct errbuf *why)
{
    static const struct table_follow_up alone = { .is_continued = false };
    struct table_follow_up follow_up = { .is_continued = question->earlier.is_continued };
    for (size_t i = question->earlier.len; i-- > 0;) {
        struct question_terms earlier;
        memset(out, 0, sizeof(*out));
        if (terms_read(question->earlier.list[i], &earlier)) {
            TRY(solve(t, &earlier, context, &alone, out, why));
        }
        table_follow_up_add(&follow_up, out);
    }
    return solve(t, question, context, &follow_up, out, why);
}
