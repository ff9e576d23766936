#include "server/rag/compute/table_types.h"

#include "base/hash.h"
#include "base/scan.h"
#include "server/rag/compute/lexicon.h"
#include "text/date.h"

#include <math.h>

#define SAMPLE_VALUES 200   /* of each column, for the decimal mark */
#define DATED_BYTES_MAX 120 /* of a cell in which a date is looked for */
#define TIME_BYTES_MAX 16   /* behind a date, as in "T12:30:00+01:00" */

/* Words in the name of a column whose numbers are no amounts, or are years. */
static const char code_words[] =
    "id no nr code zip plz phone sku isbn note notes nummer numero codigo";
static const char year_words[] = "year years fy period jahr annee ano exercice ejercicio";

static bool has_word(struct slice name, const char *words)
{
    struct word_token token;
    for (struct tokenizer it = { .text = name }; token_next(&it, &token);) {
        if (line_is_one_of(token_slice(&token), words)) {
            return true;
        }
    }
    return false;
}

static enum decimal_mark find_mark(const struct table *t)
{
    size_t votes[DECIMAL_COMMA + 1] = { 0 };
    for (size_t c = 0; c < t->columns_len; c++) {
        for (size_t i = 1; i < t->columns[c].values_len && i <= SAMPLE_VALUES; i++) {
            struct quantity n;
            if (number_parse(t->columns[c].values[i].text, DECIMAL_UNKNOWN, &n)) {
                votes[n.mark]++;
            }
        }
    }
    return votes[DECIMAL_COMMA] > votes[DECIMAL_POINT] ? DECIMAL_COMMA : DECIMAL_POINT;
}

/* --- columns -------------------------------------------------------------------------------- */

/* Counts of the different values of a column. */
struct value_counts {
    size_t numbers, nils, dates, texts;
    size_t integers; /* numbers that are digits alone */
    size_t years;    /* integers that may be years */
    bool is_month_first;
    uint32_t unit;
};

static void read_number(const struct quantity *n, struct typed_column *column,
                        struct table_value *v, struct value_counts *counts)
{
    const struct slice unit = n->unit.len > 0 ? n->unit : n->currency;
    const bool is_integer = line_has_only(v->text, "0123456789");
    v->number = n->value;
    v->unit = unit.len == 0 ? 0 : (uint32_t)hash64(unit.data, unit.len) | 1;
    column->has_mixed_units |= v->unit != 0 && counts->unit != 0 && v->unit != counts->unit;
    counts->unit = v->unit != 0 ? v->unit : counts->unit;
    counts->numbers++;
    counts->integers += is_integer;
    if (is_integer && n->value >= 1900 && n->value <= 2099) {
        v->date = (uint32_t)n->value * 10000;
        counts->years++;
    }
}

static void read_date(struct table_value *v, struct value_counts *counts)
{
    struct date d;
    if (v->text.len > DATED_BYTES_MAX || !date_find(v->text, &d)) {
        counts->texts++;
        return;
    }
    const struct slice rest = line_from(v->text, d.end);
    const bool is_whole = d.begin == 0 && (rest.len == 0 || (rest.len <= TIME_BYTES_MAX &&
                                                             memchr(rest.data, ':', rest.len)));
    v->date = date_key(&d);
    counts->dates += is_whole;
    counts->texts += !is_whole;
    counts->is_month_first |= d.is_month_first;
}

static struct value_counts read_values(struct typed_column *column, enum decimal_mark mark)
{
    struct value_counts counts = { .numbers = 0 };
    column->values[0].number = NAN;
    for (size_t i = 1; i < column->values_len; i++) {
        struct table_value *v = &column->values[i];
        struct quantity n;
        v->number = NAN;
        if (number_parse(v->text, mark, &n)) {
            read_number(&n, column, v, &counts);
        } else if (number_is_nil(v->text)) {
            counts.nils++;
        } else {
            read_date(v, &counts);
        }
    }
    for (size_t i = 1; counts.is_month_first && i < column->values_len; i++) {
        struct date d;
        if (date_find(column->values[i].text, &d) && d.is_ambiguous) {
            column->values[i].date = d.year * 10000 + d.day * 100 + d.month;
        }
    }
    return counts;
}

/* The mark of a footnote may have run into a year, as in "20181" and "FY181". */
static uint32_t date_in_name(struct slice name)
{
    struct date d;
    if (date_find(name, &d)) {
        return date_key(&d);
    }
    if (date_month(line_strip(name, ".")) != 0) {
        return TABLE_ANY_YEAR * 10000 + date_month(line_strip(name, ".")) * 100;
    }
    struct word_token word;
    for (struct tokenizer it = { .text = name }; token_next(&it, &word);) {
        const bool is_fiscal = word.len == 3 && word.begin == 2 && line_begins(name, "fy");
        if (word.is_number &&
            (is_fiscal || (word.len == 5 && line_begins(token_slice(&word), "20"))) &&
            date_find(slice_make(name.data, word.end - 1), &d)) {
            return date_key(&d);
        }
    }
    return 0;
}

static bool is_among(struct slice text, enum lexicon_list list)
{
    struct word_token word;
    struct tokenizer it = { .text = text };
    bool is_there = false;
    if (!token_next(&it, &word) || word.end != text.len) {
        return false;
    }
    for (enum lexicon_language l = IN_ENGLISH; l < LEXICON_LANGUAGES; l++) {
        is_there = is_there || lexicon_place(l, list, token_slice(&word)) > 0;
    }
    return is_there;
}

