/* SQL mixing: finds where the text of a query brings together rows that may differ in their unit.
 *
 * It follows a column through expressions, aliases and positions. A use is safe if the query
 * selects one unit, groups or sorts by the unit first, or converts by it.
 *
 * Private to sql_units.c. Pure. Threads: any. */
#ifndef SHOAL_RAG_TABLES_SQL_MIXING_H
#define SHOAL_RAG_TABLES_SQL_MIXING_H

#include "rag/tables/sql_query.h"

struct mixed_column {
    const char *name;
    const char *units; /* the column that names its units, besides the hidden one; may be NULL */
    size_t place;      /* among the columns of its table, from 1 */
    bool is_quantity;  /* Another column may be a price for the unit of each row. */
    bool has_facets;   /* Its sums can be given their units. */
    /* Returns SQL for the column at `t` in one unit. NULL: there is none, or no memory. */
    const char *(*convert)(const struct sql_token *t, void *arg);
    void *arg;
};

/* Sets `added` and `instead` in the tokens where that makes a use safe. Returns what the first
 * other use does, as "sort", or NULL. */
const char *sql_mixing_find(struct sql_query *q, const struct mixed_column *c);

#endif
