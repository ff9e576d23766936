/* Heading path: the headings above a text, from the outermost one on, as in "Setup > Linux".
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_HEADING_PATH_H
#define SHOAL_TEXT_HEADING_PATH_H

#include "base/slice.h"

#include <stdbool.h>
#include <string.h>

#define HEADING_PATH_SEPARATOR " > "
#define HEADING_PATH_SEPARATOR_LEN (sizeof(HEADING_PATH_SEPARATOR) - 1)

/* Takes the outermost heading off the path. Returns false if there is none left. */
static inline bool heading_path_next(struct slice *path, struct slice *heading)
{
    if (path->len == 0) {
        return false;
    }
    const char *end = memmem(path->data, path->len, HEADING_PATH_SEPARATOR,
                             HEADING_PATH_SEPARATOR_LEN);
    *heading = slice_make(path->data, end == NULL ? path->len : (size_t)(end - path->data));
    const size_t taken = end == NULL ? path->len : heading->len + HEADING_PATH_SEPARATOR_LEN;
    *path = slice_make(path->data + taken, path->len - taken);
    return true;
}

#endif
