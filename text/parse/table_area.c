#include "text/parse/table_area.h"

#include "base/scan.h"
#include "text/cell_value.h"

#include <ctype.h>

#define HEADS_MAX 6   /* rows of several cells above the first value */
#define TITLES_MAX 4  /* rows of one cell between two rows of a table */
#define SAMPLE_ROWS 8 /* that tell what the columns hold */

enum cell_content table_area_content(const struct input_cell *cell)
{
    static const char *const unknowns[] = { "?", "x", "*", "tbd", "unknown" };
    const struct slice text = line_trim(cell->text);
    struct quantity n;
    if (text.len == 0) {
        return CONTENT_EMPTY;
    }
    if (cell->type == CELL_DATE || (text.len == 4 && line_has_only(text, "0123456789") &&
                                    (line_begins(text, "19") || line_begins(text, "20")))) {
        return CONTENT_PERIOD;
    }
    if (cell->type == CELL_NUMBER || cell->type == CELL_DURATION) {
        return CONTENT_VALUE;
    }
    size_t at = 0;
    while (at < text.len && !isdigit((unsigned char)text.data[at])) {
        at++;
    }
    if (at < text.len && number_parse(text, DECIMAL_UNKNOWN, &n)) {
        struct date year;
        const bool is_plain = !n.is_grouped && n.scale == 0 && n.currency.len == 0 && n.value > 0;
        const bool has_word = n.unit.len > 0 && !slice_is(n.unit, "%") &&
                              !number_has_currency(n.unit);
        if (slice_is(n.digits, "000")) {
            return CONTENT_WORDS; /* It is a unit, as "£000" is. */
        }
        return is_plain && (has_word || (n.digits.len == 4 && date_next(n.digits, 0, &year)))
                   ? CONTENT_PERIOD
                   : CONTENT_VALUE;
    }
    if (at < text.len && (line_has_only(text, "0123456789.,:+ -/") || cell_value__is_date(text))) {
        return CONTENT_PERIOD;
    }
    const bool is_error = text.data[0] == '#' && line_ends_with_any(text, "!?");
    return is_error || cell_value__is_nil(text) || WORD_IS_AMONG(text, unknowns)
               ? CONTENT_PLACEHOLDER
               : CONTENT_WORDS;
}

const struct input_cell *table_area_cell(const struct input_row *row, size_t column)
{
    static const struct input_cell empty = { .content = CONTENT_EMPTY };
    return column < row->len ? &row->cells[column] : &empty;
}

struct row_summary table_area_row(struct table_area area, size_t row)
{
    struct row_summary s = { .first = area.right };
    for (size_t i = area.left; row < area.len && i < area.right && i < area.rows[row].len; i++) {
        const struct input_cell *cell = &area.rows[row].cells[i];
        if (cell->content == CONTENT_EMPTY) {
            continue;
        }
        s.first = i < s.first ? i : s.first;
        s.end = i + 1;
        s.merged += cell->is_merged;
        if (!cell->is_merged) {
            s.filled++;
            s.is_bold = cell->is_bold && (s.is_bold || s.filled == 1);
            s.contents[cell->content]++;
            s.longest = cell->text.len > s.longest ? cell->text.len : s.longest;
        }
    }
    return s;
}

size_t table_area_next_wide(struct table_area area, size_t row)
{
    for (size_t i = row; i < area.len && i <= row + TITLES_MAX; i++) {
        if (table_area_row(area, i).filled > 1) {
            return i;
        }
    }
    return area.len;
}

static size_t find_body(struct table_area area, size_t body)
{
    size_t heads = 0;
    for (size_t row = body; row < area.len && heads < HEADS_MAX && area.rows[row].blanks < 2;
         row++) {
        const struct row_summary s = table_area_row(area, row);
        if (s.contents[CONTENT_VALUE] > 0) {
            return row;
        }
        if (heads > 0 && area.rows[row].blanks > 0 && s.filled > 1 &&
            s.first == table_area_row(area, 0).first) {
            break; /* It is the head of the next table. */
        }
        heads += s.filled > 1;
    }
    return body;
}

void table_area_sample(struct table_area area, size_t body, struct column_sample *t)
{
    const size_t from = find_body(area, body < area.len ? body : area.len);
    size_t to = from;
    t->first = area.right;
    t->end = t->numeric_rows = 0;
    while (to < area.len && to < from + SAMPLE_ROWS && (to == from || area.rows[to].blanks == 0)) {
        to++;
    }
    for (size_t row = 0; row < to; row++) {
        const struct row_summary extent = table_area_row(area, row);
        t->numeric_rows += row >= from && extent.contents[CONTENT_VALUE] > 0;
        t->first = extent.first < t->first ? extent.first : t->first;
        t->end = extent.end > t->end ? extent.end : t->end;
    }
    t->has_values = false;
    for (size_t i = t->first; i < t->end; i++) {
        size_t counts[CONTENTS] = { 0 };
        bool is_used = false;
        for (size_t row = 0; row < to; row++) {
            const struct input_cell *cell = table_area_cell(&area.rows[row], i);
            counts[cell->is_merged || row < from ? CONTENT_EMPTY : cell->content]++;
            is_used = is_used || (cell->content != CONTENT_EMPTY && !cell->is_merged);
        }
        const bool has_numbers = counts[CONTENT_VALUE] + counts[CONTENT_PERIOD] >
                                 counts[CONTENT_WORDS];
        t->contents[i] = !is_used                    ? CONTENT_EMPTY
                         : !has_numbers              ? CONTENT_WORDS
                         : counts[CONTENT_VALUE] > 0 ? CONTENT_VALUE
                                                     : CONTENT_PERIOD;
        t->has_values = t->has_values || has_numbers;
    }
    t->has_bold_rows = table_area_row(area, table_area_next_wide(area, from)).is_bold;
}

struct contrast table_area_contrast(struct table_area area, size_t row,
                                    const struct column_sample *t)
{
    struct contrast c = { .words = 0 };
    for (size_t i = t->first; i < t->end; i++) {
        const enum cell_content content = table_area_cell(&area.rows[row], i)->content;
        if (content == CONTENT_EMPTY) {
            continue;
        }
        if (t->contents[i] == CONTENT_EMPTY) {
            c.strays += !area.rows[row].cells[i].is_merged;
        } else if (t->contents[i] == CONTENT_WORDS) {
            c.others += i > t->first;
        } else if (content == CONTENT_WORDS) {
            c.words++;
        } else if (content == CONTENT_PERIOD && t->contents[i] == CONTENT_VALUE) {
            c.periods++;
        } else {
            c.alike++;
        }
    }
    return c;
}
