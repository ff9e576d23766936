/* SQL query: how the text of a query uses a column.
 *
 * A value of SQLite is a number or a text, but "09:30" is looked for as it is written and
 * subtracted as 9.5 hours. So each query gets such a column in the form that it needs. A use that
 * is not recognised counts as a calculation. Pure. Threads: any. */
#ifndef SHOAL_RAG_TABLES_SQL_QUERY_H
#define SHOAL_RAG_TABLES_SQL_QUERY_H

#include "rag/tables/table.h"

/* A column that is only selected or grouped by has none of these. */
struct sql_uses {
    bool as_value; /* in a calculation, or beside one of its hidden columns */
    bool in_order; /* in a range, a sort, min(), max(), count() or IS NULL */
    bool as_text;  /* in LIKE, a function of texts or a join */
    bool in_join;
    struct slice literal; /* a string that it is compared with */
};

struct sql_token {
    struct slice text, source;      /* without its quotation marks, and with them */
    struct sql_token *open, *close; /* the parenthesis around it; that which ends this one */
    const struct sql_token *added;  /* A sum of this column ends here. */
    const char *instead;            /* SQL that replaces it, and the table's name before it */
    const char *factors;            /* SQL that follows it and ends products; may be NULL */
    size_t products;                /* So many begin with it. */
    bool has_like_unit;             /* It meets a column with the same unit in each row. */
    bool is_followed;               /* sql_mixing.c has seen this use of an alias. */
    bool is_written;                /* This use of a column needs its text. */
    enum { TOKEN_NAME = 1, TOKEN_NUMBER, TOKEN_STRING, TOKEN_SIGN } kind;
};

struct sql_query {
    struct slice text;
    struct sql_token *tokens, *end; /* Some empty ones stand on both sides. */
    const struct sql_token *order;  /* the last ORDER BY; `end` if there is none */
    struct sql_uses uses;           /* of any column, by its position */
    const char *written, *joined;   /* a column with a marked use; one that is joined by values */
};

/* Takes any text, which it borrows. Returns false without memory. */
bool sql_query_read(struct slice text, struct arena *arena, struct sql_query *out);
/* Finds the uses of the column and of its aliases. */
struct sql_uses sql_query_uses(const struct sql_query *q, const char *name);
/* Returns whether the query groups by the column, or tests it for single values. */
bool sql_query_separates(const struct sql_query *q, const char *name);
/* For a column that the query gets as values: marks its uses in LIKE and in functions of texts, and
 * those where it equals a string, as far as each kind is asked for. It borrows the name. */
void sql_query_mark_written(struct sql_query *q, const char *name, bool texts, bool literals);
/* Appends the query with the unit as the second argument of each marked sum, the column's text in
 * each marked use, and the replacements. */
void sql_query_put(const struct sql_query *q, struct buf *out);

#endif
