/* Focus: a sentence of a passage together with what it needs to be quoted.
 *
 * A passage is prose, lists, rows of tables, commands, and the headings between them. A part of it
 * makes sense only with what it belongs to:
 *
 *     a sentence of an item with the rest of that item,
 *     one that begins with "It" or the like with the one before it,
 *     one that ends with a colon with the command or the list behind it.
 *
 * Where steps or an explanation are wanted, a short sentence has those behind it, and the listing
 * that follows it. A line of code has its listing. A row of a table stands alone.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_ANSWER_FOCUS_H
#define SHOAL_RAG_ANSWER_FOCUS_H

#include "rag/question/answer_kind.h"
#include "text/parts.h"

/* Nothing but a listing is added to a part beyond this. */
#define FOCUS_BYTES_MAX 800

/* Returns what to quote of part i, which is a piece of the parts' text. `is_likely` (may be NULL)
 * tells of each part whether it answers about as likely, and such neighbours are quoted too. */
struct slice focus_on(const struct parts *p, size_t i, enum answer_kind kind,
                      const bool *is_likely);
/* Returns part i with nothing but its item, and what it introduces or heads. */
struct slice focus_alone(const struct parts *p, size_t i);
/* Whether a sentence begins with a word like "It", and so says little without the one before it. */
bool focus_leans_back(struct slice sentence);

#endif
