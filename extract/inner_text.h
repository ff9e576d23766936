/* Inner text: HTML, Markdown or plain text within another file, such as a mail's body, a book's
 * chapter or a note in an archive. It is parsed piece by piece, and its blocks join the file's.
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_INNER_TEXT_H
#define SHOAL_EXTRACT_INNER_TEXT_H

#include "extract/block_parts.h"

/* `depth` counts the attachments that it lies in. At 0 its title and metadata may become the
 * file's. The errors are those of document_parse(); the pieces before one are written. */
SHOAL_MUST_CHECK enum shoal_err inner_text__put(struct parted_blocks *out, struct slice text,
                                                enum document_format format, unsigned depth,
                                                struct errbuf *why);

#endif
