#include "rag/compute/table_types.h"

#include "base/scan.h"
#include "rag/compute/lexicon.h"
#include "text/date.h"

#define SAMPLE_VALUES 200 /* of each column, for the decimal mark */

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
        const struct table_value *value = &column->values[v];
        const struct slice truth = value->type == CELL_BOOLEAN ? table_exact(value) : SLICE_LIT("");
        if (yes == 0 && (slice_is(truth, "1") || is_among(value->text, LIST_YES))) {
            yes = v;
        } else if (!slice_is(truth, "0") && !is_among(value->text, LIST_NO)) {
            return 0;
        }
    }
    return yes;
}

/* --- rows ----------------------------------------------------------------------------------- */

static size_t find_key(const struct table *t)
{
    size_t key = TABLE_NONE;
    for (size_t c = TABLE_LABEL; c < t->columns_len; c++) {
        const bool is_rank = t->is_report && t->columns[c].role == COLUMN_IDENTIFIER &&
                             c + 1 < t->columns_len && t->columns[c + 1].kind == COLUMN_TEXT;
        if (t->columns[c].kind == COLUMN_NUMBER || is_rank ||
            2 * t->columns[c].filled < t->rows_len) {
            continue;
        }
        if (t->is_report || table_is_unique(t, c)) {
            return c;
        }
        key = key == TABLE_NONE ? c : key;
    }
    return key;
}

void table_infer_types(struct table *t)
{
    size_t periods = 0;
    t->mark = find_mark(t);
    for (size_t c = 0; c < t->columns_len; c++) {
        struct typed_column *column = &t->columns[c];
        column->date = date_in_name(column->name);
        column->yes = column->kind == COLUMN_TEXT ? find_yes(column) : 0;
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
        totals += t->is_total[row];
    }
    t->ends_with_total = totals == 1 && t->is_total[t->rows_len - 1];
}
