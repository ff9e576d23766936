/* TeX within Markdown. Private to the room. */
#ifndef SHOAL_TEXT_PARSE_MARKDOWN_MATH_H
#define SHOAL_TEXT_PARSE_MARKDOWN_MATH_H

#include "base/buf.h"
#include "base/slice.h"

/* Appends the source with formulas escaped, so that CommonMark, which knows no formulas, leaves
 * them as they are. The lines stay where they are. */
void markdown__guard_math(struct slice source, struct buf *out);

#endif
