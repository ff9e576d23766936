/* Image URL: the form in which other servers take a picture.
 *
 * Threads: pure functions. */
#ifndef SHOAL_BASE_IMAGE_URL_H
#define SHOAL_BASE_IMAGE_URL_H

#include "base/buf.h"
#include "base/slice.h"

/* Returns whether the text begins as a URL of data, HTTP or HTTPS does. */
bool image_is_url(struct slice text);
/* Returns whether the text begins as a PNG, JPEG, GIF or WebP file does in base64. */
bool image_is_base64(struct slice text);
/* Appends the data URL of a file in base64, without white space. A file of an unknown format is
 * called a JPEG. A failure is kept in out->failed. */
void image_url_from_base64(struct slice base64, struct buf *out);

#endif
