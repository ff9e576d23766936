/* Ledger: the arithmetic by which a table confirms how it was read.
 *
 * Totals must account for all rows, or a running balance for all amounts. The sums of the columns
 * may also be printed elsewhere in the file, as in the summary of a statement.
 *
 * Private to extract/. Pure. */
#ifndef SHOAL_EXTRACT_PDF_TABLE_LEDGER_H
#define SHOAL_EXTRACT_PDF_TABLE_LEDGER_H

#include "text/number.h"

#define LEDGER_COLUMNS 32 /* Further ones are not added. */
#define LEDGER_BALANCES                                                      \
    6 /* each of the last three columns, with the oldest or newest row first \
       */
#define PRINTED_MAX 512

/* A ring of the last amounts of some text. It begins zeroed. */
struct printed_amounts {
    struct printed_amount {
        double value;
        unsigned decimals;
        uint32_t key; /* of the table that it stands in; 0: none */
    } list[PRINTED_MAX];
    size_t count;
};

struct running_balance {
    double value, moved[LEDGER_COLUMNS]; /* the last balance, and the amounts since */
    uint32_t added, subtracted, unused;  /* sets of columns */
    size_t steps;
    bool is_begun, is_broken;
};

/* It begins zeroed, but for `columns`. */
struct ledger {
    size_t columns, fullest; /* the most cells that a row has had */
    enum decimal_mark mark;  /* the last that an amount has shown */
    size_t rows, open, tail; /* records; those since the last total; the short ones among these */
    size_t others;           /* rows of several cells without an amount */
    struct ledger_column {
        double all, gains;          /* sums of the records, and of the positive ones */
        double section, largest;    /* of the records since the last total */
        double last, total, before; /* in the last row, and in the last two totals */
        size_t count, open;         /* cells other than zero, and cells since the last total */
    } of[LEDGER_COLUMNS];
    struct running_balance balances[LEDGER_BALANCES];
    double extra;  /* what the lines below the last row add, such as tax */
    bool is_whole; /* The last total is one of all rows. */
    bool has_first_title, has_late_title, has_wrong_total;
    enum { MISMATCH_NONE, MISMATCH_IN_TEXT, MISMATCH_IN_ROW } mismatch;
    char difference[128]; /* a clause with both numbers */
    size_t column;        /* that it is about */
};

/* A fragment is a short row without an amount, or behind a total. */
struct ledger_row {
    enum { LEDGER_RECORD, LEDGER_FRAGMENT, LEDGER_SUM, LEDGER_NAMED_SUM } kind;
    uint32_t moved; /* the set of columns with an amount */
};

void printed_amounts__add(struct printed_amounts *p, struct slice text, uint32_t key);
struct ledger_row ledger__add_row(struct ledger *l, const struct slice *cells, bool is_bold);
/* Takes a line right below the rows, and returns whether it ends with their total. */
bool ledger__add_line(struct ledger *l, struct slice text);
/* Tells whether totals account for all rows. Subtotals alone do so unless `wants_whole`. Amounts
 * that were printed with `key` do not count. */
bool ledger__adds_up(const struct ledger *l, const struct printed_amounts *p, uint32_t key,
                     bool wants_whole);
/* Returns the set of columns that a running balance accounts for, if it does for all rows. */
uint32_t ledger__balances(const struct ledger *l);
/* Tell whether the amounts from `from` on move the running balance on, or repeat it or a total.
 * For the latter their keys are their columns. */
bool ledger__steps(const struct ledger *l, const struct printed_amounts *p, size_t from);
bool ledger__carries(const struct ledger *l, const struct printed_amounts *p);

#endif
