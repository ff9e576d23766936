/* Quote: a part of a passage as an answer shows it.
 *
 * Prose goes on one line, in quotation marks. Where the part has a list or a command, their lines
 * stay lines, and a command is set as code, so that it can be copied. Nothing is added, left out or
 * put in another order.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_ANSWER_QUOTE_H
#define SHOAL_RAG_ANSWER_QUOTE_H

#include "base/buf.h"
#include "text/parts.h"

struct quote_form {
    bool has_lines; /* that mean something: steps, a command, a list. One sentence cannot say it. */
    bool has_code, has_row;
    bool is_prose; /* It can stand as an answer: whole sentences, or one item of such. */
};

/* The quote is a piece of the parts' text, here and below. */
struct quote_form quote_form(const struct parts *p, struct slice quote);
/* Appends any text as one line, without a bullet. Errors stay in buf.failed, as below. */
void quote_put_line(struct slice text, struct buf *out);
/* Appends it with its lines, and commands set as code. */
void quote_put_lines(const struct parts *p, struct slice quote, struct buf *out);
/* Appends `The documents say: "..."`. */
void quote_put(const struct parts *p, struct slice quote, struct buf *out);

#endif
