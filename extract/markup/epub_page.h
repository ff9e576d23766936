/* A chapter of a book, which is XHTML, as HTML.
 *
 * XHTML closes empty elements in themselves: <a id="x"/>, <title/>. HTML does not know that, and
 * would take all behind it for their content.
 *
 * Private to kind_epub*.c. Pure. */
#ifndef SHOAL_EXTRACT_MARKUP_EPUB_PAGE_H
#define SHOAL_EXTRACT_MARKUP_EPUB_PAGE_H

#include "base/buf.h"
#include "base/slice.h"
#include "extract/html_scan.h"

/* Appends the page's styles and its body. */
void epub_page__append(struct slice page, html_sheet_finder *find, void *arg, struct buf *out);

#endif
