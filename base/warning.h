/* Warning: what was asked for and is not so, though the request was served. Several are joined by
 * semicolons, as far as there is room.
 *
 * Threads: a warning belongs to one at a time. */
#ifndef SHOAL_BASE_WARNING_H
#define SHOAL_BASE_WARNING_H

#include "base/err.h"

struct warning {
    char text[ERRBUF_TEXT_MAX]; /* empty: there is none */
};

/* Adds the warning, unless it is there already or `w` is NULL. */
void warning_set(struct warning *w, const char *fmt, ...) SHOAL_PRINTF(2, 3);
/* Does the same for the warnings in the string `all`, which has room for `size` bytes. */
void warning_join(char *all, size_t size, const char *text);

#endif
