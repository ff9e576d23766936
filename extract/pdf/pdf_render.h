/* PDF render: a page as a picture, in the child process.
 *
 * Private to the room. Threads: one in the whole process. */
#ifndef SHOAL_EXTRACT_PDF_PDF_RENDER_H
#define SHOAL_EXTRACT_PDF_PDF_RENDER_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

#include <stdint.h>

/* Appends the page with this number, from 1, as a PNG. The errors are those of extract_page(). */
SHOAL_MUST_CHECK enum shoal_err pdf_render__page(struct slice bytes, uint32_t number,
                                                 struct buf *png, struct errbuf *why);

#endif
