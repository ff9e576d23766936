#include "extract/office/sheet_layout.h"

#define PREAMBLE_MAX 14 /* rows such as "Date: 1 May" right above the names */
#define BLANKS_MAX 3    /* rows left blank within a table of values */

/* --- the beginning of a table ----------------------------------------------------------------- */

/* A narrow row is a remark if a much wider row of words follows that begins as far left. */
static bool is_preamble(struct table_area area, struct row_summary first)
{
    for (size_t row = 1; row <= PREAMBLE_MAX && row + 1 < area.len; row++) {
        const struct row_summary s = table_area_row(area, row);
        if (area.rows[row].blanks > 0 && s.filled <= first.filled) {
            return false;
        }
        if (s.filled > first.filled) {
            const bool is_merged_down = slice_equal(
                table_area_cell(&area.rows[0], first.first)->text,
                table_area_cell(&area.rows[row], first.first)->text);
            /* "2021" and "2022" name groups if the same name stands below each. */
            const struct slice below = table_area_cell(&area.rows[1], first.end - 1)->text;
            const bool has_groups = row == 1 && below.len > 0 &&
                                    slice_equal(below,
                                                table_area_cell(&area.rows[1], first.first)->text);
            return !has_groups && s.contents[CONTENT_VALUE] == 0 && s.first >= first.first &&
                   s.first <= first.first + (row > 1) && !is_merged_down &&
                   (first.filled == 2 || 2 * first.filled < s.filled) &&
                   (first.merged == 0 || row > 1) &&
                   (first.contents[CONTENT_WORDS] < first.filled || !first.is_bold);
        }
    }
    return false;
}

/* A few pairs of words above a table say what it shows, as the filters of a pivot table do. */
static bool are_settings(struct table_area area, const struct column_sample *t)
{
    if (t->has_values || t->end - t->first != 2) {
        return false;
    }
    area.len = area.len < SHEET_LOOKAHEAD ? area.len : SHEET_LOOKAHEAD;
    const size_t end = sheet_layout__end(area, 1, t);
    return end <= PREAMBLE_MAX / 2 && table_area_next_wide(area, end) < area.len;
}

bool sheet_layout__begin(struct table_area area, enum head_prior prior, struct table_head *out)
{
    const struct row_summary first = table_area_row(area, 0);
    const size_t next = table_area_next_wide(area, 1);
    if (next == area.len || area.rows[1].blanks > 1) {
        return false;
    }
    /* One cell names columns if it is merged over some of them, and else it is a title. */
    const bool spans_some = first.merged > 0 && next == 1 && area.rows[1].blanks == 0 &&
                            (table_area_row(area, 1).first < first.first ||
                             (table_area_row(area, 1).merged > 0 &&
                              table_area_row(area, 2).first < first.first)) &&
                            table_area_row(area, 1).contents[CONTENT_VALUE] == 0;
    if (first.filled == 1 ? !spans_some : is_preamble(area, first)) {
        return false;
    }
    const struct column_sample *t = &out->columns;
    table_head_find(area, prior, out);
    const bool is_bolder = first.is_bold && !t->has_bold_rows;
    if (area.rows[1].blanks == 0) {
        return is_bolder || !are_settings(area, t);
    }
    /* Behind a blank row, only data keeps the first row from being a remark. */
    return out->rows > 0 &&
           (table_area_contrast(area, next, t).alike > 0 || (!t->has_values && is_bolder));
}

/* --- the end of a table ----------------------------------------------------------------------- */

/* `wide` is the first row from `row` on with several cells; titles or labels stand between them. */
static bool is_other_table(struct table_area area, size_t row, size_t wide,
                           const struct column_sample *t)
{
    const struct row_summary s = table_area_row(area, wide);
    uint32_t blanks = 0;
    for (size_t i = row; i <= wide; i++) {
        blanks = area.rows[i].blanks > blanks ? area.rows[i].blanks : blanks;
    }
    const bool has_values = s.contents[CONTENT_VALUE] > 0;
    if (has_values && blanks == 0) {
        return false;
    }
    const struct contrast c = table_area_contrast(area, wide, t);
    const bool stands_out = s.is_bold && !t->has_bold_rows && !has_values && c.alike == 0;
    if (blanks == 0) {
        return wide + 1 < area.len && c.words + c.periods > 1 && c.alike == 0 &&
               (stands_out || (wide > row && c.words > 1));
    }
    if (stands_out || c.strays > 1 || s.first < t->first || s.end > t->end) {
        return true;
    }
    if (!t->has_values) {
        return blanks > 1 || (wide > row && s.end != t->end) ||
               (!has_values && table_area_row(area, wide + 1).contents[CONTENT_VALUE] > 0);
    }
    const bool has_names = !has_values && (c.words > c.alike || (c.periods > 1 && c.alike == 0));
    return has_names || blanks > BLANKS_MAX || (blanks > 1 && c.alike == 0);
}

