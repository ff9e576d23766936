#include "rag/tables/unit_column.h"

#include "base/scan.h"

#include <ctype.h>

#define UNIT_BYTES_MAX 24
#define UNITS_MAX 64 /* values of a column that are read as units */

/* The last word of such a column's name, in the languages of questions. */
static const char names[] = "unit units uom measure einheit me";

/* Returns the last word of a text, with ASCII letters in lower case. */
static struct slice last_word(struct slice text, char out[UNIT_BYTES_MAX])
{
    text = line_strip(text, " .)]");
    size_t len = 0;
    while (len < text.len && len < UNIT_BYTES_MAX &&
           strchr(" _([/", text.data[text.len - len - 1]) == NULL) {
        len++;
    }
    for (size_t i = 0; i < len; i++) {
        out[i] = (char)tolower((unsigned char)text.data[text.len - len + i]);
    }
    return slice_make(out, len);
}

/* Capitals alone are more often a size, a grade or a country than a unit. */
static bool is_symbol(struct slice text)
{
    const bool is_capital = line_has_only(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") &&
                            !(text.len == 2 && strchr("BWG", text.data[1]) != NULL);
    return !is_capital && unit_read(line_strip(text, ".")).kind == UNIT_PHYSICAL;
}

enum unit_evidence { UNITS_NONE, UNITS_UNSURE, UNITS_SURE, UNITS_CURRENCIES };

/* The values must show it, or else the name. "Unit" may also head flats, as 1A, or departments. */
static enum unit_evidence find_units(const struct typed_column *c, bool is_behind_amount)
{
    char room[UNIT_BYTES_MAX];
    const size_t len = c->values_len - 1;
    const bool is_named = line_is_one_of(last_word(c->name, room), names);
    size_t symbols = 0;
    size_t currencies = 0;
    size_t words = 0;
    if (c->kind != COLUMN_TEXT || len < 2) {
        return UNITS_NONE;
    }
    for (size_t i = 1; i <= len; i++) {
        const struct slice text = c->values[i].text;
        const bool is_short = text.len > 0 && text.len <= UNIT_BYTES_MAX;
        const bool is_sampled = is_short && i <= UNITS_MAX;
        symbols += is_sampled && (is_named || is_behind_amount) && is_symbol(text);
        currencies += is_sampled && number_find_currency(text).len == text.len;
        words += is_short && !isdigit((unsigned char)text.data[0]) &&
                 !isdigit((unsigned char)text.data[text.len - 1]);
    }
    if (4 * currencies > len) {
        return UNITS_CURRENCIES;
    }
    if (is_named ? symbols > 0 : 2 * symbols > len) {
        return UNITS_SURE;
    }
    return is_named && words == len ? UNITS_UNSURE : UNITS_NONE;
}

static bool is_bare_amount(const struct typed_column *c)
{
    return c->kind == COLUMN_NUMBER && c->unit.len == 0 && !c->has_mixed_units &&
           c->unit_column == 0;
}

/* Returns whether the column is called what the unit measures, as "Cable length" is for metres. */
static bool is_measured_in(const struct typed_column *c, struct cell_unit unit)
{
    char room[UNIT_BYTES_MAX];
    return c->role == COLUMN_AMOUNT && unit.kind == UNIT_PHYSICAL &&
           line_is_one_of(last_word(c->name, room), unit.dimension.data);
}

static struct cell_unit unit_at(const struct typed_column *units, size_t value)
{
    return unit_read(line_strip(units->values[value].text, "."));
}

static enum shoal_err give_sure_units(struct table *t, size_t column, struct arena *arena)
{
    struct typed_column *c = &t->columns[column];
    const struct typed_column *units = &t->columns[c->unit_column];
    const struct cell_unit first = unit_at(units, 1);
    const bool is_measure = is_measured_in(c, first);
    bool converts = units->values_len <= UNITS_MAX && !c->has_scales;
    double *ratios = arena_array(arena, UNITS_MAX, sizeof(*ratios));
    TRY_ALLOC(ratios);
    ratios[0] = 1;
    for (size_t i = 1; i < units->values_len && converts; i++) {
        ratios[i] = unit_ratio(unit_at(units, i), first);
        converts = is_measure ? ratios[i] > 0 : ratios[i] == 1;
    }
    for (size_t row = 0; row < t->rows_len && converts; row++) {
        converts = units->cells[row] > 0 || c->cells[row] == 0 || t->is_total[row];
    }
    c->has_sure_units = true;
    c->has_mixed_units = !converts;
    c->unit_ratios = converts ? ratios : NULL;
    c->unit = converts ? units->values[1].text : SLICE_LIT("");
    return SHOAL_OK;
}

/* The units belong to the nearest amounts: left, right, further left and so on. They also belong to
 * further ones that they measure. */
enum shoal_err unit_column_find(struct table *t, struct arena *arena)
{
    for (size_t u = TABLE_LABEL; u < t->columns_len; u++) {
        const enum unit_evidence evidence = find_units(&t->columns[u],
                                                       is_bare_amount(&t->columns[u - 1]));
        bool is_nearest = true;
        for (size_t step = 2; evidence != UNITS_NONE && step < 2 * t->columns_len; step++) {
            const size_t at = step % 2 == 0 ? u - step / 2 : u + step / 2;
            struct typed_column *c = at < t->columns_len ? &t->columns[at] : NULL;
            if (c == NULL || c->unit_column != 0 ||
                !(evidence == UNITS_CURRENCIES
                      ? c->has_scales && (c->is_converted || !c->has_mixed_units)
                      : is_bare_amount(c)) ||
                !(is_nearest || is_measured_in(c, unit_at(&t->columns[u], 1)))) {
                continue;
            }
            c->unit_column = u;
            is_nearest = false;
            TRY(evidence == UNITS_UNSURE ? SHOAL_OK : give_sure_units(t, at, arena));
        }
    }
    return SHOAL_OK;
}

size_t unit_column_of(const struct table *t, size_t column)
{
    const struct typed_column *c = &t->columns[column];
    for (size_t u = TABLE_LABEL; u < t->columns_len && !c->has_sure_units; u++) {
        bool is_equal = t->columns[u].kind == COLUMN_TEXT && t->columns[u].filled > 0;
        for (size_t row = 0; row < t->rows_len && is_equal; row++) {
            const struct table_value *v = table_cell(t, row, column);
            is_equal = v->unit == 0 || slice_equal(table_unit(v), table_cell(t, row, u)->text);
        }
        if (is_equal) {
            return u;
        }
    }
    return c->has_sure_units ? c->unit_column : 0;
}

bool unit_column_is_in(const struct document *d, const struct clock *clock, struct arena *arena)
{
    bool is_in = false;
    for (uint32_t i = 0; i < d->blocks_len && !is_in; i++) {
        struct table t = { .columns_len = 0 };
        is_in = d->blocks[i].kind == BLOCK_TABLE && table_read(d, i, clock, arena, &t) != SHOAL_OK;
        for (size_t c = 0; c < t.columns_len && !is_in; c++) {
            const struct typed_column *column = &t.columns[c];
            is_in = column->unit_column != 0 || (column->kind == COLUMN_NUMBER &&
                                                 column->is_converted && column->shared_scale == 0);
        }
    }
    return is_in;
}
