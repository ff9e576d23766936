#include "text/table_totals.h"

#include "base/mem.h"
#include "base/scan.h"
#include "text/cell_value.h"

#include <math.h>

#define RUN_ROWS_MAX 200 /* that are added for one row, beside its section and the whole table */
#define FOOTER_ROWS_MAX 8
#define LABEL_BYTES_MAX 200
/* A sum agrees in so many digits by chance in few tables, and in hardly any. */
#define DIGITS_LIKELY 3
#define DIGITS_SURE 5

struct row_shape {
    double amounts[TOTALS_COLUMNS]; /* 0 where it has none */
    uint8_t digits[TOTALS_COLUMNS]; /* significant ones */
    uint8_t decimals[TOTALS_COLUMNS];
    bool has_amount[TOTALS_COLUMNS];
    size_t numbers;
    size_t labels;       /* cells that are no amounts or rates */
    size_t usual;        /* labels in the columns that most rows fill */
    bool has_key;        /* a date or an identifier */
    bool is_called;      /* "North Total", but also "Total Energies" */
    bool is_only_called; /* "Total" or "Total cost:" */
};

struct totals_search {
    struct table_totals *totals;
    const struct row_batch *batch;
    struct row_shape *shapes;
    size_t *filled;   /* cells of each column */
    size_t rows;      /* of data */
    size_t bold;      /* of these */
    size_t usual;     /* columns of labels that most rows fill */
    size_t end;       /* behind the last row of data */
    bool has_periods; /* Several columns are named by dates. */
    bool is_report;   /* Its rows are different things, and its totals may subtract. */
};

static bool is_measure(const struct document_column *column)
{
    return (column->type == CELL_NUMBER || column->type == CELL_DURATION) &&
           (column->role == COLUMN_AMOUNT || column->role == COLUMN_RATE);
}

static void read_amount(const struct document_cell *cell, size_t i, struct row_shape *out)
{
    const struct slice digits = line_strip(cell->value, "-0.");
    const char *point = memchr(cell->value.data, '.', cell->value.len);
    const size_t decimals = point == NULL
                                ? 0
                                : (size_t)(cell->value.data + cell->value.len - point) - 1;
    const size_t len = digits.len - (decimals > 0 && decimals < digits.len);
    out->has_amount[i] = true;
    out->amounts[i] = cell_value__number(cell);
    /* A long fraction comes from a division, and thirds add up by chance as small integers do. */
    out->digits[i] = (uint8_t)(decimals > 6 ? 2 : len < 9 ? len : 9);
    out->decimals[i] = (uint8_t)(decimals < 9 ? decimals : 9);
}

static void read_shape(const struct totals_search *s, const struct typed_row *row,
                       struct row_shape *out)
{
    const struct table_totals *t = s->totals;
    size_t next = 0;
    for (size_t i = 0; i < row->len; i++) {
        const struct document_cell *cell = &row->cells[i];
        const struct document_column *column = &s->batch->columns[cell->column];
        while (next < t->columns_len && t->columns[next] < cell->column) {
            next++;
        }
        if (is_measure(column) && cell->type == column->type) {
            out->numbers++;
            if (next < t->columns_len && t->columns[next] == cell->column) {
                read_amount(cell, next, out);
            }
            continue;
        }
        if (cell->type == CELL_NIL || slice_is(cell->text, TABLE_NO_RESULT) ||
            (i > 0 && slice_equal(cell->text, cell[-1].text) && out->is_called)) {
            continue;
        }
        if (out->labels++ < 3 && cell->type == CELL_TEXT && cell->text.len <= LABEL_BYTES_MAX &&
            number_names_total(cell->text)) {
            out->is_called = true;
            out->is_only_called |= memchr(cell->text.data, ' ', cell->text.len) == NULL ||
                                   line_ends_with_any(cell->text, ":");
        }
        const bool fits = column->type == CELL_TEXT || cell->type == column->type;
        out->usual += fits && 2 * s->filled[cell->column] > s->rows;
        out->has_key |= fits && column->type != CELL_TEXT;
    }
}

/* --- arithmetic ------------------------------------------------------------------------------- */

static void add_row(struct row_sum *sum, const struct row_shape *row)
{
    bool has_amount = false;
    for (size_t i = 0; i < TOTALS_COLUMNS; i++) {
        sum->amounts[i] += row->amounts[i];
        has_amount |= row->digits[i] > 0;
    }
    sum->rows += has_amount;
}

