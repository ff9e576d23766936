#include "server/rag/compute/table_wording.h"

#include "base/scan.h"
#include "text/date.h"

#include <math.h>

#define OPERANDS_SHOWN_MAX 12 /* of a sum; of more, only their number is said */
#define KEYS_SHOWN_MAX 10     /* behind a count */
#define ROW_BYTES_MAX 240     /* Of a longer row, only the cells that the query names are shown. */
#define UNIT_BYTES_MAX 40
#define RESULT_DECIMALS 2 /* at least, of a quotient */

struct answer_writer {
    const struct table *table;
    const struct table_query *query;
    enum lexicon_language language;
    struct buf *text;
    struct table_wording *out; /* NULL for a trace */
    size_t line_begin;         /* in the text, behind the dash of a list */
};

static void put(const struct answer_writer *w, const char *text)
{
    (void)buf_append_str(w->text, text);
}

/* Appends a text that is not empty, behind a separator unless *is_first. */
static void put_part(const struct answer_writer *w, const char *separator, struct slice text,
                     bool *is_first)
{
    if (text.len > 0) {
        put(w, *is_first ? "" : separator);
        (void)buf_append_slice(w->text, text);
        *is_first = false;
    }
}

/* The last line rests on the rows of these items. */
static void cite(const struct answer_writer *w, const struct selected_item *items, size_t len)
{
    for (size_t i = 0; i < len && w->out->sources_len < WORDING_SOURCES_MAX; i++) {
        w->out->sources[w->out->sources_len++] =
            (struct worded_source){ w->line_begin, w->text->len, items[i].row };
    }
}

/* --- numbers -------------------------------------------------------------------------------- */

/* Takes the form of the cells: their unit, and the most decimals that one has. */
static void take_form(const struct table *t, const struct selected *s, struct quantity *form)
{
    form->mark = t->mark;
    for (size_t i = 0; i < s->items_len && s->items[i].column != TABLE_NONE; i++) {
        const struct typed_column *column = &t->columns[s->items[i].column];
        const bool reads_column = s->cells > s->items_len;
        for (size_t v = 1; v < (reads_column && i == 0 ? column->values_len : 2); v++) {
            const size_t value = reads_column ? v : column->cells[s->items[i].row];
            struct quantity n;
            if (!number_parse(column->values[value].text, t->mark, &n)) {
                continue;
            }
            form->decimals = n.decimals > form->decimals ? n.decimals : form->decimals;
            form->is_grouped = form->is_grouped || n.is_grouped;
            if (form->currency.len + form->unit.len == 0 &&
                !(reads_column && column->has_mixed_units)) {
                form->currency = n.currency;
                form->unit = n.unit;
            }
        }
    }
}

/* Digits that the cells do not have are shown only as far as they are not 0. */
static void put_number(const struct answer_writer *w, struct quantity form, double value)
{
    const unsigned own = form.decimals;
    form.decimals = fabs(value) < 0.1 ? RESULT_DECIMALS + 2 : RESULT_DECIMALS;
    while (form.decimals > own && fmod(round(fabs(value) * pow(10, form.decimals)), 10) == 0) {
        form.decimals--;
    }
    form.decimals = form.decimals > own ? form.decimals : own;
    form.value = value;
    form.is_grouped = form.is_grouped || fabs(value) >= 1e4;
    number_print(&form, w->text);
}

static void put_operand(const struct answer_writer *w, struct quantity form, double value)
{
    form.currency = form.unit = (struct slice){ NULL, 0 };
    put(w, value < 0 ? "(" : "");
    put_number(w, form, value);
    put(w, value < 0 ? ")" : "");
}

static void put_percent(const struct answer_writer *w, double share)
{
    put_number(w, (struct quantity){ .unit = SLICE_LIT("%"), .mark = w->table->mark }, 100 * share);
}

