#include "text/parse/table_head.h"

#include "base/scan.h"
#include "text/date.h"
#include "text/number.h"

static bool has_date(struct slice cell)
{
    struct date date;
    return date_next(cell, 0, &date);
}

/* A number, but neither a year nor a unit such as "$'000" or "£000". */
static bool is_value(struct slice cell)
{
    struct quantity n;
    if (!number_parse(cell, DECIMAL_UNKNOWN, &n)) {
        return number_is_nil(cell);
    }
    const bool is_plain = !n.is_grouped && n.decimals == 0 && n.currency.len == 0 &&
                          !slice_is(n.unit, "%");
    const bool is_thousands = n.value == 0 && memmem(cell.data, cell.len, "000", 3) != NULL;
    return !(is_plain && n.value > 0 && has_date(cell)) && !is_thousands;
}

static bool is_unit(struct slice cell)
{
    return number_has_currency(cell) || cell.data[0] == '(' || cell.data[0] == '%';
}

static bool is_filled(struct slice cell)
{
    return cell.len > 0;
}

/* Counts the cells of a row, the first one aside, that pass the test. */
static size_t count(const struct table_sample *s, size_t row, bool (*test)(struct slice))
{
    size_t n = 0;
    for (size_t i = 1; i < s->width; i++) {
        n += s->cells[row][i].len > 0 && test(s->cells[row][i]);
    }
    return n;
}

/* --- which rows ----------------------------------------------------------------------------- */

static bool is_bare_value(struct slice cell)
{
    struct quantity n;
    return is_value(cell) && !(number_parse(cell, DECIMAL_UNKNOWN, &n) && n.unit.len > 3);
}

/* "5 years" among other names is one too. */
static bool has_values(const struct table_sample *s, size_t row)
{
    const size_t values = count(s, row, is_value);
    return count(s, row, is_bare_value) > 0 ||
           (values > 0 && 2 * values >= count(s, row, is_filled));
}

/* Returns whether the first rows give each column a name, and no two neighbours the same. */
static bool names_all(const struct table_sample *s, size_t rows)
{
    for (size_t i = 1; i < s->width; i++) {
        bool is_named = false;
        for (size_t r = 0; r < rows; r++) {
            const struct slice cell = s->cells[r][i];
            is_named = is_named ||
                       (cell.len > 0 && (i == 1 || !slice_equal(cell, s->cells[r][i - 1])));
        }
        if (!is_named) {
            return false;
        }
    }
    return rows > 0;
}

/* Counts the labels of a row that stand above numbers and nothing else, from row `body` on. */
static size_t count_over_numbers(const struct table_sample *s, size_t row, size_t body)
{
    size_t n = 0;
    for (size_t i = 1; i < s->width; i++) {
        size_t values = 0;
        size_t others = 0;
        for (size_t r = body; r < s->rows; r++) {
            const struct slice cell = s->cells[r][i];
            values += is_value(cell);
            others += cell.len > 0 && !is_value(cell);
        }
        /* Two columns may be names and their values, of which one is a number by chance. */
        n += s->cells[row][i].len > 0 && values > 2 * others && values > (s->width == 2);
    }
    return n;
}

static size_t count_head_rows(const struct table_sample *s, size_t body)
{
    size_t rows = s->marked;
    for (size_t r = rows; r < body && r < TABLE_HEAD_ROWS_MAX; r++) {
        const size_t filled = count(s, r, is_filled);
        if (filled == 0) {
            continue; /* It is a title if a row of the head follows, and else it names a group. */
        }
        const bool has_no_label = s->cells[r][0].len == 0;
        const size_t over_numbers = count_over_numbers(s, r, body);
        const bool names_numbers = rows == 0 ? over_numbers > 0 : 2 * over_numbers > filled;
        const bool fits = names_all(s, rows)
                              ? names_numbers && (has_no_label || count(s, r, is_unit) == filled)
                              : names_numbers || has_no_label;
        if (!fits) {
            break;
        }
        rows = r + 1;
    }
    return rows;
}

