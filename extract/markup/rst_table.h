/* reStructuredText's tables. For rst.c. */
#ifndef SHOAL_EXTRACT_MARKUP_RST_TABLE_H
#define SHOAL_EXTRACT_MARKUP_RST_TABLE_H

#include "base/scan.h"
#include "extract/markup/rst_rows.h"

#include <stdbool.h>

/* "+-----+---+" or "=====  ===": does a table begin with this line? */
bool rst_table__begins(struct slice line);

/* Writes the table whose first line `lines` has just read, and leaves `lines` at its last one. */
void rst_table__put(struct text_lines *lines, struct rst_writer writer);

#endif