/* Finds "in thousands of euros" in a text. */
static struct slice find_scale(struct slice text)
{
    struct word_token before = { .len = 0 };
    struct word_token word;
    struct slice found = { NULL, 0 };
    for (struct tokenizer it = { .text = text }; token_next(&it, &word); before = word) {
        bool is_scale = false;
        for (enum lexicon_language l = IN_ENGLISH; l < LEXICON_LANGUAGES; l++) {
            is_scale = is_scale || lexicon_has(l, ROLE_THOUSAND, &word) ||
                       lexicon_has(l, ROLE_MILLION, &word) || lexicon_has(l, ROLE_BILLION, &word);
        }
        if (is_scale && line_is_one_of(token_slice(&before), "in en")) {
            size_t end = word.end;
            while (end < text.len && strchr(",.:;)\n", text.data[end]) == NULL) {
                end++;
            }
            end = end - before.begin > UNIT_BYTES_MAX ? word.end : end;
            const bool has_exception = memmem(text.data + word.end, line_end(text, end) - word.end,
                                              "except", 6) != NULL;
            found = slice_make(text.data + before.begin, has_exception ? 0 : end - before.begin);
        }
    }
    return found;
}

static void put_scale(const struct answer_writer *w, const struct selected *s)
{
    const struct table *t = w->table;
    if (s->items_len == 0 || s->items[0].column == TABLE_NONE ||
        t->columns[s->items[0].column].kind != COLUMN_NUMBER) {
        return;
    }
    const struct slice cell = table_cell(t, s->items[0].row, s->items[0].column)->text;
    const struct slice scale = find_scale(t->caption);
    if (scale.len > 0 && memchr(cell.data, '%', cell.len) == NULL) {
        (void)buf_printf(w->text, " (%.*s)", (int)scale.len, scale.data);
    }
}

/* --- names ---------------------------------------------------------------------------------- */

static void put_row_name(const struct answer_writer *w, size_t row, bool *is_first)
{
    const struct table *t = w->table;
    const struct slice group = table_cell(t, row, TABLE_GROUP)->text;
    if (t->key == TABLE_NONE) {
        put_part(w, ", ", group, is_first);
        return;
    }
    /* A record is called as the question calls it. */
    size_t column = t->key;
    for (size_t i = 0; i < w->query->first.conditions_len && !t->is_report; i++) {
        const struct table_condition *c = &w->query->first.conditions[i];
        column = c->test == TEST_IN && !c->is_negated && table_is_unique(t, c->column) ? c->column
                                                                                       : column;
    }
    const struct table_value *key = table_cell(t, row, column);
    if (group.len == 0 || key->text.len < group.len ||
        strncasecmp(key->text.data + key->text.len - group.len, group.data, group.len) != 0) {
        put_part(w, ", ", group, is_first);
    }
    if (!isnan(key->number) && t->columns[column].name.len > 0) { /* "Order 1004" */
        put_part(w, ", ", t->columns[column].name, is_first);
        put_part(w, " ", key->text, is_first);
    } else {
        put_part(w, ", ", key->text, is_first);
    }
}

static void put_cell_name(const struct answer_writer *w, const struct selected_item *item)
{
    bool is_first = true;
    put_row_name(w, item->row, &is_first);
    put_part(w, ", ", w->table->columns[item->column].name, &is_first);
}

/* An open period is said by the date that bounds it. The key behind the last day of a month or year
 * is no date, so such a bound is said by the key before it. */
static void put_period(const struct answer_writer *w, uint32_t low, uint32_t high)
{
    if (low == 1) {
        const bool ends_with_date = high % 100 == 99 ? high % 10000 != 99 : high % 100 != 0;
        put(w, ends_with_date ? "≤ " : "< ");
        date_print_key(ends_with_date ? high : high + 1, w->text);
    } else if (high == DATE_KEY_MAX) {
        const bool begins_with_date = low % 100 <= 31 && low / 100 % 100 <= 12;
        put(w, begins_with_date ? "≥ " : "> ");
        date_print_key(begins_with_date ? low : low - 1, w->text);
    } else {
        date_print_key(low, w->text);
        if (high != low && high - low != (low % 10000 == 0 ? 9999 : 99)) {
            put(w, " … ");
            date_print_key(high, w->text);
        }
    }
}

