/* TeX text: what a reader sees of a passage of LaTeX without its commands. For latex.c. */
#ifndef SHOAL_EXTRACT_MARKUP_TEX_TEXT_H
#define SHOAL_EXTRACT_MARKUP_TEX_TEXT_H

#include "base/buf.h"
#include "base/slice.h"

/* Bytes of the group or option that the text begins with, "{...}" or "[...]", brackets included; 0
 * when it begins with none, the rest when it has no end. */
size_t tex__group_len(struct slice text);
/* The same without its brackets, of which the last may be missing. */
struct slice tex__group(struct slice text);
/* Bytes of a command's name behind the backslash. */
size_t tex__name_len(struct slice text);

/* Appends the text. Formulas stay as they are written. It is a paragraph_clean that ignores `arg`.
 */
void tex__clean(struct slice text, struct buf *out, void *arg);

#endif
