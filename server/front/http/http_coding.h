/* HTTP coding: bodies as gzip or zstd (RFC 9110, section 8.4), for answers where the client asks
 * for it and there is something to be saved, and for requests that come so.
 *
 * Pure functions over bytes: no socket, no thread of their own.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_FRONT_HTTP_HTTP_CODING_H
#define SHOAL_SERVER_FRONT_HTTP_HTTP_CODING_H

#include "base/buf.h"
#include "base/err.h"
#include "server/front/http/http_request.h"

/* Shorter answers stay plain: TCP's first flight of ten packets (RFC 6928) brings them whole, so
 * that work at both ends would save no time. */
#define HTTP_CODING_BYTES_MIN 14600u

enum http_coding {
    HTTP_CODING_NONE,
    HTTP_CODING_GZIP,
    HTTP_CODING_ZSTD,
    HTTP_CODING_UNKNOWN /* of a request's body only */
};

/* What the field Accept-Encoding asks for: zstd, which is the faster one, where it takes both. */
enum http_coding http_coding_asked(const struct http_request *req);
/* What the field Content-Encoding says. */
enum http_coding http_coding_of_body(const struct http_request *req);
/* The word of the header fields. */
const char *http_coding_name(enum http_coding coding);

/* Puts the coded bytes into `out`, which is empty. False, with `out` empty again, when they are no
 * fewer than before or there is no memory: then the plain ones are sent. */
bool http_coding_encode(enum http_coding coding, struct slice plain, struct buf *out);
/* Appends the plain bytes to `out`, whose maximum bounds what a small body can become.
 * SHOAL_EPARSE: cut short or damaged; SHOAL_ETOOBIG; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err http_coding_decode(enum http_coding coding, struct slice coded,
                                                   struct buf *out, struct errbuf *why);

#endif
