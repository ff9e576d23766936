#include "text/table_types.h"

#include "base/scan.h"
#include "text/cell_value.h"

#include <ctype.h>
#include <math.h>

#define DIGITS "0123456789"
#define CURRENCY_REACH 8    /* columns between an amount and its currency */
#define PHONE_DIGITS_MIN 10 /* behind a plus */
#define NAME_WORD_BYTES_MAX 12

/* Words in the name of a column whose numbers are no amounts. */
static const char code_words[] =
    "id no nr code zip plz phone sku isbn note notes nummer numero codigo version";
static const char rate_words[] = "per rate ratio percent percentage pct average avg mean median";

struct column_facts {
    struct notation notation;
    size_t types[CELL_TYPES];
    size_t codes, months, currencies;  /* texts such as "007", "May" and "EUR" */
    size_t integers;                   /* numbers that are digits alone */
    size_t rises, steps;               /* integers above the one before, and above it by one */
    double least, most, last, squares; /* of the integers */
    bool has_fractions;
    bool has_tenths, has_padding; /* numbers such as "1.1", and such as "1.10" */
    bool lacks_results;
    struct slice unit; /* the first that a number has */
    size_t with_unit, with_other_unit;
    size_t currency; /* the column that has the unit of this one, from 1; 0: none has */
    bool is_decided;
};

/* Words end where a capital follows a small letter too, as in "OrderID". */
static bool has_word(struct slice name, const char *words)
{
    char word[NAME_WORD_BYTES_MAX];
    size_t len = 0;
    for (size_t i = 0; i <= name.len; i++) {
        const unsigned char c = i < name.len ? (unsigned char)name.data[i] : ' ';
        const bool is_letter = isalpha(c) || c >= 0x80;
        if (!is_letter || (len > 0 && isupper(c) && islower((unsigned char)name.data[i - 1]))) {
            if (len > 0 && line_is_one_of(slice_make(word, len), words)) {
                return true;
            }
            len = 0;
        }
        if (is_letter && len < sizeof(word)) {
            word[len++] = (char)tolower(c);
        }
    }
    return false;
}

static bool has_char(struct slice text, char c)
{
    return text.len > 0 && memchr(text.data, c, text.len) != NULL;
}

/* --- columns ---------------------------------------------------------------------------------- */

static void count_cell(struct column_facts *f, const struct document_cell *cell)
{
    const struct slice text = cell->text;
    if (slice_is(text, TABLE_NO_RESULT)) {
        f->lacks_results = true;
        return;
    }
    f->types[cell->type]++;
    if (cell->type == CELL_TEXT && !f->is_decided) {
        f->codes += line_has_only(text, DIGITS);
        f->months += f->months + 2 >= f->types[CELL_TEXT] && date_month(line_strip(text, ".")) > 0;
        f->currencies += text.len <= 3 && number_find_currency(text).len == text.len;
    }
    if (cell->type != CELL_NUMBER) {
        return;
    }
    if (cell->unit.len > 0) {
        f->unit = f->unit.len > 0 || f->is_decided ? f->unit : cell->unit;
        *(slice_equal(f->unit, cell->unit) ? &f->with_unit : &f->with_other_unit) += 1;
    }
    f->has_fractions |= has_char(cell->value, '.') ||
                        (text.len > 3 && strchr(".,", text.data[text.len - 3]) != NULL);
    f->has_tenths |= text.len > 2 && text.data[text.len - 2] == '.';
    f->has_padding |= text.len > 3 && text.data[text.len - 3] == '.' &&
                      line_ends_with_any(text, "0");
    if (f->is_decided || has_char(cell->value, '.') || cell->unit.len > 0) {
        return;
    }
    const double n = cell_value__number(cell);
    const double last = f->last;
    f->steps += f->types[CELL_NUMBER] > 1 && n == last + 1;
    f->last = n;
    const bool is_dialled = text.len > PHONE_DIGITS_MIN && text.data[0] == '+' &&
                            line_has_only(line_from(text, 1), DIGITS);
    /* Scripts write "1001.0" in a column of integers that has gaps. */
    if (is_dialled || line_has_only(text, DIGITS) ||
        (n >= 0 && slice_is(line_from(text, cell->value.len), ".0"))) {
        f->codes += is_dialled || (text.len > 2 && text.data[0] == '0');
        f->rises += f->integers > 0 && n > last;
        f->least = f->integers++ == 0 ? n : fmin(f->least, n);
        f->most = fmax(f->most, n);
        f->squares += n * n;
    }
}

