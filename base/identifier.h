/* Identifier: the words that a name in a program is made of. Pure. Threads: any. */
#ifndef SHOAL_BASE_IDENTIFIER_H
#define SHOAL_BASE_IDENTIFIER_H

#include "base/slice.h"

static inline bool identifier_has(struct slice name, size_t at, char first, char last)
{
    return at < name.len && name.data[at] >= first && name.data[at] <= last;
}

/* Takes the next part off a name: "parse", "HTTP2" and "Config" of "parseHTTP2_Config". Only the
 * capitals of ASCII begin a part, and "URLs" has one. Returns false if none is left. */
static inline bool identifier_next(struct slice *name, struct slice *part)
{
    while (name->len > 0 && name->data[0] == '_') {
        *name = slice_make(name->data + 1, name->len - 1);
    }
    size_t end = name->len > 0;
    for (; end < name->len && name->data[end] != '_'; end++) {
        if (identifier_has(*name, end, 'A', 'Z') && (identifier_has(*name, end - 1, 'a', 'z') ||
                                                     (identifier_has(*name, end + 1, 'a', 'z') &&
                                                      identifier_has(*name, end + 2, 'a', 'z')))) {
            break;
        }
    }
    *part = slice_make(name->data, end);
    *name = slice_make(name->data + end, name->len - end);
    return end > 0;
}

static inline bool identifier_has_parts(struct slice name)
{
    struct slice part;
    (void)identifier_next(&name, &part);
    return identifier_next(&name, &part);
}

#endif
