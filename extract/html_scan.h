/* HTML scan: tags and styles of a page that is passed on in pieces, found without parsing it.
 *
 * Private to the room. Threads: any. */
#ifndef SHOAL_EXTRACT_HTML_SCAN_H
#define SHOAL_EXTRACT_HTML_SCAN_H

#include "base/buf.h"
#include "base/slice.h"

/* Each part of a page repeats its styles, of which css_reduce() keeps about a third. */
#define HTML_SCAN_STYLES_BYTES_MAX (512u << 10)

/* Returns the bytes of the tag that the text begins with. A '>' in quotes does not end it. */
size_t html_scan__tag_len(struct slice text);
/* Takes what stands before `end` off *rest, and the end up to its '>'. Case does not count. */
struct slice html_scan__until(struct slice *rest, const char *end);

/* Gives a sheet that the page links to, as css_reduce() leaves it. False: it is not there. */
typedef bool html_sheet_finder(void *arg, struct slice address, struct slice *out);

/* Appends, on one line, the elements that give a piece of the page the same look: its sheets, and
 * an empty script if it has any. `find` may be NULL. Errors stay in out->failed. */
void html_scan__styles(struct slice page, html_sheet_finder *find, void *arg, struct buf *out);

#endif
