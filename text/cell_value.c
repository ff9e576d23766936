#include "text/cell_value.h"

#include "base/scan.h"
#include "base/utf8.h"
#include "text/date_cell.h"
#include "text/styled.h"

#include <ctype.h>
#include <inttypes.h>
#include <math.h>

#define DATE_BYTES_MAX 64
#define DIGITS "0123456789"

/* Moves the scratch text to the arena, unless it is the same as `known`. */
static struct slice keep(struct cell_reader *r, struct slice known)
{
    const struct slice text = buf_slice(&r->scratch);
    r->scratch.len = 0;
    if (slice_equal(text, known) || r->scratch.failed != SHOAL_OK) {
        return known;
    }
    const char *copy = arena_strndup(r->arena, text.data, text.len);
    if (copy == NULL) {
        r->scratch.failed = SHOAL_ENOMEM;
        return known;
    }
    return slice_make(copy, text.len);
}

/* Returns the text with ASCII for its full-width forms, or an empty one if it has no digit. Exports
 * write '12 and ="12" to keep a spreadsheet from changing a cell. */
static struct slice plain_digits(struct cell_reader *r, struct slice text)
{
    text = styled_without_struck(text);
    if (text.len > 0 && memchr(text.data, 0xEF, text.len) != NULL) {
        for (size_t at = 0; at < text.len;) {
            const struct utf8_step step = utf8_step(text.data + at, text.len - at);
            if (step.kind == UTF8_CHAR && step.code >= 0xFF01 && step.code <= 0xFF5E) {
                buf_append_char(&r->scratch, (char)(step.code - 0xFEE0));
            } else if (step.kind == UTF8_CHAR && step.code == 0xFFE5) {
                buf_append_str(&r->scratch, "¥");
            } else {
                buf_append(&r->scratch, text.data + at, step.len);
            }
            at += step.len;
        }
        text = keep(r, text);
    }
    for (size_t i = 0; i < text.len; i++) {
        if (isdigit((unsigned char)text.data[i])) {
            return text.data[0] == '=' || text.data[0] == '\'' ? line_strip(text, "='\"") : text;
        }
    }
    return slice_make("", 0);
}

/* --- numbers ---------------------------------------------------------------------------------- */

static struct slice unit_of(struct cell_reader *r, const struct quantity *n)
{
    if (n->currency.len == 0 || n->unit.len == 0) {
        return n->unit.len > 0 ? n->unit : n->currency;
    }
    buf_printf(&r->scratch, "%.*s %.*s", (int)n->currency.len, n->currency.data, (int)n->unit.len,
               n->unit.data);
    return keep(r, n->unit);
}

static void set_number(struct cell_reader *r, struct document_cell *cell, const struct quantity *n)
{
    number_print_exact(n, &r->scratch);
    cell->value = keep(r, n->digits);
}

/* Where people count in these, the decimal mark is a point. */
static bool implies_point(struct slice currency)
{
    return currency.len > 0 && line_is_one_of(currency, "$ US$ £ ¥ ₹");
}

static bool is_compact_date(struct slice text, struct date *out)
{
    return text.len == 8 && line_has_only(text, DIGITS) && date_next(text, 0, out);
}

static bool read_number(struct cell_reader *r, struct document_cell *cell, struct slice text,
                        struct notation *column)
{
    struct quantity n;
    struct date date;
    if (!number_parse(text, DECIMAL_UNKNOWN, &n)) {
        return false;
    }
    if (text.len > 2 && text.data[0] == '0' && line_has_only(text, DIGITS)) {
        return true; /* It is a code, and stays text. */
    }
    const bool has_comma = n.is_ambiguous && n.is_grouped;
    const bool is_compact = is_compact_date(text, &date);
    column->marks[has_comma && implies_point(n.currency) ? DECIMAL_POINT : n.mark]++;
    column->numbers++;
    column->compact_dates += is_compact;
    column->has_hundreds |= n.scale == 0 && n.digits.len > 1 && n.digits.len < 4;
    column->has_dollars |= slice_is(n.currency, "$");
    column->has_lone_comma |= has_comma;
    column->has_long_comma |= has_comma && n.digits.len > strlen("1,234");
    column->has_lone_point |= n.is_ambiguous && !has_comma;
    cell->type = CELL_NUMBER;
    cell->is_guessed = n.is_ambiguous || is_compact;
    cell->unit = unit_of(r, &n);
    set_number(r, cell, &n);
    return true;
}

