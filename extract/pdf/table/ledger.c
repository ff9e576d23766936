#include "extract/pdf/table/ledger.h"

#include "base/scan.h"
#include "extract/pdf/pdf_segment.h"

#include <math.h>
#include <stdio.h>

#define TAIL_MAX 4       /* short rows behind the last total, such as the amount paid */
#define MOVED_MAX 5      /* columns that may change a balance at once */
#define CHANCE 200       /* An amount elsewhere agrees by chance in one of so many tables. */
#define DIGITS_OFF_MAX 2 /* A column whose sum is so far from a total is not meant by it. */
#define DISTINCT 100     /* An amount with three significant digits seldom agrees by chance. */

struct row_amounts {
    struct quantity of[LEDGER_COLUMNS];
    uint32_t has;   /* the set of these columns */
    bool is_called; /* a total */
};

static bool is_equal(double a, double b)
{
    return fabs(a - b) < 0.004;
}

static bool is_distinct(double value)
{
    double units = round(100 * fabs(value));
    while (units > 0 && fmod(units, 10) == 0) {
        units /= 10;
    }
    return units >= DISTINCT;
}

static bool read_amount(struct slice text, enum decimal_mark mark, struct quantity *out)
{
    return pdf_segment__has_digit(text) && number_parse(text, mark, out) &&
           !slice_is(out->unit, "%") && fabs(out->value) < 1e15 &&
           !number_names_total(out->currency);
}

void printed_amounts__add(struct printed_amounts *p, struct slice text, uint32_t key)
{
    struct quantity q;
    for (bool is_last = false; !is_last && text.len > 0;) {
        is_last = read_amount(text, DECIMAL_UNKNOWN, &q); /* as "1 200,50" is */
        if (is_last || read_amount(line_take(&text, ' '), DECIMAL_UNKNOWN, &q)) {
            p->list[p->count++ % PRINTED_MAX] = (struct printed_amount){ q.value, q.decimals, key };
        }
    }
}

/* --- the running balance ---------------------------------------------------------------------- */

static size_t balance_column(const struct ledger *l, const struct running_balance *b)
{
    return l->columns - 1 - (size_t)(b - l->balances) / 2;
}

/* Tries to add, subtract or leave out each column that has moved, the last ones first. */
static bool explain(struct running_balance *b, size_t end, double change, unsigned left)
{
    while (end > 0 && b->moved[end - 1] == 0) {
        end--;
    }
    if (end-- == 0 || left == 0) {
        return is_equal(change, 0);
    }
    uint32_t *const sets[] = { &b->added, &b->subtracted, &b->unused };
    const double parts[] = { b->moved[end], -b->moved[end], 0 };
    for (size_t i = 0; i < 3; i++) {
        if (explain(b, end, change - parts[i], left - 1)) {
            *sets[i] |= 1u << end;
            return true;
        }
    }
    return false;
}

static void follow(struct ledger *l, struct running_balance *b, const struct row_amounts *row)
{
    const size_t column = balance_column(l, b);
    const bool is_newest_first = (b - l->balances) % 2 == 1;
    for (size_t c = 0; c < column && !is_newest_first; c++) {
        b->moved[c] += row->of[c].value;
    }
    if (row->has >> column & 1) {
        const double change = row->of[column].value - b->value;
        b->is_broken = b->is_begun && !explain(b, column, change, MOVED_MAX);
        b->steps += b->is_begun && !is_equal(change, 0);
        b->value = row->of[column].value;
        b->is_begun = true;
        memset(b->moved, 0, sizeof(b->moved));
    }
    for (size_t c = 0; c < column && is_newest_first; c++) {
        b->moved[c] += row->of[c].value;
    }
}

static const struct running_balance *find_balance(const struct ledger *l)
{
    for (const struct running_balance *b = l->balances; b < l->balances + LEDGER_BALANCES; b++) {
        if (!b->is_broken && b->steps > 0) {
            return b;
        }
    }
    return NULL;
}

