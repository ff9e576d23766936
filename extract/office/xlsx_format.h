/* How Excel shows a number: a cell holds 45322 and a format, and people see "31 January 2024".
 *
 * Formats are those of ECMA-376 part 1, 18.8.31. Names of months are English and the decimal point
 * is a point, whatever the language of the program that people see it in; dates that follow that
 * language are written as ISO 8601 has them.
 *
 * Private to the room. Pure. */
#ifndef SHOAL_EXTRACT_OFFICE_XLSX_FORMAT_H
#define SHOAL_EXTRACT_OFFICE_XLSX_FORMAT_H

#include "base/buf.h"
#include "text/parse/table_input.h"

#include <stdbool.h>

/* Those that a file only names by number; NULL for other numbers. */
const char *xlsx_format__of_number(long number);

/* Appends the value as the format shows it. from_1904: its days are counted from 1904, as Excel for
 * Mac did. */
void xlsx_format__write(const char *format, double value, bool from_1904, struct buf *out);
/* Appends what the value is by its format, as struct input_cell has it, and sets the cell's type
 * and unit. A number has the 15 digits that Excel calculates with. */
void xlsx_format__exact(const char *format, double value, bool from_1904, struct buf *out,
                        struct input_cell *cell);

#endif
