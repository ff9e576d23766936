/* Date cell: what the text of a date says beyond its stored value, which is the local time with a
 * year from 1950 to 2049 for two digits.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_DATE_CELL_H
#define SHOAL_TEXT_DATE_CELL_H

#include "base/slice.h"

/* The unit of a date whose century is unknown. A workbook may show two digits and store four. */
#define DATE_CELL_SHORT_YEAR "yy"
#define DATE_CELL_BYTES_MAX sizeof("2025-03-04T10:30:00")

/* Returns whether the text shows only the last two digits of the year of `value`. */
bool date_cell_has_short_year(struct slice text, struct slice value);

/* Returns what stands behind the time of day, such as "Z", "+02:00" or "CET". It may be empty. */
struct slice date_cell_zone(struct slice text);

/* Writes the local `value` as it is in UTC, in the same form. Returns false if it has no day, or if
 * the zone's offset is unknown. Several zones are called "IST", "CST" and "BST". */
bool date_cell_to_utc(struct slice value, struct slice zone, char out[static DATE_CELL_BYTES_MAX]);

/* Returns the seconds since 1970 of a value that has a day. */
int64_t date_cell_seconds(struct slice value);

#endif
