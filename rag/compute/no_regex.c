/* Stands for the crate deps/regex in the quick build: every pattern is refused. */
#include "rag/compute/regex_face.h"

#include <stdio.h>
#include <stdlib.h>

struct regex_face *regex_face_new(struct slice pattern, bool is_regex, bool ignores_case,
                                  size_t *size, char *error, size_t error_len)
{
    (void)pattern;
    (void)is_regex;
    (void)ignores_case;
    *size = 0;
    (void)snprintf(error, error_len, "this build has no grep: `make` adds it");
    return NULL;
}

bool regex_face_find(const struct regex_face *regex, struct slice text, size_t *begin, size_t *end)
{
    (void)regex;
    (void)text;
    (void)begin;
    (void)end;
    abort(); /* Nobody can have an expression. */
}

void regex_face_free(struct regex_face *regex)
{
    (void)regex;
}
