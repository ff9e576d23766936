/* Ignore text: the bytes of an ignore file as lines of UTF-8 (base/encoding.h).
 *
 * Threads: any. */
#ifndef SHOAL_TEXT_IGNORE_TEXT_H
#define SHOAL_TEXT_IGNORE_TEXT_H

#include "base/buf.h"
#include "base/err.h"

#define IGNORE_TEXT_BYTES_MAX (8u << 20) /* of the decoded lines of a file */

/* Fills `out`, which is empty. A misread pattern would let the file through that it names. So
 * SHOAL_EPARSE: the file cannot be decoded, or a pattern depends on a guess of its encoding.
 * SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ignore_text_decode(struct slice bytes, struct buf *out,
                                                   struct errbuf *why);

#endif
