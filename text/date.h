/* Date: the dates and version numbers that stand in names of files, titles, cells and questions.
 *
 *     2024-03-05   20240305   5.3.2024   03/25/2024   5 March 2024   March 5th, 2024
 *     2024-03      03/2024    March 2024              Q1 2024        2024       FY24
 *
 * Months have their English, German, French and Spanish names, whole or abbreviated. Years are
 * those from 1900 to 2099.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_DATE_H
#define SHOAL_TEXT_DATE_H

#include "base/buf.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct date {
    unsigned year;
    unsigned month;    /* 1..12; 0: not given. A quarter has its first month. */
    unsigned day;      /* 1..31; 0: not given */
    bool is_quarter;   /* It stands for three months. */
    bool is_ambiguous; /* It was read with the day first, but 03/05/2024 may also be in March. */
    size_t begin, end; /* in the text */
};

/* Finds the first date from byte `from` on. */
bool date_next(struct slice text, size_t from, struct date *out);
/* Finds the most precise date of the text. Of several it takes the last, so that a file's name
 * counts for more than its folder. */
bool date_find(struct slice text, struct date *out);

enum date_order { DATE_DAY_FIRST, DATE_MONTH_FIRST, DATE_YEAR_FIRST, DATE_ORDERS };

/* Returns whether the whole text is a day or a month of the calendar, with its numbers in this
 * order. A form that allows only one, such as "2024-03-05", is read in any. A weekday may stand
 * before it. The year has four digits, or two for 1950 to 2049. */
bool date_parse(struct slice text, enum date_order order, struct date *out);

/* Returns a number that sorts as dates do: 20240305, or 20240000 for a year. */
static inline uint32_t date_key(const struct date *d)
{
    return d->year * 10000 + d->month * 100 + d->day;
}

/* Returns a key that no day of the date's year, quarter or month exceeds. */
static inline uint32_t date_last_key(const struct date *d)
{
    return date_key(d) + (d->day != 0 ? 0 : d->is_quarter ? 299 : d->month != 0 ? 99 : 9999);
}

/* Appends as much of "2024-03-05" as the key has. */
void date_print_key(uint32_t key, struct buf *out);

/* Returns 1..12 for the name of a month, and 0 for any other word. */
unsigned date_month(struct slice word);

struct version_number {
    uint64_t key;      /* sorts as versions do: four numbers of 16 bits, the first one highest */
    size_t begin, end; /* in the text, with the word before the number */
};

/* Reads the numbers with points between them that begin with the digit at `at`, and returns how
 * many they are. It leaves out->begin as it is. */
size_t version_read(struct slice text, size_t at, struct version_number *out);
/* Finds the last version number of the text: "v2", "rev. 4", "version 1.10", or "1.2.3" if that is
 * no date. */
bool version_find(struct slice text, struct version_number *out);

#endif