static void settle_number(struct cell_reader *r, struct document_cell *cell, struct slice text,
                          const struct notation *column, const struct notation *table)
{
    const bool knows = column->marks[DECIMAL_POINT] + column->marks[DECIMAL_COMMA] > 0;
    const size_t points = (knows ? column : table)->marks[DECIMAL_POINT];
    const size_t commas = (knows ? column : table)->marks[DECIMAL_COMMA];
    const bool has_comma = commas == points ? column->has_lone_point && column->has_hundreds
                                            : commas > points;
    struct quantity n;
    if (number_parse(text, has_comma ? DECIMAL_COMMA : DECIMAL_POINT, &n)) {
        set_number(r, cell, &n);
        cell->is_guessed = n.is_ambiguous && (points > 0) == (commas > 0);
    }
}

/* --- dates and times -------------------------------------------------------------------------- */

struct clock_time {
    unsigned parts[3]; /* hours, minutes and seconds */
    size_t len;
};

/* Takes "9:30" or "136:30:15" off the front of the text. */
static bool take_clock(struct slice *rest, struct clock_time *out)
{
    *out = (struct clock_time){ .len = 0 };
    do {
        const size_t begin = out->len > 0;
        size_t at = begin;
        for (; at < rest->len && at < 5 && isdigit((unsigned char)rest->data[at]); at++) {
            out->parts[out->len] = 10 * out->parts[out->len] + (unsigned)(rest->data[at] - '0');
        }
        if (at == 0 || (begin > 0 && (at != 3 || out->parts[out->len] > 59))) {
            return false;
        }
        *rest = line_from(*rest, at);
    } while (++out->len < 3 && line_begins(*rest, ":"));
    return out->len > 1;
}

/* Returns what stands before a time of day. The time stays local; date_cell.h has its zone. */
static struct slice without_time(struct slice text, struct clock_time *time)
{
    const char *colon = memchr(text.data, ':', text.len);
    size_t at = colon == NULL ? 0 : (size_t)(colon - text.data);
    while (at > 0 && isdigit((unsigned char)text.data[at - 1])) {
        at--;
    }
    struct slice rest = line_from(text, at);
    const struct slice zone = date_cell_zone(text);
    if (at == 0 || !take_clock(&rest, time) || time->parts[0] > 23 ||
        line_strip(zone.len > 0 ? zone : rest, DIGITS " .:+-").len > strlen("CEST")) {
        time->len = 0;
        return text;
    }
    rest = line_strip(rest, DIGITS " .");
    const bool is_afternoon = line_begins(rest, "pm") || line_begins(rest, "p.m");
    if (is_afternoon || line_begins(rest, "am") || line_begins(rest, "a.m")) {
        time->parts[0] = time->parts[0] % 12 + (is_afternoon ? 12 : 0);
    }
    return line_strip(slice_make(text.data, at - 1), " ,");
}

/* A text as a date in each order. A key is 0 where it is none. */
struct date_readings {
    uint32_t keys[DATE_ORDERS];
    struct clock_time time;
    bool may_be_season, has_short_year;
};

static bool find_readings(struct slice text, struct date_readings *out)
{
    bool is_date = false;
    if (text.len < strlen("1/1/25") || text.len > DATE_BYTES_MAX) {
        return false;
    }
    text = without_time(text, &out->time);
    if (text.len == 0 ||
        (isalpha((unsigned char)text.data[0]) && !line_ends_with_any(text, DIGITS "."))) {
        return false;
    }
    const bool has_orders = text.len > 2 && isdigit((unsigned char)text.data[0]) &&
                            !line_has_only(slice_make(text.data, 3), DIGITS);
    for (enum date_order order = DATE_DAY_FIRST; order < DATE_ORDERS; order++) {
        struct date d;
        out->keys[order] = order > 0 && !has_orders      ? out->keys[0]
                           : date_parse(text, order, &d) ? date_key(&d)
                                                         : 0;
        is_date = is_date || out->keys[order] != 0;
    }
    size_t run = 0; /* of digits */
    for (size_t i = 0; i < text.len && run < 4; i++) {
        run = char_is_digit(text.data[i]) ? run + 1 : 0;
    }
    out->has_short_year = run < 4;
    out->may_be_season = text.len == strlen("2010-11") &&
                         line_has_only(slice_make(text.data, 4), DIGITS) &&
                         (out->keys[0] / 10000 + 1) % 100 == out->keys[0] / 100 % 100;
    return is_date;
}

