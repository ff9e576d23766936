/* Lines: which line ends of a paragraph mean something, and which only keep its lines short.
 *
 * Prose that was wrapped at a column goes on in the next line. Addresses, settings, columns, verses
 * and code do not. Nothing marks the difference, so it is told by what wrapping leaves behind: the
 * next word would not have fitted, or the next line begins in lower case, in the middle of a
 * sentence.
 *
 * The functions are private to the room. Pure. Threads: any. */
#ifndef SHOAL_TEXT_LINES_H
#define SHOAL_TEXT_LINES_H

#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>

/* What the lines of one paragraph have in common. */
struct lines {
    size_t columns;      /* of the widest */
    bool opens_sentence; /* it has sentences: a capital at its begin, a stop at its end */
    bool is_rendered;    /* to be set by the caller: marks were taken out, so widths tell little */
    bool is_prose;       /* some line begins in the middle of a sentence */
};

/* The paragraph has no empty lines. O(its length). */
struct lines text_lines_of(struct slice paragraph);

/* Does `next` go on with what `line` says? Both are of the paragraph, without their ends. */
bool text_lines_go_on(const struct lines *lines, struct slice line, struct slice next);

/* Is its first letter a small one? */
bool text_lines_begins_lower(struct slice line);

/* Are there columns in the line: tabs or wide gaps between words? */
bool text_lines_has_columns(struct slice line);

/* Blanks that it begins with. */
size_t text_lines_indent(struct slice line);

/* Screen columns: an ideograph has two. */
size_t text_lines_columns(struct slice text);

#endif
