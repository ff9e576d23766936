/* SQL terms: follows the units of whole columns through a query's expressions, aliases, subqueries
 * and compounds. Where two terms are added, compared or chosen between, the second is converted to
 * the unit of the first, or the query is refused. sql_mixing.h is about units within one column.
 *
 * Private to sql_units.c. Threads: that of the sandbox. */
#ifndef SHOAL_RAG_TABLES_SQL_TERMS_H
#define SHOAL_RAG_TABLES_SQL_TERMS_H

#include "rag/tables/sql_table.h"

/* Sets `products` and `factors` in the tokens of a query that has been prepared. SHOAL_EINVAL: two
 * terms do not convert. SHOAL_ENOMEM, and the errors of the sandbox. */
SHOAL_MUST_CHECK enum shoal_err sql_terms_convert(struct sql_tables *all);

#endif
