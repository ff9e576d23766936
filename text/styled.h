/* Styled text: formatting that changes what a text says, written out in plain characters.
 *
 *     raised    10^5, m^2, and 250^1 for a footnote mark; 1st stays
 *     lowered   101_2 behind a digit; H2O stays
 *     struck    "Pets are allowed. [struck out: not]": the text reads as it holds now, and the
 *               struck words follow it
 *
 * What a piece becomes depends on its neighbours. So a reader appends pieces with their styles,
 * which puts control characters around them, and resolves the paragraph when it is whole.
 *
 * Errors stay in buf.failed. Threads: any. */
#ifndef SHOAL_TEXT_STYLED_H
#define SHOAL_TEXT_STYLED_H

#include "base/buf.h"
#include "base/slice.h"

#include <stddef.h>

/* Bits of a style; 0 is plain text. */
#define STYLED_RAISED 1u
#define STYLED_LOWERED 2u
#define STYLED_STRUCK 4u

/* What every reader says when it skips hidden text. */
#define STYLED_HIDDEN_WARNING "text that a viewer does not show is left out"

void styled_append(struct buf *to, unsigned style, struct slice text);
/* Strikes what has been appended from the offset `begin` on. Other styles in it are lost. */
void styled_strike(struct buf *text, size_t begin);
/* Rewrites the text from the offset `begin` on. */
void styled_resolve(struct buf *text, size_t begin);
/* Returns a resolved text without the struck words that end it. */
struct slice styled_without_struck(struct slice text);

#endif
