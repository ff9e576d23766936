/* Conditions: whether the evidence of an answer in prose has what its question has specified.
 *
 * The models take "In 2023 the club had 412 members" for the answer about 2025, and kilometres for
 * miles. So these words of a question must stand in the cited passages, their headings or the names
 * of their documents:
 *
 *     numbers, among them years and versions, and the names of months
 *     what is counted: the "miles" of "how many miles"
 *     what a preposition leads to: "in euros", "for children", "per month"
 *
 * A year, a month or a version does not count if the quote itself has another. A negation must be
 * in the quote. Words are compared by their stems, and there are no synonyms.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_ANSWER_CONDITIONS_H
#define SHOAL_RAG_ANSWER_CONDITIONS_H

#include "rag/answer/answer.h"
#include "rag/earlier.h"

struct cited_evidence {
    const struct answer_sentence *sentences;
    size_t sentences_len;
    const struct passage *passages; /* as the sentences cite them */
};

/* Returns the first condition that is not met, as a piece of its question, or an empty slice. A
 * follow-up keeps the last year, month, version and circumstance, unless it has its own. */
struct slice conditions_find_unmet(struct slice question, struct earlier_questions earlier,
                                   struct cited_evidence evidence);

#endif
