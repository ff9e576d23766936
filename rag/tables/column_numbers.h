/* Column numbers: gives the numbers of a column their true values. Cells are stored as bare numbers
 * with the word beside them, and only the whole column tells what such a word means.
 *
 *     $900K, $1.2M    900000 and 1200000 in $
 *     2 kg, 500 g     2 and 0.5 in kg, the unit of the column's name or else of its first cell
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_TABLES_COLUMN_NUMBERS_H
#define SHOAL_RAG_TABLES_COLUMN_NUMBERS_H

#include "rag/tables/table.h"

/* Changes the exact values and the units, and what the column says of them. Cells that do
 * not convert keep theirs. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err column_numbers_convert(struct typed_column *c, struct slice caption,
                                                       struct arena *arena);

/* Returns the unit in which a finished column meets another: that of its cells, or else what its
 * name has in brackets, as "Depth (m)". It is empty if there is none. */
struct slice column_numbers_unit(const struct typed_column *c);

#endif
