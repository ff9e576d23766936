/* Display: a document's text on the terminal of standard output, wrapped and highlighted.
 *
 * No control character of the text gets there, nor one that changes the direction of writing: each
 * shows as a blank. Bytes that are no UTF-8 show as U+FFFD.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_DISPLAY_H
#define SHOAL_CLIENT_CLI_DISPLAY_H

#include "base/arena.h"
#include "base/buf.h"
#include "client/cli/core/terminal.h"

struct display_range {
    uint64_t begin, end;
};

struct display_text {
    struct slice text;
    const struct display_range *marks; /* the matches, in order */
    size_t marks_len;
    enum terminal_style style; /* of the rest */
};

/* Returns the columns that a text takes: two for a wide character, none for a combining one. */
size_t display_width(struct slice text);
/* Returns the end of the line that begins at `from` and has so many columns. It ends at a blank or
 * between ideographs. A first word that is too long is split with `may_split`, and else left. */
size_t display_break(struct slice text, size_t from, size_t room, bool may_split);
/* Returns where the line behind such an end begins. */
size_t display_skip_blanks(struct slice text, size_t at);

void display_style(enum terminal_style style);
/* Prints a part of the text, and returns its columns. */
size_t display_put(const struct display_text *t, size_t from, size_t to);
/* Prints a line of code whole, with its tabs. The terminal wraps it, so that it can be copied. */
void display_put_code(const struct display_text *t);
/* Prints a text from this column on, and returns the column at which it ends. Further lines are
 * indented. */
size_t display_wrap(const struct display_text *t, size_t column, size_t indent);

#endif