/* Returns in how many digits the row agrees with the sum. Columns often depend on each other, so a
 * further one counts as one digit. The parts of a row that is called a total may be rounded. */
static unsigned agreement(const struct totals_search *s, const struct row_shape *row,
                          const struct row_sum *sum)
{
    unsigned digits = 0;
    unsigned hits = 0;
    unsigned misses = 0;
    for (size_t i = 0; i < s->totals->columns_len; i++) {
        const double size = fabs(row->amounts[i]);
        const double error = fabs(row->amounts[i] - sum->amounts[i]);
        const bool is_rounded = row->is_called && error < size / 50 &&
                                error <= sqrt((double)sum->rows) * pow(10, -row->decimals[i]);
        if (size > 0 && (error <= 1e-10 * size || is_rounded)) {
            hits++;
            digits = row->digits[i] > digits ? row->digits[i] : digits;
        } else {
            misses += size > 0 && s->batch->columns[s->totals->columns[i]].role == COLUMN_AMOUNT;
        }
    }
    return hits > 0 && (row->is_called || (hits > misses && sum->rows > 1))
               ? digits + hits - 1 - (row->is_called ? 0 : misses)
               : 0;
}

/* Tries the runs of rows that end right above the row (step -1), or begin right below it (1). */
static unsigned find_run(const struct totals_search *s, size_t row, ptrdiff_t step)
{
    struct row_sum sum = { .rows = 0 };
    unsigned best = 0;
    size_t at = row + (size_t)step;
    for (size_t n = 0; n < RUN_ROWS_MAX && at < s->end; n++, at += (size_t)step) {
        if (step > 0 && (s->shapes[at].is_called || s->batch->rows[at].kind != ROW_DATA)) {
            break;
        }
        if (s->batch->rows[at].kind == ROW_DATA) {
            add_row(&sum, &s->shapes[at]);
            const unsigned digits = agreement(s, &s->shapes[row], &sum);
            best = digits > best && (sum.rows > 1 || digits >= DIGITS_LIKELY) ? digits : best;
        }
    }
    return best;
}

/* Returns the best agreement with any rows. A run that may begin anywhere has more chances. */
static unsigned find_sum(const struct totals_search *s, size_t row)
{
    const struct row_shape *shape = &s->shapes[row];
    const unsigned section = agreement(s, shape, &s->totals->section);
    const unsigned all = agreement(s, shape, &s->totals->all);
    const bool is_long = s->rows > RUN_ROWS_MAX || s->totals->all.rows > RUN_ROWS_MAX;
    const bool stands_out = shape->is_called ||
                            (s->batch->rows[row].is_bold && 2 * s->bold < s->rows);
    if (section > 0 || all > 0 || (is_long && !stands_out)) {
        return section > all ? section : all;
    }
    const unsigned above = find_run(s, row, -1);
    const unsigned digits = above > 0 ? above : find_run(s, row, 1);
    return stands_out ? digits : digits >= DIGITS_SURE ? digits - 1 : 0;
}

/* --- rows ------------------------------------------------------------------------------------- */

