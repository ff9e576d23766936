#include "rag/compute/table_wording.h"

#include "base/scan.h"
#include "base/utf8.h"
#include "rag/tables/unit_column.h"
#include "text/date.h"
#include "text/decimal.h"

#include <float.h>
#include <math.h>

#define OPERANDS_SHOWN_MAX 12 /* of a sum; of more, only their number is said */
#define KEYS_SHOWN_MAX 10     /* behind a count */
#define ROW_BYTES_MAX 240     /* Of a longer row, only the cells that the query names are shown. */
#define UNIT_BYTES_MAX 40
#define ZEROS_SHOWN_MAX 6 /* decimals up to which a result is filled as its cells are */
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

/* The first word of an answer gets a capital. */
static void say(const struct answer_writer *w, enum answer_word word)
{
    const char *text = lexicon_say(w->language, word);
    const bool is_raised = w->text->len == 0 && text[0] >= 'a' && text[0] <= 'z';
    (void)buf_printf(w->text, "%c%s", is_raised ? text[0] - 'a' + 'A' : text[0], text + 1);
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

/* Takes the form of the cells: their unit, and the most decimals that one shows. */
static void take_form(const struct table *t, const struct selected_item *items, size_t len,
                      struct quantity *form)
{
    form->mark = t->mark;
    for (size_t i = 0; i < len && items[i].column != TABLE_NONE; i++) {
        const struct table_value *cell = table_cell(t, items[i].row, items[i].column);
        struct quantity n;
        if (!number_parse(cell->text, t->mark, &n)) {
            n = (struct quantity){ .unit = slice_from_str(cell->type == CELL_DURATION ? "h" : "") };
        }
        const struct typed_column *column = &t->columns[items[i].column];
        if ((column->is_converted && column->shared_scale == 0) || column->has_sure_units) {
            const struct slice unit = column->unit_ratios != NULL
                                          ? column->unit
                                          : unit_column_written(t, items[i].row, items[i].column);
            const bool is_kept = slice_equal(n.unit, unit) || n.unit.len == 0;
            n.decimals = is_kept && column->unit_ratios == NULL ? n.decimals : 0;
            n.unit = slice_equal(n.currency, unit) ? SLICE_LIT("") : unit;
            n.currency = unit_read(n.unit).kind == UNIT_MONEY ? SLICE_LIT("") : n.currency;
        }
        form->decimals = n.decimals > form->decimals && n.decimals <= ZEROS_SHOWN_MAX
                             ? n.decimals
                             : form->decimals;
        form->is_grouped = form->is_grouped || n.is_grouped;
        if (form->currency.len + form->unit.len == 0) {
            const bool is_scaled = column->shared_scale > 0 && !column->has_sure_units &&
                                   n.unit.len > 0;
            form->scale = is_scaled ? llround(log10(column->shared_scale)) : 0;
            form->currency = n.currency;
            form->unit = n.currency.len + n.unit.len > 0 || t->is_report ||
                                 !t->columns[items[i].column].has_mixed_units
                             ? n.unit
                             : table_unit(cell);
        }
    }
}

/* Returns the value in the scale of the form's unit, such as "million", and clears that scale. */
static double take_scale(struct quantity *form, double value)
{
    const double ratio = pow(10, (double)-form->scale);
    form->scale = 0;
    return unit_apply(value, ratio);
}

/* It shows up to RESULT_DIGITS_MAX digits, but no more zeros at the end than the cells have. */
static void put_number(const struct answer_writer *w, struct quantity form, double value)
{
    const unsigned own = form.decimals;
    value = take_scale(&form, value);
    form.decimals = (unsigned)fmin(fmax(RESULT_DIGITS_MAX - 1 - floor(log10(fabs(value))), 0),
                                   2 * RESULT_DIGITS_MAX);
    while (form.decimals > own && fmod(round(fabs(value) * pow(10, form.decimals)), 10) == 0) {
        form.decimals--;
    }
    form.value = value;
    form.is_grouped = form.is_grouped || fabs(value) >= 1e4;
    number_print(&form, w->text);
}

/* A small quotient keeps three digits. A half is rounded up, also where its binary form is less. */
static void put_quotient(const struct answer_writer *w, struct quantity form, double value)
{
    value = take_scale(&form, value);
    const double zeros = value == 0 || fabs(value) >= 0.1 ? 0 : -floor(log10(fabs(value)));
    const double scale = pow(10, fmax(RESULT_DECIMALS + zeros, form.decimals));
    put_number(w, form, round(value * scale * (1 + 2 * DBL_EPSILON)) / scale);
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
    put_quotient(w, (struct quantity){ .unit = SLICE_LIT("%"), .mark = w->table->mark },
                 100 * share);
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
        t->columns[s->items[0].column].kind != COLUMN_NUMBER ||
        t->columns[s->items[0].column].is_converted) {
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
    static const char *const signs[] = { [TEST_EQUAL] = "", "< ", "≤ ", "> ", "≥ " };
    const struct table *t = w->table;
    const struct typed_column *column = &t->columns[c->column == TABLE_EACH_CELL ? 0 : c->column];
    if (column->name.len > 0 && !(t->is_report && c->column == t->key)) {
        (void)buf_append_slice(w->text, column->name);
    } else {
        say(w, c->column == TABLE_EACH_CELL ? SAY_VALUE : SAY_ROW);
    }
    say(w, c->is_negated ? SAY_IS_NOT : SAY_IS);
    put(w, c->test >= TEST_EQUAL ? signs[c->test] : "");
    if (c->other_column != TABLE_GROUP) {
        (void)buf_append_slice(w->text, t->columns[c->other_column].name);
    } else if (c->test >= TEST_EQUAL) {
        put_number(w, (struct quantity){ .mark = t->mark }, c->number);
    }
    for (size_t i = 0; i < c->values_len; i += c->test == TEST_DURING ? 2 : 1) {
        put(w, i == 0 ? "" : lexicon_say(w->language, SAY_OR));
        if (c->test == TEST_DURING) {
            put_period(w, c->values[i], c->values[i + 1]);
        } else if (c->test == TEST_MONTH) {
            put(w, i == 0 ? lexicon_say(w->language, SAY_IN_MONTH) : "");
            (void)buf_printf(w->text, "%u", (unsigned)c->values[i]);
        } else {
            (void)buf_append_slice(w->text, c->values[i] == 0 ? SLICE_LIT("–")
                                                              : column->values[c->values[i]].text);
        }
    }
}

/* Appends "highest sum of Amount by Customer where Status is open", or what the query has of it. */
static void put_operation(const struct answer_writer *w, const struct table_selection *s)
{
    static const enum answer_word words[] = { [AGGREGATE_COUNT] = SAY_COUNT, SAY_SUM, SAY_AVERAGE };
    const struct table_query *q = w->query;
    const bool has_values = q->group_by != TABLE_NONE &&
                            (q->counts_groups || q->aggregate == AGGREGATE_NONE);
    bool is_first = true;
    if (q->order != ORDER_AS_WRITTEN) {
        say(w, q->order == ORDER_LARGEST ? SAY_HIGHEST : SAY_LOWEST);
    }
    if (q->aggregate != AGGREGATE_NONE || (q->arithmetic != ARITHMETIC_NONE && w->out != NULL)) {
        say(w, q->aggregate == AGGREGATE_NONE ? SAY_SUM : words[q->aggregate]);
    }
    if (s->columns_len > 0 && w->table->is_report &&
        (q->aggregate == AGGREGATE_COUNT || q->order != ORDER_AS_WRITTEN)) {
        say(w, SAY_CELLS);
    }
    for (size_t i = 0; i < s->columns_len && !has_values; i++) {
        put_part(w, ", ", w->table->columns[s->columns[i]].name, &is_first);
    }
    if (is_first) {
        say(w, has_values ? SAY_VALUES : SAY_ROWS);
    }
    if (q->group_by != TABLE_NONE) {
        put(w, has_values ? "" : lexicon_say(w->language, SAY_BY));
        (void)buf_append_slice(w->text, w->table->columns[q->group_by].name);
    }
    for (size_t i = 0; i < s->conditions_len; i++) {
        say(w, i == 0 ? SAY_WHERE : SAY_AND);
        put_condition(w, &s->conditions[i]);
    }
}

/* --- lists ---------------------------------------------------------------------------------- */

static void put_row(const struct answer_writer *w, size_t row)
{
    const struct table *t = w->table;
    size_t texts = 0;
    bool is_first = true;
    if (t->lines[row].len <= ROW_BYTES_MAX) {
        table_put_line(t, row, w->text);
        return;
    }
    for (size_t c = 0; c < t->columns_len; c++) {
        const struct slice cell = table_cell(t, row, c)->text;
        if (cell.len > 0 && (c == t->key || table_selection_has(&w->query->first, c) ||
                             (t->columns[c].kind == COLUMN_TEXT && texts++ < 2))) {
            put_part(w, " | ", t->columns[c].name, &is_first);
            put_part(w, t->columns[c].name.len > 0 ? ": " : " | ", cell, &is_first);
        }
    }
}

static void put_group(const struct answer_writer *w, const struct selected_item *item,
                      size_t column)
{
    if (w->query->period > 0) {
        date_print_key(item->date, w->text);
    } else {
        (void)buf_append_slice(w->text, table_cell(w->table, item->row, column)->text);
    }
}

static void put_item(const struct answer_writer *w, const struct selected_item *item)
{
    const struct table_query *q = w->query;
    if (q->group_by != TABLE_NONE) {
        struct quantity form = { .mark = w->table->mark };
        put_group(w, item, q->group_by);
        if (q->aggregate != AGGREGATE_NONE && !isnan(item->number)) {
            take_form(w->table, item, 1, &form);
            put(w, ": ");
            (q->aggregate == AGGREGATE_AVERAGE ? put_quotient : put_number)(w, form, item->number);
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
        say(w, SAY_NONE);
        put_operation(w, &w->query->first);
        cite(w, &(const struct selected_item){ .row = 0 }, 1);
    }
    if (s->count > 0 && (w->query->group_by != TABLE_NONE || w->query->order != ORDER_AS_WRITTEN)) {
        put_operation(w, &w->query->first);
        put(w, s->count > 1 ? ":\n" : ": ");
    }
    for (size_t i = 0; i < s->items_len; i++) {
        put(w, s->count == 1 ? "" : i == 0 ? "- " : "\n- ");
        struct answer_writer line = *w;
        line.line_begin = s->count == 1 ? 0 : w->text->len;
        put_item(w, &s->items[i]);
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
    put_operation(w, &w->query->first);
    (void)buf_printf(w->text, ": %zu", s->count);
    for (size_t i = 0; i < s->count && s->count <= KEYS_SHOWN_MAX && named_by != TABLE_NONE; i++) {
        put(w, i == 0 ? " (" : ", ");
        if (w->query->first.columns_len > 1 && s->rows == 1) {
            (void)buf_append_slice(w->text, t->columns[s->items[i].column].name);
        } else {
            put_group(w, &s->items[i], named_by);
        }
        put(w, i + 1 == s->count ? ")" : "");
    }
    cite(w, s->count > 0 ? s->items : &(const struct selected_item){ .row = 0 },
         s->count > 0 ? s->items_len : 1);
}

static void put_aggregate(const struct answer_writer *w, const struct selected *s)
{
    const bool is_average = w->query->aggregate == AGGREGATE_AVERAGE;
    struct quantity form = { .value = 0 };
    bool is_first = true;
    take_form(w->table, s->items, s->items_len, &form);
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
    (is_average ? put_quotient : put_number)(w, form, s->value);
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
    if (is_change) {
        say(w, SAY_CHANGE);
    }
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
    const double difference = decimal_to_double(
        decimal_subtract(decimal_from_double(a), decimal_from_double(b)));
    struct quantity form = { .value = 0 };
    take_form(w->table, r->first.items, r->first.items_len, &form);
    take_form(w->table, r->second.items, r->second.items_len, &form);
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
        put_quotient(w, (struct quantity){ .mark = form.mark }, a / b);
    } else if (op == ARITHMETIC_SHARE || is_relative) {
        put_percent(w, is_relative ? difference / fabs(b) : a / b);
    } else {
        form.unit = are_percentages ? slice_from_str(lexicon_say(w->language, SAY_POINTS))
                                    : form.unit;
        put_number(w, form, difference);
        put_scale(w, &r->first);
        if (op != ARITHMETIC_DIFFERENCE && b != 0 && a != b) {
            put(w, a > b ? " (+" : " (");
            put_percent(w, difference / fabs(b));
            put(w, ")");
        }
    }
    cite(w, r->first.items, r->first.items_len);
    cite(w, r->second.items, r->second.items_len);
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
}

void table_wording_put_notes(const struct table *t, const struct table_answer *a,
                             const struct question_terms *q, struct buf *out)
{
    const struct table_value *unsure = a->result.first.unsure != NULL ? a->result.first.unsure
                                                                      : a->result.second.unsure;
    const size_t before = out->len;
    struct date_span span;
    /* A count of 0 for a year that the table lacks does not mean that nothing happened then. */
    if (table_query_misses_dates(t, &a->query, &span)) {
        (void)buf_printf(out, "\n(%s ", lexicon_say(q->language, SAY_COVERS));
        date_print_key(span.first, out);
        if (span.last != span.first) {
            (void)buf_append_str(out, " … ");
            date_print_key(span.last, out);
        }
        (void)buf_append_str(out, ".)");
    }
    for (term_set rest = a->left_out | a->mended; rest != 0; rest &= rest - 1) {
        const struct word_token *term = &q->tokens[terms_first(rest)];
        const struct slice meant = a->meant[terms_first(rest)];
        (void)buf_printf(out, "\n(The table does not say \"%.*s\", so %s",
                         (int)(term->end - term->begin), q->text.data + term->begin,
                         meant.len > 0 ? "it was read as \"" : "that word was left out");
        (void)buf_append_slice(out, meant);
        (void)buf_append_str(out, meant.len > 0 ? "\".)" : ".)");
    }
    if (unsure != NULL) {
        (void)buf_printf(out, "\n(Not verified: the cell \"%.*s\" %s.)",
                         (int)utf8_cut(unsure->text, ROW_BYTES_MAX), unsure->text.data,
                         table_doubt(unsure));
    }
    if (a->left_over != 0) {
        const struct word_token *term = &q->tokens[terms_first(a->left_over)];
        (void)buf_printf(out, "\n(Not verified: the query leaves out \"%.*s\".)",
                         (int)(term->end - term->begin), q->text.data + term->begin);
    }
    if (a->guess != NULL && out->len == before) {
        (void)buf_printf(out, "\n(Not verified: %s.)", a->guess);
    }
    if (t->is_unconfirmed) {
        (void)buf_append_str(out, "\n(Not verified: " TABLE_UNCONFIRMED_TEXT);
        (void)buf_append_str(out, t->mismatch.len > 0 ? "; " : "");
        (void)buf_append_slice(out, t->mismatch);
        (void)buf_append_str(out, ".)");
    }
}

void table_wording_put_query(const struct table *t, const struct table_query *q, struct buf *out)
{
    const struct answer_writer w = { .table = t, .query = q, .language = IN_ENGLISH, .text = out };
    put_operation(&w, &q->first);
    if (q->arithmetic != ARITHMETIC_NONE) {
        put(&w, q->arithmetic >= ARITHMETIC_RATIO ? " divided by " : " minus ");
        put_operation(&w, &q->second);
    }
}
