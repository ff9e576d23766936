/* The rows of a table of reStructuredText, each gathered piece by piece and then written.
 *
 * A row of the output is one line, in which a listing cannot keep its own lines. So a row that has
 * blocks in a cell interrupts the table. It begins like any row, "System: Debian | Steps:", as a
 * paragraph that introduces those blocks. Its first cell is also their heading, so that an answer
 * does not mix them with those of the next row.
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_MARKUP_RST_ROWS_H
#define SHOAL_EXTRACT_MARKUP_RST_ROWS_H

#include "base/buf.h"
#include "base/scan.h"
#include "base/slice.h"
#include "extract/markup/paragraph.h"
#include "extract/markup/rst_title.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RST_COLUMNS_MAX 64

/* Where a table is written. */
struct rst_writer {
    struct paragraph *paragraph;
    struct rst_heading *heading; /* under which the present line stands */
    /* Writes the lines of a cell as blocks, and ends the paragraph. It must not keep the lines. */
    void (*put_blocks)(void *arg, struct text_lines cell);
    void *arg;
};

/* Ends the heading of a row or a description, and goes back under `outer`. */
void rst_rows__resume_heading(struct rst_writer writer, struct rst_heading outer);

struct rst_column {
    struct buf name;  /* with its inline markup; may be empty */
    struct buf cell;  /* of the row under way, as its lines */
    uint32_t line;    /* with which the cell begins */
    struct buf shown; /* scratch */
};

struct rst_rows {
    struct rst_column columns[RST_COLUMNS_MAX];
    struct buf joined;    /* scratch */
    const char *joint;    /* between the wrapped lines of a cell; a newline unless it is set */
    struct slice caption; /* may be set before the first row is written */
    size_t len;           /* of a row, in cells */
    size_t names_len;     /* 0: the columns have no names */
    uint32_t line;        /* with which the row begins; 0: it has not */
    bool has_begun;       /* A row or the names have been written. */
    bool is_open;         /* The output is within a table. */
    struct rst_writer writer;
};

/* Ends with rst_rows__finish(). */
void rst_rows__init(struct rst_rows *t, struct rst_writer writer, size_t columns);
/* Appends line `number` of the file to a cell, behind `indent` blanks. The line may be blank.
 * Columns beyond the limit go into the last one. */
void rst_rows__add(struct rst_rows *t, size_t column, size_t indent, struct slice line,
                   uint32_t number);
/* Writes the row unless it is empty. The first one names the columns if `are_names` is set or if it
 * is bold. */
void rst_rows__write(struct rst_rows *t, bool are_names);
/* Ends the table behind the last row that was written, and frees the memory. The caption of a table
 * without rows becomes a paragraph. */
void rst_rows__finish(struct rst_rows *t);

#endif
