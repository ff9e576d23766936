/* Prose: plain text within a mail or a Word file. Its paragraphs end at empty lines. Lines that a
 * program wrapped are joined, those that somebody ended stand, and so do columns that blanks align.
 * Private to the room. */
#ifndef SHOAL_EXTRACT_PROSE_H
#define SHOAL_EXTRACT_PROSE_H

#include "base/slice.h"
#include "extract/markup.h"

/* `before` stands at the beginning of each paragraph: "> " for a quotation, else "". */
void prose__put(struct markup *m, struct slice text, const char *before);

#endif
