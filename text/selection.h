/* Selection: the blocks of a range of a document's text, as a person wants to read them.
 *
 * What a later part of a file says again is left out, and a table or a list that goes on there is
 * one block.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_SELECTION_H
#define SHOAL_TEXT_SELECTION_H

#include "base/buf.h"
#include "text/document.h"

/* Makes an excerpt of the bytes [from, to). It borrows the whole text, so offsets stay as they are.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err selection_blocks(const struct document *d, size_t from, size_t to,
                                                 struct arena *arena, struct document *out);
/* Appends those bytes as plain text. Errors stay in out->failed. */
void selection_text(const struct document *d, size_t from, size_t to, struct buf *out);

/* Returns whether the block has words of its own, and not only those of other blocks. */
static inline bool block_has_words(const struct block *b)
{
    return !block_is_container(b) && b->kind != BLOCK_DEFINITION;
}

/* Returns whether each line of the block's text is one line of the file. */
bool block_counts_lines(const struct document *d, const struct block *b);

#endif
