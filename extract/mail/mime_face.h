/* The crate deps/mime behind C functions: the headers of a mail and the tree of its parts (RFC
 * 5322, 2045 to 2047, 2231), as mail programs write them and not only as the RFCs want it.
 *
 * Private to the room. Threads: any. */
#ifndef SHOAL_EXTRACT_MAIL_MIME_FACE_H
#define SHOAL_EXTRACT_MAIL_MIME_FACE_H

#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum mime_transfer { MIME_AS_IT_IS, MIME_QUOTED_PRINTABLE, MIME_BASE64 };

/* All texts but the body are UTF-8, without a terminator. Those that a mail lacks are empty. */
struct mime_part {
    struct slice type; /* in lower case, as "text/plain"; never empty */
    struct slice charset;
    struct slice name; /* of its file */
    struct slice body; /* as it stands in the mail: see mime_face_decode() */
    /* Those of a multipart, unless it is damaged. An attached mail is one part. */
    const struct mime_part *parts;
    size_t parts_len;
    uint8_t transfer;    /* an enum mime_transfer */
    bool is_attached;    /* by its Content-Disposition */
    bool has_id;         /* by which HTML can show it */
    bool is_flowed;      /* format=flowed of RFC 3676 */
    bool deletes_blanks; /* its delsp=yes */
};

struct mime_mail {
    struct slice subject, from, to, cc, date; /* as they are written, decoded and in one line */
    struct mime_part root;
    /* Something was not parsed: what lies behind 100,000 parts, below 64 levels, or behind 1 MiB
     * of a part's headers. */
    bool is_over_limit;
};

/* Gives a text of the headers in UTF-8, which lives until the next call. The charset may be empty
 * or wrong. After false, what is no UTF-8 in the bytes becomes U+FFFD. */
typedef bool mime_face_convert(void *arg, struct slice bytes, struct slice charset,
                               struct slice *out);

/* The bytes are borrowed until it is closed. NULL when they have neither a header nor a body. */
struct mime_mail *mime_face_open(struct slice bytes, mime_face_convert *convert, void *arg);
void mime_face_close(struct mime_mail *mail); /* NULL is fine */

/* Hands the bytes without their transfer encoding to `put`, borrowed during the call. What is no
 * base64 is left out; a wrong "=" of quoted-printable stands for itself. */
void mime_face_decode(uint8_t transfer, struct slice bytes,
                      void (*put)(void *arg, struct slice bytes), void *arg);

#endif
