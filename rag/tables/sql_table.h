/* SQL table: a series as a virtual table of SQLite. It is loaded when a query names it, and its
 * rows are read where they lie in the cache. docs/sql.md lists the hidden columns.
 *
 * Private to sql.c. Threads: that of the sandbox. */
#ifndef SHOAL_RAG_TABLES_SQL_TABLE_H
#define SHOAL_RAG_TABLES_SQL_TABLE_H

#include "rag/tables/sql_name.h"
#include "rag/tables/sql_query.h"
#include "rag/tables/sql_sandbox.h"
#include "rag/tables/table_cache.h"

#define SQL_TABLES_MIB_MAX 2048 /* in memory, for one query */

/* What a query does with a column of mixed units (sql_units.h). */
struct read_units {
    const char *mixing; /* as sql_mixing_find() */
    bool is_converted;
    size_t rows[2], len; /* The run has read these, which differ in their unit. */
};

struct sql_table {
    sqlite3_vtab base;
    struct table_series series;
    struct loaded_table *loaded;
    const char *names[TABLE_COLUMNS_MAX];
    enum sql_form forms[TABLE_COLUMNS_MAX];
    uint32_t *indexes[TABLE_COLUMNS_MAX];
    bool is_read[TABLE_COLUMNS_MAX]; /* The query has read a value of the column. */
    struct read_units units[TABLE_COLUMNS_MAX];
    bool hides_totals;
    bool fills_down; /* as in struct sql_tables */
    struct sql_table *next;
};

struct sql_tables {
    struct sql_sandbox sandbox;
    const struct table_scope *scope;
    struct table_list list;
    struct sql_query query;
    bool has_facets;           /* The statement has the hidden columns that the query needs. */
    bool fills_down;           /* Each column has the cells of its facet "filled". */
    struct slice converted_to; /* a unit that terms are converted to; may be empty */
    struct sql_table *used;    /* The owner gives their references back. */
    enum shoal_err failed;     /* `why` explains a table or a unit that fails the query. */
    struct errbuf *why;
};

/* Gives the open sandbox each series and table of the list. Returns SQLite's code. */
int sql_tables_offer(struct sql_tables *all);

#endif
