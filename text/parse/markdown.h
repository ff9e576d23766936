/* Markdown: cmark's tree to blocks. Private to the room.
 *
 *   markdown.c       rewrites what CommonMark does not know, and parses
 *   markdown_walk.c  goes through the tree */
#ifndef SHOAL_TEXT_PARSE_MARKDOWN_H
#define SHOAL_TEXT_PARSE_MARKDOWN_H

#include "text/parse/html.h"

#include <cmark-gfm.h>

/* SHOAL_ENOMEM; SHOAL_ETOOBIG nested too deeply, or too large to parse. */
SHOAL_MUST_CHECK enum shoal_err markdown__put(struct slice source, struct block_writer *out,
                                              struct errbuf *why);

/* --- within these files --------------------------------------------------------------------- */

/* Returns the line of the source at which a block's text begins; 0: not known. */
uint32_t markdown__line(cmark_node *node);
void markdown__walk(struct html_walk *w, cmark_node *node);

#endif
