/* The directives of MyST, the Markdown of Sphinx. One is written as a block of code, such as
 * "```{tab} Windows", so CommonMark would drop its title and take its prose for code. The name of
 * a role, as in "{func}`open`", would stay in the text. Other site generators have
 * callouts for the same purpose (markdown_callout.h).
 *
 * Private to the room. Pure. */
#ifndef SHOAL_TEXT_PARSE_MARKDOWN_DIRECTIVES_H
#define SHOAL_TEXT_PARSE_MARKDOWN_DIRECTIVES_H

#include "base/buf.h"
#include "base/slice.h"

/* Appends the source, in which each directive or callout that holds prose has its title in place of
 * its fences, and roles have no names. "[[Target|label]]" is its label. The lines stay where they
 * are, and the text grows to twice its length at most. */
void markdown__open_directives(struct slice source, struct buf *out);

#endif