static void put_condition(const struct answer_writer *w, const struct table_condition *c)
{
    static const char *const signs[] = {
        [TEST_EQUAL] = "=", [TEST_LESS] = "<",     [TEST_AT_MOST] = "≤",
        [TEST_MORE] = ">",  [TEST_AT_LEAST] = "≥",
    };
    const struct typed_column *column = c->column == TABLE_EACH_CELL
                                            ? NULL
                                            : &w->table->columns[c->column];
    if (column != NULL && column->name.len > 0 &&
        !(w->table->is_report && c->column == w->table->key)) {
        (void)buf_append_slice(w->text, column->name);
        put(w, c->test < TEST_EQUAL ? ": " : " ");
    }
    if (c->is_negated) {
        (void)buf_printf(w->text, "%s ", lexicon_say(w->language, SAY_NOT));
    }
    if (c->test >= TEST_EQUAL) {
        (void)buf_printf(w->text, "%s ", signs[c->test]);
    }
    if (column != NULL && c->other_column != TABLE_GROUP) {
        (void)buf_append_slice(w->text, w->table->columns[c->other_column].name);
    } else if (c->test >= TEST_EQUAL) {
        put_number(w, (struct quantity){ .mark = w->table->mark }, c->number);
    }
    for (size_t i = 0; column != NULL && i < c->values_len; i += c->test == TEST_DURING ? 2 : 1) {
        put(w, i == 0 ? "" : ", ");
        if (i > 0 && c->is_negated) {
            (void)buf_printf(w->text, "%s ", lexicon_say(w->language, SAY_NOT));
        }
        if (c->test == TEST_DURING) {
            put_period(w, c->values[i], c->values[i + 1]);
        } else if (c->test == TEST_MONTH) {
            (void)buf_printf(w->text, "*-%02u", (unsigned)c->values[i]);
        } else {
            (void)buf_append_slice(w->text, c->values[i] == 0 ? SLICE_LIT("–")
                                                              : column->values[c->values[i]].text);
        }
    }
}

/* Appends "Amount; Customer: Birch Cafe". */
static void put_selection(const struct answer_writer *w, const struct table_selection *s)
{
    bool is_first = true;
    for (size_t i = 0; i < s->columns_len; i++) {
        put_part(w, ", ", w->table->columns[s->columns[i]].name, &is_first);
    }
    for (size_t i = 0; i < s->conditions_len; i++) {
        put(w, is_first ? "" : "; ");
        put_condition(w, &s->conditions[i]);
        is_first = false;
    }
    if (is_first) {
        put(w, lexicon_say(w->language, SAY_ROWS));
    }
}

static void put_operation(const struct answer_writer *w, const struct table_selection *s)
{
    static const enum answer_word words[] = { [AGGREGATE_NONE] = SAY_SUM,
                                              [AGGREGATE_COUNT] = SAY_COUNT,
                                              [AGGREGATE_SUM] = SAY_SUM,
                                              [AGGREGATE_AVERAGE] = SAY_AVERAGE };
    const struct table_query *q = w->query;
    const bool lists_values = q->group_by != TABLE_NONE && q->aggregate == AGGREGATE_NONE;
    const struct slice grouped = q->group_by == TABLE_NONE ? SLICE_LIT("")
                                                           : w->table->columns[q->group_by].name;
    (void)buf_append_slice(
        w->text,
        lists_values ? grouped : slice_from_str(lexicon_say(w->language, words[q->aggregate])));
    if (lists_values && s->conditions_len == 0) {
        return;
    }
    put(w, " (");
    if (q->counts_groups) {
        (void)buf_append_slice(w->text, grouped);
        put(w, s->conditions_len > 0 ? "; " : "");
    }
    if (!q->counts_groups || s->conditions_len > 0) {
        put_selection(w, s);
    }
    put(w, ")");
}

/* --- lists ---------------------------------------------------------------------------------- */

static bool is_named(const struct table_selection *s, size_t column)
{
    bool is_there = false;
    for (size_t i = 0; i < s->columns_len; i++) {
        is_there = is_there || s->columns[i] == column;
    }
    for (size_t i = 0; i < s->conditions_len; i++) {
        is_there = is_there || s->conditions[i].column == column ||
                   (s->conditions[i].other_column == column && column != TABLE_GROUP);
    }
    return is_there;
}