/* --- which columns -------------------------------------------------------------------------- */

/* Two labels over six columns take three each, if each stands above one of its three. */
static bool spread_evenly(const struct table_sample *s, size_t row, size_t labels, uint8_t *source)
{
    const size_t each = (s->width - 1) / labels;
    uint8_t places[TABLE_SAMPLE_COLUMNS] = { 0 };
    size_t seen = 0;
    if (labels < 2 || each * labels != s->width - 1) {
        return false;
    }
    for (size_t i = 1; i < s->width; i++) {
        if (s->cells[row][i].len > 0) {
            if ((i - 1) / each != seen) {
                return false;
            }
            places[seen++] = (uint8_t)i;
        }
    }
    for (size_t i = 1; i < s->width; i++) {
        source[i] = places[(i - 1) / each];
    }
    return true;
}

/* A label reaches to the right and then to the left, as far as the names in row `names` are of one
 * kind. So "Year ended" covers "2019" and "2018", but not "Change". */
static void spread_sideways(const struct table_sample *s, size_t row, size_t names, uint8_t *source)
{
    const struct slice *cells = s->cells[row];
    const struct slice *below = s->cells[names];
    for (size_t i = 2; i < s->width; i++) {
        if (cells[i].len == 0 && cells[source[i - 1]].len > 0 && below[i].len > 0 &&
            has_date(below[i]) == has_date(below[i - 1])) {
            source[i] = source[i - 1];
        }
    }
    for (size_t i = s->width - 2; i >= 1; i--) {
        if (cells[source[i]].len == 0 && below[i].len > 0 &&
            has_date(below[i]) == has_date(below[i + 1])) {
            source[i] = source[i + 1];
        }
    }
}

/* Labels that are all alike tell no columns apart. They are lines of wrapped names. */
static bool are_alike(const struct table_sample *s, size_t row)
{
    struct slice first = { NULL, 0 };
    for (size_t i = 1; i < s->width; i++) {
        const struct slice cell = s->cells[row][i];
        if (cell.len > 0 && first.len > 0 && !slice_equal(cell, first)) {
            return false;
        }
        first = first.len > 0 ? first : cell;
    }
    return true;
}

static void lay_out_row(const struct table_sample *s, size_t row, size_t names,
                        struct table_head *out)
{
    uint8_t *source = out->row[row].source;
    const size_t labels = count(s, row, is_filled);
    for (size_t i = 0; i < s->width; i++) {
        source[i] = (uint8_t)i;
    }
    if (labels == 0 || labels >= count(s, names, is_filled) || (labels > 1 && are_alike(s, row))) {
        out->row[row].is_caption = labels == 0;
        return;
    }
    if (!spread_evenly(s, row, labels, source)) {
        spread_sideways(s, row, names, source);
    }
    bool covers_all = labels == 1;
    for (size_t i = 1; i < s->width; i++) {
        covers_all = covers_all &&
                     (s->cells[names][i].len == 0 || s->cells[row][source[i]].len > 0);
    }
    out->row[row].is_caption = covers_all;
}

void table_head__find(const struct table_sample *s, struct table_head *out)
{
    size_t body = s->marked;
    *out = (struct table_head){ .rows = 0 };
    while (body < s->rows && !has_values(s, body)) {
        body++;
    }
    out->has_numbers = body < s->rows;
    if (!out->has_numbers || s->marked > TABLE_HEAD_ROWS_MAX) {
        return;
    }
    const size_t rows = count_head_rows(s, body);
    size_t names = 0; /* the row with the most labels */
    for (size_t r = 0; r < rows; r++) {
        names = count(s, r, is_filled) > count(s, names, is_filled) ? r : names;
        out->has_periods = out->has_periods || count(s, r, has_date) > 1;
    }
    out->rows = rows > s->marked ? rows : 0;
    for (size_t r = 0; r < out->rows; r++) {
        lay_out_row(s, r, names, out);
    }
}
