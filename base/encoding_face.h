/* The crate deps/encoding behind C functions: Firefox's converters, and the old code pages of DOS.
 * Encodings are known by the numbers of Windows' code pages. All tables are in the program, so that
 * a process without rights can use them, unlike iconv's. For encoding.c. */
#ifndef SHOAL_BASE_ENCODING_FACE_H
#define SHOAL_BASE_ENCODING_FACE_H

#include "base/slice.h"

#include <stddef.h>
#include <stdint.h>

/* The encoding with this label ("latin1", "Shift_JIS", "cp850"); 0 when there is none. */
uint16_t encoding_face_find(struct slice label);

/* Hands the text to `put` in pieces of UTF-8, borrowed during the call, and returns how many places
 * were not in the encoding; U+FFFD stands for each. `page` came from the function above. */
size_t encoding_face_decode(uint16_t page, struct slice bytes,
                            void (*put)(void *arg, struct slice text), void *arg);

#endif
