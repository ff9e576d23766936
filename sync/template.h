/* Template: a text with names in braces, such as "https://example.org/{id}", which stand for the
 * fields of a row or the path of a file. "{{" and "}}" are braces themselves.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SYNC_TEMPLATE_H
#define SHOAL_SYNC_TEMPLATE_H

#include "base/buf.h"

/* Appends the value of a name. */
typedef enum shoal_err template_value_fn(void *arg, struct slice name, struct buf *out,
                                         struct errbuf *why);

/* Appends the text. In a link the values are escaped, unless one begins it. SHOAL_EINVAL: a brace
 * is not closed. Other errors are those of `value` and the buffer. */
SHOAL_MUST_CHECK enum shoal_err template_fill(const char *template, bool is_link,
                                              template_value_fn *value, void *arg, struct buf *out,
                                              struct errbuf *why);

#endif