/* "Mass (kg)", "Speed [km/h]", "Fee in EUR", "Share %" */
static struct slice unit_in_name(struct slice name)
{
    if (has_char(name, '%')) {
        const char *sign = memchr(name.data, '%', name.len);
        const struct slice before = line_trim(slice_make(name.data, (size_t)(sign - name.data)));
        struct date year;
        if (!line_ends_with_any(before, DIGITS) || date_find(before, &year)) { /* not "VAT 19%" */
            return SLICE_LIT("%");
        }
    }
    size_t at = line_ends_with_any(name, ")]") ? name.len - 1 : 0;
    while (at > 0 && strchr("([ ", name.data[at - 1]) == NULL) {
        at--;
    }
    if (at > 0 && name.data[at - 1] != ' ') {
        const struct slice unit = slice_make(name.data + at, name.len - at - 1);
        const bool is_short = unit.len >= 2 && unit.len <= (has_char(unit, '/') ? 7 : 3);
        if (is_short && !isdigit((unsigned char)unit.data[0])) {
            return unit;
        }
    }
    return number_find_currency(name);
}

/* Numbers that are given out count up, or lie close together, or are long and equally long. */
static bool are_identifiers(const struct column_facts *f, struct slice name, bool is_first)
{
    const size_t n = f->integers;
    const double digits = floor(log10(f->most + 0.5)) + 1;
    if (f->codes > 0 || (has_word(name, code_words) && !has_word(name, "of de"))) {
        return true;
    }
    if (digits >= 5 && f->types[CELL_TEXT] >= 10 && 5 * f->types[CELL_TEXT] > n) {
        return true; /* Some codes have letters too. */
    }
    if (n < 2 || f->least == f->most) {
        return digits >= 10;
    }
    if (n >= 7 && f->least == 1 && f->most == (double)n &&
        6 * f->squares == f->most * (f->most + 1) * (2 * f->most + 1)) {
        return true; /* They are 1 to n in some order, as ranks are. Fewer may be so by chance. */
    }
    if (is_first && (f->rises + 1 == n || 2 * f->steps >= n)) {
        return true;
    }
    if (f->least >= pow(10, digits - 1) && digits >= (is_first ? 4 : 10)) {
        return true;
    }
    return f->least >= 1000 && n > 2 && f->most - f->least <= fmin(4 * (double)n, f->least) &&
           (f->most - f->least < f->least / 20 || 4 * f->steps > n);
}

static enum column_role find_role(const struct column_facts *f,
                                  const struct document_column *column, bool is_first, size_t rows)
{
    struct date date;
    if (column->type == CELL_TEXT && f->codes > 0 && 2 * f->codes > f->types[CELL_TEXT]) {
        return COLUMN_IDENTIFIER;
    }
    if (column->type != CELL_NUMBER) {
        const bool has_months = column->type == CELL_TEXT && 2 * f->months > f->types[CELL_TEXT];
        return column->type == CELL_DATE || has_months ? COLUMN_PERIOD : COLUMN_AMOUNT;
    }
    if (has_char(column->unit, '%') || has_char(column->unit, '/') ||
        has_word(column->name, rate_words)) {
        return COLUMN_RATE;
    }
    if (f->last > 1000 && (f->last < 1700 || f->last > 2099) && f->steps > 2 &&
        3 * f->steps >= 2 * f->types[CELL_NUMBER]) {
        return COLUMN_IDENTIFIER; /* They count up, however they are shown. */
    }
    if (f->has_tenths && f->has_padding && column->unit.len == 0 &&
        has_word(column->name, code_words)) {
        return COLUMN_IDENTIFIER; /* Amounts would all be padded, or none. */
    }
    if (f->integers < f->types[CELL_NUMBER] || f->integers == 0 || column->unit.len > 0 ||
        date_find(column->name, &date)) {
        return has_word(column->name, "note notes") && column->name.len <= strlen("notes")
                   ? COLUMN_IDENTIFIER
                   : COLUMN_AMOUNT;
    }
    if (!is_first && f->least == f->most && f->most <= 2099 && fmod(f->most, 100) == 0 &&
        2 * f->integers < rows && !has_word(column->name, code_words)) {
        return COLUMN_AMOUNT; /* A credit of 2000 now and then is no year. */
    }
    if (f->least >= (is_first ? 1700 : 1900) && f->most <= 2099 &&
        !has_word(column->name, code_words)) {
        return COLUMN_PERIOD;
    }
    if (f->least >= 1 && f->most <= 12 && !has_char(column->name, ' ') &&
        has_word(column->name, "month monat mois mes")) {
        return COLUMN_PERIOD;
    }
    return are_identifiers(f, column->name, is_first) ? COLUMN_IDENTIFIER : COLUMN_AMOUNT;
}

