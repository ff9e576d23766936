/* Margins: the lines of a document's headers and footers. Each is written once, since it may be the
 * only place with the document's number or its sender. Page numbers are left out.
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_MARGINS_H
#define SHOAL_EXTRACT_OFFICE_MARGINS_H

#include "base/buf.h"
#include "base/slice.h"
#include "extract/markup.h"

struct margins {
    struct buf seen; /* the lines that were written */
};

/* Allocates nothing. */
void margins__init(struct margins *m);
void margins__release(struct margins *m);
/* Writes each new line of the text as a paragraph. */
void margins__write(struct margins *m, struct markup *out, struct slice text);

#endif
