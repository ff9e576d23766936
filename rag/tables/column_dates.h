/* Column dates: gives the dates of a column their centuries, and its times their zones.
 *
 * Private to table.c. Pure. Threads: any. */
#ifndef SHOAL_RAG_TABLES_COLUMN_DATES_H
#define SHOAL_RAG_TABLES_COLUMN_DATES_H

#include "rag/tables/table.h"

/* A year of two digits lies in the past, unless the column leads from the present year to it. It is
 * guessed if both are plausible. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err column_dates_set_centuries(struct typed_column *c,
                                                           unsigned present_year,
                                                           struct arena *arena);

/* Converts the exact values to UTC. Their `date` stays the day that the cell shows. A zone without
 * a known offset is the value's unit, and so is the lack of one beside zones. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err column_dates_apply_zones(struct typed_column *c,
                                                         struct arena *arena);

#endif