/* A column whose every cell is 1 may as well hold quantities. */
static uint32_t find_one(const struct table *t, const struct typed_column *column)
{
    uint32_t one = 0;
    for (uint32_t v = 1; v < column->values_len; v++) {
        const struct table_value *value = &column->values[v];
        if (value->unit != 0 || (value->number != 0 && (value->number != 1 || one != 0))) {
            return 0;
        }
        one = value->number == 1 ? v : one;
    }
    return column->values_len > 2 || column->filled < t->rows_len ? one : 0;
}

/* Returns the value that says yes, if the column has only that and one that says no; else 0. */
static uint32_t find_yes(const struct typed_column *column)
{
    uint32_t yes = 0;
    for (uint32_t v = 1; v < column->values_len; v++) {
        if (yes == 0 && is_among(column->values[v].text, LIST_YES)) {
            yes = v;
        } else if (!is_among(column->values[v].text, LIST_NO)) {
            return 0;
        }
    }
    return yes;
}

static void infer_column(struct table *t, size_t c, bool is_first)
{
    struct typed_column *column = &t->columns[c];
    const struct value_counts n = read_values(column, t->mark);
    const bool are_years = n.years > 0 && n.years == n.numbers && column->date == 0 &&
                           (!is_first || has_word(column->name, year_words));
    const bool are_codes = (n.integers == n.numbers || has_word(column->name, "note notes")) &&
                           ((is_first && table_is_unique(t, c)) ||
                            (has_word(column->name, code_words) &&
                             !has_word(column->name, "of de")));
    if (c <= TABLE_LABEL) {
        column->kind = COLUMN_TEXT;
    } else if (n.dates + (are_years ? n.years : 0) > n.texts + (are_years ? 0 : n.numbers)) {
        column->kind = COLUMN_DATE;
    } else if (n.numbers + n.nils > 0 && n.numbers + n.nils >= n.texts &&
               !(are_codes && n.numbers > 0)) {
        column->kind = COLUMN_NUMBER;
    }
    column->yes = column->kind == COLUMN_TEXT ? find_yes(column) : 0;
    const bool has_years = column->kind == COLUMN_DATE || c <= TABLE_LABEL;
    for (size_t i = 1; i < column->values_len; i++) {
        struct table_value *v = &column->values[i];
        v->date = column->kind != COLUMN_NUMBER && (has_years || isnan(v->number)) ? v->date : 0;
        column->has_dates |= v->date != 0;
    }
}

/* --- rows ----------------------------------------------------------------------------------- */

static size_t find_key(const struct table *t)
{
    size_t key = TABLE_NONE;
    for (size_t c = TABLE_LABEL; c < t->columns_len; c++) {
        if (t->columns[c].kind == COLUMN_NUMBER || 2 * t->columns[c].filled < t->rows_len) {
            continue;
        }
        if (t->is_report || table_is_unique(t, c)) {
            return c;
        }
        key = key == TABLE_NONE ? c : key;
    }
    return key;
}

/* In a list of records, "Total Energies" may be a customer. A total there has no other text than
 * its label, which is one word unless the row is the last. */
static bool is_total(const struct table *t, size_t row)
{
    struct slice label = { NULL, 0 };
    size_t texts = 0;
    for (size_t c = TABLE_LABEL; c < t->columns_len; c++) {
        const struct slice text = table_cell(t, row, c)->text;
        if (t->columns[c].kind != COLUMN_NUMBER && text.len > 0 && texts++ == 0) {
            label = text;
        }
    }
    if (texts == 0) {
        return t->key != TABLE_NONE && (t->is_report || row + 1 == t->rows_len);
    }
    if (!t->is_report) {
        return texts == 1 && number_names_total(label) &&
               (row + 1 == t->rows_len || memchr(label.data, ' ', label.len) == NULL);
    }
    /* A row without a label begins with the name of its group. */
    return number_names_total(label) ||
           (row > 0 && slice_equal(label, table_cell(t, row - 1, TABLE_GROUP)->text));
}

void table__infer_types(struct table *t)
{
    size_t periods = 0;
    t->mark = find_mark(t);
    for (size_t c = 0; c < t->columns_len; c++) {
        struct typed_column *column = &t->columns[c];
        column->date = date_in_name(column->name);
        infer_column(t, c, c == TABLE_LABEL + 1 && t->columns[TABLE_LABEL].filled == 0);
        periods += column->kind == COLUMN_NUMBER && column->date != 0;
    }
    /* Before a named first column, a cell without a name is the group. */
    if (t->columns_len > TABLE_LABEL + 1 && t->columns[TABLE_GROUP].filled == 0 &&
        t->columns[TABLE_LABEL + 1].kind == COLUMN_TEXT && !table_is_unique(t, TABLE_LABEL)) {
        const struct typed_column groups = t->columns[TABLE_LABEL];
        t->columns[TABLE_LABEL] = t->columns[TABLE_GROUP];
        t->columns[TABLE_GROUP] = groups;
    }
    t->is_report = periods > 1 || t->columns[TABLE_LABEL].filled > 0 ||
                   t->columns[TABLE_GROUP].filled > 0;
    for (size_t c = 0; c < t->columns_len && !t->is_report; c++) {
        struct typed_column *column = &t->columns[c];
        column->yes = column->kind == COLUMN_NUMBER ? find_one(t, column) : column->yes;
    }
    t->key = find_key(t);
    size_t totals = 0;
    for (size_t row = 0; row < t->rows_len; row++) {
        t->is_total[row] = is_total(t, row);
        totals += t->is_total[row];
    }
    t->ends_with_total = totals == 1 && t->is_total[t->rows_len - 1];
}
