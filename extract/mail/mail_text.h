/* Mail text: the plain text of a mail as paragraphs. Quoted lines stay, marked by ">".
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_MAIL_MAIL_TEXT_H
#define SHOAL_EXTRACT_MAIL_MAIL_TEXT_H

#include "base/buf.h"
#include "base/slice.h"
#include "extract/markup.h"

#define MAIL_SIGNATURES_BYTES_MAX (32u << 10)

/* RFC 3676. */
enum mail_wrapping {
    MAIL_FIXED,
    MAIL_FLOWED,       /* a line that ends with a blank goes on in the next one */
    MAIL_FLOWED_DELSP, /* the same, and that blank is none of the text */
};

/* `signatures` keeps hashes of those that were written, so that a mailbox has each once. It is
 * initialised with MAIL_SIGNATURES_BYTES_MAX, or NULL. */
void mail_text__write(struct markup *out, struct slice text, enum mail_wrapping wrapping,
                      struct buf *signatures);
/* Returns whether the HTML strikes words out, or has two rows of several cells in one table. The
 * plain form of such a mail has lost that. Tables that only lay out a mail have one column or lie
 * in each other. */
bool mail_text__needs_html(struct slice html);

#endif
