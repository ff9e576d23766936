/* Quote: a part of a passage as an answer shows it.
 *
 * Prose goes on one line, in quotation marks. Where the part has a list or a command, their lines
 * stay lines, and a command is set as code, so that it can be copied. Nothing is added, left out or
 * put in another order.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_QUOTE_H
#define SHOAL_SERVER_RAG_ANSWER_QUOTE_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>

/* Does it have lines that mean something: steps, a command, a list? One sentence cannot say it. */
SHOAL_MUST_CHECK enum shoal_err quote_has_lines(struct slice part, struct arena *arena, bool *out);

/* Does it have a command or a listing? Then no line of it may be left out. */
SHOAL_MUST_CHECK enum shoal_err quote_has_code(struct slice part, struct arena *arena, bool *out);

/* Does it end with a full stop or the like, of any script? */
bool quote_ends_sentence(struct slice text);

/* Is it prose that can stand as an answer: whole sentences, or one item of such? */
SHOAL_MUST_CHECK enum shoal_err quote_is_prose(struct slice part, struct arena *arena, bool *out);

/* Appends it as one line, without quotation marks and bullet. Errors stay in buf.failed. */
void quote_put_line(struct slice part, struct buf *out);

/* Appends it with its lines, and commands set as code. */
SHOAL_MUST_CHECK enum shoal_err quote_put_lines(struct slice part, struct arena *arena,
                                                struct buf *out);

/* Appends `The documents say: "..."`. */
SHOAL_MUST_CHECK enum shoal_err quote_put(struct slice part, struct arena *arena, struct buf *out);

#endif
