/* The crate deps/regex behind C functions: regular expressions with ripgrep's syntax. They never
 * backtrack: a search takes at most the text's length times the expression's size. For grep.c. */
#ifndef SHOAL_RAG_COMPUTE_REGEX_FACE_H
#define SHOAL_RAG_COMPUTE_REGEX_FACE_H

#include "base/slice.h"

struct regex_face;

/* The pattern is not empty. Unless `is_regex`, it stands for itself. *size gets its characters with
 * all repetitions written out. Returns NULL if it is refused, and the reason in `error`. */
struct regex_face *regex_face_new(struct slice pattern, bool is_regex, bool ignores_case,
                                  size_t *size, char *error, size_t error_len);
/* Narrows the range to the first match in it. Anchors see the whole text, whose data is not NULL.
 */
bool regex_face_find(const struct regex_face *regex, struct slice text, size_t *begin, size_t *end);
void regex_face_free(struct regex_face *regex);

#endif
