/* HTML's CDATA sections. XHTML, and markup that wikis and feeds export as HTML, keep code in them.
 * To a parser of HTML one is a comment that ends at the first '>', so they are rewritten before.
 *
 * Threads: any. */
#ifndef SHOAL_TEXT_PARSE_HTML_CDATA_H
#define SHOAL_TEXT_PARSE_HTML_CDATA_H

#include "base/buf.h"
#include "base/slice.h"

/* Returns the source with each section as escaped text, in a <pre> if it has several lines. Lines
 * keep their numbers. The result is the source itself or lies in `room`, which keeps an error. */
struct slice html_cdata__escape(struct slice source, struct buf *room);

#endif