static void put_row(const struct answer_writer *w, size_t row)
{
    const struct table *t = w->table;
    size_t texts = 0;
    bool is_first = true;
    if (t->lines[row].len <= ROW_BYTES_MAX) {
        (void)buf_append_slice(w->text, t->lines[row]);
        return;
    }
    for (size_t c = 0; c < t->columns_len; c++) {
        const struct slice cell = table_cell(t, row, c)->text;
        if (cell.len > 0 && (c == t->key || is_named(&w->query->first, c) ||
                             (t->columns[c].kind == COLUMN_TEXT && texts++ < 2))) {
            put_part(w, " | ", t->columns[c].name, &is_first);
            put_part(w, t->columns[c].name.len > 0 ? ": " : " | ", cell, &is_first);
        }
    }
}

static void put_group(const struct answer_writer *w, size_t row)
{
    const struct table_query *q = w->query;
    const struct table_value *group = table_cell(w->table, row, q->group_by);
    if (q->period > 0) {
        date_print_key(group->date / q->period * q->period, w->text);
    } else {
        (void)buf_append_slice(w->text, group->text);
    }
}

static void put_item(const struct answer_writer *w, const struct selected *s,
                     const struct selected_item *item)
{
    const struct table_query *q = w->query;
    if (q->group_by != TABLE_NONE) {
        struct quantity form = { .mark = w->table->mark };
        put_group(w, item->row);
        if (q->aggregate != AGGREGATE_NONE && !isnan(item->number)) {
            take_form(w->table, s, &form);
            put(w, ": ");
            put_number(w, form, item->number);
        }
    } else if (item->column == TABLE_NONE ||
               (q->order != ORDER_AS_WRITTEN && !w->table->is_report)) {
        put_row(w, item->row);
    } else {
        put_cell_name(w, item);
        put(w, ": ");
        (void)buf_append_slice(w->text, table_cell(w->table, item->row, item->column)->text);
        put_scale(w, &(const struct selected){ .items = { *item }, .items_len = 1 });
    }
}

static void put_items(const struct answer_writer *w, const struct selected *s)
{
    if (s->count == 0) {
        (void)buf_printf(w->text, "%s (", lexicon_say(w->language, SAY_NONE));
        put_selection(w, &w->query->first);
        put(w, ")");
        cite(w, &(const struct selected_item){ .row = 0 }, 1);
    }
    if (s->count > 0 && w->query->group_by != TABLE_NONE) {
        put_operation(w, &w->query->first);
        put(w, s->count > 1 ? ":\n" : ": ");
    }
    for (size_t i = 0; i < s->items_len; i++) {
        put(w, s->count == 1 ? "" : i == 0 ? "- " : "\n- ");
        struct answer_writer line = *w;
        line.line_begin = s->count == 1 ? 0 : w->text->len;
        put_item(w, s, &s->items[i]);
        cite(&line, &s->items[i], 1);
    }
    if (s->count > s->items_len) {
        (void)buf_printf(w->text, "\n(%zu %s)", s->count - s->items_len,
                         lexicon_say(w->language, SAY_MORE));
    }
}

/* --- calculations --------------------------------------------------------------------------- */

static void put_count(const struct answer_writer *w, const struct selected *s)
{
    const struct table *t = w->table;
    const size_t named_by = w->query->counts_groups ? w->query->group_by : t->key;
    bool is_first = true;
    put_operation(w, &w->query->first);
    (void)buf_printf(w->text, ": %zu", s->count);
    if (s->count > 0 && s->count <= KEYS_SHOWN_MAX && named_by != TABLE_NONE) {
        put(w, " (");
        for (size_t i = 0; i < s->items_len; i++) {
            const struct selected_item *item = &s->items[i];
            if (w->query->period > 0) {
                put(w, i == 0 ? "" : ", ");
                put_group(w, item->row);
                continue;
            }
            const bool is_period = w->query->first.columns_len > 1 && s->rows == 1;
            put_part(w, ", ",
                     is_period ? t->columns[item->column].name
                               : table_cell(t, item->row, named_by)->text,
                     &is_first);
        }
        put(w, ")");
    }
    cite(w, s->count > 0 ? s->items : &(const struct selected_item){ .row = 0 },
         s->count > 0 ? s->items_len : 1);
}

