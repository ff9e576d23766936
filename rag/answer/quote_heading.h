/* Quote heading: which of the headings above a quote is said with it.
 *
 * The nearest heading with a date or a number is, if the text lacks the one that is wanted, or else
 * a file's name with a date. So is the release of an entry in a changelog, which may no longer
 * hold, and the name of a function or an option, which the text below it describes without naming
 * it. So is a line such as "Default: 5", if the question has its name, and the question of a FAQ
 * that the quote says yes or no to.
 *
 * Private to the directory. Pure. Threads: that of the answer. */
#ifndef SHOAL_RAG_ANSWER_QUOTE_HEADING_H
#define SHOAL_RAG_ANSWER_QUOTE_HEADING_H

#include "rag/answer/candidate.h"

/* Sets `above` of a quote that has grown from the snippet, and its `heading` unless it has one.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err quote_heading_set(const struct candidates *all,
                                                  const struct snippet *s,
                                                  struct candidate_quote *q);
/* Returns the heading of a part's section, or an empty slice if there is none but the title. */
struct slice quote_heading_nearest(const struct passage *p, size_t part);

#endif
