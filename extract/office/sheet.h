/* Sheet: the rows of a spreadsheet or a CSV file as remarks and tables.
 *
 * Rows are held back until there are some thousands, so that sheet_layout.h can look at them, and a
 * longer table is written as it comes.
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_SHEET_H
#define SHOAL_EXTRACT_OFFICE_SHEET_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "extract/markup.h"
#include "extract/office/sheet_layout.h"

struct sheet {
    struct markup *out;
    enum head_prior prior; /* A reader may change it before the first row. */
    struct buf name;
    struct buf rows;    /* of struct input_row, held back */
    struct arena cells; /* of these rows, with their texts */
    size_t held_bytes;
    uint32_t last; /* number of the last row with text, plus the hidden rows since */
    bool is_hidden[SHEET_COLUMNS_MAX];
    bool has_hidden_text;
    bool in_table;
    struct table_head head;
    size_t left; /* the first column that the table writes */
    struct buf text;
    enum shoal_err failed;
};

/* In place of a sheet that somebody has hidden. */
void sheet__warn_hidden(struct markup *out);
/* Warns of a formula without a stored result, and returns the text of its cell. */
struct slice sheet__no_result(struct markup *out);

void sheet__begin(struct sheet *sheet, struct markup *out, struct slice name);
/* From 0, with the last. What is hidden is left out, with a warning. */
void sheet__hide_columns(struct sheet *sheet, size_t first, size_t last);
/* number: from 1, ascending. The cells stay the caller's; at most SHEET_COLUMNS_MAX. */
void sheet__row(struct sheet *sheet, uint32_t number, bool is_hidden,
                const struct input_cell *cells, size_t len);
/* Says that so many numbers before the next row are no blank rows. */
void sheet__skip(struct sheet *sheet, uint32_t rows);
/* Writes what is left, and releases. SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err sheet__end(struct sheet *sheet);

#endif
