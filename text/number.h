/* Number: amounts as people write them in tables, and results in the same form.
 *
 *     1,234.5   1.234,5   1 234,5   1'234.5   (123)   -$5   US$ 1.2m   17.8 MB   (4.5)%   12 €
 *     1,23,456  5e-05     75,00-    75,-
 *
 * Brackets make a number negative. A footnote's mark may follow it, as in "1,200 (3)".
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_NUMBER_H
#define SHOAL_TEXT_NUMBER_H

#include "base/buf.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

/* What stands before the fraction. */
enum decimal_mark { DECIMAL_UNKNOWN, DECIMAL_POINT, DECIMAL_COMMA };

struct quantity {
    double value;
    struct slice currency; /* what stands before the digits, such as "$"; empty: nothing */
    struct slice unit;     /* what stands behind them, such as "%", "MB" or "€"; empty: nothing */
    unsigned decimals;     /* digits of the fraction */
    enum decimal_mark mark; /* as far as the number itself shows it; "1,234" does not */
    bool is_grouped;        /* It has a sign between its thousands. */
    bool is_ambiguous;      /* The other decimal mark would make it another number. */
    struct slice digits;    /* with the signs between them */
    int64_t scale;          /* The digits, as an integer, are multiplied by ten to this power. */
};

/* Returns whether the whole text is one number. `mark` decides what "1,234" and "1.234" are, and if
 * it is unknown they are read as in English. The slices of *out are the text's. */
bool number_parse(struct slice text, enum decimal_mark mark, struct quantity *out);

/* Returns whether the text is a dash, which reports write for nothing. */
bool number_is_nil(struct slice text);
/* Returns whether the text has the sign or the code of a currency. */
bool number_has_currency(struct slice text);
/* Returns the first of them, or an empty slice. */
struct slice number_find_currency(struct slice text);
/* Returns whether the label of a row says that it sums up others, as "Total assets" does. */
bool number_names_total(struct slice label);

/* Appends the number, rounded to n->decimals, with its currency and unit. Errors stay in
 * out->failed. */
void number_print(const struct quantity *n, struct buf *out);
/* Appends all digits of a parsed number in the form "-1200.5". */
void number_print_exact(const struct quantity *n, struct buf *out);

#endif
