/* Literal: what a query wants to find as it is written. That is a text in quotation marks, or a
 * name with letters that is no ordinary word: an identifier, a path, an option or an error code.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_LITERAL_H
#define SHOAL_TEXT_LITERAL_H

#include "base/slice.h"

struct literal {
    struct slice text; /* within the query, without quotation marks */
    bool is_quoted;
};

/* Takes the next literal off a query. Returns false if it has no more. */
bool literal_next(struct slice *query, struct literal *out);
/* Whether the text has the literal, and not only as a part of a longer name. Case counts if the
 * literal has a capital. */
bool literal_is_in(struct slice literal, struct slice text);
bool literal_has_capital(struct slice text);

#endif
