/* The rows of a table of reStructuredText, each gathered piece by piece and then written. Private
 * to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_MARKUP_RST_ROWS_H
#define SHOAL_EXTRACT_MARKUP_RST_ROWS_H

#include "base/buf.h"
#include "base/slice.h"
#include "extract/markup/paragraph.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RST_COLUMNS_MAX 64

struct rst_rows {
    struct buf cells[RST_COLUMNS_MAX]; /* of the row under way, each as its lines */
    struct buf shown[RST_COLUMNS_MAX];
    struct buf joined;    /* scratch */
    const char *joint;    /* between the wrapped lines of a cell; a newline unless it is set */
    struct slice caption; /* may be set before the first row is written */
    size_t len;           /* of a row, in cells */
    uint32_t line;        /* with which the row begins; 0: it has not */
    bool has_begun;       /* the table in the output */
    struct paragraph *paragraph;
};

/* Ends with rst_rows__finish(). */
void rst_rows__init(struct rst_rows *t, struct paragraph *p, size_t columns);
/* Appends a line to a cell, behind `indent` blanks. The line may be blank. Columns beyond the limit
 * go into the last one. */
void rst_rows__add(struct rst_rows *t, size_t column, size_t indent, struct slice line);
/* Writes the row unless it is empty. The first one names the columns if `are_names` is set or if it
 * is bold. */
void rst_rows__write(struct rst_rows *t, bool are_names);
/* Ends the table behind the last row that was written, and frees the memory. The caption of a table
 * without rows becomes a paragraph. */
void rst_rows__finish(struct rst_rows *t);

#endif
