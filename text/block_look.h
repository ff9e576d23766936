/* Block look: what a paragraph seems to be, where its source declares nothing.
 *
 * In a PDF file, a letter or a mail, a command, a step and the line above a text are often just
 * paragraphs. Their look is guessed once, when the document is read, and tells answers what belongs
 * together. It is too unsure to change a block's kind, and so makes no false heading.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_BLOCK_LOOK_H
#define SHOAL_TEXT_BLOCK_LOOK_H

#include "text/document.h"

/* What stands before a paragraph. It is zero before the first one. */
struct look_scan {
    bool follows_code, follows_colon;
    bool is_set_off;    /* The code before it is indented further than the prose before that. */
    size_t code_indent; /* the least indent that sets code off; 0: none does */
};

/* Judges one paragraph after the other. `next` is the one behind it, and is empty at the end. */
enum block_look block_look_next(struct look_scan *scan, struct slice text, struct slice next);
/* Sets the look of all paragraphs and headings. */
void block_looks_set(struct document *d);
/* Returns where an item's words begin, behind its indent and "-", "3." or "Step 3:", or 0 if the
 * text begins no item. *number is 0 for a bullet. */
size_t block_marker(struct slice text, uint32_t *number);

#endif
