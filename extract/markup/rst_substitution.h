/* The definition of a substitution of reStructuredText: what "|name|" stands for in the text.
 *
 *     .. |name| replace:: some *text*
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_MARKUP_RST_SUBSTITUTION_H
#define SHOAL_EXTRACT_MARKUP_RST_SUBSTITUTION_H

#include "base/buf.h"
#include "base/scan.h"
#include "extract/markup.h"

#include <stdbool.h>

/* A reference gives no more text than this, together with the references within that text. */
#define RST_SUBSTITUTION_BYTES_MAX 1000

/* Returns the "|name|" with which the text begins, with its bars, or an empty slice. */
struct slice rst_substitution__name(struct slice text);

/* Reads the definition that begins with the line just read, and leaves `lines` at its last line.
 * Sets *name, and appends what it stands for to `text`, still with inline markup. Warns `out` of
 * raw markup, which is not read. Returns false, and changes nothing, if no definition begins there.
 */
bool rst_substitution__read(struct text_lines *lines, struct slice *name, struct buf *text,
                            struct markup *out);

#endif
