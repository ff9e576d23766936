/* Table: the rows of one or several table blocks (text/document.h), column by column.
 *
 *     Abroad | Rent of premises | 2026: 418 | 2025: 395
 *     (group)  (label)            (named cells)
 *
 * Its rows are those with data and totals. It copies what it needs, so a cache can keep it.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_TABLES_TABLE_H
#define SHOAL_RAG_TABLES_TABLE_H

#include "base/clock.h"
#include "base/hash.h"
#include "text/document.h"
#include "text/number.h"
#include "text/table_block.h"

#define TABLE_COLUMNS_MAX (TABLE_OWN_COLUMNS_MAX + 2)
#define TABLE_NONE SIZE_MAX
#define TABLE_NO_UNIT 2  /* of a bare number beside "5 kg"; table_unit_id() is odd */
#define TABLE_ANY_YEAR 1 /* in the date of a column that is named by a month alone */
/* Every table has these two columns without a name. They may be empty. The label is the block's
 * first column, if that has no name. */
#define TABLE_GROUP 0
#define TABLE_LABEL 1

/* What questions can do with a column. Identifiers are text, and years are dates. */
enum column_kind { COLUMN_TEXT, COLUMN_NUMBER, COLUMN_DATE };

/* A large table has millions of these. */
struct table_value {
    struct slice text; /* table_exact() and table_unit() stand behind it, each after a NUL. */
    double number;     /* NaN: it is none */
    uint32_t size;     /* of all three */
    uint32_t date;     /* date_key() of the date in it; 0: it has none */
    uint32_t unit;     /* Values that differ in this cannot be added; 0 fits all. */
    uint8_t type;      /* enum cell_type */
    bool is_guessed;
    bool is_unread; /* It is neither nil nor of its column's type, which is not text. */
    bool is_filled; /* It was given to the empty cells below it. */
};

struct typed_column {
    struct slice name, unit;
    enum cell_type type;
    enum column_role role;
    struct table_value *values; /* each once; the first is the empty one */
    size_t values_len;
    uint32_t *cells;        /* for each row, the index of its value */
    bool *is_blank;         /* The row's value was filled down. NULL: none was. */
    size_t filled;          /* cells that are not empty */
    size_t unread, guessed; /* cells outside totals */
    enum column_kind kind;
    bool has_dates;
    bool has_mixed_units; /* that do not convert */
    bool is_converted;    /* A scale, a unit or a time zone has changed a value. */
    double shared_scale;  /* that all its cells show, and in which results are written; else 0 */
    bool has_scales;      /* A cell has one without a currency, as in 1.2M. */
    size_t unit_column;   /* names the unit of each row (unit_column.h); 0: none does */
    bool has_sure_units;  /* That column has known units, and so cannot be one of departments. */
    double *unit_ratios;  /* from each value of that column to `unit`; NULL: they do not convert */
    bool is_lossy;        /* Its values do not say what its cells do: 09:30, $1.2M, 03/04/2025. */
    bool has_only_integers; /* of up to 18 digits, beside unread cells and dashes */
    /* compute/table_types.h sets these. */
    uint32_t date; /* date_key() of the date in its name; 0: it has none */
    uint32_t yes; /* the value that says yes in a flag, a column of yes and no or 1 and 0; else 0 */
};

struct row_source {
    uint64_t offset;     /* in its block's text, or in a loaded table in the whole document's */
    uint32_t chunk;      /* see struct loaded_table */
    uint32_t page, line; /* 0: not known */
    bool is_guessed;     /* The reader is not sure whether it is a total. */
    bool is_first;       /* of its sheet or file */
};

