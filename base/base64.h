/* Base64 (RFC 4648, section 4): bytes in JSON. Threads: pure functions. */
#ifndef SHOAL_BASE_BASE64_H
#define SHOAL_BASE_BASE64_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

#define BASE64_LEN(bytes) (((size_t)(bytes) + 2) / 3 * 4)

/* Writes BASE64_LEN(bytes.len) characters, and no terminator. */
void base64_encode_to(struct slice bytes, char *out);
/* Appends the bytes in base64, with padding. A failure is kept in out->failed. */
void base64_encode(struct slice bytes, struct buf *out);

/* Into the arena; white space is passed over. SHOAL_EPARSE, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err base64_decode(struct slice text, struct arena *arena,
                                              struct slice *out, struct errbuf *why);

/* The same with the alphabet of section 5, as URLs and tokens have it: without white space, and no
 * '=' at the end is needed. */
SHOAL_MUST_CHECK enum shoal_err base64url_decode(struct slice text, struct arena *arena,
                                                 struct slice *out);

#endif