static enum shoal_err decide_column(struct table_types *t, const struct row_batch *b, size_t c)
{
    struct column_facts *f = &t->facts[c];
    struct document_column *column = &b->columns[c];
    if (!f->is_decided && f->unit.len > 0) {
        f->unit.data = arena_strndup(t->arena, f->unit.data, f->unit.len);
        if (f->unit.data == NULL) {
            return SHOAL_ENOMEM;
        }
    }
    if (!f->is_decided) {
        enum cell_type best = CELL_NUMBER;
        for (enum cell_type type = CELL_DATE; type < CELL_NIL; type++) {
            best = f->types[type] > f->types[best] ? type : best;
        }
        const bool has_codes = f->codes > 0 && f->types[CELL_TEXT] >= f->codes &&
                               f->integers == f->types[best];
        column->type = (f->types[best] > 0 || f->lacks_results) &&
                               f->types[best] >= f->types[CELL_TEXT] && !has_codes
                           ? best
                           : CELL_TEXT;
    }
    if (column->type == CELL_NUMBER) {
        /* A report has the currency only in its first and last rows. */
        const bool is_shared = f->with_other_unit == 0 && (f->with_unit == f->types[CELL_NUMBER] ||
                                                           number_has_currency(f->unit));
        column->unit = is_shared ? f->unit : unit_in_name(column->name);
    }
    if (!f->is_decided) {
        column->role = find_role(f, column, c == 0, b->len);
        f->is_decided = f->types[column->type] > 0;
    }
    t->lacks_labels |= f->lacks_results &&
                       (column->type == CELL_TEXT || column->role == COLUMN_IDENTIFIER);
    return SHOAL_OK;
}

/* A column of currencies is about the nearest amounts, and about others that have cents. */
static void link_currency(struct table_types *t, const struct row_batch *b, size_t currency)
{
    bool is_nearest = true;
    for (size_t i = 2; i < 2 * CURRENCY_REACH; i++) {
        const size_t c = i % 2 == 0 ? currency - i / 2 : currency + i / 2;
        if (c >= b->columns_len || b->columns[c].type != CELL_NUMBER ||
            b->columns[c].role != COLUMN_AMOUNT) {
            continue;
        }
        struct column_facts *f = &t->facts[c];
        if (b->columns[c].unit.len == 0 && (is_nearest || (f->has_fractions && f->currency == 0))) {
            f->currency = currency + 1;
        }
        is_nearest = false;
    }
}

/* --- cells ------------------------------------------------------------------------------------ */

static size_t count_typed(const struct typed_row *row)
{
    return row->kind == ROW_DATA || row->kind == ROW_TOTAL ? row->len : 0;
}

static enum shoal_err read_cells(struct table_types *t, const struct row_batch *b,
                                 struct arena *arena)
{
    struct cell_reader reader = { .arena = arena };
    struct notation table = { .dates = 0 };
    buf_init(&reader.scratch, DOCUMENT_BYTES_MAX);
    for (size_t r = 0; r < b->len; r++) {
        for (size_t i = 0; i < count_typed(&b->rows[r]); i++) {
            struct document_cell *cell = &b->rows[r].cells[i];
            assert(cell->column < b->columns_len);
            cell_value__read(&reader, cell, &t->facts[cell->column].notation);
        }
    }
    for (size_t c = 0; c < b->columns_len; c++) {
        cell_value__pool(&t->facts[c].notation, b->columns[c].name, &table);
    }
    for (size_t r = 0; r < b->len; r++) {
        for (size_t i = 0; i < count_typed(&b->rows[r]); i++) {
            struct document_cell *cell = &b->rows[r].cells[i];
            if (cell->is_guessed) {
                cell_value__settle(&reader, cell, &t->facts[cell->column].notation, &table);
            }
            count_cell(&t->facts[cell->column], cell);
        }
    }
    const enum shoal_err rc = reader.scratch.failed;
    buf_release(&reader.scratch);
    return rc;
}

