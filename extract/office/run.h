/* Run: a piece of a paragraph with one format, in any office file.
 *
 * Only formatting that changes the meaning counts. Hidden text is left out, the letters of symbol
 * fonts become the signs that they show, and raised, lowered and struck text is marked for
 * styled_resolve().
 *
 * Private to the room. Threads: any. */
#ifndef SHOAL_EXTRACT_OFFICE_RUN_H
#define SHOAL_EXTRACT_OFFICE_RUN_H

#include "base/buf.h"
#include "base/slice.h"
#include "extract/markup.h"
#include "text/styled.h"

#include <stdbool.h>

/* A format has these bits, and those of styled.h. */
#define RUN_POSITION (STYLED_RAISED | STYLED_LOWERED)
#define RUN_STRUCK_TWICE 0x08u
#define RUN_HIDDEN 0x10u
#define RUN_DELETED 0x20u /* but kept for review */
#define RUN_BOLD 0x40u
#define RUN_UNDERLINED 0x80u
#define RUN_EMPHASIS (RUN_BOLD | RUN_UNDERLINED)
#define RUN_FONT 0x700u /* what run__font() gives */

#define RUN_TICKED "☒"
#define RUN_UNTICKED "☐"

/* What a style says: the bits in `mask` have the values in `bits`, and the others are inherited. */
struct run_style {
    unsigned mask;
    unsigned bits;
};

static inline void run_style__set(struct run_style *style, unsigned mask, unsigned bits)
{
    style->mask |= mask;
    style->bits = (style->bits & ~mask) | (bits & mask);
}

static inline void run_style__inherit(struct run_style *style, struct run_style parent)
{
    run_style__set(style, parent.mask & ~style->mask, parent.bits);
}

static inline unsigned run_style__apply(struct run_style style, unsigned format)
{
    return (format & ~style.mask) | style.bits;
}

/* Returns the bits of a symbol font with this name, and 0 for a font of letters. */
unsigned run__font(struct slice name);
/* Returns the sign that such a font shows for a code, which may have 0xF000 added. */
uint32_t run__sign(unsigned font, uint32_t letter);
/* Returns the position that Microsoft's binary formats number 1 (raised) or 2 (lowered). */
unsigned run__position(unsigned number);

/* Warns if the run has text that is hidden. */
void run__warn_if_hidden(struct markup *out, unsigned format, struct slice text);
/* `text` is UTF-8. A symbol font's sign is its code, with or without 0xF000 added. */
void run__append(struct buf *to, unsigned format, struct slice text);
/* The same for UTF-16, little-endian. */
void run__append_utf16(struct buf *to, unsigned format, struct slice text);

#endif
