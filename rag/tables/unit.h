/* Unit: what the word beside a number means, and how one unit converts into another.
 *
 *     "kg"  1000 of mass        "$ M"  1000000 of $        "bn"  1000000000 of nothing
 *
 * Only units that differ by a fixed factor convert, so currencies and temperatures do not.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_TABLES_UNIT_H
#define SHOAL_RAG_TABLES_UNIT_H

#include "base/slice.h"

#define UNIT_ONES "ones" /* the scale of numbers whose own scales have been applied */

enum unit_kind { UNIT_UNKNOWN, UNIT_PHYSICAL, UNIT_MONEY, UNIT_SCALE };

struct cell_unit {
    enum unit_kind kind;
    struct slice dimension; /* names of the physical quantity, or the currency; else empty */
    double factor;
};

/* Reads a unit as a cell has it. A lone "m" is a metre, and "B" a byte. The result may borrow the
 * text. */
struct cell_unit unit_read(struct slice text);
/* Returns the factor that the word has as a scale, or 0. */
double unit_scale(struct slice word);

/* Returns what turns a number in one unit into the other, or 0 if nothing does. */
double unit_ratio(struct cell_unit from, struct cell_unit to);
/* The same for the units of two columns, where each settles what the other's letter means: "m" is a
 * minute beside "h", and a million beside "$k". It is 1 if either may be no unit at all. */
double unit_ratio_of_columns(struct slice from, struct slice to);
/* The same for a unit that a query gives to a number, and the unit of a column, which may be empty.
 * A scale alone fits money, and a column without a unit. */
double unit_ratio_of_literal(struct slice from, struct slice to);
/* Multiplies without the error of binary fractions, so that 1.1 kg are 1100 g. */
double unit_apply(double number, double ratio);

#endif
