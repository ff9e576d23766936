/* Focus: the part of a passage that a question is about, as it can be quoted.
 *
 * A passage is prose, lists, rows of tables, commands, and the headings between them. A part of it
 * makes sense only with what it belongs to: a sentence that ends with a colon with the command or
 * the list behind it, an item with the sentence that introduces it, a paragraph with its heading.
 * So parts are weighed by the question's words with those above them counted in, rare words more,
 * and are handed out with what they need.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_FOCUS_H
#define SHOAL_SERVER_RAG_ANSWER_FOCUS_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"

/* Passages with more parts are taken as far as this. */
#define FOCUS_PARTS_MAX 256
/* Nothing is added to a part beyond this. */
#define FOCUS_BYTES_MAX 800

/* What to quote: *out is a part of the text, and all of it when nothing in it has a word of the
 * question. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err focus_find(struct slice question, struct slice text,
                                           struct arena *arena, struct slice *out);

/* The parts that bytes [begin, end) of the text stand in, with what they introduce. SHOAL_ENOMEM.
 */
SHOAL_MUST_CHECK enum shoal_err focus_around(struct slice text, size_t begin, size_t end,
                                             struct arena *arena, struct slice *out);

#endif
