/* Encoded data: base64 and hexadecimal within a text, such as a picture, a font or a drawing.
 * Nobody searches for it, and it would fill hundreds of passages.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_ENCODED_H
#define SHOAL_TEXT_ENCODED_H

#include "base/buf.h"
#include "base/slice.h"

/* Hashes, tokens and public keys are shorter, and stay. */
#define ENCODED_BYTES_MIN 1024

/* Returns the text with "(encoded-data:2048-bytes)" for each run of such data. All newlines stay,
 * and so does the syntax of Markdown, HTML and JSON. The result is `text` itself, or is shorter and
 * lies in `room`, which must be empty. Errors stay in room->failed. */
struct slice encoded_omit(struct slice text, struct buf *room);

#endif
