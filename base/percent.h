/* Percent-encoding (RFC 3986, section 2.1), as in URLs and forms. Threads: pure functions. */
#ifndef SHOAL_BASE_PERCENT_H
#define SHOAL_BASE_PERCENT_H

#include "base/arena.h"
#include "base/buf.h"

/* Appends the text with all but its unreserved characters encoded. A failure is kept in
 * out->failed. */
void percent_encode(struct buf *out, struct slice text);
/* Takes the part before a separator off an encoded text. After the last part rest->data is NULL. */
struct slice percent_split(struct slice *rest, char separator);
/* Decodes into the arena; *out is `in` if nothing is encoded. In a form, '+' is a space.
 * SHOAL_EPARSE: a sequence is broken, or the text has a NUL or is not UTF-8. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err percent_decode(struct slice in, bool is_form, struct arena *arena,
                                               struct slice *out, struct errbuf *why);

#endif
