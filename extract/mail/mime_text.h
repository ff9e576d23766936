/* MIME text: base64, quoted-printable, and the encoded words of headers. For mime.c. */
#ifndef SHOAL_EXTRACT_MAIL_MIME_TEXT_H
#define SHOAL_EXTRACT_MAIL_MIME_TEXT_H

#include "base/buf.h"
#include "base/slice.h"

#include <stdbool.h>

/* Each appends to *out. What is no base64 is left out; a wrong "=" stands for itself. */
void mime__base64(struct slice text, struct buf *out);
/* in_header: "_" is a blank. */
void mime__quoted(struct slice text, bool in_header, struct buf *out);
/* "caf%C3%A9" */
void mime__percent(struct slice text, struct buf *out);

/* Appends a header's text in UTF-8: words like "=?utf-8?Q?caf=C3=A9?=" are decoded, and bytes that
 * should have been encoded are read as encoding.h does it. */
void mime__words(struct slice text, struct buf *out);

/* Appends text of an encoding that a mail names; an unknown one is guessed. */
void mime__append(struct slice bytes, struct slice charset, struct buf *out);

#endif
