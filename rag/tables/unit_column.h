/* Unit column: a column that names the unit of the amounts in another. A column of currencies is
 * not one, since the reader has given those to the cells (text/table_types.c).
 *
 *     Cable | Length | Unit
 *     Red   | 120    | m
 *     Blue  | 9000   | mm
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_TABLES_UNIT_COLUMN_H
#define SHOAL_RAG_TABLES_UNIT_COLUMN_H

#include "rag/tables/table.h"

#define UNIT_COLUMN_DOUBT "the amounts may be in different units"

/* Sets `unit_column` in the columns of amounts whose rows differ in their unit. */
void unit_column_find(struct table *t);
/* Returns whether a table of the document has such amounts. One that cannot be read may. */
bool unit_column_is_in(const struct document *d, struct arena *arena);

/* Returns a number that is equal for equal units, or 0 if no other column gives the cell one. */
static inline uint32_t unit_column_at(const struct table *t, size_t row, size_t column)
{
    const size_t units = t->columns[column].unit_column;
    return units == 0 ? 0 : t->columns[units].cells[row];
}

#endif
