/* SQL: runs a client's SELECT on the tables that it may see (docs/sql.md).
 *
 * Threads: any; blocks. Results lie in ctx->arena. */
#ifndef SHOAL_RAG_TABLES_SQL_H
#define SHOAL_RAG_TABLES_SQL_H

#include "rag/tables/table_list.h"

#define SQL_ROWS_MAX 100000
#define SQL_RESULT_MIB_MAX 16

/* The texts are JSON arrays. */
struct sql_result {
    struct slice columns, rows, warnings;
    bool is_truncated, is_unconfirmed; /* the latter of a table that it has read */
    bool has_mixed_units;              /* It has been warned of a column of units. */
    bool is_join;                      /* It has read more than one series. */
    struct table_series source;        /* one of those that it has read; empty: none */
    struct table_list listed;          /* as table_basis_make() takes it, after sql_run() */
    struct provenance provenance;      /* of all those, and of the tables that warnings name */
};

/* Gives at most `limit` rows. SHOAL_EINVAL: the query is refused. SHOAL_ETIMEOUT and SHOAL_ETOOBIG:
 * it is over a bound. Other errors are those of query_scroll(). */
SHOAL_MUST_CHECK enum shoal_err sql_run(const struct table_scope *scope, struct slice query,
                                        uint32_t limit, struct sql_result *out, struct errbuf *why);
/* The same for a query that sees only this series, under its name. Its author will not see the
 * warnings, so a column that names each group only in its first row is filled down. */
SHOAL_MUST_CHECK enum shoal_err sql_run_on(const struct table_scope *scope,
                                           struct table_series series, struct slice query,
                                           uint32_t limit, struct sql_result *out,
                                           struct errbuf *why);

/* Warns of documents whose tables the list lacks. Errors as query_count(). */
SHOAL_MUST_CHECK enum shoal_err sql_warn_of_unlisted(const struct table_scope *scope,
                                                     const struct table_list *list,
                                                     struct json_writer *w, struct errbuf *why);

#endif