/* Only a lone column may go both ways, since another then tells debits from credits. */
uint32_t ledger__balances(const struct ledger *l)
{
    const struct running_balance *b = find_balance(l);
    const uint32_t used = b == NULL ? 0 : b->added | b->subtracted;
    bool is_whole = used != 0 && b->steps > 1 && (used & b->unused) == 0 &&
                    ((b->added & b->subtracted) == 0 || (used & (used - 1)) == 0);
    for (size_t c = 0; c < l->columns && is_whole && (b - l->balances) % 2 == 0; c++) {
        is_whole = (used >> c & 1) == 0 || b->moved[c] == 0;
    }
    return is_whole ? used : 0;
}

bool ledger__steps(const struct ledger *l, const struct printed_amounts *p, size_t from)
{
    const struct running_balance *b = find_balance(l);
    for (size_t i = from; b != NULL && b->value != 0 && i < p->count; i++) {
        struct running_balance next = *b;
        const double change = p->list[i % PRINTED_MAX].value - b->value;
        if ((b - l->balances) % 2 == 0) { /* The amount stands before its balance. */
            next.moved[balance_column(l, b)] = i > from ? p->list[(i - 1) % PRINTED_MAX].value : 0;
        }
        if (!is_equal(change, 0) && is_distinct(b->value + change) &&
            explain(&next, l->columns, change, MOVED_MAX)) {
            return true;
        }
    }
    return false;
}

bool ledger__carries(const struct ledger *l, const struct printed_amounts *p)
{
    const struct running_balance *b = find_balance(l);
    bool carries = false;
    for (size_t i = 0; i < p->count && i < PRINTED_MAX; i++) {
        const struct printed_amount a = p->list[i];
        carries |= is_distinct(a.value) &&
                   ((b != NULL && is_equal(a.value, b->value)) ||
                    (a.key < l->columns && is_equal(a.value, l->of[a.key].total)));
    }
    return carries;
}

/* --- totals ----------------------------------------------------------------------------------- */

enum { OF_SECTION, OF_ALL, OF_TOTAL_PLUS, OF_TOTAL_MINUS, OF_TOTALS_MINUS, SUMS };

/* Returns the columns in which the row has this sum. The parts of a named total may be rounded. */
static uint32_t find_agreeing(const struct ledger *l, const struct row_amounts *row, int kind)
{
    uint32_t hits = 0;
    int surplus = 0;
    bool is_telling = false;
    for (size_t i = 0; i < l->columns; i++) {
        const struct ledger_column *c = &l->of[i];
        const double sums[SUMS] = { c->section, c->all, c->total + c->section,
                                    c->total - c->section, c->before - c->total };
        const double value = row->of[i].value;
        const double error = fabs(value - sums[kind]);
        const double rounding = sqrt((double)l->open) * pow(10, -(double)row->of[i].decimals);
        if (value != 0 && (is_equal(error, 0) ||
                           (row->is_called && error < fabs(value) / 50 && error <= rounding))) {
            hits |= 1u << i;
            is_telling |= is_distinct(value) && (l->open != 1 || c->total != 0);
        }
        surplus += hits >> i & 1 ? 1 : -(value != 0 && value != c->last);
    }
    return row->is_called || (is_telling && surplus > 0) ? hits : 0;
}

static void set_difference(struct ledger *l, const struct quantity *printed, size_t column)
{
    const double sum = l->of[column].all;
    const int decimals = printed->decimals > 0 || sum != round(sum) ? 2 : 0;
    l->column = column;
    (void)snprintf(l->difference, sizeof(l->difference),
                   "the file prints a total of %.*f, but the rows add up to %.*f", decimals,
                   printed->value, decimals, sum);
}