static void put_aggregate(const struct answer_writer *w, const struct selected *s)
{
    const bool is_average = w->query->aggregate == AGGREGATE_AVERAGE;
    struct quantity form = { .value = 0 };
    bool is_first = true;
    take_form(w->table, s, &form);
    put_operation(w, &w->query->first);
    put(w, ": ");
    if (s->cells <= OPERANDS_SHOWN_MAX) {
        put(w, is_average ? "(" : "");
        for (size_t i = 0; i < s->items_len; i++) {
            if (!isnan(s->items[i].number)) {
                put(w, is_first ? "" : " + ");
                put_operand(w, form, s->items[i].number);
                is_first = false;
            }
        }
        put(w, is_average ? ")" : "");
    } else if (is_average) {
        put_operand(w, form, s->value * (double)s->numbers);
    }
    if (is_average) {
        (void)buf_printf(w->text, " / %zu", s->numbers);
    }
    put(w, is_average || s->cells <= OPERANDS_SHOWN_MAX ? " = " : "");
    put_number(w, form, s->value);
    put_scale(w, s);
    if (s->cells > OPERANDS_SHOWN_MAX || s->numbers < s->cells) {
        /* "5 / 7 rows" tells that two cells had no number. */
        (void)buf_printf(w->text, " (%zu", s->numbers);
        if (s->numbers < s->cells) {
            (void)buf_printf(w->text, " / %zu", s->cells);
        }
        (void)buf_printf(w->text, " %s)", lexicon_say(w->language, SAY_ROWS));
    }
    cite(w, s->items, s->items_len);
}

static void put_operand_name(const struct answer_writer *w, const struct table_selection *selection,
                             const struct selected *s)
{
    if (s->cells == 1 && w->query->aggregate != AGGREGATE_COUNT) {
        put_cell_name(w, &s->items[0]);
    } else {
        put_operation(w, selection);
    }
}

static void put_operand_names(const struct answer_writer *w, const struct table_result *r)
{
    const enum table_arithmetic op = w->query->arithmetic;
    const bool is_change = op == ARITHMETIC_CHANGE || op == ARITHMETIC_PERCENT_CHANGE;
    const struct selected *left = is_change ? &r->second : &r->first;
    const struct selected *right = is_change ? &r->first : &r->second;
    put_operand_name(w, is_change ? &w->query->second : &w->query->first, left);
    put(w, is_change ? " → " : op == ARITHMETIC_DIFFERENCE ? " - " : " / ");
    if (left->cells == 1 && right->cells == 1 && left->items[0].row == right->items[0].row &&
        right->items[0].column != TABLE_NONE) {
        (void)buf_append_slice(w->text, w->table->columns[right->items[0].column].name);
    } else {
        put_operand_name(w, is_change ? &w->query->first : &w->query->second, right);
    }
    put(w, ": ");
}

static void put_arithmetic(const struct answer_writer *w, const struct table_result *r)
{
    const enum table_arithmetic op = w->query->arithmetic;
    const double a = r->first.value;
    const double b = r->second.value;
    struct quantity form = { .value = 0 };
    take_form(w->table, &r->first, &form);
    take_form(w->table, &r->second, &form);
    const bool are_percentages = slice_is(form.unit, "%");
    const bool is_relative = op == ARITHMETIC_PERCENT_CHANGE && !are_percentages;
    put_operand_names(w, r);
    put(w, is_relative ? "(" : "");
    put_operand(w, form, a);
    put(w, op >= ARITHMETIC_RATIO ? " / " : " - ");
    put_operand(w, form, b);
    if (is_relative) {
        put(w, ") / ");
        put_operand(w, form, fabs(b));
    }
    put(w, " = ");
    if (op == ARITHMETIC_RATIO) {
        put_number(w, (struct quantity){ .mark = form.mark }, a / b);
    } else if (op == ARITHMETIC_SHARE || is_relative) {
        put_percent(w, is_relative ? (a - b) / fabs(b) : a / b);
    } else {
        form.unit = are_percentages ? slice_from_str(lexicon_say(w->language, SAY_POINTS))
                                    : form.unit;
        put_number(w, form, a - b);
        put_scale(w, &r->first);
        if (op != ARITHMETIC_DIFFERENCE && b != 0 && a != b) {
            put(w, a > b ? " (+" : " (");
            put_percent(w, (a - b) / fabs(b));
            put(w, ")");
        }
    }
    cite(w, r->first.items, r->first.items_len);
    cite(w, r->second.items, r->second.items_len);
}

