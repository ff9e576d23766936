/* HTML parts: a page longer than a part, cut between two blocks.
 *
 * The elements that are open at a cut are opened again, so that a list goes on as a list and what
 * is hidden stays so. Before them come the page's title, and behind them the headings and the names
 * of columns that hold there. Each part begins with the page's styles (html_scan.h). Scripts and
 * pictures within the page are left out. Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_HTML_PARTS_H
#define SHOAL_EXTRACT_HTML_PARTS_H

#include "base/slice.h"
#include "extract/part_writer.h"

/* A short page is written as it is. False: the styles are too large, and are left out. */
bool html_parts__put(struct part_writer *p, struct slice html);

#endif