/* Takes the order that the fewest dates speak against, and among equals the usual one. The cell is
 * guessed if another order gives another day, unless dates speak against that one alone. */
static void set_date(struct cell_reader *r, struct document_cell *cell,
                     const struct date_readings *d, const size_t *misfits, enum date_order usual)
{
    size_t best = usual;
    for (size_t i = 0; i < DATE_ORDERS; i++) {
        best = d->keys[best] == 0 || (d->keys[i] != 0 && misfits[i] < misfits[best]) ? i : best;
    }
    cell->is_guessed = false;
    for (size_t i = 0; i < DATE_ORDERS; i++) {
        cell->is_guessed |= d->keys[i] != 0 && d->keys[i] != d->keys[best] &&
                            (misfits[i] == 0 || misfits[best] > 0);
    }
    date_print_key(d->keys[best], &r->scratch);
    const unsigned *time = d->time.parts;
    if (d->time.len > 0 && d->keys[best] % 100 > 0 && time[0] + time[1] + time[2] > 0) {
        buf_printf(&r->scratch, "T%02u:%02u:%02u", time[0], time[1], time[2]);
    }
    cell->type = CELL_DATE;
    cell->value = keep(r, cell->text);
    cell->unit = slice_from_str(d->has_short_year ? DATE_CELL_SHORT_YEAR : "");
}

static bool read_date(struct cell_reader *r, struct document_cell *cell, struct slice text,
                      struct notation *column)
{
    static const size_t unknown[DATE_ORDERS] = { 0 };
    struct date_readings d;
    if (!find_readings(text, &d)) {
        return false;
    }
    for (size_t i = 0; i < DATE_ORDERS; i++) {
        column->misfits[i] += d.keys[i] == 0;
    }
    column->dates += !d.may_be_season;
    set_date(r, cell, &d, unknown, DATE_DAY_FIRST);
    cell->is_guessed |= d.may_be_season;
    return true;
}

/* "3:45" may as well be minutes and seconds. */
static void read_duration(struct cell_reader *r, struct document_cell *cell, struct slice text)
{
    struct clock_time t;
    if (!take_clock(&text, &t) || text.len > 0) {
        return;
    }
    const uint64_t seconds = 60 * t.parts[1] + t.parts[2];
    buf_printf(&r->scratch, "%u%014" PRIu64, t.parts[0], (seconds * 1000000000000 + 18) / 36);
    set_number(r, cell, &(struct quantity){ .digits = keep(r, text), .scale = -14 });
    cell->type = CELL_DURATION;
    cell->is_guessed = t.len == 2;
}

/* --- cells ------------------------------------------------------------------------------------ */

/* Returns false if what the file stores is not of the type that it says. */
static bool read_stored(struct cell_reader *r, struct document_cell *cell)
{
    struct quantity exact;
    struct quantity shown;
    if (cell->type == CELL_DATE) {
        return read_date(r, cell, cell->value, &(struct notation){ .dates = 0 });
    }
    if (!number_parse(cell->value, DECIMAL_POINT, &exact)) {
        return false;
    }
    if (cell->type == CELL_NUMBER && cell->unit.len == 0 && !slice_equal(cell->text, cell->value) &&
        number_parse(cell->text, DECIMAL_POINT, &shown)) {
        /* A format may show 1234567 as "$1,235k", and then "k" is not the unit of the value. */
        const bool is_scaled = exact.value != 0 && fabs(exact.value) >= 500 * fabs(shown.value);
        cell->unit = is_scaled ? number_find_currency(cell->text) : unit_of(r, &shown);
    }
    set_number(r, cell, &exact);
    return true;
}

