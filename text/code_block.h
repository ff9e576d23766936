/* Code block: tells source code, commands and settings from prose by their signs.
 *
 * The text of a passage is plain, and a PDF file or a mail never said what in it is code. So the
 * lines of a block vote: `x = 1` and `});` are code, and a sentence is prose.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_CODE_BLOCK_H
#define SHOAL_TEXT_CODE_BLOCK_H

#include "base/slice.h"

#include <stdbool.h>

enum code_likeness {
    CODE_UNLIKELY, /* It has sentences, items or rows. */
    CODE_POSSIBLE, /* It has no sign of either, like a heading or a bare command. */
    CODE_LIKELY,   /* It looks like code, but so does the heading "close([callback])". */
    CODE_CERTAIN,
};

/* A block is one or more lines without an empty one between them. */
enum code_likeness code_block_likeness(struct slice block);
/* Tells whether the line begins with the prompt of a shell or of Python. */
bool code_block_has_prompt(struct slice line);

#endif
