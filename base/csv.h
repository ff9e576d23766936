/* CSV: records of tables that spreadsheets and programs write as text, one by one.
 *
 * The separator and the quote are found by looking which of them gives records of one length. A
 * cell in quotes may hold separators, line ends and doubled quotes; a quote that never ends, or
 * within a cell, is a character like any other. Threads: one. */
#ifndef SHOAL_BASE_CSV_H
#define SHOAL_BASE_CSV_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CSV_COLUMNS_MAX 16384 /* as many as spreadsheets have */

struct csv {
    char separator;
    char quote;
    struct slice rest;
    struct slice *cells; /* of the record; they live until the next one */
    size_t cells_len;
    uint32_t line;         /* of the file, with which the record begins */
    uint32_t next_line;    /* with which the next one begins */
    const char *not_ended; /* no quoted cell ends before this place */
    struct arena room;     /* cells that had doubled quotes */
};

/* Ends with csv_close(). The text stays the caller's. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err csv_open(struct csv *c, struct slice text);
void csv_close(struct csv *c);

/* Finds separator and quote, and returns how many columns most records have; 1 when there is no
 * separator. Before the first record. */
size_t csv_find_form(struct csv *c);

/* False behind the last record, and when the record has too many columns or does not fit into the
 * memory: then *rc says so. */
bool csv_next(struct csv *c, enum shoal_err *rc);

#endif
