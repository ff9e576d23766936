/* Table query: a typed query on one table, and its result. A query refers to columns and values by
 * their numbers. Its sums are decimal (text/decimal.h).
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_TABLE_QUERY_H
#define SHOAL_RAG_COMPUTE_TABLE_QUERY_H

#include "rag/tables/table.h"

#define CONDITIONS_MAX 8
#define CONDITION_VALUES_MAX 64
#define SELECTION_COLUMNS_MAX 24
#define SELECTED_ITEMS_MAX 40  /* that a result lists; it counts and sums all */
#define DATE_KEY_MAX 99999999u /* ends a period that is open; 1 begins one */
/* In place of a condition's column: each of the selected cells. */
#define TABLE_EACH_CELL (SIZE_MAX - 1)

enum table_test {
    TEST_IN,     /* the cell is one of `values`, of which 0 is the empty one */
    TEST_DURING, /* its date lies between values[0] and values[1], or those of a further pair */
    TEST_MONTH,  /* its date has one of `values` as its month */
    TEST_EQUAL,  /* These compare its number with `number`. */
    TEST_LESS,
    TEST_AT_MOST,
    TEST_MORE,
    TEST_AT_LEAST,
};

struct table_condition {
    size_t column;
    enum table_test test;
    bool is_negated;
    double number;
    /* Its number, times `number`, stands in place of `number`. TABLE_GROUP: there is none. */
    size_t other_column;
    uint32_t values[CONDITION_VALUES_MAX];
    size_t values_len;
};

enum total_rows { TOTALS_LEFT_OUT, TOTALS_INCLUDED, TOTALS_ONLY };

/* The cells of some columns, in the rows that meet all conditions. */
struct table_selection {
    struct table_condition conditions[CONDITIONS_MAX];
    size_t conditions_len;
    size_t columns[SELECTION_COLUMNS_MAX]; /* none: each row counts as one cell */
    size_t columns_len;
    enum total_rows totals;
};

enum table_aggregate { AGGREGATE_NONE, AGGREGATE_COUNT, AGGREGATE_SUM, AGGREGATE_AVERAGE };
enum table_order { ORDER_AS_WRITTEN, ORDER_LARGEST, ORDER_SMALLEST };
enum table_arithmetic {
    ARITHMETIC_NONE,
    ARITHMETIC_DIFFERENCE, /* first - second */
    ARITHMETIC_CHANGE,     /* the same, and in per cent of the second */
    ARITHMETIC_PERCENT_CHANGE,
    ARITHMETIC_RATIO, /* first / second */
    ARITHMETIC_SHARE, /* the same in per cent */
};

struct table_query {
    struct table_selection first;
    struct table_selection second;  /* only for arithmetic */
    enum table_aggregate aggregate; /* of each selection, or of each group */
    enum table_arithmetic arithmetic;
    size_t group_by; /* a column; TABLE_NONE: the cells are not grouped */
    uint32_t period; /* Dates are grouped by month with 100, and by year with 10000. 0: by value. */
    bool counts_groups; /* The answer is their number. */
    enum table_order order;
    size_t limit; /* of an ordered result; items that tie with the last one are kept too */
};

/* A cell, or a group with the row of its first cell. */
struct selected_item {
    size_t row;
    size_t column; /* TABLE_NONE: the whole row */
    double number; /* NaN: it has none */
    uint32_t date; /* of a group by period */
};

struct selected {
    struct selected_item items[SELECTED_ITEMS_MAX];
    size_t items_len;
    size_t count;         /* of all items */
    size_t cells;         /* of all selected cells */
    size_t numbers;       /* cells that have one */
    size_t rows, columns; /* that have a selected cell */
    size_t groups;        /* the same, also those that a limit leaves out */
    double value;         /* the aggregate, or else the sum */
    uint32_t unit;        /* of the numbers, as in struct table_value */
    bool has_mixed_units; /* Numbers that are added or ranked differ in their unit. */
    bool compares_mixed_units;
    /* These two are about the units that another column may name (tables/unit_column.h). */
    uint32_t row_unit;
    bool has_mixed_row_units;
    /* The result depends on this cell, which is unread, guessed or too coarse a date. May be NULL.
     */
    const struct table_value *unsure;
    bool has_guessed_row; /* It depends on whether a row is a total, and that was guessed. */
};

struct table_result {
    struct selected first, second;
};

/* Returns whether the selection reads the column or has a condition on it. */
bool table_selection_has(const struct table_selection *s, size_t column);

static inline bool table_query_calculates(const struct table_query *q)
{
    return q->arithmetic != ARITHMETIC_NONE || q->order != ORDER_AS_WRITTEN ||
           q->aggregate != AGGREGATE_NONE;
}

/* Returns the column that has months without their year, or TABLE_NONE. It completes the dates of a
 * column of years. */
size_t table_query_months(const struct table *t);

/* The earliest and the latest date of a column, as date_key(). */
struct date_span {
    uint32_t first, last;
};

/* Returns whether the query names a period that lies wholly before or behind the dates of its
 * column. Only then *out has those. */
bool table_query_misses_dates(const struct table *t, const struct table_query *q,
                              struct date_span *out);

/* Empty cells are not selected, and meet every negated condition but "is not empty". A dash counts
 * as 0 in a report, and elsewhere as no number. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err table_query_run(const struct table *t, const struct table_query *q,
                                                struct table_result *out);
/* These tell whether the result has a cell of this row or column, also within a sum or a group. */
bool table_query_takes_row(const struct table *t, const struct table_query *q,
                           const struct table_result *r, size_t row);
bool table_query_takes_column(const struct table_query *q, size_t column);

#endif
