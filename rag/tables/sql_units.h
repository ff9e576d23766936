/* SQL units: keeps a query from sorting, comparing or adding numbers in different units.
 *
 * The numbers of a column have one unit unless that is impossible, as with $ and €. The query's
 * text tells whether it keeps such units apart. If it does not, and its run has read two of them,
 * it is refused. Where units do convert, between two columns or by a column of units, the text is
 * changed.
 *
 * Private to sql.c. Threads: that of the sandbox. */
#ifndef SHOAL_RAG_TABLES_SQL_UNITS_H
#define SHOAL_RAG_TABLES_SQL_UNITS_H

#include "rag/tables/sql_table.h"

/* Adds the function that a changed query calls. Returns SQLite's code. */
int sql_units_register(sqlite3 *db);

/* Marks the tokens that sql_query_put() changes, and the uses that mix units. The query has been
 * prepared. `has_facets` tells whether it may use hidden columns, and a later call replaces the
 * marks. SHOAL_EINVAL: two operands have units that do not convert. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err sql_units_plan(struct sql_tables *all, bool has_facets);

/* Is called after the run. SHOAL_EINVAL: it has mixed units. */
SHOAL_MUST_CHECK enum shoal_err sql_units_check(const struct sql_tables *all);

#endif