/* A count of 0 for a year that the table lacks does not mean that nothing happened then. */
static void put_span(const struct answer_writer *w)
{
    struct date_span span;
    if (!table_query_misses_dates(w->table, w->query, &span)) {
        return;
    }
    (void)buf_printf(w->text, "\n(%s ", lexicon_say(w->language, SAY_COVERS));
    date_print_key(span.first, w->text);
    if (span.last != span.first) {
        put(w, " … ");
        date_print_key(span.last, w->text);
    }
    put(w, ".)");
}

void table_wording_put(const struct table *t, const struct table_query *q,
                       const struct table_result *r, enum lexicon_language language,
                       struct table_wording *out)
{
    const struct answer_writer w = { t, q, language, &out->text, out, 0 };
    out->sources_len = 0;
    if (q->arithmetic != ARITHMETIC_NONE) {
        put_arithmetic(&w, r);
    } else if (q->aggregate == AGGREGATE_COUNT && (q->group_by == TABLE_NONE || q->counts_groups)) {
        put_count(&w, &r->first);
    } else if (q->aggregate != AGGREGATE_NONE && q->group_by == TABLE_NONE) {
        put_aggregate(&w, &r->first);
    } else {
        put_items(&w, &r->first);
    }
    put_span(&w);
}

void table_wording_put_left_out(const struct question_terms *q, term_set terms, struct buf *out)
{
    for (; terms != 0; terms &= terms - 1) {
        (void)buf_printf(out, "\n(The table does not say \"%s\", so that word was left out.)",
                         q->tokens[terms_first(terms)].text);
    }
}

/* Finds the word among the values of the selection that the term is a typing error for. */
static bool find_meant(const struct table *t, const struct table_selection *s,
                       const struct word_token *term, struct slice *out)
{
    for (size_t i = 0; i < s->conditions_len; i++) {
        const struct table_condition *c = &s->conditions[i];
        for (size_t k = 0; c->test == TEST_IN && k < c->values_len; k++) {
            const struct slice text = t->columns[c->column].values[c->values[k]].text;
            struct word_token word;
            for (struct tokenizer it = { .text = text }; token_next(&it, &word);) {
                if (token_is_typo(term, &word)) {
                    *out = slice_make(text.data + word.begin, word.end - word.begin);
                    return true;
                }
            }
        }
    }
    return false;
}

void table_wording_put_mended(const struct table *t, const struct table_query *query,
                              const struct question_terms *q, term_set terms, struct buf *out)
{
    for (; terms != 0; terms &= terms - 1) {
        const struct word_token *term = &q->tokens[terms_first(terms)];
        struct slice meant;
        if (find_meant(t, &query->first, term, &meant) ||
            find_meant(t, &query->second, term, &meant)) {
            (void)buf_printf(out,
                             "\n(The table does not say \"%.*s\", so it was read as \"%.*s\".)",
                             (int)(term->end - term->begin), q->text.data + term->begin,
                             (int)meant.len, meant.data);
        }
    }
}

void table_wording_put_query(const struct table *t, const struct table_query *q, struct buf *out)
{
    static const char *const aggregates[] = { "select", "count", "sum", "average" };
    static const char *const operators[] = {
        "", "minus", "change from", "percent change from", "divided by", "percent of"
    };
    const struct answer_writer w = { .table = t, .query = q, .language = IN_ENGLISH, .text = out };
    (void)buf_printf(out, "%s(", aggregates[q->aggregate]);
    put_selection(&w, &q->first);
    put(&w, ")");
    if (q->arithmetic != ARITHMETIC_NONE) {
        (void)buf_printf(out, " %s %s(", operators[q->arithmetic], aggregates[q->aggregate]);
        put_selection(&w, &q->second);
        put(&w, ")");
    }
    if (q->group_by != TABLE_NONE) {
        put(&w, q->counts_groups ? " distinct " : " group by ");
        (void)buf_append_slice(out, t->columns[q->group_by].name);
    }
    if (q->order != ORDER_AS_WRITTEN) {
        (void)buf_printf(out, " %s %zu", q->order == ORDER_LARGEST ? "largest" : "smallest",
                         q->limit);
    }
}