static void judge_row(const struct totals_search *s, size_t r)
{
    struct typed_row *row = &s->batch->rows[r];
    const struct row_shape *shape = &s->shapes[r];
    const bool is_last = s->batch->is_last && r + 1 == s->end;
    const bool is_bold = row->is_bold && 2 * s->bold < s->rows;
    const bool is_shorter = !s->is_report && r > 0 && shape->labels < 2 &&
                            (shape->numbers < shape[-1].numbers ||
                             (shape->is_called && shape[-1].labels > 1));
    const bool is_sparse = (shape->usual < s->usual || is_shorter) && !shape->has_key &&
                           (shape->labels < 3 || shape->is_called);
    const bool is_bare = s->usual > 0 && shape->labels == 0;
    const bool is_record = !is_sparse && !is_bold && !s->is_report &&
                           (shape->labels > 1 || shape->has_key);
    if (shape->numbers == 0 ? !shape->is_only_called || !is_sparse
                            : is_record && !shape->is_called && !is_last) {
        return;
    }
    const unsigned digits = find_sum(s, r);
    bool is_total;
    bool is_sure;
    if (shape->is_called) {
        const bool stands_out = is_sparse || is_bold || shape->is_only_called || is_last ||
                                (s->is_report && s->has_periods);
        const bool adds_up = digits >= (stands_out  ? 1
                                        : is_record ? DIGITS_SURE - 1
                                                    : 2) ||
                             (s->totals->section.rows > 1 &&
                              agreement(s, shape, &s->totals->section) > is_record);
        is_total = adds_up || (stands_out && !is_record && !shape->has_key);
        is_sure = adds_up ||
                  (s->is_report && is_total && (s->has_periods || shape->is_only_called)) ||
                  shape->numbers == 0 ||
                  (is_record && !shape->is_only_called && !is_last && digits < DIGITS_LIKELY);
    } else if (is_bare || is_bold) {
        is_total = digits > 0 || (is_bare && (is_last || s->is_report));
        is_sure = !is_total || digits > 1 || (digits > 0 && is_last) || s->is_report;
    } else {
        const unsigned weight = digits == 0 ? 0
                                            : digits + 2u * is_sparse + s->is_report +
                                                  (is_last && s->totals->all.rows > 2);
        is_total = weight >= DIGITS_SURE - (unsigned)is_sparse && !shape->has_key;
        is_sure = is_total || weight < DIGITS_LIKELY + (unsigned)!is_last || shape->has_key;
    }
    row->kind = is_total ? ROW_TOTAL : ROW_DATA;
    row->is_guessed |= !is_sure;
}

/* Short rows between a total and the table's end, such as tax and the amount due, are no records.
 */
static void mark_footer(const struct totals_search *s)
{
    struct typed_row *rows = s->batch->rows;
    size_t first = s->end;
    for (size_t r = s->end; r-- > 1 && r + FOOTER_ROWS_MAX >= s->end;) {
        const bool ends_records = rows[r].kind == ROW_TOTAL && !rows[r].is_guessed &&
                                  rows[r - 1].kind == ROW_DATA;
        size_t k = r + 1;
        while (ends_records && k < s->end && rows[k].len < rows[r - 1].len &&
               s->shapes[k].labels < 2 && !s->shapes[k].has_key) {
            k++;
        }
        first = ends_records && k == s->end ? r : first;
    }
    for (size_t r = first; r < s->end; r++) {
        if (s->shapes[r].numbers > 0) {
            rows[r].kind = ROW_TOTAL;
            rows[r].is_guessed = false;
        }
    }
}

/* Subtotals do not come alone, so one that has an ordinary name may add up by chance. */
static void doubt_lone_subtotal(const struct totals_search *s)
{
    struct typed_row *rows = s->batch->rows;
    size_t totals = 0;
    size_t r = 0;
    for (size_t i = 0; i < s->end; i++) {
        if (rows[i].kind == ROW_TOTAL && !rows[i].is_guessed) {
            totals++;
            r = i;
        }
    }
    const struct row_shape *shape = &s->shapes[r];
    if (totals != 1 || r < 2 || r + 1 == s->end || shape[1].numbers == 0 || shape->is_called ||
        shape->labels == 0 || rows[r].is_bold) {
        return;
    }
    struct row_sum pair = { .rows = 0 };
    add_row(&pair, shape - 1);
    add_row(&pair, shape - 2);
    rows[r].kind = agreement(s, shape, &pair) > 0 ? ROW_DATA : ROW_TOTAL;
    rows[r].is_guessed = true;
}

/* --- statistics ------------------------------------------------------------------------------- */

enum statistic { STAT_MEAN, STAT_DEVIATION, STAT_MAX, STAT_MIN, STAT_COUNT, STAT_MEDIAN, STATS };

/* Returns in how many digits an amount agrees with a statistic of the data before the row `end`, or
 * -1 if it differs. Records often repeat a value, so that counts as one digit at most. */