void cell_value__read(struct cell_reader *r, struct document_cell *cell, struct notation *column)
{
    static const char *const truths[] = { "true", "false" };
    if (cell->type != CELL_TEXT && read_stored(r, cell)) {
        return;
    }
    *cell =
        (struct document_cell){ .column = cell->column, .text = cell->text, .label = cell->label };
    const struct slice text = plain_digits(r, cell->text);
    if (text.len > 0) {
        if (!read_number(r, cell, text, column) && !read_date(r, cell, text, column)) {
            read_duration(r, cell, text);
        }
    } else if (cell_value__is_nil(cell->text) ||
               (cell->text.len > 0 && styled_without_struck(cell->text).len == 0)) {
        cell->type = CELL_NIL;
    } else if (WORD_IS_AMONG(cell->text, truths)) {
        cell->type = CELL_BOOLEAN;
        cell->value = slice_from_str(line_begins(cell->text, "t") ? "1" : "0");
    }
}

void cell_value__pool(const struct notation *column, struct slice name, struct notation *table)
{
    /* A column with three decimals would show them in "418" too. Money and the years of a report
     * have them only for small prices. */
    const struct slice currency = number_find_currency(name);
    struct date year;
    const bool parts_thousands = column->has_lone_comma && column->marks[DECIMAL_COMMA] == 0 &&
                                 (column->has_hundreds || implies_point(currency) ||
                                  (column->has_long_comma &&
                                   (currency.len > 0 || date_find(name, &year))));
    table->marks[DECIMAL_POINT] += column->marks[DECIMAL_POINT] + parts_thousands;
    table->has_dollars |= column->has_dollars || slice_is(currency, "$");
    table->marks[DECIMAL_COMMA] += column->marks[DECIMAL_COMMA];
    for (size_t i = 0; i < DATE_ORDERS; i++) {
        table->misfits[i] += column->misfits[i];
    }
}

void cell_value__settle(struct cell_reader *r, struct document_cell *cell,
                        const struct notation *column, const struct notation *table)
{
    const struct slice text = plain_digits(r, cell->text);
    const bool knows_order = column->misfits[DATE_DAY_FIRST] + column->misfits[DATE_MONTH_FIRST] >
                             0;
    struct date_readings d;
    struct date compact;
    if (column->numbers > 1 && column->compact_dates == column->numbers &&
        is_compact_date(text, &compact)) {
        set_date(r, cell, &(struct date_readings){ .keys = { date_key(&compact) } }, table->misfits,
                 DATE_DAY_FIRST);
    } else if (cell->type == CELL_NUMBER) {
        settle_number(r, cell, text, column, table);
    } else if (cell->type != CELL_DATE || !find_readings(text, &d)) {
        return;
    } else if (d.may_be_season && column->dates == 0) {
        *cell = (struct document_cell){ .column = cell->column,
                                        .text = cell->text,
                                        .label = cell->label };
    } else {
        const bool is_american = table->has_dollars && memchr(text.data, '/', text.len) != NULL;
        set_date(r, cell, &d, (knows_order ? column : table)->misfits,
                 is_american ? DATE_MONTH_FIRST : DATE_DAY_FIRST);
    }
}

bool cell_value__is_nil(struct slice text)
{
    static const char *const words[] = { ".",  "..",   "...", "…",   "n/a",  "#n/a",
                                         "na", "n.a.", "nan", "nil", "null", "none" };
    return (text.len <= 4 && WORD_IS_AMONG(text, words)) ||
           (text.len > 0 && !isalnum((unsigned char)text.data[text.len - 1]) &&
            number_is_nil(text));
}

bool cell_value__is_date(struct slice text)
{
    struct date_readings d;
    return find_readings(styled_without_struck(text), &d);
}

double cell_value__number(const struct document_cell *cell)
{
    struct quantity n;
    const bool has_number = cell->type == CELL_NUMBER || cell->type == CELL_DURATION;
    return has_number && number_parse(cell->value, DECIMAL_POINT, &n) ? n.value : (double)NAN;
}
