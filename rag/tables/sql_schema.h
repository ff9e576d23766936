/* SQL schema: a table as a language model is shown it, so that it can write a query.
 *
 *     CREATE TABLE orders (
 *       customer TEXT, -- such as 'Birch Cafe', 'Mill Bakery', 'Alder Hotel'
 *       status TEXT, -- one of 'paid', 'open'
 *       amount REAL -- such as 120, 340, 30
 *     );
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_TABLES_SQL_SCHEMA_H
#define SHOAL_RAG_TABLES_SQL_SCHEMA_H

#include "rag/tables/table.h"

/* Values that share a word with the question are among the examples, since a query must spell them
 * as the table does. *out lies in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err sql_schema_of(const char *name, const struct table *t,
                                              struct slice question, struct arena *arena,
                                              struct slice *out);

#endif
