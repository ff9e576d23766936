#include "rag/tables/column_dates.h"

#include "base/scope.h"
#include "text/date_cell.h"

#include <stdio.h>

#define STEP_YEARS_MAX 10 /* between the present and the future years of a column */
#define AHEAD_YEARS_MAX                                                                         \
    25                   /* A column that leads further, as one of births does, is in the past. \
                          */
#define SURE_YEARS_MAX 5 /* ahead, in a column without years of the last century */

static bool has_short_year(const struct table_value *v)
{
    return v->type == CELL_DATE && slice_is(table_unit(v), DATE_CELL_SHORT_YEAR);
}

static unsigned stored_year(const struct table_value *v)
{
    return table_date_key(table_exact(v)) / 10000;
}

/* Returns from 0 to 99 how far the next year with these two digits lies ahead. */
static unsigned years_ahead(const struct table_value *v, unsigned present_year)
{
    return (stored_year(v) % 100 + 100 - present_year % 100) % 100;
}

enum shoal_err column_dates_set_centuries(struct typed_column *c, unsigned present_year,
                                          struct arena *arena)
{
    struct table_value *end = c->values + c->values_len;
    bool is_used[100] = {};
    for (const struct table_value *v = c->values + 1; v < end; v++) {
        is_used[has_short_year(v) ? years_ahead(v, present_year) : 0] = true;
    }
    unsigned reach = 0;
    bool has_last_century = false;
    for (unsigned ahead = 1; ahead < 100; ahead++) {
        reach = is_used[ahead] && ahead - reach <= STEP_YEARS_MAX ? ahead : reach;
        has_last_century |= is_used[ahead] && ahead > reach && present_year % 100 + ahead < 100;
    }
    reach = reach > AHEAD_YEARS_MAX ? 0 : reach;
    for (struct table_value *v = c->values + 1; v < end; v++) {
        if (!has_short_year(v)) {
            continue;
        }
        const unsigned ahead = years_ahead(v, present_year);
        const struct slice stored = table_exact(v);
        char exact[DATE_CELL_BYTES_MAX];
        (void)snprintf(exact, sizeof(exact), "%u%s",
                       present_year + ahead - (ahead > reach ? 100 : 0),
                       stored.len > 4 ? stored.data + 4 : "");
        v->is_guessed |= ahead <= AHEAD_YEARS_MAX &&
                         ahead > (has_last_century || ahead > reach ? 0 : SURE_YEARS_MAX);
        TRY(table_value_set(v, slice_from_str(exact), SLICE_LIT(""), arena));
    }
    return SHOAL_OK;
}

enum shoal_err column_dates_apply_zones(struct typed_column *c, struct arena *arena)
{
    struct table_value *end = c->values + c->values_len;
    for (struct table_value *v = c->values + 1; c->type == CELL_DATE && v < end; v++) {
        const struct slice zone = date_cell_zone(v->text);
        char utc[DATE_CELL_BYTES_MAX];
        if (v->type != CELL_DATE || zone.len == 0) {
            continue;
        }
        const bool is_known = date_cell_to_utc(table_exact(v), zone, utc);
        const struct slice exact = is_known ? slice_from_str(utc) : table_exact(v);
        c->is_converted |= !slice_equal(exact, table_exact(v));
        TRY(table_value_set(v, exact, is_known ? SLICE_LIT("UTC") : zone, arena));
        c->unit = c->unit.len > 0 ? c->unit : table_unit(v);
        c->has_mixed_units |= !slice_equal(c->unit, table_unit(v));
    }
    for (struct table_value *v = c->values + 1; c->type == CELL_DATE && c->unit.len > 0 && v < end;
         v++) {
        if (v->type == CELL_DATE && v->unit == 0 && table_exact(v).len > strlen("2025-03-04")) {
            v->unit = TABLE_NO_UNIT;
            c->has_mixed_units = true;
        }
    }
    c->unit.len = c->has_mixed_units ? 0 : c->unit.len;
    return SHOAL_OK;
}
