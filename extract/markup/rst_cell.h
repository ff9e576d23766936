/* A cell of a table of reStructuredText, given as its lines with their indents. Private to the
 * room. Pure. Threads: any. */
#ifndef SHOAL_EXTRACT_MARKUP_RST_CELL_H
#define SHOAL_EXTRACT_MARKUP_RST_CELL_H

#include "base/buf.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>

/* Tells whether an item of a list begins at this byte of the line. */
bool rst_cell__has_bullet(struct slice line, size_t at);

/* Tells whether the cell has a listing or a directive, which one line cannot hold. */
bool rst_cell__has_blocks(struct slice cell);

/* Appends the cell as one text, still with inline markup. An item of a list and a line of a line
 * block begin a new line. `joint` stands between all other lines. */
void rst_cell__join(struct slice cell, const char *joint, struct buf *out);

#endif