/* Among several numbers, one below its largest part is rather an average. "1.726" may be either. */
static void take_total(struct ledger *l, const struct row_amounts *row, uint32_t hits, int kind)
{
    size_t covered = find_balance(l) != NULL ? 2 : 0; /* Rows may only state the balance. */
    for (size_t i = l->columns; i-- > 0;) {
        struct ledger_column *c = &l->of[i];
        const double value = row->of[i].value;
        const bool is_sum = hits == 0 ? fabs(value) > c->largest || row->has == 1u << i
                                      : fabs(value) > c->largest && kind <= OF_ALL && l->open > 0;
        if (row->is_called && value != 0 && (hits >> i & 1) == 0 && c->count > 0 && is_sum &&
            l->mismatch != MISMATCH_IN_ROW &&
            !(row->of[i].is_ambiguous && row->of[i].decimals > 0)) {
            l->mismatch = 2 * l->others > l->rows ? MISMATCH_NONE : MISMATCH_IN_ROW; /* a form */
            l->has_wrong_total = true;
            set_difference(l, &row->of[i], i);
        }
        covered += hits >> i & 1 ? c->open : 0;
        c->before = c->total;
        c->total = value;
        c->section = c->largest = 0;
        c->open = 0;
    }
    l->has_wrong_total |= covered < l->open || hits == 0;
    l->is_whole = kind != OF_SECTION || l->open == l->rows;
    l->open = l->tail = 0;
}

/* Returns the columns with an amount. A first row that has one twice may be the opening balance. */
static uint32_t take_record(struct ledger *l, const struct row_amounts *row, bool is_short)
{
    uint32_t moved = 0;
    for (size_t i = 0; i < l->columns; i++) {
        struct ledger_column *c = &l->of[i];
        c->last = row->of[i].value;
        c->all += c->last;
        c->gains += fmax(c->last, 0);
        c->section += c->last;
        c->largest = fmax(c->largest, fabs(c->last));
        c->count += c->last != 0;
        moved |=
            (uint32_t)(c->last != 0 && (l->rows > 0 || c->last != row->of[l->columns - 1].value))
            << i;
        c->open += row->has >> i & 1;
    }
    for (size_t i = 0; i < LEDGER_BALANCES && i / 2 + 1 < l->columns; i++) {
        if (!l->balances[i].is_broken) {
            follow(l, &l->balances[i], row);
        }
    }
    l->mismatch = is_short ? l->mismatch : MISMATCH_NONE; /* Its table went on. */
    l->extra = 0;
    l->rows++;
    l->open++;
    l->tail += is_short;
    return moved;
}

bool ledger__add_line(struct ledger *l, struct slice text)
{
    struct quantity q;
    struct slice rest = text;
    while (rest.len > 0 && !read_amount(rest, l->mark, &q)) {
        (void)line_take(&rest, ' ');
    }
    if (rest.len == 0 || q.value == 0 || l->open == 0 || l->mismatch != MISMATCH_NONE) {
        return false;
    }
    const bool is_called = number_names_total(slice_make(text.data, text.len - rest.len));
    double least = HUGE_VAL;
    for (size_t i = 0; i < l->columns; i++) {
        const double error = fabs(fabs(q.value) - fabs(l->of[i].section));
        if ((is_equal(error, 0) || is_equal(error, fabs(l->extra))) &&
            2 * l->of[i].count > l->rows && (is_called || (l->open > 1 && q.decimals > 0))) {
            struct row_amounts row = { .has = 0 };
            row.of[i] = q;
            take_total(l, &row, 1u << i, OF_SECTION);
            return true;
        }
        const double ratio = fabs(log10(fabs(l->of[i].section / q.value)));
        l->column = ratio < least ? i : l->column;
        least = fmin(ratio, least);
    }
    l->extra += q.value;
    set_difference(l, &q, l->column);
    l->mismatch = is_called && least < DIGITS_OFF_MAX ? MISMATCH_IN_TEXT : MISMATCH_NONE;
    return false;
}

