/* Attachment: a file within a mail, an archive or a document. What is not read gets a warning.
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_ATTACHMENT_H
#define SHOAL_EXTRACT_ATTACHMENT_H

#include "base/err.h"
#include "base/slice.h"
#include "extract/markup.h"

#include <stddef.h>

/* Converts the file as its own kind, under a heading with its name. `name` and `type` may be NULL.
 * One of secrets (text/secret.h) is left out.
 * Returns why it was not read, which has been warned of and does not end the outer document. */
enum shoal_err attachment__write(struct markup *out, const char *name, const char *type,
                                 struct slice bytes);
/* Warns of the objects of other programs that a document shows, if there are any. */
void attachment__warn_embedded(struct markup *out, size_t count);
/* Warns that a picture within a text is not read, unless it has as few bytes as a logo. */
void attachment__warn_picture(struct markup *out, size_t bytes);

#endif
