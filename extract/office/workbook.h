/* Workbook: what the cells of an Excel file refer to by number, in .xlsx, .xlsb and .xls alike: the
 * texts that they share, and how they are shown.
 *
 * Errors stay in it. A number that is not known gives what is empty or plain.
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_WORKBOOK_H
#define SHOAL_EXTRACT_OFFICE_WORKBOOK_H

#include "base/arena.h"
#include "base/buf.h"
#include "extract/office/run.h"

#include <stdbool.h>
#include <stddef.h>

struct cell_style {
    const char *format; /* of numbers (xlsx_format.h) */
    unsigned font;      /* a format of run.h */
};

struct cell_text {
    struct slice plain; /* in the font of the cell */
    struct slice runs;  /* follow it, marked by run__append() for fonts of their own */
};

struct workbook {
    struct arena arena;
    struct buf formats;
    struct buf fonts; /* of unsigned */
    struct buf styles;
    struct buf texts;
    struct buf text_ends;
    bool from_1904;
};

/* Allocates nothing. */
void workbook__init(struct workbook *book);
void workbook__release(struct workbook *book);
/* SHOAL_ENOMEM or SHOAL_ETOOBIG if something could not be added. */
SHOAL_MUST_CHECK enum shoal_err workbook__failure(const struct workbook *book);

void workbook__add_format(struct workbook *book, long number, struct slice code);
/* Fonts, styles and texts are numbered from 0 as they are added. */
void workbook__add_font(struct workbook *book, unsigned font);
void workbook__add_style(struct workbook *book, long format, size_t font);
void workbook__add_text(struct workbook *book, struct cell_text text);

/* Returns what the record of a font says in the binary formats, its name aside. The weight stands
 * at this offset, and the position behind it. */
unsigned workbook__binary_font(struct slice record, size_t weight_at);
/* Do the flags of a column in the binary formats say that it is hidden, and in no outline? */
bool workbook__is_hidden_column(unsigned flags);

unsigned workbook__font(const struct workbook *book, size_t number);
struct cell_style workbook__style(const struct workbook *book, size_t number);
struct cell_text workbook__text(const struct workbook *book, size_t number);

#endif