struct ledger_row ledger__add_row(struct ledger *l, const struct slice *cells, bool is_bold)
{
    struct row_amounts row = { .has = 0 };
    struct slice words = SLICE_LIT("");
    size_t labels = 0;
    for (size_t c = 0; c < l->columns; c++) {
        if (read_amount(cells[c], l->mark, &row.of[c])) {
            row.has |= 1u << c;
            l->mark = row.of[c].mark != DECIMAL_UNKNOWN ? row.of[c].mark : l->mark;
            continue;
        }
        row.of[c] = (struct quantity){ .value = 0 };
        words = cells[c].len > 0 ? cells[c] : words;
        labels += cells[c].len > 0 && !number_is_nil(cells[c]);
        row.is_called |= number_names_total(cells[c]);
    }
    if (row.has == 0 || (row.is_called && l->rows == 0)) {
        const bool is_total = labels == 1 && ledger__add_line(l, words);
        l->others += labels > 1;
        l->has_first_title |= l->rows == 0;
        l->has_late_title |= l->rows > 0 && l->open == 0 && !is_total;
        return is_total ? (struct ledger_row){ LEDGER_SUM, UINT32_MAX }
                        : (struct ledger_row){ 2 * labels <= l->fullest ? LEDGER_FRAGMENT
                                                                        : LEDGER_RECORD,
                                               0 };
    }
    const size_t filled = labels + (size_t)__builtin_popcount(row.has);
    const bool is_short = labels < 2 && filled < l->fullest;
    row.is_called &= labels < 2 || filled < l->fullest;
    l->fullest = filled > l->fullest ? filled : l->fullest;
    uint32_t hits = 0;
    int best = OF_SECTION;
    for (int kind = 0; kind < SUMS && (row.is_called || is_short || is_bold); kind++) {
        const uint32_t own = find_agreeing(l, &row, kind);
        best = __builtin_popcount(own) > __builtin_popcount(hits) ? kind : best;
        hits = best == kind ? own : hits;
    }
    if (hits != 0 || row.is_called) {
        take_total(l, &row, hits, best);
        return (struct ledger_row){ row.is_called ? LEDGER_NAMED_SUM : LEDGER_SUM, UINT32_MAX };
    }
    const uint32_t moved = take_record(l, &row, is_short);
    const bool is_tail = l->open == l->tail && l->open < l->rows;
    return (struct ledger_row){ is_tail ? LEDGER_FRAGMENT : LEDGER_RECORD, moved };
}

static bool is_printed(const struct printed_amounts *p, uint32_t key, double sum)
{
    const size_t len = p->count < PRINTED_MAX ? p->count : PRINTED_MAX;
    for (const struct printed_amount *a = p->list; a < p->list + len; a++) {
        if (is_equal(fabs(a->value), fabs(sum)) && a->key != key &&
            fabs(sum) * pow(10, a->decimals) > CHANCE * (double)len) {
            return true;
        }
    }
    return false;
}

bool ledger__adds_up(const struct ledger *l, const struct printed_amounts *p, uint32_t key,
                     bool wants_whole)
{
    size_t covered = 0;
    bool has_sum = false;
    for (const struct ledger_column *c = l->of; c < l->of + l->columns; c++) {
        if (c->count > 0 &&
            (is_printed(p, key, c->all) ||
             (is_printed(p, key, c->gains) && is_printed(p, key, c->all - c->gains)))) {
            covered += c->count;
            has_sum |= c->count > 1;
        }
    }
    /* Rows under a title of their own may be another table, unless the first rows have one too. */
    const bool is_one = l->is_whole || (!wants_whole && (l->has_first_title || !l->has_late_title));
    return (has_sum && covered >= l->rows) ||
           (l->open < l->rows && l->open == l->tail && l->tail <= TAIL_MAX && is_one &&
            !l->has_wrong_total);
}