static double weigh_statistic(const struct totals_search *s, size_t end,
                              const struct row_shape *row, size_t i, enum statistic kind)
{
    const double x = row->amounts[i];
    const double step = pow(10, -row->decimals[i]);
    double of[STATS] = { [STAT_MAX] = -HUGE_VAL, [STAT_MIN] = HUGE_VAL };
    double rank = 0; /* from the middle */
    double equal = 0;
    unsigned digits = 0;
    for (size_t r = 0; r < end; r++) {
        const double y = s->shapes[r].amounts[i];
        if (s->batch->rows[r].kind == ROW_DATA && s->shapes[r].has_amount[i]) {
            const double distance = y - of[STAT_MEAN]; /* as in Welford's method */
            of[STAT_MEAN] += distance / ++of[STAT_COUNT];
            of[STAT_DEVIATION] += distance * (y - of[STAT_MEAN]);
            of[STAT_MAX] = fmax(of[STAT_MAX], y);
            of[STAT_MIN] = fmin(of[STAT_MIN], y);
            rank += (y < x) - (y > x);
            equal += y == x;
            digits = s->shapes[r].digits[i] > digits ? s->shapes[r].digits[i] : digits;
        }
    }
    if (of[STAT_COUNT] < 3) {
        return -1;
    }
    of[STAT_DEVIATION] = sqrt(of[STAT_DEVIATION] / (of[STAT_COUNT] - 1));
    of[STAT_MEDIAN] = fabs(rank) <= equal ? x : HUGE_VAL;
    const double error = fabs(x - of[kind]);
    const bool is_exact = error <= 1e-10 * fabs(x);
    const double spread = fmin(log10(1 + (of[STAT_MAX] - of[STAT_MIN]) / step),
                               fmax(digits, row->digits[i]) +
                                   (row->decimals[i] > 6 ? DIGITS_SURE : 0));
    if (kind > STAT_DEVIATION) {
        return !is_exact ? -1 : kind == STAT_MEDIAN || equal > 1 ? 0 : fmin(spread / 1.5, 1);
    }
    return is_exact ? spread + fmin(spread / 3, 0.5) : error <= 0.501 * step ? spread : -1;
}

/* Returns the weight of the first statistic, other than those in `found`, that all the row's
 * amounts are, or -1. */
static double find_statistic(const struct totals_search *s, size_t end, const struct row_shape *row,
                             unsigned *found)
{
    for (enum statistic kind = 0; kind < STATS; kind++) {
        double most = -1;
        double sum = 0;
        bool fits = (*found >> kind & 1) == 0;
        for (size_t i = 0; i < s->totals->columns_len && fits; i++) {
            if (row->has_amount[i]) {
                const double weight = weigh_statistic(s, end, row, i, kind);
                fits = weight >= 0;
                most = fmax(most, weight);
                sum += weight;
            }
        }
        if (fits && most >= 0) {
            *found |= 1u << kind;
            return kind == STAT_MEAN ? (most + sum) / 2 : most;
        }
    }
    return -1;
}

/* Finds the closing rows that each have another statistic of the rows above them. */
static void mark_statistics(const struct totals_search *s)
{
    struct typed_row *rows = s->batch->rows;
    for (size_t first = s->end > FOOTER_ROWS_MAX ? s->end - FOOTER_ROWS_MAX : 0; first < s->end;
         first++) {
        unsigned found = 0;
        double weight = 0;
        for (size_t r = first; r < s->end && weight >= 0; r++) {
            const struct row_shape *shape = &s->shapes[r];
            if (rows[r].kind != ROW_DATA || shape->numbers == 0) {
                continue;
            }
            const double more = shape->labels > 1 || shape->has_key
                                    ? -1
                                    : find_statistic(s, first, shape, &found);
            const bool stands_out = shape->usual < s->usual ||
                                    (rows[r].is_bold && 2 * s->bold < s->rows) ||
                                    (r > 0 && rows[r - 1].kind == ROW_TOTAL);
            weight = more < 0 ? -1 : weight + more + stands_out;
        }
        for (size_t r = first; r < s->end && weight >= DIGITS_LIKELY - 1; r++) {
            if (rows[r].kind == ROW_DATA && s->shapes[r].numbers > 0) {
                rows[r].kind = weight >= DIGITS_LIKELY ? ROW_TOTAL : ROW_DATA;
                rows[r].is_guessed = weight < DIGITS_SURE;
            }
        }
    }
}

/* --- columns ---------------------------------------------------------------------------------- */

/* Tells whether a column changes from row to row by the amounts of others, such as debit and
 * credit. `lag` is 1 for a list that has the newest row first. */