struct table {
    struct slice caption; /* the text that stands right before it */
    struct slice *lines;  /* of the rows; `data` is NULL unless table_put_line() needs it */
    bool *is_total;       /* The row sums up others. */
    struct row_source *sources;
    size_t rows_len;
    struct typed_column *columns;
    size_t columns_len;
    bool is_guessed; /* The reader is not sure of its head. */
    bool is_unconfirmed;
    struct slice mismatch; /* see table_mismatch() */
    bool is_ocr, has_label;
    bool has_other_captions; /* Its blocks differ in theirs. */
    /* compute/table_types.h sets these. */
    size_t key;             /* the column that names the rows best; TABLE_NONE: there is none */
    enum decimal_mark mark; /* with which results are written */
    /* The rows of a report are different things, such as revenue and profit, and its columns are
     * mostly periods. The rows of any other table are records of one kind. */
    bool is_report;
    bool ends_with_total; /* It has no other total, so its rows are parts of one whole. */
};

/* Collects blocks that continue each other. */
struct table_builder {
    struct arena *arena;
    struct table table;
    struct buf rows;    /* struct table_row */
    struct buf columns; /* private */
    struct buf value;   /* that is being looked up */
    size_t text_len;
    unsigned present_year;
    bool is_passage; /* No further block will come. */
};

struct table_row {
    struct slice line;
    struct row_source source;
    bool is_total;
};

/* The errors of all below are SHOAL_ETOOBIG, over a limit above, and SHOAL_ENOMEM. */
/* The clock tells the century of a year with two digits. */
void table_builder_init(struct table_builder *b, const struct clock *clock, struct arena *arena);
void table_builder_release(struct table_builder *b);
SHOAL_MUST_CHECK enum shoal_err table_builder_add(struct table_builder *b, const struct document *d,
                                                  uint32_t block);
SHOAL_MUST_CHECK enum shoal_err table_builder_finish(struct table_builder *b, struct table *out);
/* Makes a table of one block. It may have no rows. */
SHOAL_MUST_CHECK enum shoal_err table_read(const struct document *d, uint32_t block,
                                           const struct clock *clock, struct arena *arena,
                                           struct table *out);

static inline const struct table_value *table_cell(const struct table *t, size_t row, size_t column)
{
    return &t->columns[column].values[t->columns[column].cells[row]];
}

/* Appends the row as passages show it. Errors stay in out->failed. */
void table_put_line(const struct table *t, size_t row, struct buf *out);

static inline bool table_is_blank(const struct typed_column *c, size_t row)
{
    return c->is_blank != NULL && c->is_blank[row];
}

/* Returns the value as struct document_cell has it. A NUL follows it. */
static inline struct slice table_exact(const struct table_value *v)
{
    const char *exact = v->text.len == 0 ? "" : v->text.data + v->text.len + 1;
    return slice_make(exact, strlen(exact));
}

static inline struct slice table_unit(const struct table_value *v)
{
    const struct slice exact = table_exact(v);
    return slice_from_str(v->text.len == 0 ? "" : exact.data + exact.len + 1);
}

static inline uint32_t table_unit_id(struct slice unit)
{
    return unit.len == 0 ? 0 : (uint32_t)hash64(unit.data, unit.len) | 1;
}

/* Replaces what table_exact() and table_unit() return, while the table is built. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err table_value_set(struct table_value *v, struct slice exact,
                                                struct slice unit, struct arena *arena);

/* What to say of a cell on which a result cannot rely. */
static inline const char *table_doubt(const struct table_value *v)
{
    if (v->is_unread) {
        return v->is_guessed ? "is merged over rows, and counts only in the first"
                             : "could not be read";
    }
    return v->is_filled ? "was given to the empty cells below it, which is a guess"
                        : "is ambiguous";
}

/* What to say of a guessed table. The blocks do not tell which reason holds. */
#define TABLE_GUESS \
    "the table has a guessed head, hidden or unread rows, or a row longer than its head"

/* Returns whether no value stands in two rows of the column. */
static inline bool table_is_unique(const struct table *t, size_t column)
{
    return t->columns[column].values_len - 1 == t->columns[column].filled;
}

/* Tells whether any column is one of dates. */
bool table_has_dates(const struct table *t);

#endif
