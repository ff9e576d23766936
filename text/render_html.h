/* Render HTML: blocks for people who look at how a file is read. Elements say their places in
 * the attributes data-page, data-line, data-ocr and data-boxes.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_RENDER_HTML_H
#define SHOAL_TEXT_RENDER_HTML_H

#include "base/buf.h"
#include "text/document.h"

/* Appends the HTML of a text of DOCUMENT_BLOCKS_TYPE. The errors are those of document_decode() and
 * of `out`. */
SHOAL_MUST_CHECK enum shoal_err render_html(struct slice blocks, struct buf *out,
                                            struct errbuf *why);

/* Appends a text for an element or an attribute, with `newline` in the place of each. */
void render_html_text(struct slice text, const char *newline, struct buf *out);

#endif
