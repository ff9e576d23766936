/* Table: the rows of a document's text, read back into typed columns.
 *
 * A row is a line as text/parse/html_table.c writes it, in which empty cells are left out:
 *
 *     Abroad | Rent of premises | 2026: 418 | 2025: 395
 *     (group)  (label)            (named cells)
 *
 * Releases up to commit 60f6744 took only the first row of a head for names. If the next one has
 * years, they become the names here, for the rows that have all their cells.
 *
 * Pure. Threads: any. A table lies in the arena, and borrows the text. */
#ifndef SHOAL_SERVER_RAG_COMPUTE_TABLE_H
#define SHOAL_SERVER_RAG_COMPUTE_TABLE_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"
#include "text/number.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TABLE_COLUMNS_MAX 256
#define TABLE_CELLS_MAX 4000000 /* rows times columns */
#define TABLE_NONE SIZE_MAX
#define TABLE_ANY_YEAR 1 /* in the date of a column that is named by a month alone */
/* Every table has these two columns without a name. They may be empty. */
#define TABLE_GROUP 0
#define TABLE_LABEL 1

enum column_kind { COLUMN_TEXT, COLUMN_NUMBER, COLUMN_DATE };

struct table_value {
    struct slice text;
    double number; /* NaN: it is none */
    uint32_t date; /* date_key() of the date in it; 0: it has none */
    uint32_t unit; /* a hash of its currency or unit; 0: it has none */
};

struct typed_column {
    struct slice name;
    uint32_t date;              /* date_key() of the date in its name; 0: it has none */
    enum column_kind kind;      /* A column of order numbers or other codes is text. */
    struct table_value *values; /* each once; the first is the empty one */
    size_t values_len;
    uint32_t *cells; /* for each row, the index of its value */
    size_t filled;   /* cells that are not empty */
    uint32_t yes; /* the value that says yes in a flag, a column of yes and no or 1 and 0; else 0 */
    bool has_dates;
    bool has_mixed_units;
};

struct table {
    struct slice caption; /* the text that stands right before it */
    struct slice *lines;  /* of the rows */
    bool *is_total;       /* The row sums up others. */
    size_t rows_len;
    struct typed_column *columns;
    size_t columns_len;
    size_t key; /* the column that names the rows best; TABLE_NONE: there is none */
    enum decimal_mark mark;
    /* The rows of a report are different things, such as revenue and profit, and its columns are
     * mostly periods. The rows of any other table are records of one kind. */
    bool is_report;
    bool ends_with_total; /* It has no other total, so its rows are parts of one whole. */
};

/* Where a table stands in a text. */
struct table_extent {
    struct slice caption;
    struct slice rows; /* from the first to the last */
};

/* Returns whether the text has a line that may be a row. */
bool table_is_in(struct slice text);
/* Finds the first table that begins at byte `from` or later. A table that goes on behind an empty
 * line or its own caption, as on a new page, is one table. */
bool table_find(struct slice text, size_t from, struct table_extent *out);
/* SHOAL_ETOOBIG: it is over a limit above. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err table_read(const struct table_extent *extent, struct arena *arena,
                                           struct table *out);

static inline const struct table_value *table_cell(const struct table *t, size_t row, size_t column)
{
    return &t->columns[column].values[t->columns[column].cells[row]];
}

/* Returns whether no value stands in two rows of the column. */
static inline bool table_is_unique(const struct table *t, size_t column)
{
    return t->columns[column].values_len - 1 == t->columns[column].filled;
}

#endif
