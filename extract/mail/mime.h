/* MIME: the parts of a mail, its headers and what is encoded in them (RFC 5322, 2045 to 2047,
 * 2231), as mail programs write it and not only as the RFCs want it.
 *
 * By hand: the well-kept libraries convert texts by iconv(), which cannot load its tables in a
 * process without rights. Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_MAIL_MIME_H
#define SHOAL_EXTRACT_MAIL_MIME_H

#include "base/buf.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>

#define MIME_HEADER_BYTES_MAX (64u << 10) /* of one that is read */

/* A mail, or a part of one. */
struct mime {
    struct slice headers;
    struct slice body; /* as it stands: see mime_body() */
    bool is_in_digest; /* where a part without a type is a mail; set by the caller */
};

/* Splits at the first empty line. */
struct mime mime_open(struct slice bytes);

/* Empties *out and puts a header's value there, in UTF-8 and one line. False when there is none. */
bool mime_header(const struct mime *m, const char *name, struct buf *out);

/* The same for a parameter of a header: "charset" of Content-Type. */
bool mime_parameter(const struct mime *m, const char *header, const char *name, struct buf *out);

/* The media type in lower case, as "text/plain"; at most `size` bytes with the terminator. */
void mime_type(const struct mime *m, char *out, size_t size);

/* The body without its transfer encoding. It lies in the mail, or in `room`, which is emptied. */
struct slice mime_body(const struct mime *m, struct buf *room);

/* Takes the next part of a multipart's body off *rest, which begins as the whole body. False when
 * there is none left. */
bool mime_next(struct slice *rest, struct slice boundary, struct mime *out);

#endif
