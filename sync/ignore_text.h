/* Ignore text: the bytes of an ignore file as lines of UTF-8.
 *
 * Windows writes UTF-16, UTF-32 and its code pages. PowerShell's ">>" appends UTF-16 to a file of
 * any encoding, so each line is judged by itself.
 *
 * Threads: any. */
#ifndef SHOAL_SYNC_IGNORE_TEXT_H
#define SHOAL_SYNC_IGNORE_TEXT_H

#include "base/buf.h"
#include "base/err.h"

#define IGNORE_TEXT_BYTES_MAX (8u << 20) /* of the decoded lines of a file */

/* Appends the lines, without NUL bytes and byte order marks. Nothing tells one code page from
 * another, so such a line is appended once for each, and as it is. SHOAL_EPARSE: a line cannot be
 * decoded. SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ignore_text_decode(struct slice bytes, struct buf *out,
                                                   struct errbuf *why);

#endif