/* Among texts "NA" is a name, and among codes "120" is one more. */
static void fit_to_columns(const struct table_types *t, const struct row_batch *b,
                           struct typed_row *row)
{
    for (size_t i = 0; i < count_typed(row); i++) {
        struct document_cell *cell = &row->cells[i];
        const struct document_column *column = &b->columns[cell->column];
        const size_t currency = t->facts[cell->column].currency;
        if (column->type == CELL_TEXT &&
            (cell->type == CELL_NIL ? !number_is_nil(cell->text)
                                    : column->role == COLUMN_IDENTIFIER)) {
            *cell = (struct document_cell){ .column = cell->column,
                                            .text = cell->text,
                                            .label = cell->label };
        }
        /* An amount that is merged over rows counts once, though it may be meant for each. In the
         * first column it rather names them. */
        if (row->is_carried != NULL && row->is_carried[i] && column->role == COLUMN_AMOUNT &&
            cell->type == column->type &&
            (cell->type == CELL_NUMBER || cell->type == CELL_DURATION)) {
            const struct document_cell unread = { .column = cell->column,
                                                  .text = cell->text,
                                                  .label = cell->label };
            *cell = cell->column > 0 ? unread : *cell;
            cell->is_guessed = true;
        }
        if (currency == 0 || cell->type != CELL_NUMBER || cell->unit.len > 0) {
            continue;
        }
        for (size_t k = i > CURRENCY_REACH ? i - CURRENCY_REACH : 0;
             k < row->len && k < i + CURRENCY_REACH; k++) {
            cell->unit = row->cells[k].column + 1 == currency ? row->cells[k].text : cell->unit;
        }
    }
}

enum shoal_err table_types_batch(struct table_types *t, const struct row_batch *b,
                                 struct arena *arena)
{
    if (b->columns_len == 0) {
        return SHOAL_OK;
    }
    if (t->facts_len < b->columns_len) {
        struct column_facts *facts = arena_array(t->arena, t->facts_len + b->columns_len,
                                                 sizeof(*facts));
        TRY_ALLOC(facts);
        for (size_t c = 0; c < t->facts_len; c++) {
            facts[c] = t->facts[c];
        }
        t->facts = facts;
        t->facts_len += b->columns_len;
    }
    TRY(read_cells(t, b, arena));
    for (size_t c = 0; c < b->columns_len; c++) {
        TRY(decide_column(t, b, c));
    }
    for (size_t c = 0; c < b->columns_len; c++) {
        if (b->columns[c].type == CELL_TEXT &&
            4 * t->facts[c].currencies > t->facts[c].types[CELL_TEXT]) {
            link_currency(t, b, c);
        }
    }
    for (size_t r = 0; r < b->len; r++) {
        fit_to_columns(t, b, &b->rows[r]);
    }
    return table_totals__find(&t->totals, b);
}

enum shoal_err table_types_infer(struct document *d, uint32_t table, struct arena *arena)
{
    const struct block *block = &d->blocks[table];
    uint32_t end = table + 1;
    assert(block->kind == BLOCK_TABLE);
    if (block->len == 0) {
        return SHOAL_OK;
    }
    while (end < d->blocks_len && d->blocks[end].parent == table) {
        end++;
    }
    struct block *rows = &d->blocks[table + 1];
    struct row_batch b = { .columns = &d->columns[block->first],
                           .columns_len = block->len,
                           .len = end - table - 1,
                           .is_last = true };
    b.rows = arena_array(arena, b.len, sizeof(*b.rows));
    if (b.rows == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < b.len; i++) {
        b.rows[i].kind = ROW_HEAD; /* A caption is passed over as a head is. */
        if (rows[i].kind == BLOCK_ROW && rows[i].len > 0) {
            b.rows[i] = (struct typed_row){ .cells = &d->cells[rows[i].first],
                                            .len = rows[i].len,
                                            .kind = rows[i].number,
                                            .group = rows[i].name };
        }
    }
    const enum shoal_err rc = table_types_batch(&(struct table_types){ .arena = arena }, &b, arena);
    for (size_t i = 0; i < b.len; i++) {
        if (b.rows[i].len > 0) {
            rows[i].number = b.rows[i].kind;
            rows[i].is_guessed |= b.rows[i].is_guessed;
        }
    }
    return rc;
}
