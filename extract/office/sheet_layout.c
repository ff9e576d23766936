#include "extract/office/sheet_layout.h"

#include "base/scan.h"

#include <ctype.h>

#define NAME_BYTES_MAX 200 /* longer than the name of a column is */
#define HEADS_MAX 5        /* rows of names */
#define PREAMBLE_MAX 6     /* rows such as "Date: 1 May" right above the names */
#define TITLES_MAX 4       /* rows of one cell between two rows of a table */
#define SAMPLE_ROWS 8      /* that tell what the columns hold */
#define BLANKS_MAX 3       /* rows left blank within a table of values */

/* --- cells and rows --------------------------------------------------------------------------- */

static bool is_year(struct slice text)
{
    return text.len == 4 && (line_begins(text, "19") || line_begins(text, "20")) &&
           line_has_only(text, "0123456789");
}

static bool is_date(struct slice text)
{
    static const char *const months[] = { "Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                          "Jul", "Aug", "Sep", "Oct", "Nov", "Dec" };
    size_t joints = 0;
    size_t dots = 0;
    for (size_t i = 0; i + 1 < text.len; i++) {
        const bool is_between = i > 0 && isdigit((unsigned char)text.data[i - 1]) &&
                                isdigit((unsigned char)text.data[i + 1]);
        joints += is_between && (text.data[i] == '-' || text.data[i] == '/');
        dots += is_between && text.data[i] == '.';
        if (i + 3 <= text.len && isupper((unsigned char)text.data[i]) &&
            WORD_IS_AMONG(slice_make(text.data + i, 3), months)) {
            return true;
        }
    }
    return joints > 0 ||
           (dots == 2 && text.len <= strlen("31.12.2024") && text.data[text.len - 4] != '.');
}

enum sheet_content sheet_layout__content(const struct sheet_cell *cell)
{
    static const char *const placeholders[] = { "-",   "--",   "–",   "—",   ".",    "..",
                                                "...", "…",    "?",   "x",   "*",    "n/a",
                                                "na",  "n.a.", "tbd", "nil", "none", "unknown" };
    const struct slice text = line_trim(cell->text);
    if (text.len == 0) {
        return SHEET_EMPTY;
    }
    /* Exports often have their numbers as text. */
    const struct slice digits = line_strip(text, " +-()%$€£");
    if (cell->is_number || (digits.len > 0 && isdigit((unsigned char)digits.data[0]) &&
                            line_has_only(digits, "0123456789.,' -/"))) {
        return is_year(text) || is_date(text) ? SHEET_PERIOD : SHEET_VALUE;
    }
    return (text.data[0] == '#' && text.len > 3 && isupper((unsigned char)text.data[1])) ||
                   WORD_IS_AMONG(text, placeholders)
               ? SHEET_PLACEHOLDER
               : SHEET_WORDS;
}

const struct sheet_cell *sheet_layout__cell(const struct sheet_row *row, size_t column)
{
    static const struct sheet_cell empty = { .content = SHEET_EMPTY };
    return column < row->len ? &row->cells[column] : &empty;
}

struct row_summary {
    struct sheet_extent extent;
    size_t merged;
    size_t bold;
    size_t longest;
    size_t contents[SHEET_PERIOD + 1];
};

static struct row_summary summarise(struct sheet_area area, size_t row)
{
    struct row_summary s = { .extent = { .first = area.right } };
    for (size_t i = area.left; row < area.len && i < area.right && i < area.rows[row].len; i++) {
        const struct sheet_cell *cell = &area.rows[row].cells[i];
        if (cell->content == SHEET_EMPTY) {
            continue;
        }
        s.extent.first = i < s.extent.first ? i : s.extent.first;
        s.extent.end = i + 1;
        s.merged += cell->is_merged;
        if (!cell->is_merged) {
            s.extent.filled++;
            s.bold += cell->is_bold;
            s.contents[cell->content]++;
            s.longest = cell->text.len > s.longest ? cell->text.len : s.longest;
        }
    }
    return s;
}

struct sheet_extent sheet_layout__extent(struct sheet_area area, size_t row)
{
    return summarise(area, row).extent;
}

static bool is_bold(struct row_summary s)
{
    return s.bold > 0 && s.bold == s.extent.filled;
}

/* Returns the first row from `row` on that has several cells, or area.len if none comes soon. */
static size_t next_wide_row(struct sheet_area area, size_t row)
{
    for (size_t i = row; i < area.len && i <= row + TITLES_MAX; i++) {
        if (summarise(area, i).extent.filled > 1) {
            return i;
        }
    }
    return area.len;
}

/* Sizes or months such as 36, 38, 40 name columns although they are numbers. */
static bool counts_up(struct sheet_area area, size_t row)
{
    const struct row_summary s = summarise(area, row);
    size_t count = 0;
    long last = 0;
    long step = 0;
    for (size_t i = s.extent.first; i < s.extent.end; i++) {
        const struct sheet_cell *cell = sheet_layout__cell(&area.rows[row], i);
        if (cell->content != SHEET_VALUE) {
            continue;
        }
        if (cell->text.len > 4 || !line_has_only(cell->text, "0123456789")) {
            return false;
        }
        long number = 0;
        for (size_t k = 0; k < cell->text.len; k++) {
            number = 10 * number + (cell->text.data[k] - '0');
        }
        step = count == 1 ? number - last : step;
        if (count++ > 0 && (step <= 0 || number - last != step)) {
            return false;
        }
        last = number;
    }
    return count > 3;
}

/* --- what the columns hold -------------------------------------------------------------------- */

/* Samples the rows from the first one with a value on, or else those behind the area's first. */
static void sample_columns(struct sheet_area area, struct sheet_table *t)
{
    size_t from = 1;
    while (from < area.len && from <= HEADS_MAX && area.rows[from].blanks < 2 &&
           summarise(area, from).contents[SHEET_VALUE] == 0) {
        from++;
    }
    from = from < area.len && from <= HEADS_MAX && area.rows[from].blanks < 2 ? from : 1;
    size_t to = from;
    t->first = area.right;
    t->end = 0;
    while (to < area.len && to < from + SAMPLE_ROWS && (to == from || area.rows[to].blanks == 0)) {
        to++;
    }
    for (size_t row = 0; row < to; row++) {
        const struct sheet_extent extent = summarise(area, row).extent;
        t->first = extent.first < t->first ? extent.first : t->first;
        t->end = extent.end > t->end ? extent.end : t->end;
    }
    t->has_values = false;
    for (size_t i = t->first; i < t->end; i++) {
        size_t counts[SHEET_PERIOD + 1] = { 0 };
        bool is_used = false;
        for (size_t row = 0; row < to; row++) {
            const struct sheet_cell *cell = sheet_layout__cell(&area.rows[row], i);
            counts[cell->is_merged || row < from ? SHEET_EMPTY : cell->content]++;
            is_used = is_used || (cell->content != SHEET_EMPTY && !cell->is_merged);
        }
        const bool has_numbers = counts[SHEET_VALUE] + counts[SHEET_PERIOD] > counts[SHEET_WORDS];
        t->columns[i] = !is_used                  ? SHEET_EMPTY
                        : !has_numbers            ? SHEET_WORDS
                        : counts[SHEET_VALUE] > 0 ? SHEET_VALUE
                                                  : SHEET_PERIOD;
        t->has_values = t->has_values || has_numbers;
    }
    t->has_bold_rows = is_bold(summarise(area, next_wide_row(area, from)));
}

/* How the cells of a row differ from the columns that they stand in. */
struct contrast {
    size_t words;   /* above numbers */
    size_t periods; /* above values */
    size_t alike;   /* numbers or placeholders among numbers */
    size_t others;  /* cells in columns of words, the table's first aside */
    size_t strays;  /* cells in columns that were empty */
};

static struct contrast contrast_of(struct sheet_area area, size_t row, const struct sheet_table *t)
{
    struct contrast c = { .words = 0 };
    for (size_t i = t->first; i < t->end; i++) {
        const enum sheet_content content = sheet_layout__cell(&area.rows[row], i)->content;
        if (content == SHEET_EMPTY) {
            continue;
        }
        if (t->columns[i] == SHEET_EMPTY) {
            c.strays += !area.rows[row].cells[i].is_merged;
        } else if (t->columns[i] == SHEET_WORDS) {
            c.others += i > t->first;
        } else if (content == SHEET_WORDS) {
            c.words++;
        } else if (content == SHEET_PERIOD && t->columns[i] == SHEET_VALUE) {
            c.periods++;
        } else {
            c.alike++;
        }
    }
    return c;
}

/* --- names of columns ------------------------------------------------------------------------- */

/* A narrow row is a remark if a much wider row of words follows that begins as far left. */
static bool is_preamble(struct sheet_area area, struct row_summary first)
{
    for (size_t row = 1; row <= PREAMBLE_MAX && row + 1 < area.len; row++) {
        const struct row_summary s = summarise(area, row);
        if (area.rows[row].blanks > 0 && s.extent.filled <= first.extent.filled) {
            return false;
        }
        if (s.extent.filled > first.extent.filled) {
            const bool is_merged_down = slice_equal(
                sheet_layout__cell(&area.rows[0], first.extent.first)->text,
                sheet_layout__cell(&area.rows[row], first.extent.first)->text);
            return s.contents[SHEET_VALUE] == 0 && s.extent.first >= first.extent.first &&
                   s.extent.first <= first.extent.first + (row > 1) && !is_merged_down &&
                   (first.extent.filled == 2 || 2 * first.extent.filled < s.extent.filled) &&
                   (first.merged == 0 || row > 1) &&
                   (first.contents[SHEET_WORDS] < first.extent.filled || !is_bold(first));
        }
    }
    return false;
}

/* Bold says that the first row has names; else words above numbers do, and words above words when
 * there are three columns: two are as likely a list of pairs. */
static bool has_names(struct sheet_area area, const struct sheet_table *t, size_t next)
{
    const struct row_summary first = summarise(area, 0);
    const struct row_summary second = summarise(area, next);
    const struct contrast c = contrast_of(area, 0, t);
    if (first.longest > NAME_BYTES_MAX) {
        return false;
    }
    if (is_bold(first) && !t->has_bold_rows) {
        return true;
    }
    if (first.contents[SHEET_VALUE] > 0) {
        return counts_up(area, 0) && !counts_up(area, next);
    }
    if (c.words + c.periods > 0) {
        return c.words > c.alike || (c.periods > 1 && c.alike == 0);
    }
    return first.contents[SHEET_PERIOD] == 0 && c.alike == 0 && second.extent.filled > 2 &&
           first.extent.filled + first.merged + 1 >= second.extent.filled;
}

static bool parts_merged_cell(struct sheet_area area, size_t row, const struct sheet_table *t)
{
    for (size_t i = t->first; i < t->end; i++) {
        const struct sheet_cell *cell = sheet_layout__cell(&area.rows[row], i);
        if (sheet_layout__cell(&area.rows[row - 1], i)->is_merged && !cell->is_merged &&
            cell->content != SHEET_EMPTY) {
            return true;
        }
    }
    return false;
}

/* Does the row go on with the names above it, as quarters under years or as units do? */
static bool has_more_names(struct sheet_area area, size_t row, const struct sheet_table *t)
{
    const struct row_summary s = summarise(area, row);
    const struct contrast c = contrast_of(area, row, t);
    const struct sheet_cell *label = sheet_layout__cell(&area.rows[row], t->first);
    const bool has_label = label->content != SHEET_EMPTY &&
                           !slice_equal(label->text,
                                        sheet_layout__cell(&area.rows[row - 1], t->first)->text);
    if (row + 1 >= area.len || area.rows[row].blanks > 0 || s.longest > NAME_BYTES_MAX ||
        (has_label && s.extent.filled < 2)) {
        return false;
    }
    if (s.contents[SHEET_VALUE] > 0) {
        return !has_label && counts_up(area, row) && !counts_up(area, row + 1);
    }
    if (parts_merged_cell(area, row, t)) {
        return c.alike == 0 || !has_label;
    }
    if (c.words + c.periods <= c.alike) {
        return false;
    }
    return !has_label || (is_bold(s) && !t->has_bold_rows) ||
           (c.words + c.periods > 1 && c.others + c.alike == 0);
}

bool sheet_layout__begin(struct sheet_area area, struct sheet_table *out)
{
    const struct row_summary first = summarise(area, 0);
    const size_t next = next_wide_row(area, 1);
    if (next == area.len || area.rows[1].blanks > 1) {
        return false;
    }
    /* One cell names columns if it is merged over some of them, and else it is a title. */
    const bool spans_some = first.merged > 0 && next == 1 && area.rows[1].blanks == 0 &&
                            (summarise(area, 1).extent.first < first.extent.first ||
                             (summarise(area, 1).merged > 0 &&
                              summarise(area, 2).extent.first < first.extent.first)) &&
                            summarise(area, 1).contents[SHEET_VALUE] == 0;
    if (first.extent.filled == 1 ? !spans_some : is_preamble(area, first)) {
        return false;
    }
    sample_columns(area, out);
    out->heads = has_names(area, out, next) ||
                 (first.contents[SHEET_VALUE] == 0 && parts_merged_cell(area, 1, out) &&
                  has_more_names(area, 1, out));
    while (out->heads > 0 && out->heads < HEADS_MAX && out->heads < area.len &&
           has_more_names(area, out->heads, out)) {
        out->heads++;
    }
    /* Behind a blank row, only data keeps the first row from being a remark. */
    return area.rows[1].blanks == 0 ||
           (out->heads > 0 && (contrast_of(area, next, out).alike > 0 ||
                               (!out->has_values && is_bold(first) && !out->has_bold_rows)));
}

/* --- the end of a table ----------------------------------------------------------------------- */

/* `wide` is the first row from `row` on with several cells; titles or labels stand between them. */
static bool is_other_table(struct sheet_area area, size_t row, size_t wide,
                           const struct sheet_table *t)
{
    const struct row_summary s = summarise(area, wide);
    uint32_t blanks = 0;
    for (size_t i = row; i <= wide; i++) {
        blanks = area.rows[i].blanks > blanks ? area.rows[i].blanks : blanks;
    }
    const bool has_values = s.contents[SHEET_VALUE] > 0;
    if (has_values && blanks == 0) {
        return false;
    }
    const struct contrast c = contrast_of(area, wide, t);
    const bool stands_out = is_bold(s) && !t->has_bold_rows && !has_values && c.alike == 0;
    if (blanks == 0) {
        return wide + 1 < area.len && c.words + c.periods > 1 && c.alike == 0 &&
               (stands_out || (wide > row && c.words > 1));
    }
    if (stands_out || c.strays > 1 || s.extent.first < t->first || s.extent.end > t->end) {
        return true;
    }
    if (!t->has_values) {
        return blanks > 1 || (wide > row && s.extent.end != t->end) ||
               (!has_values && summarise(area, wide + 1).contents[SHEET_VALUE] > 0);
    }
    const bool has_names = !has_values && (c.words > c.alike || (c.periods > 1 && c.alike == 0));
    return has_names || blanks > BLANKS_MAX || (blanks > 1 && c.alike == 0);
}

size_t sheet_layout__end(struct sheet_area area, size_t row, const struct sheet_table *table)
{
    while (row < area.len) {
        const size_t wide = next_wide_row(area, row);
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

static struct sheet_side measure_side(struct sheet_area area)
{
    struct sheet_side side = { .rows = 0 };
    for (size_t row = 0; row < area.len; row++) {
        const struct sheet_extent extent = summarise(area, row).extent;
        if (extent.filled > 1) {
            side.top = side.rows == 0 ? row : side.top;
            side.first = side.rows++ == 0 ? extent.first : side.first;
            side.bottom = row;
            side.labels += area.rows[row].cells[extent.first].content == SHEET_WORDS;
        }
    }
    return side;
}

/* A box of totals is one column with several values, each of which stands right below its label. */
static bool is_box_of_totals(struct sheet_area area)
{
    size_t values = 0;
    struct row_summary above = { .merged = 0 };
    for (size_t row = 0; row < area.len; row++) {
        const struct row_summary s = summarise(area, row);
        const bool is_labelled = above.contents[SHEET_WORDS] > 0 &&
                                 above.extent.first == s.extent.first;
        if (s.extent.filled > 1 || (s.contents[SHEET_VALUE] > 0 && !is_labelled)) {
            return false;
        }
        values += s.contents[SHEET_VALUE];
        above = s;
    }
    return values > 1;
}

/* One table may have an empty column too. Two differ in their rows, or the right one has labels
 * and values of its own, or both have the same name for their first column. */
static bool are_two_tables(struct sheet_area area, size_t column)
{
    const struct sheet_side left = measure_side(
        (struct sheet_area){ area.rows, area.len, area.left, column });
    const struct sheet_side right = measure_side(
        (struct sheet_area){ area.rows, area.len, column, area.right });
    const struct sheet_area beside = { area.rows, area.len, column, area.right };
    if (left.rows > 1 && is_box_of_totals(beside)) {
        return true;
    }
    if (left.rows < 2 || right.rows < 2 || 4 * right.rows <= 3 * (right.bottom - right.top)) {
        return false;
    }
    if (right.top > left.top + 2 && right.rows > 2) {
        return summarise(beside, right.top).contents[SHEET_VALUE] == 0;
    }
    const bool has_same_name = slice_equal(area.rows[left.top].cells[left.first].text,
                                           area.rows[right.top].cells[right.first].text);
    if (2 * right.labels <= right.rows) {
        return has_same_name && 2 * left.labels <= left.rows;
    }
    return has_same_name || left.top != right.top || left.bottom != right.bottom ||
           (right.labels == right.rows && left.labels == left.rows &&
            summarise(beside, right.bottom).contents[SHEET_VALUE] > 0);
}

size_t sheet_layout__split(struct sheet_area area)
{
    bool is_used[SHEET_COLUMNS_MAX];
    size_t end = area.left;
    for (size_t row = 0; row < area.len; row++) {
        for (size_t i = area.left; i < area.right && i < area.rows[row].len; i++) {
            is_used[i] = (i < end && is_used[i]) || area.rows[row].cells[i].content != SHEET_EMPTY;
            end = i < end ? end : i + 1;
        }
    }
    size_t tries = 0;
    for (size_t i = area.left + 1; i + 1 < end && tries < SHEET_LOOKAHEAD; i++) {
        const bool is_gap = is_used[i - 1] && !is_used[i];
        tries += is_gap;
        if (is_gap && are_two_tables(area, i)) {
            return i;
        }
    }
    return 0;
}