static bool is_balance(const struct totals_search *s, size_t column, size_t lag)
{
    size_t changes = 0;
    size_t hits[TOTALS_COLUMNS] = { 0 };
    size_t misses[TOTALS_COLUMNS] = { 0 };
    size_t digits = 0;
    for (size_t r = 1; r < s->end && r < RUN_ROWS_MAX; r++) {
        const struct row_shape *row = &s->shapes[r];
        const double change = fabs(row->amounts[column] - row[-1].amounts[column]);
        if (!row->has_amount[column] || !row[-1].has_amount[column] || row->is_called) {
            continue;
        }
        changes += change > 0;
        digits += change > 0 ? row->digits[column] : 0;
        for (size_t i = 0; i < s->totals->columns_len; i++) {
            const double size = i == column ? 0 : fabs((row - lag)->amounts[i]);
            (fabs(change - size) <= 1e-6 * size ? hits : misses)[i] += size > 0;
        }
    }
    size_t explained = 0;
    for (size_t i = 0; i < s->totals->columns_len; i++) {
        explained += hits[i] >= 4 * misses[i] ? hits[i] : 0;
    }
    return changes > 1 && digits > DIGITS_SURE && 5 * explained >= 4 * changes;
}

static void survey(struct totals_search *s)
{
    const struct row_batch *b = s->batch;
    struct table_totals *t = s->totals;
    for (size_t r = 0; r < b->len; r++) {
        if (b->rows[r].kind != ROW_DATA) {
            continue;
        }
        for (size_t i = 0; i < b->rows[r].len; i++) {
            s->filled[b->rows[r].cells[i].column] += b->rows[r].cells[i].type != CELL_NIL;
        }
        s->rows++;
        s->bold += b->rows[r].is_bold;
        s->end = r + 1;
    }
    const bool is_first = t->columns_len == 0;
    size_t periods = 0;
    for (uint32_t c = 0; c < b->columns_len; c++) {
        struct date date;
        if (!is_measure(&b->columns[c])) {
            s->usual += 2 * s->filled[c] > s->rows;
            continue;
        }
        periods += date_next(b->columns[c].name, 0, &date);
        if (is_first && t->columns_len < TOTALS_COLUMNS) {
            t->columns[t->columns_len++] = c;
        }
    }
    const bool has_stub = b->columns->name.len == 0 && b->columns[b->columns_len - 1].name.len > 0;
    s->has_periods = periods > 1;
    s->is_report = (s->has_periods || has_stub) && b->columns->type == CELL_TEXT && s->usual < 3;
}

enum shoal_err table_totals__find(struct table_totals *t, const struct row_batch *b)
{
    struct totals_search s = { .totals = t, .batch = b };
    s.shapes = mem_calloc(b->len + 1, sizeof(*s.shapes));
    s.filled = mem_calloc(b->columns_len, sizeof(*s.filled));
    if (s.shapes == NULL || s.filled == NULL) {
        mem_free(s.shapes);
        mem_free(s.filled);
        return SHOAL_ENOMEM;
    }
    const bool is_first = t->columns_len == 0;
    survey(&s);
    for (size_t r = 0; r < s.end; r++) {
        read_shape(&s, &b->rows[r], &s.shapes[r]);
    }
    for (size_t i = 0; is_first && i < t->columns_len; i++) {
        if (is_balance(&s, i, 0) || is_balance(&s, i, 1)) {
            b->columns[t->columns[i]].role = COLUMN_RATE;
        }
    }
    for (size_t r = 0; r < s.end && t->columns_len > 0; r++) {
        if (r > 0 && !slice_equal(b->rows[r].group, b->rows[r - 1].group)) {
            t->section = (struct row_sum){ .rows = 0 };
        }
        if (b->rows[r].kind == ROW_DATA) {
            judge_row(&s, r);
        }
        if (b->rows[r].kind == ROW_DATA) {
            add_row(&t->all, &s.shapes[r]);
            add_row(&t->section, &s.shapes[r]);
        } else {
            t->section = (struct row_sum){ .rows = 0 };
        }
    }
    if (b->is_last && !s.is_report) {
        mark_footer(&s);
    }
    if (is_first && b->is_last) {
        mark_statistics(&s);
    }
    if (!s.is_report) {
        doubt_lone_subtotal(&s);
    }
    mem_free(s.shapes);
    mem_free(s.filled);
    return SHOAL_OK;
}
