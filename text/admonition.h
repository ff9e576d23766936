/* Admonition: a box of prose in a manual, such as a note, a tab or the version that has added
 * something. Its source has only its name, where a reader of the page sees a title.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_ADMONITION_H
#define SHOAL_TEXT_ADMONITION_H

#include "base/buf.h"
#include "base/slice.h"

#include <stdbool.h>

/* Appends the title of the box with this name, as in "Added in version 8.0." or "Note: ". The
 * argument is what stands behind the name, and may be empty. Returns false, and appends nothing, if
 * no such box has the name. Case does not count. */
bool admonition_put_title(struct slice name, struct slice argument, struct buf *out);

#endif
