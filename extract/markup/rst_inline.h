/* reStructuredText's markup within a paragraph: emphasis, roles, links and substitutions. */
#ifndef SHOAL_EXTRACT_MARKUP_RST_INLINE_H
#define SHOAL_EXTRACT_MARKUP_RST_INLINE_H

#include "base/buf.h"
#include "base/scan.h"
#include "base/slice.h"

#include <stdbool.h>

/* Appends what a reader sees of the text. `arg` is the file's struct rst_targets, or NULL. */
void rst_inline__clean(struct slice text, struct buf *out, void *arg);

/* A bar begins each line of a line block. Takes it off the trimmed line, if that has one. */
bool rst_inline__take_bar(struct slice *line);

/* Reads the option ":name: value" in the next line, if any. Its value goes on in deeper lines. A
 * field such as ":param x:" is no option. */
bool rst_inline__take_option(struct text_lines *lines, size_t indent_min, struct slice *name,
                             struct slice *value);

#endif
