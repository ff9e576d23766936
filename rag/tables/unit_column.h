/* Unit column: a column that names the unit of the amounts in another. A column of currencies is
 * one only for cells with a scale, since the reader has given it to others (text/table_types.c).
 *
 *     Cable | Length | Unit
 *     Red   | 120    | m
 *     Blue  | 9000   | mm
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_TABLES_UNIT_COLUMN_H
#define SHOAL_RAG_TABLES_UNIT_COLUMN_H

#include "rag/tables/table.h"
#include "rag/tables/unit.h"

#define UNIT_COLUMN_DOUBT "the amounts may be in different units"

/* Sets `unit_column` in the columns of amounts whose rows differ in their unit. Amounts convert
 * only if their column is named for what the units measure, since a price may be one for each unit.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err unit_column_find(struct table *t, struct arena *arena);
/* Returns whether a table of the document has such amounts, or cells whose numbers cannot be added
 * as they are written. One that cannot be read may. */
bool unit_column_is_in(const struct document *d, const struct clock *clock, struct arena *arena);
/* Returns the column that has the units or currencies of these amounts, or 0. */
size_t unit_column_of(const struct table *t, size_t column);

/* Returns a number that is equal for equal units, or 0 unless another column may have the unit. */
static inline uint32_t unit_column_unsure_id(const struct table *t, size_t row, size_t column)
{
    const struct typed_column *c = &t->columns[column];
    return c->unit_column == 0 || c->has_sure_units ? 0 : t->columns[c->unit_column].cells[row];
}

/* Returns the unit of the cell's own number, wherever it stands. */
static inline struct slice unit_column_written(const struct table *t, size_t row, size_t column)
{
    const struct typed_column *c = &t->columns[column];
    return c->has_sure_units ? table_cell(t, row, c->unit_column)->text
                             : table_unit(table_cell(t, row, column));
}

/* Returns that unit as in struct table_value. */
static inline uint32_t unit_column_written_id(const struct table *t, size_t row, size_t column)
{
    if (!t->columns[column].has_sure_units) {
        return table_cell(t, row, column)->unit;
    }
    const uint32_t id = table_unit_id(unit_column_written(t, row, column));
    return id != 0 ? id : TABLE_NO_UNIT;
}

/* Returns what brings the cell's number to the column's unit. It is 1 unless the units convert. */
static inline double unit_column_ratio(const struct table *t, size_t row, size_t column)
{
    const struct typed_column *c = &t->columns[column];
    return c->unit_ratios == NULL ? 1 : c->unit_ratios[t->columns[c->unit_column].cells[row]];
}

/* Returns the unit of that product, as in struct table_value. */
static inline uint32_t unit_column_id(const struct table *t, size_t row, size_t column)
{
    const struct typed_column *c = &t->columns[column];
    return c->unit_ratios != NULL ? table_unit_id(c->unit) : unit_column_written_id(t, row, column);
}

#endif