size_t sheet_layout__end(struct table_area area, size_t row, const struct column_sample *table)
{
    while (row < area.len) {
        const size_t wide = table_area_next_wide(area, row);
        if (wide == area.len ? area.rows[row].blanks > 0 : is_other_table(area, row, wide, table)) {
            /* A last row with one cell is the table's, unless it is the title of the next. */
            return row + (wide > row && wide < area.len && area.rows[row].blanks == 0 &&
                          area.rows[row + 1].blanks > 0);
        }
        row = wide == area.len ? row + 1 : wide + 1;
    }
    return area.len;
}

/* --- tables side by side ---------------------------------------------------------------------- */

struct sheet_side {
    size_t top; /* the first row with several cells */
    size_t bottom;
    size_t rows; /* with several cells */
    size_t first;
    size_t labels; /* of these rows begin with words */
};

static struct sheet_side measure_side(struct table_area area)
{
    struct sheet_side side = { .rows = 0 };
    for (size_t row = 0; row < area.len; row++) {
        const struct row_summary extent = table_area_row(area, row);
        if (extent.filled > 1) {
            side.top = side.rows == 0 ? row : side.top;
            side.first = side.rows++ == 0 ? extent.first : side.first;
            side.bottom = row;
            side.labels += area.rows[row].cells[extent.first].content == CONTENT_WORDS;
        }
    }
    return side;
}

/* A box of totals is one column with several values, each of which stands right below its label. */
static bool is_box_of_totals(struct table_area area)
{
    size_t values = 0;
    struct row_summary above = { .merged = 0 };
    for (size_t row = 0; row < area.len; row++) {
        const struct row_summary s = table_area_row(area, row);
        const bool is_labelled = above.contents[CONTENT_WORDS] > 0 && above.first == s.first;
        if (s.filled > 1 || (s.contents[CONTENT_VALUE] > 0 && !is_labelled)) {
            return false;
        }
        values += s.contents[CONTENT_VALUE];
        above = s;
    }
    return values > 1;
}

/* A legend or a remark has words beside few of the table's rows. Unlike a column of notes it has no
 * name in the table's first row, or it is one block from there on. */
static bool is_legend(struct table_area area, struct sheet_side table)
{
    size_t rows = 0;
    size_t top = 0;
    size_t bottom = 0;
    for (size_t row = 0; row < area.len; row++) {
        const struct row_summary s = table_area_row(area, row);
        if (s.filled > 0 && s.contents[CONTENT_WORDS] == 0) {
            return false;
        }
        if (s.filled > 0) {
            top = rows++ == 0 ? row : top;
            bottom = row;
        }
    }
    return top > table.top ? 3 * rows <= 2 * table.rows
                           : 2 * rows <= table.rows && rows == bottom - top + 1 && rows != 2;
}

/* One table may have an empty column too. Two differ in their rows, or the right one has labels
 * and values of its own, or both have the same name for their first column. */
static bool are_two_tables(struct table_area area, size_t column, enum head_prior prior)
{
    const struct table_area beside = { area.rows, area.len, column, area.right };
    const struct table_area own = { area.rows, area.len, area.left, column };
    const struct sheet_side left = measure_side(own);
    const struct sheet_side right = measure_side(beside);
    const struct row_summary top = table_area_row(own, left.top);
    if (top.contents[CONTENT_VALUE] + top.contents[CONTENT_PERIOD] > 0 && prior == HEAD_USUAL) {
        return false; /* An export without a head may have empty fields. */
    }
    if (left.rows > 1 && (is_box_of_totals(beside) || is_legend(beside, left))) {
        return true;
    }
    if (left.rows > 1 && right.labels > 1 && right.labels == right.rows &&
        right.top > left.top + 1) {
        return true;
    }
    if (left.rows < 2 || right.rows < 2 || 4 * right.rows <= 3 * (right.bottom - right.top)) {
        return false;
    }
    if (right.top > left.top + 2 && right.rows > 2) {
        return table_area_row(beside, right.top).contents[CONTENT_VALUE] == 0;
    }
    const bool has_same_name = slice_equal(area.rows[left.top].cells[left.first].text,
                                           area.rows[right.top].cells[right.first].text);
    if (2 * right.labels <= right.rows) {
        return has_same_name && 2 * left.labels <= left.rows;
    }
    return has_same_name || left.top != right.top || left.bottom != right.bottom ||
           (right.labels == right.rows && left.labels == left.rows &&
            table_area_row(beside, right.bottom).contents[CONTENT_VALUE] > 0);
}

size_t sheet_layout__split(struct table_area area, enum head_prior prior)
{
    bool is_used[SHEET_COLUMNS_MAX];
    size_t end = area.left;
    for (size_t row = 0; row < area.len; row++) {
        for (size_t i = area.left; i < area.right && i < area.rows[row].len; i++) {
            is_used[i] = (i < end && is_used[i]) ||
                         area.rows[row].cells[i].content != CONTENT_EMPTY;
            end = i < end ? end : i + 1;
        }
    }
    size_t tries = 0;
    for (size_t i = area.left + 1; i + 1 < end && tries < SHEET_LOOKAHEAD; i++) {
        const bool is_gap = is_used[i - 1] && !is_used[i];
        tries += is_gap;
        if (is_gap && are_two_tables(area, i, prior)) {
            return i;
        }
    }
    return 0;
}
