/* reStructuredText's markup within a paragraph: emphasis, roles, links and substitutions. */
#ifndef SHOAL_EXTRACT_MARKUP_RST_INLINE_H
#define SHOAL_EXTRACT_MARKUP_RST_INLINE_H

#include "base/buf.h"
#include "base/slice.h"

/* Appends what a reader sees of the text. `arg` is the file's struct rst_targets, or NULL. */
void rst_inline__clean(struct slice text, struct buf *out, const void *arg);

#endif
